package splits

import (
	"cmp"
	"strconv"

	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// sideChoiceBody is the template data of the page on which a user chooses which group of houses to
// stay with after the circle has split in two.
type sideChoiceBody struct {
	circlesplit.UserSplit
	LocalHousesText, RemoteHousesText string
	Login                             string
	DaysUntilRemoval                  int
	LeavesThisSide                    bool
	Options                           []sideOption
	Sharing                           sideSharing
}

type sideOption struct {
	Value         circlestate.SplitSideOption
	Heading, Text string
	Selected      bool
}

func (p *Pages) handleSideChoicePage(q *page.Request) error {
	return p.renderSideChoicePage(q, q.NewForm())
}

func (p *Pages) renderSideChoicePage(q *page.Request, f *page.Form) error {
	s, ok := p.SplitManager.SplitForUser(q.UserSession.Account)
	if !ok || len(s.OtherSideBoxes) == 0 {
		q.Redirect("/")
		return nil
	}
	body := sideChoiceBody{UserSplit: s, Login: q.UserSession.LoginName, LocalHousesText: s.ThisSideBoxes.Translate(q.Translator), RemoteHousesText: s.OtherSideBoxes.Translate(q.Translator), DaysUntilRemoval: daysUntilRemoval(s), LeavesThisSide: s.ChosenSide == circlestate.StayOnOtherSide}
	sharing, err := p.describeSideSharing(q, s)
	if err != nil {
		return err
	}
	body.Sharing = sharing
	houses := []any{"here", body.LocalHousesText, "there", body.RemoteHousesText}
	chosen := cmp.Or(sideChoiceFromForm(f), s.ChosenSide, circlestate.StayOnBothSides)
	for _, o := range []sideOption{
		{Value: circlestate.StayOnBothSides, Heading: q.Translate("side.both"), Text: q.Translate("side.both.text")},
		{Value: circlestate.StayOnThisSide, Heading: q.Translate("side.here", houses...), Text: q.Translate("side.here.text", houses...)},
		{Value: circlestate.StayOnOtherSide, Heading: q.Translate("side.there", houses...), Text: q.Translate("side.there.text", houses...)},
	} {
		if o.Selected = o.Value == chosen; s.CanChoose(o.Value) {
			body.Options = append(body.Options, o)
		}
	}
	return q.Render("side", page.Page{Title: q.Translate("side.title"), ActiveTab: "more", Form: f, Body: body})
}

func sideChoiceFromForm(f *page.Form) circlestate.SplitSideOption {
	n, _ := strconv.ParseUint(f.Get("stay"), 10, 8) // a missing or invalid choice is rejected later
	return circlestate.SplitSideOption(n)
}

func (p *Pages) handleChooseSide(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderSideChoicePage(q, f) }
	choice := sideChoiceFromForm(f)
	if choice != circlestate.StayOnBothSides && !f.Require("password") {
		return rerender(f)
	}
	if err := p.SplitManager.ChooseSide(q.R.Context(), q.UserSession.LoginName, choice, f.Get("password")); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	s, _ := p.SplitManager.SplitForUser(q.UserSession.Account)
	n := page.Flash{Text: q.Translate("side.done.both"), Link: sideChoicePath, LinkText: q.Translate("side.change")}
	switch choice {
	case circlestate.StayOnThisSide:
		n.Text, n.Details = q.Translate("side.done", "houses", s.ThisSideBoxes.Translate(q.Translator)), []string{q.Translate("side.done.tell", "there", s.OtherSideBoxes.Translate(q.Translator))}
	case circlestate.StayOnOtherSide:
		n.Text = q.Translate("side.done", "houses", s.OtherSideBoxes.Translate(q.Translator))
	}
	q.RedirectFlash("/", n)
	return nil
}
