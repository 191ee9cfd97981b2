package handoverui

import (
	"slices"

	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// handBody asks a keeper to whom a box goes.
type handBody struct {
	hindered
	Box    handover.Box
	Place  string
	Last   bool // they keep no other
	People []handover.Person
}

func (p *Pages) showHand(q *page.Request, f *page.Form) error {
	s, err := p.Torch.Look()
	if err != nil {
		return err
	}
	me := q.Who.Account
	b, ok := named(q, s)
	if !ok || b.Keeper.ID != me {
		q.Tell("/keepers", page.Note{Bad: true, Text: q.Say("torch.no.not-yours")})
		return nil
	}
	for _, m := range s.Matters {
		if m.Kind == handover.Hand && m.Boxes[0].ID == b.ID && !f.Failed() {
			q.Redirect(matterPath(m))
			return nil
		}
	}
	k, _ := s.Keeper(me)
	body := handBody{hindered: p.hindered(q, s, handover.Hand), Box: b, Place: q.Words.Place(b.Name, b.House), Last: len(k.Boxes) == 1}
	body.People = slices.DeleteFunc(s.People, func(p handover.Person) bool { return p.ID == me })
	return q.Show("keepers-hand", page.Page{Title: q.Say("torch.hand"), Tab: "me", Form: f, Body: body})
}

func (p *Pages) hand(q *page.Request, f *page.Form, s handover.State) error {
	i := slices.IndexFunc(s.People, func(p handover.Person) bool { return p.Login == f.Get("taker") })
	if i < 0 {
		f.Wrong("taker", "need.taker")
	}
	if !f.Needs("password") || i < 0 {
		return p.showHand(q, f)
	}
	if _, err := p.Torch.Offer(q.R.Context(), q.Who.Account, ident.BoxID(f.Get("box")), s.People[i].ID, f.Get("password")); err != nil {
		return again(q, f, err, p.showHand)
	}
	q.Tell("/keepers", page.Note{Text: q.Say("torch.hand.done", "to", s.People[i].Name)})
	return nil
}

// inheritBody asks somebody whether they are the heir of a keeper.
type inheritBody struct {
	hindered
	Box    handover.Box
	Places string
	Others string // the keepers who are asked; empty: there are none
	Some   bool   // two of them are enough
}

func (p *Pages) showInherit(q *page.Request, f *page.Form) error {
	s, err := p.Torch.Look()
	if err != nil {
		return err
	}
	b, ok := named(q, s)
	if !ok || b.Keeper.ID == q.Who.Account {
		q.Redirect("/keepers")
		return nil
	}
	body := inheritBody{hindered: p.hindered(q, s, handover.Inherit), Box: b}
	var others []handover.Person
	for _, k := range s.Keepers {
		if k.ID == b.Keeper.ID {
			body.Places = handover.Places(q.Words, k.Boxes)
		} else if k.ID != q.Who.Account {
			others = append(others, k.Person)
		}
	}
	body.Others, body.Some = handover.Names(q.Words, others), len(others) > 2
	return q.Show("keepers-inherit", page.Page{Title: q.Say("torch.inherit"), Tab: "circle", Form: f, Body: body})
}

func (p *Pages) inherit(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("password") {
		return p.showInherit(q, f)
	}
	if _, err := p.Torch.Claim(q.R.Context(), q.Who.Account, ident.BoxID(f.Get("box")), f.Get("password")); err != nil {
		return again(q, f, err, p.showInherit)
	}
	q.Tell("/keepers", page.Note{Text: q.Say("torch.signed")})
	return nil
}
