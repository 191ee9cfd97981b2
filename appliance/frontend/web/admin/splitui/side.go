package splitui

import (
	"cmp"
	"strconv"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// sideBody asks a person with which side they stay.
type sideBody struct {
	circlesplit.Sides
	Ours, Theirs string
	Login        string
	Days         int
	Leaves       bool
	Options      []option
}

type option struct {
	Value      circlestate.Stay
	Head, Text string
	On         bool
}

func (p *Pages) sidePage(q *page.Request) error { return p.showSide(q, q.NewForm()) }

func (p *Pages) showSide(q *page.Request, f *page.Form) error {
	s, ok := p.Partings.Sides(q.Who.Account)
	if !ok || len(s.There) == 0 {
		q.Redirect("/")
		return nil
	}
	body := sideBody{Sides: s, Login: q.Who.Name, Ours: s.Here.In(q.Words), Theirs: s.There.In(q.Words), Days: daysLeft(s), Leaves: s.Stay == circlestate.OnlyThere}
	houses := []any{"here", body.Ours, "there", body.Theirs}
	chosen := cmp.Or(stayOf(f), s.Stay, circlestate.OnBoth)
	for _, o := range []option{
		{Value: circlestate.OnBoth, Head: q.Say("side.both"), Text: q.Say("side.both.text")},
		{Value: circlestate.OnlyHere, Head: q.Say("side.here", houses...), Text: q.Say("side.here.text", houses...)},
		{Value: circlestate.OnlyThere, Head: q.Say("side.there", houses...), Text: q.Say("side.there.text", houses...)},
	} {
		if o.On = o.Value == chosen; s.May(o.Value) {
			body.Options = append(body.Options, o)
		}
	}
	return q.Show("side", page.Page{Title: q.Say("side.title"), Tab: "me", Form: f, Body: body})
}

func stayOf(f *page.Form) circlestate.Stay {
	n, _ := strconv.ParseUint(f.Get("stay"), 10, 8) // no choice is refused later
	return circlestate.Stay(n)
}

func (p *Pages) choose(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showSide(q, f) }
	stay := stayOf(f)
	if stay != circlestate.OnBoth && !f.Needs("password") {
		return again(f)
	}
	if err := p.Partings.Choose(q.R.Context(), q.Who.Name, stay, f.Get("password")); err != nil {
		return blamed(q, f, err, again, "password")
	}
	s, _ := p.Partings.Sides(q.Who.Account)
	n := page.Note{Text: q.Say("side.done.both"), Link: sidePath, LinkText: q.Say("side.change")}
	switch stay {
	case circlestate.OnlyHere:
		n.Text, n.Lines = q.Say("side.done", "houses", s.Here.In(q.Words)), []string{q.Say("side.done.tell", "there", s.There.In(q.Words))}
	case circlestate.OnlyThere:
		n.Text = q.Say("side.done", "houses", s.There.In(q.Words))
	}
	q.Tell("/", n)
	return nil
}
