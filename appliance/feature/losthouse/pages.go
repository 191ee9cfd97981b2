package losthouse

import (
	"embed"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// RejoinManager lists removed boxes that ask to rejoin the circle. It also reports forks, in
// which two groups of houses have each continued the circle without the other. [rejoin.Manager]
// implements it.
type RejoinManager interface {
	PendingRequests() []rejoin.Request
	// Fork describes the situation in which two groups of houses have each continued the circle
	// without the other. It returns nil if that has not happened.
	Fork() *rejoin.Fork
}

var _ RejoinManager = (*rejoin.Manager)(nil)

// Pages serves the recovery pages.
type Pages struct {
	Circle         *circle.Circle
	RejoinManager  RejoinManager
	StatusReporter status.Reporter
	StartedAt      time.Time // when this box started
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	cards := page.Cards{page.CardsSecurity: p.theftCards, page.CardsKeeper: p.rejoinCards, page.CardsOther: p.replacementCards}
	cards[page.CardsCircle] = p.takeoverCards
	parts := page.Parts{section.SlotCircle: lostBoxesSections}
	return page.Routes{Templates: Templates, Cards: cards, Parts: parts, Settings: settings, FindUnreplacedBox: findUnreplacedBox, Authenticated: map[string]page.Handler{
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
		"GET /circle/lost":        section.RedirectTo(lostBoxesPath),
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
	name, op, key := waiting[i].BoxName, boxapi.RejectBox, "returns.no"
	if f.Get("say") == "yes" {
		op, key = boxapi.ApproveBox, "returns.yes"
	}
	err := page.Run(q, op, boxapi.PendingBoxRequest{Box: string(box)})
	if q.IsUnconfirmed(err) {
		return q.ConfirmAdmission(f, name, "/circle/home")
	}
	if err == nil {
		q.RedirectFlash("/circle", page.Flash{Text: q.Translate(key, "box", name)})
	}
	return err
}

// rejoinCards returns a card for each box that asks to rejoin the circle.
func (p *Pages) rejoinCards(q *page.Request, r status.Report) (list []page.ActionCard) {
	for _, b := range p.RejoinManager.PendingRequests() {
		if b.IsReleaseTooOld {
			continue // the box must be updated before it can be approved; the status report mentions it
		}
		list = append(list, rejoinCard(q, b, r))
	}
	return list
}

// rejoinCard returns the card of one request. It is as grave as the warning that changes are lost unless
// this box comes back, because a phone shows only one card, and approving the request saves the changes.
func rejoinCard(q *page.Request, b rejoin.Request, r status.Report) page.ActionCard {
	card := page.ActionCard{
		Key:               "returns " + string(b.Box),
		Urgency:           page.UrgencyWaiting,
		Heading:           q.Translate("returns.head", "box", b.BoxName),
		Text:              q.Translate("returns.text", "box", b.BoxName, "house", b.HouseName),
		ButtonPath:        "/circle/home",
		ButtonLabel:       q.Translate("home.waiting.link"),
		ReplacedFaultCode: status.CodeRejoinRequested,
	}
	if missing := r.DescribeStranded(q.Translator, b.HouseName, b.BoxName); missing != "" {
		card.Urgency = page.UrgencyDanger
		card.Text += missing
	}
	return card
}
