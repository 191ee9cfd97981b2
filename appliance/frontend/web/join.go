package web

import (
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"sync"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

// joinTracker tracks this box's attempt to join a circle. Only one attempt runs at a time.
type joinTracker struct {
	startRequests chan joinAttempt

	mu                sync.Mutex // guards the fields below
	isRunning         bool
	lastAttempt       joinAttempt       // the most recent attempt
	formValues        map[string]string // the form values of lastAttempt, without the password
	progress          pair.JoinProgress
	err               error
	cancel            func()        // cancels the running attempt; nil until it has started
	isCancelRequested bool          // cancel the attempt as soon as it starts
	changedChan       chan struct{} // closed and replaced on every change
}

// joinAttempt holds the parameters of one attempt to join a circle.
type joinAttempt struct {
	ticketText    string
	location      circle.BoxLocation
	user          circle.UserDetails
	clientAddr    netip.Addr
	autoLoginCode string // one-time code that logs the user in after the box has joined; see pendingLoginStore
}

// isDuplicateOf reports whether a and b come from the same form, submitted twice.
func (a joinAttempt) isDuplicateOf(b joinAttempt) bool {
	b.autoLoginCode = a.autoLoginCode
	return a == b
}

func newJoinTracker() *joinTracker {
	return &joinTracker{startRequests: make(chan joinAttempt), changedChan: make(chan struct{})}
}

// update runs fn with the lock held, and wakes the pages that show the progress.
func (j *joinTracker) update(fn func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn()
	close(j.changedChan)
	j.changedChan = make(chan struct{})
}

// snapshot returns the progress of the attempt, its form values, a channel that is closed at the
// next change, and the error with which the last attempt ended.
func (j *joinTracker) snapshot() (joinProgressBody, map[string]string, <-chan struct{}, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := joinProgressBody{HasStarted: j.formValues != nil, HasFailed: j.err != nil, Stage: j.progress.JoinStage, CircleName: j.progress.CircleName, InviterName: j.progress.InviterBoxName, VerificationWords: j.progress.VerificationWords,
		IsRetrying: j.progress.LastAttemptErr != nil, HasExistingAccount: j.progress.CircleInfo.RequestedAccount != nil}
	b.HouseNames = formatHouseNames(j.progress.CircleInfo)
	b.IsReplacement = j.lastAttempt.location.IsReplacement
	return b, j.formValues, j.changedChan, j.err
}

// runJoin runs one attempt until the box is admitted, the attempt is refused, or ctx is done.
func (s *Server) runJoin(ctx context.Context, a joinAttempt) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.joinTracker.update(func() {
		if s.joinTracker.cancel = cancel; s.joinTracker.isCancelRequested {
			cancel()
		}
	})
	err := s.cfg.Circle.Join(ctx, a.ticketText, a.location, a.user, func(p pair.JoinProgress) {
		s.joinTracker.update(func() { s.joinTracker.progress = p })
	})
	if err == nil {
		p := s.withAccountNames(a.user)
		s.pendingLogins.add(a.autoLoginCode, pendingLogin{
			login:            p.LoginName,
			fullName:         p.FullName,
			clientAddr:       a.clientAddr,
			hasJoinedWithBox: true,
			hasReplacedBox:   a.location.IsReplacement,
		})
	} else {
		s.cfg.Logger.Info("cannot join circle", "err", err)
	}
	s.joinTracker.update(func() {
		if s.joinTracker.isRunning, s.joinTracker.err = false, err; err == nil {
			s.joinTracker.lastAttempt.user.Password = ""
		}
	})
}

// joinProgressBody is the template data of the page that is shown while the box joins a circle.
type joinProgressBody struct {
	HasStarted, HasFailed, IsRetrying, IsDone bool
	HasExistingAccount                        bool   // the user already has an account in the circle that is being joined
	HouseNames                                string // names of the circle's houses
	Stage                                     pair.JoinStage
	CircleName, InviterName                   string
	VerificationWords                         []pair.VerificationWord
	LoginURL                                  string
	Diagnosis                                 status.ConnectivityDiagnosis // why the inviting box is not connected
	AutoLoginCode, LiveUpdateURL              string                       // the viewer's one-time login code, and the URL for live updates of the page
	Greeting                                  *greetingBody                // set for the user who asked to join; nil for others
	NearbyBoxName                             string                       // set if this box has joined at that box's house and must be taken home
	IsReplacement                             bool                         // the user replaces their box, and may approve the request themselves
}

// CurrentStep returns the current step: 0 is searching for the inviting box, 1 is waiting for
// approval, 2 is admitted, and 3 is ready.
func (b joinProgressBody) CurrentStep() int {
	if b.IsDone {
		return 3
	}
	return int(b.Stage)
}

// alreadyJoinedBody is the template data of the page that a box shows for an invitation when it is
// already in a circle. The invitation may be meant for another box in this house.
type alreadyJoinedBody struct {
	page.BoxNames
	LoginURL         string
	UnclaimedBoxURLs []string // base URLs of the boxes on this network that have no keeper yet
	MergeURL         string   // URL of the page for merging the whole circle; empty if there is none
}

// renderAlreadyJoined responds to an invitation link that was opened at a box that is already in a
// circle. The page offers to open the invitation at the boxes on this network that have no keeper
// yet. The invitation is in the URL fragment, which only the browser sees, so the page's script
// passes it on.
func (q *request) renderAlreadyJoined() error {
	if q.cfg.Circle.HasRetired() {
		q.Redirect("/box/retire")
		return nil
	}
	body := alreadyJoinedBody{BoxNames: q.LocalBoxNames(), LoginURL: q.BaseURL() + "/login", UnclaimedBoxURLs: q.unclaimedBoxURLs()}
	if q.hasPage("/circle/join") {
		body.MergeURL = q.BaseURL() + "/circle/join"
	}
	return q.Render("taken", page.Page{Title: q.Translate("taken.title"), AutoUpdates: true, Body: body})
}

// unclaimedBoxURLs returns the base URLs of the boxes on this network that have no keeper yet.
func (q *request) unclaimedBoxURLs() (list []string) {
	for _, a := range q.cfg.FindUnclaimedBoxAddrs(q.R.Context()) {
		if a.IsPrivate() || a.IsLinkLocalUnicast() {
			list = append(list, "http://"+a.String())
		}
	}
	return list
}

// handleStartJoin validates the join form and starts an attempt to join.
func (q *request) handleStartJoin(f *page.Form) error {
	if q.cfg.Circle.IsClaimed() {
		return q.respondAlreadyClaimed(f)
	}
	if t, _ := ticket.ParseAny(f.Get("ticket")); t.Kind == ticket.KindRestore && q.hasPage("/restore") {
		http.Redirect(q.W, q.R, "/restore/ticket", http.StatusTemporaryRedirect) // repeats the POST
		return nil
	}
	place, person, ok := q.parseJoinForm(f)
	if !f.Require("ticket") || !ok {
		return q.renderJoin(f)
	}
	if _, err := ticket.Parse(f.Get("ticket")); err != nil {
		return q.RenderFormError(f, err, q.renderJoin, "ticket")
	}
	if err := q.cfg.ClaimGuard.Check(q.R.Context(), f.Get("code")); err != nil {
		return q.RenderFormError(f, err, q.renderJoin, "code")
	}
	return q.submitJoinAttempt(f, joinAttempt{f.Get("ticket"), place, person, q.ClientAddr(), rand.Text()})
}

// submitJoinAttempt hands an attempt to join a circle to [Server.Run], unless another attempt is
// already running, and redirects to the progress page.
func (q *request) submitJoinAttempt(f *page.Form, a joinAttempt) error {
	values := maps.Clone(f.Values)
	delete(values, "password")
	code, begun := q.joinTracker.tryBegin(values, a)
	if begun {
		q.cfg.OnSetup(q.Translator)
		select {
		case q.joinTracker.startRequests <- a:
		case <-q.R.Context().Done():
			q.joinTracker.update(func() { q.joinTracker.isRunning = false })
			return q.R.Context().Err()
		}
	}
	q.Redirect("/joining" + autoLoginQuery(code))
	return nil
}

// autoLoginQuery returns the query string that carries the one-time login code of the user who
// asked this box to join a circle. The code is kept in the URL so that it survives a reload at host
// names where no cookie can be set.
func autoLoginQuery(code string) string {
	if code == "" {
		return ""
	}
	return "?me=" + url.QueryEscape(code)
}

// tryBegin records a as the running attempt to join a circle, together with its form values in
// filled. begun is false if an attempt is already running. code is the one-time code that logs the
// sender in afterwards, and is empty if the running attempt belongs to someone else.
func (j *joinTracker) tryBegin(filled map[string]string, a joinAttempt) (code string, begun bool) {
	j.update(func() {
		if begun = !j.isRunning; begun {
			j.isRunning, j.lastAttempt, j.formValues, j.err, j.progress = true, a, filled, nil, pair.JoinProgress{}
			j.cancel, j.isCancelRequested = nil, false
		}
		if j.lastAttempt.isDuplicateOf(a) {
			code = j.lastAttempt.autoLoginCode
		}
	})
	return code, begun
}

// handleCancelJoin cancels the running attempt to join a circle, so that the user can fill in the
// form again.
func (q *request) handleCancelJoin() error {
	q.joinTracker.mu.Lock()
	cancel := q.joinTracker.cancel
	q.joinTracker.isCancelRequested = true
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
	case b.HasFailed && !b.IsDone, !b.HasStarted && !b.IsDone:
		q.Redirect("/p" + autoLoginQuery(q.R.FormValue("me")))
		return nil
	}
	title := "joining.title"
	if b.IsDone {
		title = "arrive.title"
		q.waitForFirstConnection()
		b.NearbyBoxName = q.findHostBox()
	}
	return q.Render("joining", page.Page{Title: q.Translate(title), Body: b, AutoUpdates: !b.IsDone})
}

// joinProgress returns the progress of this box's attempt to join a circle, as the sender of the
// request sees it, and a channel that is closed at the next change.
func (q *request) joinProgress() (joinProgressBody, <-chan struct{}) {
	b, form, change, _ := q.joinTracker.snapshot()
	if t, err := ticket.Parse(form["ticket"]); err == nil && b.Stage == pair.StageConnecting && q.cfg.Diagnoser != nil {
		b.Diagnosis = status.Explain(q.Translator, q.cfg.Diagnoser.Diagnose(t.InviterID), status.PartnerInviter, "")
	}
	b.IsDone, b.LoginURL = q.cfg.Circle.IsClaimed() && !b.HasFailed, q.BaseURL()+"/login"
	me := q.R.FormValue("me")
	b.AutoLoginCode, b.LiveUpdateURL = me, "/live/joining"+autoLoginQuery(me)
	if g, ok := q.greetingFor(me); ok {
		b.Greeting = &g
	} else if q.joinTracker.isRunningFor(me) {
		b.IsDone = false // keep the page waiting, because the attempt has not registered the user's one-time login link yet
	}
	return b, change
}

// lastPasswordFor returns the password from the last attempt to join a circle, so that the form can
// be prefilled after a failure. It returns "" unless code is that attempt's one-time login code and
// from is the IP address of the user who typed the password.
func (j *joinTracker) lastPasswordFor(code string, from netip.Addr) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if code == "" || code != j.lastAttempt.autoLoginCode || from != j.lastAttempt.clientAddr {
		return ""
	}
	return j.lastAttempt.user.Password
}

// isRunningFor reports whether an attempt to join a circle is running and has the given one-time
// login code.
func (j *joinTracker) isRunningFor(code string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.isRunning && code == j.lastAttempt.autoLoginCode
}

// handleLiveJoinProgress serves live updates of the page that shows this box's progress in joining
// a circle. Once the attempt has ended, it makes the browser reload the whole page.
func (q *request) handleLiveJoinProgress() error {
	if b, _ := q.joinProgress(); (b.IsDone || b.HasFailed || !b.HasStarted) && q.RedirectScriptPoll("/joining"+autoLoginQuery(b.AutoLoginCode)) {
		return nil
	}
	return q.ServeLiveFragment("joining", "live", func() (any, <-chan struct{}, error) {
		b, change := q.joinProgress()
		return b, change, nil
	})
}
