package web

import (
	"cmp"
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/roster"
)

// claimBody is the template data that the two setup pages of a new box share: the page that creates
// a circle, and the page that joins one.
type claimBody struct {
	NeedsSetupCode bool
	HasWifi        bool // the box has a Wi-Fi adapter whose network can be chosen
}

func (q *request) newClaimBody() claimBody {
	return claimBody{HasWifi: q.cfg.WifiController != nil, NeedsSetupCode: q.cfg.ClaimGuard.NeedsCode(q.R.Context())}
}

func (q *request) handleClaimPage() error {
	if q.cfg.Circle.IsClaimed() {
		return q.renderAlreadyClaimed()
	}
	f := q.newPrefilledForm()
	if f.Values["instead"] = q.R.FormValue("instead"); q.redirectIfPendingGift(f.Get("instead")) {
		return nil
	}
	return q.renderClaim(f)
}

func (q *request) renderClaim(f *page.Form) error {
	return q.Render("claim", page.Page{Title: q.Translate("claim.title"), Form: f, Body: q.newClaimBody()})
}

// renderAlreadyClaimed tells the client that the box already has a keeper. If the box has left its
// circle, it redirects to the page of a retired box.
func (q *request) renderAlreadyClaimed() error {
	if q.cfg.Circle.HasRetired() {
		q.Redirect("/box/retire")
		return nil
	}
	b := q.LocalBoxNames()
	return q.Render("message", page.Page{Title: q.Translate("claimed.title"), Body: page.Message{
		Title: q.Translate("claimed.title"), Text: q.Translate("claimed.text", "circle", b.Circle, "house", b.House),
		Link: q.BaseURL() + "/login", LinkText: q.Translate("claimed.link"),
	}})
}

// handleClaim handles the form that creates a new circle with this box, and makes the sender its
// keeper.
func (q *request) handleClaim(f *page.Form) error {
	if q.cfg.Circle.IsClaimed() {
		return q.respondAlreadyClaimed(f)
	}
	if q.redirectIfPendingGift(f.Get("instead")) {
		return nil
	}
	place, person, ok := q.parseLocationAndUser(f)
	if !f.Require("circle") || !ok {
		return q.renderClaim(f)
	}
	if err := q.cfg.ClaimGuard.Check(q.R.Context(), f.Get("code")); err != nil {
		return q.RenderFormError(f, err, q.renderClaim, "code")
	}
	switch err := q.cfg.Circle.Create(q.R.Context(), f.Get("circle"), place, person); {
	case errors.Is(err, circle.ErrAlreadyInCircle): // a concurrent request has already set up the box
		return q.respondAlreadyClaimed(f)
	case err != nil:
		return q.RenderFormError(f, err, q.renderClaim, "circle", "house", "box", "login", "password")
	}
	q.cfg.OnSetup(q.Translator)
	return q.logInNewUser(person)
}

// parseLocationAndUser reads the names of the house and the box, and the user's details, from a form.
// It returns false if it has added an error to a field.
func (q *request) parseLocationAndUser(f *page.Form) (circle.BoxLocation, circle.UserDetails, bool) {
	person, ok := q.parseUser(f)
	place, named := q.parseBoxLocation(f)
	return place, person, ok && named
}

// parseBoxLocation reads the names of the house and the box from a form. It returns false if a name is
// missing or invalid, including that of a new circle.
func (q *request) parseBoxLocation(f *page.Form) (place circle.BoxLocation, ok bool) {
	place = circle.BoxLocation{HouseName: roster.NormalizeName(f.Get("house")), BoxName: roster.NormalizeName(f.Get("box"))}
	place.BoxName = cmp.Or(place.BoxName, place.HouseName) // most houses have only one box
	if q.isHostNameOfHouse(place) {
		place.BoxName = place.HouseName
	}
	if !f.Require("house") {
		return place, false
	}
	ok = true
	for _, field := range []string{"circle", "house", "box"} {
		if err := roster.ValidateName(roster.NormalizeName(f.Get(field))); err != nil && f.Get(field) != "" {
			_, f.FieldErrors[field], _ = page.FormErrorMessage(q.Translator, err)
			ok = false
		}
	}
	return place, ok
}

// parseUser reads and validates the user's name, login name and password. If the login name is
// empty, it is derived from the full name.
func (q *request) parseUser(f *page.Form) (circle.UserDetails, bool) {
	p := circle.UserDetails{FullName: f.Get("person"), LoginName: account.NormalizeLoginName(f.Get("login")), Password: f.Get("password")}
	if !f.Require("person", "password") {
		return p, false
	}
	if p.LoginName == "" {
		p.LoginName, p.IsLoginGenerated = account.SuggestLoginName(p.FullName), true
	}
	if p.LoginName == "" {
		f.AddError("login", "required.login")
		return p, false
	}
	if err := account.CheckLoginName(p.LoginName); err != nil {
		f.SetError(err, "login")
		return p, false
	}
	if err := account.CheckNewPassword(p.LoginName, p.Password); err != nil {
		f.SetError(err, "password")
		return p, false
	}
	return p, true
}

// waitForOwnSpace waits briefly until the status report knows where the space of a new account is
// stored, and a second house has it if one is online. Otherwise the first page would tell a user who
// has no files yet that their state is unknown, or that a copy is incomplete.
func (q *request) waitForOwnSpace() {
	q.WaitUntilVisible(func(ctx context.Context) bool {
		r, err := q.cfg.StatusReporter.Report(ctx)
		if err != nil {
			return true
		}
		s, ok := r.SpaceByName(q.UserSession.LoginName)
		return ok && s.ReplicationKnown && len(s.HousesWithCompleteCopy) >= min(2, s.PossibleCopies, countOnlineHouses(r))
	})
}

// countOnlineHouses counts this house and those that are connected or about to connect.
func countOnlineHouses(r status.Report) (n int) {
	for _, house := range r.Houses {
		if house.IsLocal || !house.Connection.IsOutage() {
			n++
		}
	}
	return n
}
