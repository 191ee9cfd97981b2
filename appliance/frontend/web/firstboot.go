package web

import (
	"cmp"
	"errors"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/firstboot"
	"redhen/images/disk/datadisk"
)

// firstBootState is what the card asks for, zero without one.
func (q *request) firstBootState() firstboot.State {
	if q.cfg.FirstBoot == nil {
		return firstboot.State{}
	}
	return q.cfg.FirstBoot.State()
}

// newPrefilledForm is an empty form with the names that the card gives.
func (q *request) newPrefilledForm() *page.Form {
	f := q.NewForm()
	names := q.firstBootState().PresetNames
	f.Values["circle"], f.Values["house"], f.Values["login"] = names.Circle, names.House, names.Keeper
	if names.Box != names.House {
		f.Values["box"] = names.Box
	}
	return f
}

// setupBody is what the first page shows.
type setupBody struct {
	firstboot.State
	StatusText string               // what the box does now
	Wrong      []string             // with the card
	Wifi       bool                 // the box has a radio whose network may be chosen
	Disks      []datadisk.Candidate // with the data of a box that this one may go on with
}

func (q *request) newSetupBody() setupBody {
	st := q.firstBootState()
	return setupBody{st, cmp.Or(st.Message.Translate(q.Translator), st.EnglishMessage), st.TranslateProblems(q.Translator), q.cfg.Wifi != nil, q.adoptableDisks()}
}

// renderSetup is the first page of a fresh box: what its card has it do, and what a person can.
func (q *request) renderSetup() error {
	return q.Render("hello", page.Page{Title: q.Translate("hello.title"), Body: q.newSetupBody(), AutoUpdates: q.firstBootState().Stage != firstboot.StageIdle})
}

// handleLiveSetup keeps the first page up to date until the box is in a circle; then the browser
// loads what comes next.
func (q *request) handleLiveSetup() error {
	if q.cfg.Circle.IsClaimed() && q.RedirectScriptPoll("/") {
		return nil
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		var change <-chan struct{}
		if q.cfg.FirstBoot != nil {
			change = q.cfg.FirstBoot.Changed()
		}
		html, err := q.RenderFragment("hello", "live", q.newSetupBody())
		return html, change, err
	})
}

// redirectIfPendingGift keeps whoever holds a gift that is on its way from losing it: a form that would
// begin another circle leads back to the first page, unless it says that it is meant. A gift
// that no code opens begins none.
func (q *request) redirectIfPendingGift(override string) bool {
	st := q.firstBootState()
	if locked := st.IsGift && !st.HasClaimCode; q.cfg.Circle.IsClaimed() || !locked && (!st.IsGiftJoining() || override != "") {
		return false
	}
	q.Redirect("/")
	return true
}

func (q *request) handleReceiveGiftPage() error {
	if !q.cfg.Circle.IsClaimed() {
		q.Redirect("/")
		return nil
	}
	if !q.cfg.Circle.IsUnclaimedGift() {
		return q.renderAlreadyClaimed()
	}
	// The paper speaks of a code and a password alone, so nothing else is left to fill in.
	f := q.newPrefilledForm()
	f.Values["person"] = cases.Title(language.Und).String(strings.ReplaceAll(f.Get("login"), ".", " "))
	return q.renderReceiveGift(f)
}

func (q *request) renderReceiveGift(f *page.Form) error {
	return q.Render("receive", page.Page{Title: q.Translate("receive.title"), Form: f, Body: q.LocalBoxNames()})
}

// handleReceiveGift makes whoever knows the code of the gift card the keeper of the box.
func (q *request) handleReceiveGift() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !q.cfg.Circle.IsUnclaimedGift() {
		return q.respondToLateClaim(f)
	}
	person, ok := q.parseUser(f)
	if !ok {
		return q.renderReceiveGift(f)
	}
	if err := q.checkBoxCode(f); err != nil {
		return q.RenderFormError(f, err, q.renderReceiveGift, "code")
	}
	switch err := q.cfg.Circle.ClaimGift(q.R.Context(), person); {
	case errors.Is(err, circle.ErrNotUnclaimedGift): // any more
		return q.respondToLateClaim(f)
	case err != nil:
		return q.RenderFormError(f, err, q.renderReceiveGift, "login", "password")
	}
	if q.cfg.FirstBoot != nil {
		q.cfg.FirstBoot.ClearClaimCode()
	}
	return q.logInNewUser(person)
}

// checkBoxCode checks the code of the box; somebody without one never passes.
func (q *request) checkBoxCode(f *page.Form) error {
	if q.cfg.CodeGuard == nil {
		return page.ErrClaimWindowClosed
	}
	return q.cfg.CodeGuard.Check(q.ClientAddr(), f.Get("code"))
}

func (q *request) handleKeeperResetPage() error {
	if q.firstBootState().Stage != firstboot.StageAwaitingNewPassword {
		return q.renderNotFound()
	}
	return q.renderKeeperReset(q.NewForm())
}

func (q *request) renderKeeperReset(f *page.Form) error {
	login, err := q.cfg.FirstBoot.KeeperLogin()
	if err != nil {
		return err
	}
	return q.Render("presence", page.Page{Title: q.Translate("presence.title"), Form: f, Body: login})
}

// handleKeeperReset sets the password of this box's keeper, when the card asked for that and
// somebody knows the code that the box shows.
func (q *request) handleKeeperReset() error {
	if q.firstBootState().Stage != firstboot.StageAwaitingNewPassword {
		return q.renderNotFound()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("code", "new-password") {
		return q.renderKeeperReset(f)
	}
	login, err := q.cfg.FirstBoot.KeeperLogin()
	if err != nil {
		return err
	}
	if err := account.CheckNewPassword(login, f.Get("new-password")); err != nil {
		if f.SetError(err, "password") && f.Errors["password"] != "" {
			f.Errors["new-password"] = f.Errors["password"]
		}
		return q.renderKeeperReset(f)
	}
	if err := q.checkBoxCode(f); err != nil {
		return q.RenderFormError(f, err, q.renderKeeperReset, "code")
	}
	if err := q.cfg.FirstBoot.ResetKeeperPassword(q.R.Context(), f.Get("new-password")); err != nil {
		return q.RenderFormError(f, err, q.renderKeeperReset)
	}
	if err := q.logInWithPassword(login, f.Get("new-password")); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.RedirectFlash("/", q.passwordChangedFlash(q.Translate("reset.done", "login", login)))
	return nil
}
