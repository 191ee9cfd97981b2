// Package handoverui is the pages on which a box gets another keeper: who keeps what, handing a box
// on, inheriting one, and a keeper's way back to their word after a new password.
package handoverui

import (
	"embed"
	"errors"
	"net/netip"
	"net/url"

	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// PresenceCodeChecker knows the code that the box shows, and slows down guessing it.
type PresenceCodeChecker interface {
	Check(from netip.Addr, code string) error
}

// Pages are the pages.
type Pages struct {
	Handover    *handover.Manager
	CodeChecker PresenceCodeChecker
	// CodeInTerminal: this box is a program on somebody's computer, where a command shows the code.
	CodeInTerminal bool
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /keepers":          p.handleKeeperList,
		"GET /keepers/hand":     withEmptyForm(p.renderOfferForm),
		"POST /keepers/hand":    p.withSubmittedForm(p.handleOfferBox),
		"GET /keepers/inherit":  withEmptyForm(p.renderInheritForm),
		"POST /keepers/inherit": page.WithCommitTimeout(p.handleClaimInheritance),
		"GET /keepers/word":     withEmptyForm(p.renderRekeyPage),
		"POST /keepers/word":    p.withSubmittedForm(p.handleRequestRekey),
		"GET /keepers/matter":   withEmptyForm(p.renderTransfer),
		"POST /keepers/matter":  p.withSubmittedForm(p.handleSignTransfer),
		"POST /keepers/end":     p.withSubmittedForm(p.handleCancelTransfer),
	}
}

// formRenderer answers with a page and its form.
type formRenderer func(*page.Request, *page.Form) error

func withEmptyForm(fn formRenderer) page.Handler {
	return func(q *page.Request) error { return fn(q, q.NewForm()) }
}

// withSubmittedForm has fn decide on a form that was sent, with who keeps what now.
func (p *Pages) withSubmittedForm(fn func(*page.Request, *page.Form, handover.State) error) page.Handler {
	return page.WithCommitTimeout(func(q *page.Request) error {
		f, err := q.ParseForm()
		if err != nil {
			return err
		}
		s, err := p.Handover.State()
		if err != nil {
			return err
		}
		return fn(q, f, s)
	})
}

// renderFormError shows a form with what was in the way.
func renderFormError(q *page.Request, f *page.Form, err error, fn formRenderer) error {
	if refusal, ok := errors.AsType[*handover.RefusedError](err); ok {
		f.Error = refusal.Translate(q.Translator)
		return fn(q, f)
	}
	return q.RenderFormError(f, err, func(f *page.Form) error { return fn(q, f) }, "code", "password")
}

// ActionCard is something that a person has to do or to know, for their first page.
type ActionCard struct{ Key, Head, Text, Path, Button string }

// ActionCards lists those of whoever looks.
func (p *Pages) ActionCards(q *page.Request) (list []ActionCard) {
	s, err := p.Handover.State()
	if err != nil {
		return nil // the page says that the circle is not known
	}
	me := q.User.Account
	k, isKeeper := s.FindKeeper(me)
	if isKeeper && k.KeyStatus.Step != handover.StepKeyValid {
		list = append(list, rekeyCard(q, s, k))
	}
	for _, m := range s.Transfers {
		if s.IsInvolved(m, me) && (m.Kind != handover.KindRekey || m.To.ID != me) {
			list = append(list, transferCard(q, m))
		}
	}
	for _, o := range s.RecentOutcomes {
		if (isKeeper || o.To.ID == me || o.From.ID == me) && (o.By.ID != me || o.By == o.From) {
			c := ActionCard{Key: "inheritance " + string(o.From.ID) + " " + o.At.UTC().String(), Path: "/keepers", Button: q.Translate("torch.look")}
			c.Head, c.Text = o.Describe(q.Translator, me)
			list = append(list, c)
		}
	}
	return list
}

func transferCard(q *page.Request, m handover.PendingTransfer) ActionCard {
	me := q.User.Account
	c := ActionCard{Key: "keeper " + m.ID, Head: m.Heading(q.Translator, me), Text: m.DescribeProgress(q.Translator, me, q.Now()), Path: transferPath(m), Button: q.Translate("torch.look")}
	if m.NeedsSignatureFrom(me) {
		c.Button = q.Translate("deed.answer")
	}
	if !m.Due.IsZero() {
		c.Key += " waits" // news to whoever has read the question
	}
	return c
}

func transferPath(m handover.PendingTransfer) string { return "/keepers/matter?which=" + m.ID }

// keeperListBody is who keeps what.
type keeperListBody struct {
	OutdatedBoxesText string // whose boxes must be updated first
	ActionCards       []ActionCard
	Keepers           []keeperRow
}

type keeperRow struct {
	Name, Boxes, KeyStatusText string
	IsCurrentUser, NeedsRekey  bool
	Links                      []actionLink
}

type actionLink struct{ Path, Text string }

func (p *Pages) handleKeeperList(q *page.Request) error {
	s, err := p.Handover.State()
	if err != nil {
		return err
	}
	body := keeperListBody{OutdatedBoxesText: s.DescribeOutdatedBoxes(q.Translator)}
	if k, isKeeper := s.FindKeeper(q.User.Account); isKeeper && k.KeyStatus.Step != handover.StepKeyValid {
		body.ActionCards = append(body.ActionCards, rekeyCard(q, s, k))
	}
	for _, m := range s.Transfers {
		if m.Kind != handover.KindRekey || m.To.ID != q.User.Account {
			body.ActionCards = append(body.ActionCards, transferCard(q, m))
		}
	}
	for _, k := range s.Keepers {
		body.Keepers = append(body.Keepers, newKeeperRow(q, k))
	}
	return q.Render("keepers", page.Page{Title: q.Translate("torch.title"), ActiveTab: "circle", Body: body, ExtraStylesheet: "keepers.css"})
}

func newKeeperRow(q *page.Request, k handover.Keeper) keeperRow {
	row := keeperRow{Name: k.Name, Boxes: handover.FormatBoxes(q.Translator, k.Boxes), KeyStatusText: k.DescribeKeyStatus(q.Translator), IsCurrentUser: k.ID == q.User.Account, NeedsRekey: k.KeyStatus.Step != handover.StepKeyValid}
	for _, b := range k.Boxes {
		switch box := "?box=" + url.QueryEscape(string(b.ID)); {
		case b.UnclaimedGift:
		case row.IsCurrentUser && len(k.Boxes) == 1:
			row.Links = append(row.Links, actionLink{"/keepers/hand" + box, q.Translate("torch.hand")})
		case row.IsCurrentUser:
			row.Links = append(row.Links, actionLink{"/keepers/hand" + box, q.Translate("torch.hand.title", "box", b.Name)})
		case row.Links == nil: // an heir gets all
			row.Links = []actionLink{{"/keepers/inherit" + box, q.Translate("torch.inherit")}}
		}
	}
	return row
}

// requestedBox finds the box that the address or the form names; without a name, the one that answers.
func requestedBox(q *page.Request, s handover.State) (handover.Box, bool) {
	if id := q.R.FormValue("box"); id != "" {
		return s.FindBox(ident.BoxID(id))
	}
	return s.FindBox(q.BoxID)
}

// signingBlocker is what stands in the place of a form that its reader cannot sign.
type signingBlocker struct {
	BlockedReason string // empty: they can
	NeedsRekey    bool   // the way is to get their word back
}

func (p *Pages) findSigningBlocker(q *page.Request, s handover.State, kind handover.TransferKind) signingBlocker {
	if refusal := p.Handover.CheckCanSign(s, kind, q.User.Account); refusal != nil {
		return signingBlocker{refusal.Translate(q.Translator), refusal.Code() == "word"}
	}
	return signingBlocker{}
}
