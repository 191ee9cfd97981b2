// Package recoveryui serves the pages about boxes and houses that are permanently lost, and about
// those that come back. Keepers use the pages to declare a box lost or stolen, to replace it, and
// to let a removed box rejoin. If too few houses are left for a majority, a keeper can start a
// takeover, in which the circle continues without the lost houses.
package recoveryui

import (
	"context"
	"embed"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/frontend/api"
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

// LossManager describes what the loss of a box means. [circle.Circle] implements it.
type LossManager interface {
	// PreviewDeclareLost looks up a box and the number of keepers who must sign that it is lost or, if
	// stolen is true, that it was stolen.
	PreviewDeclareLost(box string, stolen bool) (circle.DeclareLostPreview, error)
	// SubstituteTakeoverSigners reports whether the keeper of this box has lost their signing key. If so,
	// it also returns the keepers who may sign a takeover in that keeper's place.
	SubstituteTakeoverSigners() (s circle.EligibleSigners, needed bool)
	// ExposedCredentials lists the credentials that a stolen box created or knew. CredentialsAtRisk
	// returns what a theft puts at risk for one account. ReviewExposedCredentials records a
	// keeper's decisions to keep or revoke exposed credentials.
	ExposedCredentials() []circle.ExposedCredential
	CredentialsAtRisk(ident.AccountID, roster.Box) circle.CredentialRisk
	ReviewExposedCredentials(ctx context.Context, keeper, password string, decisions []circlestate.ReviewCredential) error
}

// RejoinManager lists removed boxes that ask to rejoin the circle. It also reports forks, in
// which two groups of houses have each continued the circle without the other. [rejoin.Manager]
// implements it.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	// Fork describes the situation in which two groups of houses have each continued the circle
	// without the other. It returns nil if that has not happened.
	Fork() *rejoin.Fork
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
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsSecurity: p.theftCards, page.CardsOther: p.replacementCards}, Authenticated: map[string]page.Handler{
		"GET " + ReplacementPath:      p.handleReplacementPage,
		"GET /live" + ReplacementPath: p.handleLiveReplacement,
		"GET " + strandedPath:         p.handleStrandedPage,
		"POST " + strandedPath:        p.handleDismissStranded,
		"GET /circle/takeover":        page.WithForm(p.renderTakeoverPage),
		"POST /circle/takeover":       page.WithForm(p.handleTakeover),
		"GET /circle/sides":           page.WithForm(p.renderForkPage),
		"POST /circle/sides":          page.WithForm(p.handleChooseSide),
	}, Keeper: map[string]page.Handler{
		"GET /circle/gone":        p.handleDeclareLostPage,
		"POST /circle/gone":       page.WithCommitTimeout(page.WithForm(p.handleDeclareLost)),
		"GET " + TheftReviewPath:  page.WithForm(p.renderTheftReview),
		"POST " + TheftReviewPath: page.WithForm(p.handleTheftReview),
		"GET " + lostBoxesPath:    p.handleLostBoxesPage,
		"GET /circle/home":        p.handleRejoinRequestsPage,
		"POST /circle/home":       page.WithCommitTimeout(page.WithForm(p.handleDecideRejoin)),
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
	return q.Render("returns", page.Page{Title: q.Translate("returns.title"), ActiveTab: "more", Body: p.RejoinManager.PendingRequests(), AutoUpdates: true})
}

// handleDecideRejoin approves or rejects a box's request to rejoin.
func (p *Pages) handleDecideRejoin(q *page.Request, f *page.Form) error {
	box, waiting := ident.BoxID(f.Get("which")), p.RejoinManager.PendingRequests()
	i := slices.IndexFunc(waiting, func(r rejoin.Request) bool { return r.Box == box })
	if i < 0 {
		q.RedirectFlash("/circle", q.JoinNoLongerPendingFlash(box))
		return nil
	}
	name, op, key := waiting[i].BoxName, api.RejectBox, "returns.no"
	if f.Get("say") == "yes" {
		op, key = api.ApproveBox, "returns.yes"
	}
	err := page.Run(q, op, api.PendingBoxRequest{Box: string(box)})
	if q.IsUnconfirmed(err) {
		return q.ConfirmAdmission(f, name, "/circle/home")
	}
	if err == nil {
		q.RedirectFlash("/circle", page.Flash{Text: q.Translate(key, "box", name)})
	}
	return err
}
