package losthouse

import (
	"strings"

	"redhen/appliance/frontend/page"
)

// forkBody is the template data of the page that resolves a fork. In a fork, two groups of houses
// (the sides) have each continued the circle without the other. A keeper chooses the side from
// which both groups continue.
type forkBody struct {
	page.BoxNames
	ForkedAt    string
	ChosenHouse string // one house of the side that a keeper chose to continue from; empty if none is chosen yet
	Sides       []forkSide
}

// forkSide is one of the two groups of houses that each continued the circle without the other.
// FormValue is the name of one of the group's houses, and identifies the group in the form.
type forkSide struct {
	FormValue, HouseNames string
	IsLocal, Selected     bool
}

// renderForkPage renders the page for resolving a fork, in which two groups of houses have each
// continued the circle without the other. Any user may see the page, because a keeper from the
// other group may be using this box, and only the submitted password shows whether the user may
// choose a group.
func (p *Pages) renderForkPage(q *page.Request, f *page.Form) error {
	fork := p.RejoinManager.Fork()
	if fork == nil {
		return q.RedirectWithMessage("/circle", q.Translate("sides.none"))
	}
	body := forkBody{BoxNames: q.LocalBoxNames(), ForkedAt: q.FormatTime(fork.Since.In(q.Now().Location())), ChosenHouse: fork.ChosenSideHouseName}
	for i, houses := range [][]string{fork.ThisSideHouseNames, fork.OtherSideHouseNames} {
		if len(houses) > 0 {
			body.Sides = append(body.Sides, forkSide{houses[0], strings.Join(houses, ", "), i == 0, houses[0] == f.Get("house")})
		}
	}
	return q.Render("sides", page.Page{Title: q.Translate("sides.title"), ActiveTab: "more", Form: f, Body: body})
}

// handleChooseSide resolves a fork, in which two groups of houses have each continued the circle
// without the other. It records a keeper's signed choice of the group to continue from, and
// requires the keeper's password.
func (p *Pages) handleChooseSide(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderForkPage(q, f) }
	if f.Get("house") == "" {
		f.AddError("house", "sides.which")
	}
	if !f.Require("password") || len(f.FieldErrors) > 0 {
		return rerender(f)
	}
	if err := page.Run(q, ChooseSide, ChooseSideRequest{HouseName: f.Get("house"), Password: f.Get("password")}); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	q.RedirectFlash("/circle", page.Flash{Text: q.Translate("sides.done", "house", f.Get("house")), Details: []string{q.Translate("sides.next")}})
	return nil
}
