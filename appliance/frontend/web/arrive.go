package web

import (
	"crypto/rand"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
)

// arrival is somebody who just got an account at this box, or gave it another name, and
// whose browser does not know them at the box's own name yet. A browser follows no form to
// another host name, and keeps a cookie for the one that set it: so there is a page to read,
// with a link that lets them in.
type arrival struct {
	login, name string
	from        netip.Addr // of their browser
	until       time.Time  // it lets in until then; it greets for longer
	used        bool       // it has let them in
}

const (
	// arriveLife is how long the link lets somebody in, from when it can.
	arriveLife = 15 * time.Minute
	// greetLife is how long after that the page can be loaded again.
	greetLife = 12 * time.Hour
	// maxArrivals bounds how many are remembered.
	maxArrivals = 100
)

// arrivals are the people who arrived lately, in memory. A code has 128 random bits; what it
// opens is opened once, and from the address alone at which they proved who they are.
type arrivals struct {
	now func() time.Time

	mu     sync.Mutex // guards byCode
	byCode map[string]arrival
}

func newArrivals(now func() time.Time) *arrivals {
	return &arrivals{now: now, byCode: map[string]arrival{}}
}

// expect notes somebody under a code that was drawn for them; their time begins now.
func (s *arrivals) expect(code string, a arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := ""
	for c, old := range s.byCode {
		if s.now().After(old.until.Add(greetLife)) {
			delete(s.byCode, c)
		} else if oldest == "" || old.until.Before(s.byCode[oldest].until) {
			oldest = c
		}
	}
	if len(s.byCode) >= maxArrivals {
		delete(s.byCode, oldest)
	}
	a.until = s.now().Add(arriveLife)
	s.byCode[code] = a
}

// look returns who arrives with a code, without using it up.
func (s *arrivals) look(code string) (a arrival, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok = s.byCode[code]
	return a, ok && !s.now().After(a.until.Add(greetLife))
}

// use reports whether a code lets somebody in now; it does not again.
func (s *arrivals) use(code string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, ok := s.byCode[code]
	if !ok || a.used || s.now().After(a.until) {
		return false
	}
	a.used = true
	s.byCode[code] = a
	return true
}

// arrive logs somebody in who just got an account, and shows the front page. At
// redhen.local, where nobody is logged in, they are greeted, and led on; so are those on the
// network that a fresh box opens itself, who next choose its Wi-Fi.
func (q *request) arrive(p circle.Person) error {
	p = q.asAccount(p)
	if q.cfg.Wifi != nil && q.cfg.Wifi.OnSetup(q.R) {
		return q.Show("arrive", page.Page{Title: q.Say("arrive.title"), Body: greeting{
			ThisBox: q.ThisBox(), Name: p.FullName, Login: p.Login, Host: q.ownHostName(), Wifi: true}})
	}
	if page.HostOf(q.R.Host) == page.CommonName {
		code := rand.Text()
		q.arrivals.expect(code, arrival{login: p.Login, name: p.FullName, from: q.From()})
		q.Redirect("/arrive/" + code)
		return nil
	}
	if err := q.enter(p.Login, p.Password); err != nil {
		q.Redirect("/login")
		return nil
	}
	q.untilKept()
	q.Tell("/", page.Note{Text: q.Say("welcome.done", "name", p.FullName, "login", p.Login)})
	return nil
}

// asAccount gives a person the names of their account, which may be older than what they typed.
func (s *Server) asAccount(p circle.Person) circle.Person {
	if acc, err := s.cfg.Circle.Account(p.Login); err == nil {
		p.Login, p.FullName = acc.Name, page.FullName(acc)
	}
	return p
}

// arrivedBefore greets those again who press a button twice, or send the same form once
// more: it said who they are, and their password is right.
func (q *request) arrivedBefore(f *page.Form) bool {
	p, ok := q.person(f)
	if !ok || q.enter(p.Login, p.Password) != nil {
		return false
	}
	return q.arrive(p) == nil
}

// claimedBefore answers a form for a box that is taken by now, if not by its sender.
func (q *request) claimedBefore(f *page.Form) error {
	if q.arrivedBefore(f) {
		return nil
	}
	return q.alreadyClaimed()
}

// greeting is what somebody reads who arrives: their name for logging in, and the way.
type greeting struct {
	page.ThisBox
	Name, Login string
	Home, Host  string // the link that lets them in, and the box's own name
	Wifi        bool   // they are on the box's own network, where only its Wi-Fi is chosen
	// Other is the same link by the number of the box, Address how that is written; may be empty.
	Other, Address string
}

// ownHostName is what people type into a browser at home.
func (q *request) ownHostName() string { return strings.TrimPrefix(q.OwnURL(q.R), "http://") }

// greet is the greeting for a code.
func (q *request) greet(code string) (g greeting, ok bool) {
	a, ok := q.arrivals.look(code)
	if !ok {
		return g, false
	}
	g = greeting{ThisBox: q.ThisBox(), Name: a.name, Login: a.login, Home: q.Here() + "/arrive/" + code, Host: q.ownHostName()}
	if acc, err := q.cfg.Circle.Account(a.login); err == nil {
		g.Name = page.FullName(acc)
	}
	if at := q.AddressURL(q.R); at != "" && at != q.Here() {
		g.Other, g.Address = at+"/arrive/"+code, strings.TrimPrefix(at, "http://")
	}
	return g, true
}

// arrivePage greets at redhen.local; elsewhere it lets in.
func (q *request) arrivePage() error {
	code := q.R.PathValue("code")
	if page.HostOf(q.R.Host) == page.CommonName {
		g, ok := q.greet(code)
		if !ok {
			q.Redirect("/")
			return nil
		}
		return q.Show("arrive", page.Page{Title: q.Say("arrive.title"), Body: g})
	}
	a, ok := q.arrivals.look(code)
	switch {
	case q.R.Method != http.MethodGet || looksAhead(q.R):
		q.W.WriteHeader(http.StatusServiceUnavailable) // whoever only looks uses nothing up
		return nil
	case ok && q.Who.Name == a.login: // back again, or pressed twice
		q.Redirect("/")
		return nil
	case ok && !a.used && (a.from != q.From() || q.Who.Account != "" || q.R.TLS != nil): // there, a site may have led them here
		return q.askToArrive(code, a)
	}
	return q.letIn(code)
}

// looksAhead reports whether a browser loads a page that nobody has asked for yet.
func looksAhead(r *http.Request) bool {
	for _, h := range []string{"Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"} {
		if r.Header.Get(h) != "" {
			return true
		}
	}
	return false
}

// askToArrive asks first, as for a link from somebody else: this is not the address at which
// the account was made, or somebody else is logged in here.
func (q *request) askToArrive(code string, a arrival) error {
	name := a.name
	if acc, err := q.cfg.Circle.Account(a.login); err == nil {
		name = page.FullName(acc)
	}
	return q.Show("arrive-ask", page.Page{Title: q.Say("enter.title"), Body: enterBody{ThisBox: q.ThisBox(), Code: code, Name: name}})
}

// letIn logs in whoever a code is for. Once it is used up they log in with their password.
func (q *request) letIn(code string) error {
	a, ok := q.arrivals.look(code)
	acc, err := q.cfg.Circle.Account(a.login)
	if !ok || err != nil || !q.arrivals.use(code) {
		q.Redirect("/login?login=" + url.QueryEscape(a.login))
		return nil
	}
	token, s, err := q.cfg.Sessions.Issue(acc.ID)
	if err != nil {
		return err
	}
	q.setCookie(q.Request, token)
	q.Who = s
	q.untilKept()
	q.Redirect("/")
	return nil
}

func (q *request) arriveByCode() error { return q.letIn(q.R.PathValue("code")) }
