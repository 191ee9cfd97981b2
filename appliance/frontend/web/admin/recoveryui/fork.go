package recoveryui

import (
	"strings"

	"redhen/appliance/frontend/page"
)

// forkBody asks which of two sides that each went on alone goes on for both.
type forkBody struct {
	page.BoxNames
	Since       string
	ChosenHouse string // a house of the side that was picked; empty: nobody picked yet
	Sides       []forkSide
}

// forkSide is the houses that went on together. Which is how the form names it: one of them.
type forkSide struct {
	FormValue, Houses string
	IsLocal, Selected bool
}

func (p *Pages) handleForkPage(q *page.Request) error { return p.renderForkPage(q, q.NewForm()) }

// renderForkPage is for everybody: a keeper of the other side may well look at this box, and
// only the password tells who has a say.
func (p *Pages) renderForkPage(q *page.Request, f *page.Form) error {
	fork := p.Rejoin.Fork()
	if fork == nil {
		q.RedirectFlash("/circle", page.Flash{Text: q.Translate("sides.none")})
		return nil
	}
	body := forkBody{BoxNames: q.LocalBoxNames(), Since: q.FormatTime(fork.Since.In(q.Now().Location())), ChosenHouse: fork.ChosenHouse}
	for i, houses := range [][]string{fork.LocalHouses, fork.RemoteHouses} {
		if len(houses) > 0 {
			body.Sides = append(body.Sides, forkSide{houses[0], strings.Join(houses, ", "), i == 0, houses[0] == f.Get("house")})
		}
	}
	return q.Render("sides", page.Page{Title: q.Translate("sides.title"), ActiveTab: "circle", Form: f, Body: body})
}

// handleChooseSide takes a keeper's word for one side, with their password.
func (p *Pages) handleChooseSide(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderForkPage(q, f) }
	if f.Get("house") == "" {
		f.AddError("house", "sides.which")
	}
	if !f.Require("password") || len(f.Errors) > 0 {
		return rerender(f)
	}
	key, err := p.Losses.KeeperKey(q.R.Context(), q.User.LoginName, f.Get("password"))
	if err == nil {
		err = p.Rejoin.ChooseSide(f.Get("house"), key)
	}
	if err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate("sides.done", "house", f.Get("house")), Details: []string{q.Translate("sides.next")}})
	return nil
}
