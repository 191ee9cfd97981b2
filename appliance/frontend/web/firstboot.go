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

// firstBootState returns the state of the automatic setup that the settings on the SD card request.
// It is zero if the box has no SD card.
func (q *request) firstBootState() firstboot.State {
	if q.cfg.FirstBoot == nil {
		return firstboot.State{}
	}
	return q.cfg.FirstBoot.State()
}

// newPrefilledForm returns a new form that is prefilled with the names from the SD card.
func (q *request) newPrefilledForm() *page.Form {
	f := q.NewForm()
	names := q.firstBootState().PresetNames
	f.Values["circle"], f.Values["house"], f.Values["login"] = names.Circle, names.House, names.Keeper
	if names.Box != names.House {
		f.Values["box"] = names.Box
	}
	return f
}

// setupBody is the template data of the first page of an unclaimed box.
type setupBody struct {
	firstboot.State
	StatusText       string                   // describes what the box is doing
	SettingsProblems []string                 // problems with the settings on the SD card
	HasWifi          bool                     // the box has a Wi-Fi adapter whose network can be chosen
	AdoptableDisks   []datadisk.CandidateDisk // disks with the data of a box, which this box may adopt
}

func (q *request) newSetupBody() setupBody {
	st := q.firstBootState()
	return setupBody{st, cmp.Or(st.Message.Translate(q.Translator), st.EnglishMessage), st.TranslateProblems(q.Translator), q.cfg.Wifi != nil, q.adoptableDisks()}
}

// renderSetup renders the first page of an unclaimed box. It shows the progress of the setup that
// the settings on the SD card request, and what the user can do.
func (q *request) renderSetup() error {
	return q.Render("hello", page.Page{Title: q.Translate("hello.title"), Body: q.newSetupBody(), AutoUpdates: q.firstBootState().Stage != firstboot.StageIdle})
}

// handleLiveSetup serves live updates of the setup page until the box is in a circle. It then makes
// the browser load the next page.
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

// redirectIfPendingGift keeps the holder of a gift box from losing the gift while the box is still
// joining the giver's circle. It redirects a form that would create another circle to the first
// page, unless override is set. A gift that no code unlocks can never create a circle. The result
// reports whether the request was redirected.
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
	// The printed gift card mentions only a code and a password, so all other fields are prefilled.
	f := q.newPrefilledForm()
	f.Values["person"] = cases.Title(language.Und).String(strings.ReplaceAll(f.Get("login"), ".", " "))
	return q.renderReceiveGift(f)
}

func (q *request) renderReceiveGift(f *page.Form) error {
	return q.Render("receive", page.Page{Title: q.Translate("receive.title"), Form: f, Body: q.LocalBoxNames()})
}

// handleReceiveGift makes the user who knows the code on the gift card the keeper of the box.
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
	case errors.Is(err, circle.ErrNotUnclaimedGift): // the gift has been received in the meantime
		return q.respondToLateClaim(f)
	case err != nil:
		return q.RenderFormError(f, err, q.renderReceiveGift, "login", "password")
	}
	if q.cfg.FirstBoot != nil {
		q.cfg.FirstBoot.ClearClaimCode()
	}
	return q.logInNewUser(person)
}

// checkBoxCode checks the box's code in the form. A client without the code never passes.
func (q *request) checkBoxCode(f *page.Form) error {
	if q.cfg.SetupCodeGuard == nil {
		return page.ErrClaimWindowClosed
	}
	return q.cfg.SetupCodeGuard.Check(q.ClientAddr(), f.Get("code"))
}

func (q *request) handleKeeperPasswordResetPage() error {
	if q.firstBootState().Stage != firstboot.StageAwaitingNewPassword {
		return q.renderNotFound()
	}
	return q.renderKeeperPasswordReset(q.NewForm())
}

func (q *request) renderKeeperPasswordReset(f *page.Form) error {
	login, err := q.cfg.FirstBoot.KeeperLogin()
	if err != nil {
		return err
	}
	return q.Render("presence", page.Page{Title: q.Translate("presence.title"), Form: f, Body: login})
}

// handleKeeperPasswordReset sets a new password for this box's keeper. The SD card must have requested a
// reset, and the client must know the code that the box displays.
func (q *request) handleKeeperPasswordReset() error {
	if q.firstBootState().Stage != firstboot.StageAwaitingNewPassword {
		return q.renderNotFound()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("code", "new-password") {
		return q.renderKeeperPasswordReset(f)
	}
	login, err := q.cfg.FirstBoot.KeeperLogin()
	if err != nil {
		return err
	}
	if err := account.CheckNewPassword(login, f.Get("new-password")); err != nil {
		if f.SetError(err, "password") && f.Errors["password"] != "" {
			f.Errors["new-password"] = f.Errors["password"]
		}
		return q.renderKeeperPasswordReset(f)
	}
	if err := q.checkBoxCode(f); err != nil {
		return q.RenderFormError(f, err, q.renderKeeperPasswordReset, "code")
	}
	if err := q.cfg.FirstBoot.ResetKeeperPassword(q.R.Context(), f.Get("new-password")); err != nil {
		return q.RenderFormError(f, err, q.renderKeeperPasswordReset)
	}
	if err := q.logInWithPassword(login, f.Get("new-password")); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.RedirectFlash("/", q.passwordChangedFlash(q.Translate("reset.done", "login", login)))
	return nil
}
