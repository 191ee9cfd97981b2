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

// joining is the one try of this box to join a circle.
type joining struct {
	start chan attempt

	mu     sync.Mutex // guards what follows
	busy   bool
	by     attempt           // the last one
	form   map[string]string // as it was filled in
	now    pair.Progress
	err    error
	stop   func()        // ends the try that is under way; nil until it has begun
	halt   bool          // it is to end as soon as it begins
	change chan struct{} // closed and renewed at every change
}

type attempt struct {
	ticket string
	place  circle.Place
	person circle.Person
	from   netip.Addr
	code   string // by which whoever asked for it arrives; see arrivals
}

// same reports whether somebody sent one form twice.
func (a attempt) same(b attempt) bool {
	b.code = a.code
	return a == b
}

func newJoining() *joining { return &joining{start: make(chan attempt), change: make(chan struct{})} }

// update changes the state and wakes the pages that show it.
func (j *joining) update(fn func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn()
	close(j.change)
	j.change = make(chan struct{})
}

// state returns how it stands, the form, a channel that is closed at the next change,
// and why the last try ended.
func (j *joining) state() (joiningBody, map[string]string, <-chan struct{}, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := joiningBody{Begun: j.form != nil, Failed: j.err != nil, Stage: j.now.Stage, Circle: j.now.CircleName, Inviter: j.now.Inviter, Words: j.now.Words,
		Trying: j.now.Err != nil, Known: j.now.Guide.Known != nil}
	b.Houses = housesOf(j.now.Guide)
	return b, j.form, j.change, j.err
}

// runJoin joins until it is let in, refused, or ctx ends.
func (s *Server) runJoin(ctx context.Context, a attempt) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s.join.update(func() {
		if s.join.stop = stop; s.join.halt {
			stop()
		}
	})
	err := s.cfg.Circle.Join(ctx, a.ticket, a.place, a.person, func(p pair.Progress) {
		s.join.update(func() { s.join.now = p })
	})
	if err == nil {
		p := s.asAccount(a.person)
		s.arrivals.expect(a.code, arrival{login: p.Login, name: p.FullName, from: a.from})
	} else {
		s.cfg.Logger.Info("joining ended", "err", err)
	}
	s.join.update(func() {
		if s.join.busy, s.join.err = false, err; err == nil {
			s.join.by.person.Password = ""
		}
	})
}

// joiningBody is what the page shows while the box joins.
type joiningBody struct {
	Begun, Failed, Trying, Done bool
	Known                       bool   // the person has an account of that circle
	Houses                      string // of the circle
	Stage                       pair.Stage
	Circle, Inviter             string
	Words                       []pair.Word
	Home                        string
	Me, Live                    string    // the code of whoever looks, and the address that keeps this up to date
	Greeting                    *greeting // of whoever asked to join; nil for others
}

// Steps is how far it is: 0 looking, 1 waiting for a yes, 2 let in, 3 ready.
func (b joiningBody) Steps() int {
	if b.Done {
		return 3
	}
	return int(b.Stage)
}

// takenBody is what a box that is in a circle answers to an invite: it may be meant for
// another one in this house.
type takenBody struct {
	page.ThisBox
	Home  string
	Fresh []string // addresses of pages
	Marry string   // that of the page by which the whole circle joins; empty: there is none
}

// joinElsewhere offers the boxes here that belong to nobody yet. The invite stands in the
// fragment of the address, which nobody but the browser sees: the script hands it on.
func (q *request) joinElsewhere() error {
	if q.cfg.Circle.Left() {
		q.Redirect("/box/retire")
		return nil
	}
	body := takenBody{ThisBox: q.ThisBox(), Home: q.Here() + "/login", Fresh: q.freshBoxes()}
	if q.cfg.Marriage != nil {
		body.Marry = q.Here() + "/circle/join"
	}
	return q.Show("taken", page.Page{Title: q.Say("taken.title"), Live: true, Body: body})
}

// freshBoxes are the pages of boxes here that belong to nobody yet.
func (q *request) freshBoxes() (list []string) {
	for _, a := range q.cfg.Fresh(q.R.Context()) {
		if a.IsPrivate() || a.IsLinkLocalUnicast() {
			list = append(list, "http://"+a.String())
		}
	}
	return list
}

func (q *request) startJoin() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if q.cfg.Circle.Claimed() {
		return q.claimedBefore(f)
	}
	place, person, ok := q.placeAndPerson(f)
	place.SameHouse = f.Get("same") != ""
	if !f.Needs("ticket") || !ok {
		return q.showJoin(f)
	}
	if _, err := ticket.Parse(f.Get("ticket")); err != nil {
		return q.Blamed(f, err, q.showJoin, "ticket")
	}
	if err := q.cfg.Claim.Check(q.From(), f.Get("code")); err != nil {
		return q.Blamed(f, err, q.showJoin, "code")
	}
	return q.beginJoin(f, attempt{f.Get("ticket"), place, person, q.From(), rand.Text()})
}

func (q *request) beginJoin(f *page.Form, a attempt) error {
	kept := maps.Clone(f.Values)
	delete(kept, "password")
	code, begun := q.join.begin(kept, a)
	if begun {
		select {
		case q.join.start <- a:
		case <-q.R.Context().Done():
			q.join.update(func() { q.join.busy = false })
			return q.R.Context().Err()
		}
	}
	q.Redirect("/joining" + asArriving(code))
	return nil
}

// asArriving is what the page of whoever asked to join has at the end of its address: it
// holds after a reload, where a cookie cannot be.
func asArriving(code string) string {
	if code == "" {
		return ""
	}
	return "?me=" + url.QueryEscape(code)
}

// begin notes a new try, false while one is under way. The code is that of the sender,
// empty for somebody else's try.
func (j *joining) begin(filled map[string]string, a attempt) (code string, begun bool) {
	j.update(func() {
		if begun = !j.busy; begun {
			j.busy, j.by, j.form, j.err, j.now = true, a, filled, nil, pair.Progress{}
			j.stop, j.halt = nil, false
		}
		if j.by.same(a) {
			code = j.by.code
		}
	})
	return code, begun
}

// stopJoin ends the try, so that another form can be filled in.
func (q *request) stopJoin() error {
	q.join.mu.Lock()
	stop := q.join.stop
	q.join.halt = true
	q.join.mu.Unlock()
	if stop != nil {
		stop()
	}
	q.Redirect("/p" + asArriving(q.R.FormValue("me")))
	return nil
}

func (q *request) joiningPage() error {
	b, _ := q.joinState()
	switch {
	case b.Failed && !b.Done, !b.Begun && !b.Done:
		q.Redirect("/p" + asArriving(q.R.FormValue("me")))
		return nil
	}
	title := "joining.title"
	if b.Done {
		title = "arrive.title"
	}
	return q.Show("joining", page.Page{Title: q.Say(title), Body: b, Live: !b.Done})
}

func (q *request) joinState() (joiningBody, <-chan struct{}) {
	b, _, change, _ := q.join.state()
	b.Done, b.Home = q.cfg.Circle.Claimed() && !b.Failed, q.Here()+"/login"
	me := q.R.FormValue("me")
	b.Me, b.Live = me, "/live/joining"+asArriving(me)
	if g, ok := q.greet(me); ok {
		b.Greeting = &g
	} else if q.join.awaits(me) {
		b.Done = false // in a moment
	}
	return b, change
}

// typed is the password of the last try, for the page of whoever typed it.
func (j *joining) typed(code string, from netip.Addr) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if code == "" || code != j.by.code || from != j.by.from {
		return ""
	}
	return j.by.person.Password
}

// awaits reports whether the try of whoever has this code is under way.
func (j *joining) awaits(code string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.busy && code == j.by.code
}

// liveJoining keeps the page up to date until the try has ended: then all of the page is another.
func (q *request) liveJoining() error {
	if b, _ := q.joinState(); (b.Done || b.Failed || !b.Begun) && q.LeadsOn("/joining"+asArriving(b.Me)) {
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, change := q.joinState()
		html, err := q.Part("joining", "live", b)
		return html, change, err
	})
}
