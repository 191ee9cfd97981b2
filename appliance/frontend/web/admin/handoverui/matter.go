package handoverui

import (
	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
)

// matterBody is a change of keeper that waits, with what its reader can do about it.
type matterBody struct {
	hindered
	ID, Head, Waits, Signed string
	Mind                    []string // what to know before signing
	Yes, No                 string   // the buttons; empty: not for this reader
}

func (p *Pages) showMatter(q *page.Request, f *page.Form) error {
	s, err := p.Torch.Look()
	if err != nil {
		return err
	}
	m, ok := s.Matter(q.R.FormValue("which"))
	if !ok {
		q.Tell("/keepers", page.Note{Text: q.Say("torch.no.over")})
		return nil
	}
	me := q.Who.Account
	body := matterBody{ID: m.ID, Head: m.Head(q.Words, me), Waits: m.Waits(q.Words, me, q.Now()), Signed: handover.Names(q.Words, m.Signed)}
	switch {
	case m.Asks(me):
		body.hindered = p.hindered(q, s, m.Kind)
		body.Mind, body.Yes = question(q, m)
		body.No = q.Say("torch.say-no")
	case m.Helper.ID == me:
		body.Mind = []string{q.Say("torch.no.helper", "name", m.To.Name)}
	case s.Concerns(m, me):
		body.No = q.Say("torch.take-back")
	}
	return q.Show("keepers-matter", page.Page{Title: q.Say("torch.title"), Tab: "circle", Form: f, Body: body, Style: "keepers.css"})
}

// question is what somebody should know before they sign, and the button by which they do.
func question(q *page.Request, m handover.Matter) (mind []string, yes string) {
	about := []any{"from", m.From.Name, "to", m.To.Name, "helper", m.Helper.Name}
	switch {
	case m.To.ID == q.Who.Account:
		return []string{q.Say("torch.ask.take"), q.Say("torch.ask.take.files")}, q.Say("torch.yes.take")
	case m.Kind == handover.Hand:
		return []string{q.Say("torch.hand.reads")}, q.Say("torch.hand")
	case m.Kind == handover.Inherit:
		return []string{q.Say("torch.ask.inherit", about...), q.Say("torch.ask.inherit.then", about...)}, q.Say("torch.yes.inherit")
	}
	how := q.Say("torch.ask.regain.box", about...)
	if m.Helper.ID != "" {
		how = q.Say("torch.ask.regain.helped", about...)
	}
	return []string{q.Say("torch.ask.regain", about...), how}, q.Say("torch.yes.regain", about...)
}

func (p *Pages) sign(q *page.Request, f *page.Form, s handover.State) error {
	m, ok := s.Matter(f.Get("which"))
	if !ok || !f.Needs("password") {
		return p.showMatter(q, f)
	}
	more, err := p.Torch.Sign(q.R.Context(), q.Who.Account, m.ID, f.Get("password"))
	if err != nil {
		return again(q, f, err, p.showMatter)
	}
	n := page.Note{Text: q.Say("torch.signed")}
	switch about := []any{"to", m.To.Name, "place", handover.Places(q.Words, m.Boxes)}; {
	case more > 0 || m.Kind == handover.Inherit:
	case m.Kind == handover.Regain:
		n.Text = q.Say("torch.done.regain", about...)
	case m.To.ID == q.Who.Account:
		n.Text, n.Lines = q.Say("torch.done.take", about...), []string{q.Say("torch.done.take.next")}
		if q.KeepsThis() {
			n.Link, n.LinkText = "/box", q.Say("box.title")
		}
	}
	q.Tell("/keepers", n)
	return nil
}

func (p *Pages) end(q *page.Request, f *page.Form, s handover.State) error {
	if _, ok := s.Matter(f.Get("which")); !ok {
		return p.showMatter(q, f) // it may have come to pass
	}
	if err := p.Torch.End(q.R.Context(), q.Who.Account, f.Get("which")); err != nil {
		return again(q, f, err, p.showMatter)
	}
	q.Tell("/keepers", page.Note{Text: q.Say("torch.done.end")})
	return nil
}
