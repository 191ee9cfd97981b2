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

// Proof knows the code that the box shows, and slows down guessing it.
type Proof interface {
	Check(from netip.Addr, code string) error
}

// Pages are the pages.
type Pages struct {
	Torch *handover.Torch
	Proof Proof
	// Terminal: this box is a program on somebody's computer, where a command shows the code.
	Terminal bool
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /keepers":          p.listPage,
		"GET /keepers/hand":     shown(p.showHand),
		"POST /keepers/hand":    p.sent(p.hand),
		"GET /keepers/inherit":  shown(p.showInherit),
		"POST /keepers/inherit": page.Deciding(p.inherit),
		"GET /keepers/word":     shown(p.showWord),
		"POST /keepers/word":    p.sent(p.regain),
		"GET /keepers/matter":   shown(p.showMatter),
		"POST /keepers/matter":  p.sent(p.sign),
		"POST /keepers/end":     p.sent(p.end),
	}
}

// show answers with a page and its form.
type show func(*page.Request, *page.Form) error

func shown(fn show) page.Handler {
	return func(q *page.Request) error { return fn(q, q.NewForm()) }
}

// sent has fn decide on a form that was sent, with who keeps what now.
func (p *Pages) sent(fn func(*page.Request, *page.Form, handover.State) error) page.Handler {
	return page.Deciding(func(q *page.Request) error {
		f, err := q.Form()
		if err != nil {
			return err
		}
		s, err := p.Torch.Look()
		if err != nil {
			return err
		}
		return fn(q, f, s)
	})
}

// again shows a form with what was in the way.
func again(q *page.Request, f *page.Form, err error, fn show) error {
	if no, ok := errors.AsType[*handover.Refusal](err); ok {
		f.Error = no.Say(q.Words)
		return fn(q, f)
	}
	return q.Blamed(f, err, func(f *page.Form) error { return fn(q, f) }, "code", "password")
}

// Call is something that a person has to do or to know, for their first page.
type Call struct{ Key, Head, Text, Path, Button string }

// Calls lists those of whoever looks.
func (p *Pages) Calls(q *page.Request) (list []Call) {
	s, err := p.Torch.Look()
	if err != nil {
		return nil // the page says that the circle is not known
	}
	me := q.Who.Account
	k, keeps := s.Keeper(me)
	if keeps && k.Word.Step != handover.Counts {
		list = append(list, wordCall(q, s, k))
	}
	for _, m := range s.Matters {
		if s.Concerns(m, me) && (m.Kind != handover.Regain || m.To.ID != me) {
			list = append(list, matterCall(q, m))
		}
	}
	for _, o := range s.Lately {
		if (keeps || o.To.ID == me || o.From.ID == me) && (o.By.ID != me || o.By == o.From) {
			c := Call{Key: "inheritance " + string(o.From.ID) + " " + o.At.UTC().String(), Path: "/keepers", Button: q.Say("torch.look")}
			c.Head, c.Text = o.Say(q.Words, me)
			list = append(list, c)
		}
	}
	return list
}

func matterCall(q *page.Request, m handover.Matter) Call {
	me := q.Who.Account
	c := Call{Key: "keeper " + m.ID, Head: m.Head(q.Words, me), Text: m.Waits(q.Words, me, q.Now()), Path: matterPath(m), Button: q.Say("torch.look")}
	if m.Asks(me) {
		c.Button = q.Say("deed.answer")
	}
	if !m.Due.IsZero() {
		c.Key += " waits" // news to whoever has read the question
	}
	return c
}

func matterPath(m handover.Matter) string { return "/keepers/matter?which=" + m.ID }

// listBody is who keeps what.
type listBody struct {
	Old     string // whose boxes must be updated first
	Calls   []Call
	Keepers []keeperLine
}

type keeperLine struct {
	Name, Boxes, Word string
	You, Wordless     bool
	Links             []link
}

type link struct{ Path, Text string }

func (p *Pages) listPage(q *page.Request) error {
	s, err := p.Torch.Look()
	if err != nil {
		return err
	}
	body := listBody{Old: s.Old(q.Words)}
	if k, keeps := s.Keeper(q.Who.Account); keeps && k.Word.Step != handover.Counts {
		body.Calls = append(body.Calls, wordCall(q, s, k))
	}
	for _, m := range s.Matters {
		if m.Kind != handover.Regain || m.To.ID != q.Who.Account {
			body.Calls = append(body.Calls, matterCall(q, m))
		}
	}
	for _, k := range s.Keepers {
		body.Keepers = append(body.Keepers, lineOf(q, k))
	}
	return q.Show("keepers", page.Page{Title: q.Say("torch.title"), Tab: "circle", Body: body, Style: "keepers.css"})
}

func lineOf(q *page.Request, k handover.Keeper) keeperLine {
	line := keeperLine{Name: k.Name, Boxes: handover.Places(q.Words, k.Boxes), Word: k.Say(q.Words), You: k.ID == q.Who.Account, Wordless: k.Word.Step != handover.Counts}
	for _, b := range k.Boxes {
		switch box := "?box=" + url.QueryEscape(string(b.ID)); {
		case b.Gift:
		case line.You && len(k.Boxes) == 1:
			line.Links = append(line.Links, link{"/keepers/hand" + box, q.Say("torch.hand")})
		case line.You:
			line.Links = append(line.Links, link{"/keepers/hand" + box, q.Say("torch.hand.title", "box", b.Name)})
		case line.Links == nil: // an heir gets all
			line.Links = []link{{"/keepers/inherit" + box, q.Say("torch.inherit")}}
		}
	}
	return line
}

// named finds the box that the address or the form names; without a name, the one that answers.
func named(q *page.Request, s handover.State) (handover.Box, bool) {
	if id := q.R.FormValue("box"); id != "" {
		return s.Box(ident.BoxID(id))
	}
	return s.Box(q.Box)
}

// hindered is what stands in the place of a form that its reader cannot sign.
type hindered struct {
	Why  string // empty: they can
	Word bool   // the way is to get their word back
}

func (p *Pages) hindered(q *page.Request, s handover.State, kind handover.Kind) hindered {
	if no := p.Torch.Hindrance(s, kind, q.Who.Account); no != nil {
		return hindered{no.Say(q.Words), no.Code() == "word"}
	}
	return hindered{}
}
