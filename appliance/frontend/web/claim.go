package web

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/provision/p2p/lan"
	"redhen/provision/roster"
)

// ClaimPolicy is who may claim a fresh box: whoever knows the code; and without one, for
// a while after the start, whoever is on the same network.
type ClaimPolicy struct {
	code            string
	isAltCode       func(code string) bool // nil: no other code
	graceEnd        time.Time              // without the code until then
	now             func() time.Time
	localInterfaces func() lan.Interfaces // of this machine
	throttler       *throttle.Throttler
}

var _ ClaimGuard = (*ClaimPolicy)(nil)

// NewClaimPolicy returns a Rule. An empty code is never right; free is how long from now
// none is needed on the network of this machine. A nil now is time.Now.
func NewClaimPolicy(code string, gracePeriod time.Duration, now func() time.Time) *ClaimPolicy {
	if now == nil {
		now = time.Now
	}
	return &ClaimPolicy{code: code, graceEnd: now().Add(gracePeriod), now: now, localInterfaces: lan.CurrentInterfaces, throttler: throttle.New(throttle.Config{Now: now})}
}

// WithAltCode has the rule take another code, too: that of a gift card. It returns the rule.
func (r *ClaimPolicy) WithAltCode(isValid func(code string) bool) *ClaimPolicy {
	r.isAltCode = isValid
	return r
}

// NeedsCode implements Claim.
func (r *ClaimPolicy) NeedsCode(from netip.Addr) bool {
	return !r.now().Before(r.graceEnd) || !r.localInterfaces().IsHomeAddr(from)
}

// Check implements Claim. Wrong codes are slowed as wrong passwords are.
func (r *ClaimPolicy) Check(from netip.Addr, code string) error {
	if !r.NeedsCode(from) {
		return nil
	}
	if r.code == "" && r.isAltCode == nil {
		return page.ErrClaimWindowClosed
	}
	try, wait := r.throttler.Begin(throttle.Attempt{ClientAddr: from})
	if wait > 0 {
		return &account.ThrottledError{Wait: wait}
	}
	if r.code != "" && code == r.code || r.isAltCode != nil && r.isAltCode(code) {
		try.MarkCorrect()
		return nil
	}
	return page.ErrWrongClaimCode
}

// claimBody is what the claim and the join page show beside their form.
type claimBody struct {
	NeedsCode bool
	Wifi      bool // the box has a radio whose network may be chosen
	// CurrentCircle is the circle that the box is in already.
	CurrentCircle page.BoxNames
}

func (q *request) newClaimBody() claimBody {
	return claimBody{Wifi: q.cfg.Wifi != nil, NeedsCode: q.cfg.ClaimGuard.NeedsCode(q.ClientAddr()), CurrentCircle: q.LocalBoxNames()}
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

func (q *request) handleClaim() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if q.cfg.Circle.IsClaimed() {
		return q.respondToLateClaim(f)
	}
	if q.redirectIfPendingGift(f.Get("instead")) {
		return nil
	}
	place, person, ok := q.parsePlaceAndUser(f)
	if !f.Require("circle") || !ok {
		return q.renderClaim(f)
	}
	if err := q.cfg.ClaimGuard.Check(q.ClientAddr(), f.Get("code")); err != nil {
		return q.RenderFormError(f, err, q.renderClaim, "code")
	}
	switch err := q.cfg.Circle.Create(q.R.Context(), f.Get("circle"), place, person); {
	case errors.Is(err, circle.ErrInCircle): // in this moment
		return q.respondToLateClaim(f)
	case err != nil:
		return q.RenderFormError(f, err, q.renderClaim, "circle", "house", "box", "login", "password")
	}
	return q.logInNewUser(person)
}

// parsePlaceAndUser reads who somebody is and where the box stands; false when
// something beside a field is wrong.
func (q *request) parsePlaceAndUser(f *page.Form) (circle.BoxLocation, circle.UserDetails, bool) {
	person, ok := q.parseUser(f)
	place, named := parsePlace(f)
	return place, person, ok && named
}

// parsePlace reads what the house and the box are called; false when a name cannot be.
func parsePlace(f *page.Form) (place circle.BoxLocation, ok bool) {
	place = circle.BoxLocation{House: roster.NormalizeName(f.Get("house")), Box: roster.NormalizeName(f.Get("box"))}
	if place.Box == "" {
		place.Box = place.House // most houses have one
	}
	if !f.Require("house") {
		return place, false
	}
	ok = true
	for field, name := range map[string]string{"house": place.House, "box": place.Box} {
		if roster.ValidateName(name) != nil && f.Get(field) != "" {
			f.AddError(field, "error.name")
			ok = false
		}
	}
	return place, ok
}

// parseUser reads who somebody is. Without a login name, one is made of their name.
func (q *request) parseUser(f *page.Form) (circle.UserDetails, bool) {
	p := circle.UserDetails{FullName: f.Get("person"), Login: account.NormalizeLoginName(f.Get("login")), Password: f.Get("password")}
	if !f.Require("person", "password") {
		return p, false
	}
	if p.Login == "" {
		p.Login, p.LoginGenerated = account.SuggestLoginName(p.FullName), true
	}
	if p.Login == "" {
		f.AddError("login", "need.login")
		return p, false
	}
	if err := account.CheckLoginName(p.Login); err != nil {
		f.SetError(err, "login")
		return p, false
	}
	if err := account.CheckNewPassword(p.Login, p.Password); err != nil {
		f.SetError(err, "password")
		return p, false
	}
	return p, true
}

// waitForOwnSpace waits a moment for the place where a new account's files are kept, so that
// the first page they see does not say that nobody knows it.
func (q *request) waitForOwnSpace() {
	q.WaitUntilVisible(func(ctx context.Context) bool {
		r, err := q.cfg.Status.Report(ctx)
		s, ok := r.SpaceByName(q.User.LoginName)
		return err != nil || ok && s.Known
	})
}
