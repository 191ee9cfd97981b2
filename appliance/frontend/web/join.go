package web

import (
	"context"
	"crypto/rand"
	"maps"
	"net/netip"
	"net/url"
	"sync"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/provision/pair"
	"redhen/provision/ticket"
)

// joinTracker is the one try of this box to join a circle.
type joinTracker struct {
	startRequests chan joinAttempt

	mu              sync.Mutex // guards what follows
	running         bool
	lastAttempt     joinAttempt       // the last one
	formValues      map[string]string // as it was filled in
	progress        pair.JoinProgress
	err             error
	cancel          func()        // ends the try that is under way; nil until it has begun
	cancelRequested bool          // it is to end as soon as it begins
	changed         chan struct{} // closed and renewed at every change
}

type joinAttempt struct {
	ticket        string
	place         circle.BoxLocation
	user          circle.UserDetails
	clientAddr    netip.Addr
	autoLoginCode string // by which whoever asked for it arrives; see arrivals
}

// isDuplicateOf reports whether somebody sent one form twice.
func (a joinAttempt) isDuplicateOf(b joinAttempt) bool {
	b.autoLoginCode = a.autoLoginCode
	return a == b
}

func newJoinTracker() *joinTracker {
	return &joinTracker{startRequests: make(chan joinAttempt), changed: make(chan struct{})}
}

// update changes the state and wakes the pages that show it.
func (j *joinTracker) update(fn func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn()
	close(j.changed)
	j.changed = make(chan struct{})
}

// snapshot returns how it stands, the form, a channel that is closed at the next change,
// and why the last try ended.
func (j *joinTracker) snapshot() (joinProgressBody, map[string]string, <-chan struct{}, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := joinProgressBody{Begun: j.formValues != nil, Failed: j.err != nil, Stage: j.progress.Stage, Circle: j.progress.CircleName, Inviter: j.progress.InviterName, Words: j.progress.VerificationWords,
		Retrying: j.progress.Err != nil, Known: j.progress.CircleInfo.Account != nil}
	b.Houses = formatHouseNames(j.progress.CircleInfo)
	return b, j.formValues, j.changed, j.err
}

// runJoin joins until it is let in, refused, or ctx ends.
func (s *Server) runJoin(ctx context.Context, a joinAttempt) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.joinTracker.update(func() {
		if s.joinTracker.cancel = cancel; s.joinTracker.cancelRequested {
			cancel()
		}
	})
	err := s.cfg.Circle.Join(ctx, a.ticket, a.place, a.user, func(p pair.JoinProgress) {
		s.joinTracker.update(func() { s.joinTracker.progress = p })
	})
	if err == nil {
		p := s.withAccountNames(a.user)
		s.pendingLogins.add(a.autoLoginCode, pendingLogin{login: p.Login, fullName: p.FullName, clientAddr: a.clientAddr})
	} else {
		s.cfg.Logger.Info("joining ended", "err", err)
	}
	s.joinTracker.update(func() {
		if s.joinTracker.running, s.joinTracker.err = false, err; err == nil {
			s.joinTracker.lastAttempt.user.Password = ""
		}
	})
}

// joinProgressBody is what the page shows while the box joins.
type joinProgressBody struct {
	Begun, Failed, Retrying, Done bool
	Known                         bool   // the person has an account of that circle
	Houses                        string // of the circle
	Stage                         pair.Stage
	Circle, Inviter               string
	Words                         []pair.VerificationWord
	Home                          string
	AutoLoginCode, Live           string        // the code of whoever looks, and the address that keeps this up to date
	Greeting                      *greetingBody // of whoever asked to join; nil for others
}

// CurrentStep is how far it is: 0 looking, 1 waiting for a yes, 2 let in, 3 ready.
func (b joinProgressBody) CurrentStep() int {
	if b.Done {
		return 3
	}
	return int(b.Stage)
}

// alreadyJoinedBody is what a box that is in a circle answers to an invite: it may be meant for
// another one in this house.
type alreadyJoinedBody struct {
	page.BoxNames
	Home             string
	UnclaimedBoxURLs []string // addresses of pages
	MergeURL         string   // that of the page by which the whole circle joins; empty: there is none
}

// renderAlreadyJoined offers the boxes here that belong to nobody yet. The invite stands in the
// fragment of the address, which nobody but the browser sees: the script hands it on.
func (q *request) renderAlreadyJoined() error {
	if q.cfg.Circle.HasRetired() {
		q.Redirect("/box/retire")
		return nil
	}
	body := alreadyJoinedBody{BoxNames: q.LocalBoxNames(), Home: q.BaseURL() + "/login", UnclaimedBoxURLs: q.unclaimedBoxURLs()}
	if q.cfg.CircleMerge != nil {
		body.MergeURL = q.BaseURL() + "/circle/join"
	}
	return q.Render("taken", page.Page{Title: q.Translate("taken.title"), AutoUpdates: true, Body: body})
}

// unclaimedBoxURLs are the pages of boxes here that belong to nobody yet.
func (q *request) unclaimedBoxURLs() (list []string) {
	for _, a := range q.cfg.UnclaimedBoxes(q.R.Context()) {
		if a.IsPrivate() || a.IsLinkLocalUnicast() {
			list = append(list, "http://"+a.String())
		}
	}
	return list
}

func (q *request) handleStartJoin() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if q.cfg.Circle.IsClaimed() {
		return q.respondToLateClaim(f)
	}
	place, person, ok := q.parsePlaceAndUser(f)
	place.ExistingHouse = f.Get("same") != ""
	if !f.Require("ticket") || !ok {
		return q.renderJoin(f)
	}
	if _, err := ticket.Parse(f.Get("ticket")); err != nil {
		return q.RenderFormError(f, err, q.renderJoin, "ticket")
	}
	if err := q.cfg.ClaimGuard.Check(q.ClientAddr(), f.Get("code")); err != nil {
		return q.RenderFormError(f, err, q.renderJoin, "code")
	}
	return q.submitJoinAttempt(f, joinAttempt{f.Get("ticket"), place, person, q.ClientAddr(), rand.Text()})
}

func (q *request) submitJoinAttempt(f *page.Form, a joinAttempt) error {
	values := maps.Clone(f.Values)
	delete(values, "password")
	code, begun := q.joinTracker.tryBegin(values, a)
	if begun {
		select {
		case q.joinTracker.startRequests <- a:
		case <-q.R.Context().Done():
			q.joinTracker.update(func() { q.joinTracker.running = false })
			return q.R.Context().Err()
		}
	}
	q.Redirect("/joining" + autoLoginQuery(code))
	return nil
}

// autoLoginQuery is what the page of whoever asked to join has at the end of its address: it
// holds after a reload, where a cookie cannot be.
func autoLoginQuery(code string) string {
	if code == "" {
		return ""
	}
	return "?me=" + url.QueryEscape(code)
}

// tryBegin notes a new try, false while one is under way. The code is that of the sender,
// empty for somebody else's try.
func (j *joinTracker) tryBegin(filled map[string]string, a joinAttempt) (code string, begun bool) {
	j.update(func() {
		if begun = !j.running; begun {
			j.running, j.lastAttempt, j.formValues, j.err, j.progress = true, a, filled, nil, pair.JoinProgress{}
			j.cancel, j.cancelRequested = nil, false
		}
		if j.lastAttempt.isDuplicateOf(a) {
			code = j.lastAttempt.autoLoginCode
		}
	})
	return code, begun
}

// handleCancelJoin ends the try, so that another form can be filled in.
func (q *request) handleCancelJoin() error {
	q.joinTracker.mu.Lock()
	cancel := q.joinTracker.cancel
	q.joinTracker.cancelRequested = true
	q.joinTracker.mu.Unlock()
	if cancel != nil {
		cancel()
	}
	q.Redirect("/p" + autoLoginQuery(q.R.FormValue("me")))
	return nil
}

func (q *request) handleJoinProgressPage() error {
	b, _ := q.joinProgress()
	switch {
	case b.Failed && !b.Done, !b.Begun && !b.Done:
		q.Redirect("/p" + autoLoginQuery(q.R.FormValue("me")))
		return nil
	}
	title := "joining.title"
	if b.Done {
		title = "arrive.title"
	}
	return q.Render("joining", page.Page{Title: q.Translate(title), Body: b, AutoUpdates: !b.Done})
}

func (q *request) joinProgress() (joinProgressBody, <-chan struct{}) {
	b, _, change, _ := q.joinTracker.snapshot()
	b.Done, b.Home = q.cfg.Circle.IsClaimed() && !b.Failed, q.BaseURL()+"/login"
	me := q.R.FormValue("me")
	b.AutoLoginCode, b.Live = me, "/live/joining"+autoLoginQuery(me)
	if g, ok := q.greetingFor(me); ok {
		b.Greeting = &g
	} else if q.joinTracker.isRunningFor(me) {
		b.Done = false // in a moment
	}
	return b, change
}

// lastPasswordFor is the password of the last try, for the page of whoever typed it.
func (j *joinTracker) lastPasswordFor(code string, from netip.Addr) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if code == "" || code != j.lastAttempt.autoLoginCode || from != j.lastAttempt.clientAddr {
		return ""
	}
	return j.lastAttempt.user.Password
}

// isRunningFor reports whether the try of whoever has this code is under way.
func (j *joinTracker) isRunningFor(code string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.running && code == j.lastAttempt.autoLoginCode
}

// handleLiveJoinProgress keeps the page up to date until the try has ended: then all of the page is another.
func (q *request) handleLiveJoinProgress() error {
	if b, _ := q.joinProgress(); (b.Done || b.Failed || !b.Begun) && q.RedirectScriptPoll("/joining"+autoLoginQuery(b.AutoLoginCode)) {
		return nil
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		b, change := q.joinProgress()
		html, err := q.RenderFragment("joining", "live", b)
		return html, change, err
	})
}
