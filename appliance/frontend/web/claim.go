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

// Rule is who may claim a fresh box: whoever knows the code; and without one, for
// a while after the start, whoever is on the same network.
type Rule struct {
	code  string
	or    func(code string) bool // nil: no other code
	free  time.Time              // without the code until then
	now   func() time.Time
	cards func() lan.Cards // of this machine
	guard *throttle.Guard
}

var _ Claim = (*Rule)(nil)

// NewRule returns a Rule. An empty code is never right; free is how long from now
// none is needed on the network of this machine. A nil now is time.Now.
func NewRule(code string, free time.Duration, now func() time.Time) *Rule {
	if now == nil {
		now = time.Now
	}
	return &Rule{code: code, free: now().Add(free), now: now, cards: lan.Here, guard: throttle.New(throttle.Config{Now: now})}
}

// Or has the rule take another code, too: that of a gift card. It returns the rule.
func (r *Rule) Or(right func(code string) bool) *Rule {
	r.or = right
	return r
}

// NeedsCode implements Claim.
func (r *Rule) NeedsCode(from netip.Addr) bool {
	return !r.now().Before(r.free) || !r.cards().AtHome(from)
}

// Check implements Claim. Wrong codes are slowed as wrong passwords are.
func (r *Rule) Check(from netip.Addr, code string) error {
	if !r.NeedsCode(from) {
		return nil
	}
	if r.code == "" && r.or == nil {
		return page.ErrClosed
	}
	turn, wait := r.guard.Begin(throttle.Try{From: from})
	if wait > 0 {
		return &account.SlowError{Wait: wait}
	}
	if r.code != "" && code == r.code || r.or != nil && r.or(code) {
		turn.Right()
		return nil
	}
	return page.ErrCode
}

// claimBody is what the claim and the join page show beside their form.
type claimBody struct {
	NeedsCode bool
	Wifi      bool // the box has a radio whose network may be chosen
	// Taken is the circle that the box is in already.
	Taken page.ThisBox
}

func (q *request) claimBody() claimBody {
	return claimBody{Wifi: q.cfg.Wifi != nil, NeedsCode: q.cfg.Claim.NeedsCode(q.From()), Taken: q.ThisBox()}
}

func (q *request) claimPage() error {
	if q.cfg.Circle.Claimed() {
		return q.alreadyClaimed()
	}
	f := q.namedForm()
	if f.Values["instead"] = q.R.FormValue("instead"); q.isPromised(f.Get("instead")) {
		return nil
	}
	return q.showClaim(f)
}

func (q *request) showClaim(f *page.Form) error {
	return q.Show("claim", page.Page{Title: q.Say("claim.title"), Form: f, Body: q.claimBody()})
}

func (q *request) alreadyClaimed() error {
	if q.cfg.Circle.Left() {
		q.Redirect("/box/retire")
		return nil
	}
	b := q.ThisBox()
	return q.Show("message", page.Page{Title: q.Say("claimed.title"), Body: page.Message{
		Title: q.Say("claimed.title"), Text: q.Say("claimed.text", "circle", b.Circle, "house", b.House),
		Link: q.Here() + "/login", LinkText: q.Say("claimed.link"),
	}})
}

func (q *request) claim() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if q.cfg.Circle.Claimed() {
		return q.claimedBefore(f)
	}
	if q.isPromised(f.Get("instead")) {
		return nil
	}
	place, person, ok := q.placeAndPerson(f)
	if !f.Needs("circle") || !ok {
		return q.showClaim(f)
	}
	if err := q.cfg.Claim.Check(q.From(), f.Get("code")); err != nil {
		return q.Blamed(f, err, q.showClaim, "code")
	}
	switch err := q.cfg.Circle.Found(q.R.Context(), f.Get("circle"), place, person); {
	case errors.Is(err, circle.ErrInCircle): // in this moment
		return q.claimedBefore(f)
	case err != nil:
		return q.Blamed(f, err, q.showClaim, "circle", "house", "box", "login", "password")
	}
	return q.arrive(person)
}

// placeAndPerson reads who somebody is and where the box stands; false when
// something beside a field is wrong.
func (q *request) placeAndPerson(f *page.Form) (circle.Place, circle.Person, bool) {
	person, ok := q.person(f)
	place, named := names(f)
	return place, person, ok && named
}

// names reads what the house and the box are called; false when a name cannot be.
func names(f *page.Form) (place circle.Place, ok bool) {
	place = circle.Place{House: roster.CleanName(f.Get("house")), Box: roster.CleanName(f.Get("box"))}
	if place.Box == "" {
		place.Box = place.House // most houses have one
	}
	if !f.Needs("house") {
		return place, false
	}
	ok = true
	for field, name := range map[string]string{"house": place.House, "box": place.Box} {
		if roster.CheckName(name) != nil && f.Get(field) != "" {
			f.Wrong(field, "error.name")
			ok = false
		}
	}
	return place, ok
}

// person reads who somebody is. Without a login name, one is made of their name.
func (q *request) person(f *page.Form) (circle.Person, bool) {
	p := circle.Person{FullName: f.Get("person"), Login: account.CleanName(f.Get("login")), Password: f.Get("password")}
	if !f.Needs("person", "password") {
		return p, false
	}
	if p.Login == "" {
		p.Login, p.MadeUp = account.SuggestName(p.FullName), true
	}
	if p.Login == "" {
		f.Wrong("login", "need.login")
		return p, false
	}
	if err := account.CheckName(p.Login); err != nil {
		f.Blame(err, "login")
		return p, false
	}
	if err := account.CheckNewPassword(p.Login, p.Password); err != nil {
		f.Blame(err, "password")
		return p, false
	}
	return p, true
}

// untilKept waits a moment for the place where a new account's files are kept, so that
// the first page they see does not say that nobody knows it.
func (q *request) untilKept() {
	q.Settle(func(ctx context.Context) bool {
		r, err := q.cfg.Status.Report(ctx)
		s, ok := r.Space(q.Who.Name)
		return err != nil || ok && s.Known
	})
}
