package recoveryui

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/text/translit"
)

// takeOverFor is how long a page waits for a takeover, which reads the whole log.
const takeOverFor = 30 * time.Second

// takeoverBody asks which houses are lost for good.
type takeoverBody struct {
	page.ThisBox
	Dark    []darkHouse
	Instead bool // whoever looks signs for the keeper of this box
}

// darkHouse is a house that is not in reach, with the field for its name.
type darkHouse struct {
	status.Brief
	Field string // the name of the field
	Value string // what was typed
}

func (p *Pages) takeoverPage(q *page.Request) error { return p.showTakeover(q, q.NewForm()) }

// dark are the houses that are not in reach, with what was typed for each.
func (p *Pages) dark(q *page.Request, f *page.Form) (list []darkHouse, err error) {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return nil, err
	}
	for i, b := range r.Dark(q.Words) {
		h := darkHouse{Brief: b, Field: fmt.Sprint("house", i+1)}
		h.Value = f.Get(h.Field)
		list = append(list, h)
	}
	return list, nil
}

// mayTakeOver reports whether whoever looks can sign a takeover here, or else tells who can.
func (p *Pages) mayTakeOver(q *page.Request) (whom page.Message, ok bool) {
	whom = page.Message{Title: q.Say("takeover.ask"), Text: q.Say("takeover.ask.text", "house", q.ThisBox().House), Link: "/circle", LinkText: q.Say("back.circle")}
	others, needed := p.Losses.Instead()
	switch {
	case !needed:
		return whom, q.KeepsThis()
	case len(others.All) == 0:
		whom.Title, whom.Text = q.Say("signs.instead.nobody.head"), q.Say("signs.instead.nobody")
	default:
		whom.Title, whom.Text = q.Say("signs.instead.head"), q.Say("signs.instead.ask", "names", q.Words.List(others.Names(true)))
	}
	return whom, others.Can(q.Who.Account)
}

func (p *Pages) showTakeover(q *page.Request, f *page.Form) error {
	if whom, ok := p.mayTakeOver(q); !ok {
		return q.Show("message", page.Page{Title: q.Say("takeover.title"), Tab: "circle", Body: whom})
	}
	dark, err := p.dark(q, f)
	if err != nil {
		return err
	}
	if len(dark) == 0 {
		q.Tell("/circle", page.Note{Text: q.Say("takeover.none")})
		return nil
	}
	return q.Show("takeover", page.Page{Title: q.Say("takeover.title"), Tab: "circle", Form: f, Body: takeoverBody{q.ThisBox(), dark, !q.KeepsThis()}})
}

// takeover goes on without the houses whose names were typed.
func (p *Pages) takeover(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showTakeover(q, f) }
	if _, ok := p.mayTakeOver(q); !ok {
		return again(f)
	}
	dark, err := p.dark(q, f)
	if err != nil {
		return err
	}
	var houses []string
	for _, h := range dark {
		switch {
		case h.Value == "":
		case translit.Same(h.Value, h.House):
			houses = append(houses, h.House)
		default:
			f.Wrong(h.Field, "takeover.wrong", "house", h.House)
		}
	}
	if len(f.Errors) > 0 || !f.Needs("password") {
		return again(f)
	}
	if len(houses) == 0 {
		f.Error = q.Say("takeover.which")
		return again(f)
	}
	ctx, end := context.WithTimeout(q.R.Context(), takeOverFor)
	defer end()
	before, err := p.Status.Report(ctx)
	if err != nil {
		return err
	}
	if err := p.Losses.TakeOver(ctx, houses, q.Who.Name, f.Get("password")); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	q.Settle(func(ctx context.Context) bool { // people's files go on a moment after the circle itself
		r, err := p.Status.Report(ctx)
		return err != nil || !slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return s.Apart })
	})
	q.Tell("/circle", page.Note{
		Text: q.Say("takeover.done", "houses", strings.Join(houses, ", ")), Lines: []string{before.Gap(q.Words), q.Say("takeover.next")},
		Link: "/circle#left", LinkText: q.Say("takeover.stolen"),
	})
	return nil
}
