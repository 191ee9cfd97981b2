// Package recoveryui is the pages about boxes and houses that are lost for good, and about
// those that come back: gone, replaced, given up when too few are left, home again.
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

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// LossManager take boxes out of the circle that are gone for good, by a keeper's word and
// password; *circle.Circle does it.
type LossManager interface {
	// PreviewLoss finds a box, and how many keepers must say that it is gone.
	PreviewLoss(box string, stolen bool) (circle.LossPreview, error)
	// Gone, Replace and Stolen return how many more keepers must say so.
	DeclareLost(ctx context.Context, box, keeper, password string) (remaining int, err error)
	ReplaceBox(ctx context.Context, old, replacement, keeper, password string) (remaining int, err error)
	// DeclareStolen is either, for a box in wrong hands; replacement may be empty.
	DeclareStolen(ctx context.Context, box, replacement, keeper, password string) (remaining int, err error)
	// TakeOver has the circle go on from this box without houses.
	TakeOver(ctx context.Context, houses []string, keeper, password string) error
	// SubstituteSigners returns who signs that for the keeper of this box, if that one has lost their word.
	SubstituteSigners() (s circle.Signers, needed bool)
	// Exposures, CredentialsAtRisk and Review are about what a stolen box made or knew.
	ExposedCredentials() []circle.ExposedCredential
	CredentialsAtRisk(ident.AccountID, roster.Box) circle.CredentialRisk
	ReviewExposedCredentials(ctx context.Context, keeper, password string, decisions []circlestate.ReviewCredential) error
	// KeeperKey opens a keeper's key, with which they sign.
	KeeperKey(ctx context.Context, keeper, password string) (ident.Key, error)
}

// RejoinManager are the boxes that were given up and ask to come home, and a side that went on
// without this one; *home.Home has them.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	// Fork tells whether two sides each went on alone, nil when they did not; Keep has a
	// keeper pick the one that goes on for both, by a house of it.
	Fork() *rejoin.Fork
	ChooseSide(house string, key ident.Key) error
}

// StatusReporter say what is known of a box; *status.Monitor does.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var (
	_ LossManager   = (*circle.Circle)(nil)
	_ RejoinManager = (*rejoin.Manager)(nil)
)

// Pages are the pages.
type Pages struct {
	Losses LossManager
	Rejoin RejoinManager
	Status StatusReporter
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /circle/gone":        p.handleDeclareLostPage,
		"POST /circle/gone":       page.WithCommitTimeout(p.handleDeclareLost),
		"GET " + TheftReviewPath:  func(q *page.Request) error { return p.renderTheftReview(q, q.NewForm()) },
		"POST " + TheftReviewPath: p.handleTheftReview,
		"GET /circle/new":         p.handleReplacementPage,
		"GET /circle/takeover":    p.handleTakeoverPage,
		"POST /circle/takeover":   p.handleTakeover,
		"GET /circle/home":        p.handleRejoinRequestsPage,
		"POST /circle/home":       page.WithCommitTimeout(p.handleDecideRejoin),
		"GET /circle/sides":       p.handleForkPage,
		"POST /circle/sides":      p.handleChooseSide,
	}
}

// isPartitioned reports whether too few houses are in reach for the circle to decide anything.
func isPartitioned(r status.Report) bool {
	for _, s := range r.Spaces {
		if s.Name == "" {
			return s.Partitioned
		}
	}
	return false
}

// handleRejoinRequestsPage lists the boxes that ask to come home.
func (p *Pages) handleRejoinRequestsPage(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.Render("returns", page.Page{Title: q.Translate("returns.title"), ActiveTab: "circle", Body: p.Rejoin.PendingRequests(), AutoUpdates: true})
}

// handleDecideRejoin lets a box come home, or does not.
func (p *Pages) handleDecideRejoin(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	box, name := ident.BoxID(f.Get("which")), ""
	for _, r := range p.Rejoin.PendingRequests() {
		if r.Box == box {
			name = r.Name
		}
	}
	messageKey := "returns.no"
	if f.Get("say") == "yes" {
		messageKey, err = "returns.yes", p.Rejoin.Approve(q.R.Context(), box)
	} else {
		err = p.Rejoin.Reject(box)
	}
	switch {
	case errors.Is(err, rejoin.ErrNoSuchRequest):
		q.RedirectFlash("/circle", q.JoinResolvedFlash(box))
		return nil
	case err != nil:
		return err
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate(messageKey, "box", name)})
	return nil
}
