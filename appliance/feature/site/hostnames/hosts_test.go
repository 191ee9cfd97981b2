package hostnames

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
	"redhen/raftnode/fsm/circlestate"
)

const (
	circle, own = "hens.example", "www.eggs.example"
	here, there = "198.51.100.1", "203.0.113.9"
	day         = 24 * time.Hour
)

// world is all that Hosts stands on. The test changes it while Run waits.
type world struct {
	*Hosts
	t *testing.T

	mu      sync.Mutex // guards what follows
	sites   []site.Site
	values  map[string][]byte
	papers  map[string]certs.Paper
	leads   []string // where own does; nil: nowhere
	deaf    bool     // the name servers
	refuses bool     // the authority
	era     string
	orders  int
}

func (w *world) lock() func() { w.mu.Lock(); return w.mu.Unlock }

func (w *world) Name() string          { return circle }
func (w *world) Wild() bool            { return true }
func (w *world) Report() domain.Report { return domain.Report{} }
func (w *world) Below(host string) (string, bool) {
	return strings.CutSuffix(host, "."+circle)
}

func (w *world) All() ([]site.Site, error) { defer w.lock()(); return slices.Clone(w.sites), nil }
func (w *world) Named(name string) (site.Site, error) {
	return w.find(func(s site.Site) bool { return s.Name == name })
}
func (w *world) AtDomain(d string) (site.Site, error) {
	return w.find(func(s site.Site) bool { return slices.Contains(s.Domains, d) })
}
func (w *world) find(is func(site.Site) bool) (site.Site, error) {
	defer w.lock()()
	if i := slices.IndexFunc(w.sites, is); i >= 0 {
		return w.sites[i], nil
	}
	return site.Site{}, space.ErrNotFound
}

func (w *world) News() <-chan struct{}                { return nil }
func (w *world) Delete(context.Context, string) error { return errors.ErrUnsupported }
func (w *world) Get(name string) ([]byte, error) {
	defer w.lock()()
	if v, ok := w.values[name]; ok {
		return v, nil
	}
	return nil, fs.ErrNotExist
}
func (w *world) Put(_ context.Context, name string, v []byte) error {
	defer w.lock()()
	w.values[name] = v
	return nil
}

func (w *world) Paper(d string) certs.Paper { defer w.lock()(); return w.papers[d] }
func (w *world) Papers() []certs.Paper {
	defer w.lock()()
	return slices.Collect(maps.Values(w.papers))
}
func (w *world) Discard(_ context.Context, o certs.Order) error {
	defer w.lock()()
	delete(w.papers, o.Domain)
	return nil
}
func (w *world) Obtain(_ context.Context, o certs.Order) error {
	defer w.lock()()
	if w.orders++; w.refuses {
		return errors.New("no")
	}
	w.papers[o.Domain] = certs.Paper{Domain: o.Domain, Ends: time.Now().Add(9 * day), Due: time.Now().Add(6 * day), Era: o.Era}
	return nil
}

func (w *world) ask(_ context.Context, name string) (list []netip.Addr, err error) {
	defer w.lock()()
	leads := w.leads
	if name == circle {
		leads = []string{here}
	}
	if w.deaf || leads == nil {
		return nil, &net.DNSError{IsNotFound: !w.deaf}
	}
	for _, a := range leads {
		list = append(list, netip.MustParseAddr(a))
	}
	return list, nil
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, sites: []site.Site{{Name: "eggs", Domains: []string{own}}}, values: map[string][]byte{}, papers: map[string]certs.Paper{}}
	w.Hosts = New(Config{
		Name: w, Sites: w, Papers: w, Vault: w, Lookup: w.ask, Held: func(string) bool { return true },
		Order: func(context.Context) (certs.Order, bool) {
			defer w.lock()()
			return certs.Order{Domain: circle, Era: w.era}, true
		},
	})
	go w.Run(t.Context()) // ends with the test
	return w
}

// after changes the world, lets time pass, and looks at the domain and at the number of all orders.
func (w *world) after(d time.Duration, change func(), stage Stage, works bool, orders int) {
	w.t.Helper()
	w.mu.Lock()
	change()
	w.mu.Unlock()
	<-time.After(d)
	s := w.State(own)
	defer w.lock()()
	if s.Stage != stage || s.Works != works || w.orders != orders {
		w.t.Fatalf("%+v after %d orders; want %s, works %v, %d orders", s, w.orders, stage, works, orders)
	}
}

func nothing() {}

// Rule: a domain is ordered when all its addresses are ours, renewed in time, and gets new keys after a theft.
func TestTheLifeOfADomain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.after(time.Hour, nothing, Nowhere, false, 0)
		w.after(time.Hour, func() { w.leads = []string{here, there} }, Elsewhere, false, 0)
		if _, ok := w.SiteOf(own); ok || w.State(own).Trouble || !slices.Equal(w.Of(w.sites[0]), []string{"eggs." + circle}) {
			t.Error("a domain counts that nobody has proved")
		}
		w.after(time.Minute, func() { w.leads = []string{here} }, Working, true, 1)
		if name, _ := w.SiteOf(own); name != "eggs" || !slices.Equal(w.Of(w.sites[0]), []string{own, "eggs." + circle}) {
			t.Errorf("%q at %q", name, w.Of(w.sites[0]))
		}
		w.after(day, func() { w.deaf = true }, Working, true, 1)
		w.after(5*day+time.Hour, func() { w.deaf = false }, Working, true, 2)
		w.after(11*time.Minute, func() { w.era = "7" }, Working, true, 3)
		w.after(time.Hour, func() { w.sites[0].Domains = nil }, Nowhere, false, 3)
		w.after(11*time.Minute, func() { w.sites[0].Domains = []string{own} }, Working, true, 3)
		w.after(11*time.Minute, func() { w.leads = []string{there} }, Elsewhere, false, 3)
		if what, do := w.State(own).Say(nil, time.Now()); !w.State(own).Trouble || !strings.Contains(what, "since") || !strings.Contains(do, "“www”") {
			t.Errorf("a domain that has left: %s %s", what, do)
		}
		if w.after(time.Minute, func() { w.era = "9" }, Elsewhere, false, 3); len(w.Papers()) != 0 {
			t.Error("a key that a thief has is kept")
		}
	})
}

// Rule: an authority that refuses is asked ever more rarely, whatever makers do.
func TestRefusalsAreNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.after(time.Minute, func() { w.leads, w.refuses = []string{here}, true }, Refused, false, 1)
		w.after(time.Minute, func() { w.sites[0].Domains = nil }, Refused, false, 1)
		w.after(11*time.Minute, func() { w.sites[0].Domains = []string{own} }, Refused, false, 1)
		w.after(time.Minute, func() { w.leads = nil }, Nowhere, false, 1)
		w.after(time.Minute, func() { w.leads = []string{here} }, Refused, false, 1)
		w.after(time.Hour, nothing, Refused, false, 3)
		w.after(2*time.Hour, func() { w.refuses = false }, Working, true, 4)
	})
}

// Rule: a name that a site had is remembered when the site is gone.
func TestNamesAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		synctest.Wait()
		w.after(time.Hour, func() { w.sites = nil }, Nowhere, false, 0)
		if _, ok := w.SiteOf("eggs." + circle); ok || !w.Had("eggs") || w.Had("egg") {
			t.Errorf("it answers: %v; had: %q", ok, w.values[hadName])
		}
	})
}

func typings() map[string]string {
	return map[string]string{
		"https://WWW.Eggs.example/": own, " www.eggs.example.\r\n": own, "HTTP://www.eggs.example:80/a?b#c": own, "\ufeff<www.eggs.example>\u200e": own,
		"www。ｅｇｇｓ。example": own, "eggs.co.uk": "eggs.co.uk", "www.Hühner.example": "www.xn--hhner-kva.example", "www.hu\u0308hner.example": "www.xn--hhner-kva.example",
		"www.straße.example": "www.xn--strae-oqa.example",
		"":                   "no-name", "eggs": "no-name", "co.uk": "no-name", "198.51.100.1": "no-name", "[::1]": "no-name", "*.eggs.example": "no-name",
		"anna@eggs.example": "no-name", "www.eggs .example": "no-name", "eggs..example": "no-name", "eggs.example:8080": "no-name",
		strings.Repeat("a.", 200) + "example": "no-name",
		"Hens.example":                        "circle", "https://eggs.hens.example/": "circle", "chickens.example": "chickens.example",
		"redhen.local": "home", "mill.fritz.box": "home",
	}
}

// Rule: what people type gives the clean domain, or a sentence that names the cause.
func TestWhatPeopleType(t *testing.T) {
	for typed, want := range typings() {
		got, err := clean(typed, circle)
		if r, ok := errors.AsType[*Refusal](err); ok {
			got = strings.TrimPrefix(r.Key, "hosts.typed.")
		}
		if got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
	for d, want := range map[string]Record{"eggs.co.uk": {"eggs.co.uk", "@", "ALIAS", circle}, "a.b.eggs.co.uk": {"eggs.co.uk", "a.b", "CNAME", circle}} {
		if got := recordOf(d, circle); got != want {
			t.Errorf("%s: %+v, want %+v", d, got, want)
		}
	}
}

func FuzzClean(f *testing.F) {
	for typed := range typings() {
		f.Add(typed)
	}
	f.Add("https://W\xdc\xdcggs.example")
	f.Fuzz(func(t *testing.T, typed string) {
		name, err := clean(typed, circle)
		if again, _ := clean(name, circle); err == nil && (again != name || circlestate.CheckDomain(name) != nil) {
			t.Errorf("%q is %q, and then %q", typed, name, again)
		}
	})
}

// Rule: every state has its sentences in every language, with nothing left to fill in.
func TestEveryStateHasWords(t *testing.T) {
	states := []State{{Stage: Refused, Works: true}, {Stage: Nowhere, Trouble: true, Record: recordOf("eggs.example", circle)}}
	for _, stage := range []Stage{NoCircle, Circles, TooMany, Nowhere, Elsewhere, Unreached, Coming, Refused, Working} {
		states = append(states, State{Stage: stage})
	}
	for _, w := range i18n.All() {
		for _, s := range states {
			s.Domain = "www.xn--hhner-kva.example"
			if what, do := s.Say(w, time.Now()); !strings.Contains(what, "hühner") || strings.Contains(what+do, "{") || strings.Contains(do, "hosts.") {
				t.Errorf("%s, %s: %s %s", w.Lang(), s.Stage, what, do)
			}
		}
	}
}
