// Package recoveryui serves the pages about boxes and houses that are permanently lost, and about
// those that come back. Keepers use the pages to declare a box lost or stolen, to replace it, and
// to let a removed box rejoin. If too few houses are left for a majority, a keeper can start a
// takeover, in which the circle continues without the lost houses.
package recoveryui

import (
	"context"
	"embed"
	"errors"

	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// LossManager removes permanently lost boxes from the circle. Each removal is signed by a keeper,
// who supplies their password. [circle.Circle] implements the interface.
type LossManager interface {
	// PreviewDeclareLost looks up a box and the number of keepers who must sign that it is lost or, if
	// stolen is true, that it was stolen.
	PreviewDeclareLost(box string, stolen bool) (circle.DeclareLostPreview, error)
	// DeclareLost records a keeper's signature that a box is lost, and returns the number of
	// signatures that are still needed.
	DeclareLost(ctx context.Context, box, keeper, password string) (remaining int, err error)
	// ReplaceBox is like [LossManager.DeclareLost], and names the box that replaces the lost one.
	ReplaceBox(ctx context.Context, old, replacement, keeper, password string) (remaining int, err error)
	// DeclareStolen is like [LossManager.ReplaceBox] for a box that is in the wrong hands. The
	// replacement may be empty.
	DeclareStolen(ctx context.Context, box, replacement, keeper, password string) (remaining int, err error)
	// TakeOver makes the circle continue from this box without the given houses, when so many
	// houses are permanently lost that the rest have no majority.
	TakeOver(ctx context.Context, houses []string, keeper, password string) error
	// SubstituteTakeoverSigners reports whether the keeper of this box has lost their signing key. If so,
	// it also returns the keepers who may sign [LossManager.TakeOver] in that keeper's place.
	SubstituteTakeoverSigners() (s circle.EligibleSigners, needed bool)
	// ExposedCredentials lists the credentials that a stolen box created or knew. CredentialsAtRisk
	// returns what a theft puts at risk for one account. ReviewExposedCredentials records a
	// keeper's decisions to keep or revoke exposed credentials.
	ExposedCredentials() []circle.ExposedCredential
	CredentialsAtRisk(ident.AccountID, roster.Box) circle.CredentialRisk
	ReviewExposedCredentials(ctx context.Context, keeper, password string, decisions []circlestate.ReviewCredential) error
	// KeeperKey unlocks the key with which a keeper signs.
	KeeperKey(ctx context.Context, keeper, password string) (ident.Key, error)
}

// RejoinManager handles removed boxes that ask to rejoin the circle. It also handles forks, in
// which two groups of houses have each continued the circle without the other. [rejoin.Manager]
// implements it.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	// Fork describes the situation in which two groups of houses have each continued the circle
	// without the other. It returns nil if that has not happened.
	Fork() *rejoin.Fork
	// ChooseSide resolves a fork by recording from which of the two groups of houses the circle
	// continues. The argument house is any house of the chosen group, and key is the signing key of
	// the keeper who chooses.
	ChooseSide(house string, key ident.Key) error
}

// StatusReporter reports what is known about the boxes. monitor.Monitor implements it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var (
	_ LossManager   = (*circle.Circle)(nil)
	_ RejoinManager = (*rejoin.Manager)(nil)
)

// Pages serves the recovery pages.
type Pages struct {
	LossManager    LossManager
	RejoinManager  RejoinManager
	StatusReporter StatusReporter
	// DismissLostBacklogs ends the warning about the waiting writes of offline or removed boxes.
	DismissLostBacklogs func(spaces []ident.ShardID) error
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsSecurity: p.theftCards, page.CardsOther: p.replacementCards}, Authenticated: map[string]page.Handler{
		"GET /circle/gone":            p.handleDeclareLostPage,
		"POST /circle/gone":           page.WithCommitTimeout(p.handleDeclareLost),
		"GET " + TheftReviewPath:      func(q *page.Request) error { return p.renderTheftReview(q, q.NewForm()) },
		"POST " + TheftReviewPath:     p.handleTheftReview,
		"GET " + ReplacementPath:      p.handleReplacementPage,
		"GET /live" + ReplacementPath: p.handleLiveReplacement,
		"GET " + lostBoxesPath:        p.handleLostBoxesPage,
		"GET " + strandedPath:         p.handleStrandedPage,
		"POST " + strandedPath:        p.handleDismissStranded,
		"GET /circle/takeover":        p.handleTakeoverPage,
		"POST /circle/takeover":       p.handleTakeover,
		"GET /circle/home":            p.handleRejoinRequestsPage,
		"POST /circle/home":           page.WithCommitTimeout(p.handleDecideRejoin),
		"GET /circle/sides":           p.handleForkPage,
		"POST /circle/sides":          p.handleChooseSide,
	}}
}

// isPartitioned reports whether too few houses are reachable for the circle to commit anything.
func isPartitioned(r status.Report) bool {
	for _, s := range r.Spaces {
		if s.Name == "" {
			return s.LacksQuorum
		}
	}
	return false
}

// handleRejoinRequestsPage lists the boxes that ask to rejoin the circle.
func (p *Pages) handleRejoinRequestsPage(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.Render("returns", page.Page{Title: q.Translate("returns.title"), ActiveTab: "more", Body: p.RejoinManager.PendingRequests(), AutoUpdates: true})
}

// handleDecideRejoin approves or rejects a box's request to rejoin.
func (p *Pages) handleDecideRejoin(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	box, name := ident.BoxID(f.Get("which")), ""
	for _, r := range p.RejoinManager.PendingRequests() {
		if r.Box == box {
			name = r.BoxName
		}
	}
	messageKey := "returns.no"
	if f.Get("say") == "yes" {
		messageKey, err = "returns.yes", p.RejoinManager.Approve(q.R.Context(), box)
	} else {
		err = p.RejoinManager.Reject(box)
	}
	switch {
	case errors.Is(err, rejoin.ErrNoSuchRequest):
		q.RedirectFlash("/circle", q.JoinNoLongerPendingFlash(box))
		return nil
	case err != nil:
		return err
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate(messageKey, "box", name)})
	return nil
}
