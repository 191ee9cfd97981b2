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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
	"redhen/raftnode/fsm/circlestate"
)

const (
	testCircleDomain, customDomain = "hens.example", "www.eggs.example"
	circleIP, foreignIP            = "198.51.100.1", "203.0.113.9"
	day                            = 24 * time.Hour
)

// testEnv fakes all dependencies of a Manager. A test changes it while Run is waiting.
type testEnv struct {
	*Manager
	t *testing.T

	mu            sync.Mutex // guards the fields below
	sites         []site.Site
	vaultValues   map[string][]byte
	certsByDomain map[string]certs.CertInfo
	domainAddrs   []string // addresses of customDomain; nil if it has none
	dnsDown       bool     // the DNS servers do not answer
	caRefuses     bool     // the certificate authority refuses orders
	era           string
	orderCount    int
}

func (e *testEnv) lock() func() { e.mu.Lock(); return e.mu.Unlock }

func (e *testEnv) PublicDomain() string              { return testCircleDomain }
func (e *testEnv) HasWildcard() bool                 { return true }
func (e *testEnv) IsVerified() bool                  { return true }
func (e *testEnv) LatestReport() domain.StatusReport { return domain.StatusReport{} }
func (e *testEnv) SiteLabel(host string) (string, bool) {
	return strings.CutSuffix(host, "."+testCircleDomain)
}

func (e *testEnv) List() ([]site.Site, error) { defer e.lock()(); return slices.Clone(e.sites), nil }
func (e *testEnv) ByName(name string) (site.Site, error) {
	return e.findSite(func(s site.Site) bool { return s.Name == name })
}
func (e *testEnv) ByDomain(d string) (site.Site, error) {
	return e.findSite(func(s site.Site) bool { return slices.Contains(s.CustomDomains, d) })
}
func (e *testEnv) findSite(matches func(site.Site) bool) (site.Site, error) {
	defer e.lock()()
	if i := slices.IndexFunc(e.sites, matches); i >= 0 {
		return e.sites[i], nil
	}
	return site.Site{}, space.ErrNotFound
}

func (e *testEnv) CircleChanged() <-chan struct{}       { return nil }
func (e *testEnv) Delete(context.Context, string) error { return errors.ErrUnsupported }
func (e *testEnv) Get(name string) ([]byte, error) {
	defer e.lock()()
	if v, ok := e.vaultValues[name]; ok {
		return v, nil
	}
	return nil, fs.ErrNotExist
}
func (e *testEnv) Put(_ context.Context, name string, v []byte) error {
	defer e.lock()()
	e.vaultValues[name] = v
	return nil
}

func (e *testEnv) CertInfo(d string) certs.CertInfo { defer e.lock()(); return e.certsByDomain[d] }
func (e *testEnv) ListCerts() []certs.CertInfo {
	defer e.lock()()
	return slices.Collect(maps.Values(e.certsByDomain))
}
func (e *testEnv) DeleteCert(_ context.Context, o certs.Order) error {
	defer e.lock()()
	delete(e.certsByDomain, o.Domain)
	return nil
}
func (e *testEnv) Obtain(_ context.Context, o certs.Order) error {
	defer e.lock()()
	if e.orderCount++; e.caRefuses {
		return errors.New("no")
	}
	e.certsByDomain[o.Domain] = certs.CertInfo{Domain: o.Domain, Expires: time.Now().Add(9 * day), RenewAt: time.Now().Add(6 * day), KeyGeneration: o.KeyGeneration}
	return nil
}

func (e *testEnv) lookupIP(_ context.Context, name string) (list []netip.Addr, err error) {
	defer e.lock()()
	addrs := e.domainAddrs
	if name == testCircleDomain {
		addrs = []string{circleIP}
	}
	if e.dnsDown || addrs == nil {
		return nil, &net.DNSError{IsNotFound: !e.dnsDown}
	}
	for _, a := range addrs {
		list = append(list, netip.MustParseAddr(a))
	}
	return list, nil
}

func newTestEnv(t *testing.T) *testEnv {
	w := &testEnv{t: t, sites: []site.Site{{Name: "eggs", CustomDomains: []string{customDomain}}}, vaultValues: map[string][]byte{}, certsByDomain: map[string]certs.CertInfo{}}
	w.Manager = New(Config{
		PublicDomain: w, Sites: w, Certs: w, Vault: w, LookupIP: w.lookupIP, HasSubdomainCert: func(string) bool { return true },
		CertOrderTemplate: func(context.Context) (certs.Order, bool) {
			defer w.lock()()
			return certs.Order{Domain: testCircleDomain, KeyGeneration: w.era}, true
		},
	})
	go w.Run(t.Context()) // returns when the test ends
	return w
}

// advanceAndCheck applies change and lets the duration d pass. It then checks the setup stage of
// the custom domain, whether the site is reachable at that domain (works), and the total number of
// certificate orders.
func (e *testEnv) advanceAndCheck(d time.Duration, change func(), stage DomainSetupStage, works bool, orders int) {
	e.t.Helper()
	e.mu.Lock()
	change()
	e.mu.Unlock()
	<-time.After(d)
	s := e.DomainState(customDomain)
	defer e.lock()()
	if s.DomainSetupStage != stage || s.IsReachable != works || e.orderCount != orders {
		e.t.Fatalf("%+v after %d orders; want %s, works %v, %d orders", s, e.orderCount, stage, works, orders)
	}
}

func noChange() {}

// TestManager_DomainLifecycle checks that a certificate is ordered once all addresses of a custom
// domain belong to the circle, that it is renewed in time, and that it is replaced with a new key
// after a box was stolen.
func TestManager_DomainLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.advanceAndCheck(time.Hour, noChange, StageNoAddress, false, 0)
		w.advanceAndCheck(time.Hour, func() { w.domainAddrs = []string{circleIP, foreignIP} }, StageWrongAddress, false, 0)
		if _, ok := w.SiteNameForHost(customDomain); ok || w.DomainState(customDomain).HasProblem || !slices.Equal(w.HostsForSite(w.sites[0]), []string{"eggs." + testCircleDomain}) {
			t.Error("a domain counts that nobody has proved")
		}
		w.advanceAndCheck(time.Minute, func() { w.domainAddrs = []string{circleIP} }, StageWorking, true, 1)
		if name, _ := w.SiteNameForHost(customDomain); name != "eggs" || !slices.Equal(w.HostsForSite(w.sites[0]), []string{customDomain, "eggs." + testCircleDomain}) {
			t.Errorf("%q at %q", name, w.HostsForSite(w.sites[0]))
		}
		w.advanceAndCheck(day, func() { w.dnsDown = true }, StageWorking, true, 1)
		w.advanceAndCheck(5*day+time.Hour, func() { w.dnsDown = false }, StageWorking, true, 2)
		w.advanceAndCheck(11*time.Minute, func() { w.era = "7" }, StageWorking, true, 3)
		w.advanceAndCheck(time.Hour, func() { w.sites[0].CustomDomains = nil }, StageNoAddress, false, 3)
		w.advanceAndCheck(11*time.Minute, func() { w.sites[0].CustomDomains = []string{customDomain} }, StageWorking, true, 3)
		w.advanceAndCheck(11*time.Minute, func() { w.domainAddrs = []string{foreignIP} }, StageWrongAddress, false, 3)
		if what, do := w.DomainState(customDomain).Translate(nil, time.Now()); !w.DomainState(customDomain).HasProblem || !strings.Contains(what, "since") || !strings.Contains(do, "“www”") {
			t.Errorf("a domain that has left: %s %s", what, do)
		}
		if w.advanceAndCheck(time.Minute, func() { w.era = "9" }, StageWrongAddress, false, 3); len(w.ListCerts()) != 0 {
			t.Error("a key that a thief has is kept")
		}
	})
}

// TestManager_BacksOffAfterRefusedOrders checks that certificate orders back off after the
// certificate authority refuses them, even if the site's editors remove the domain and add it again
// or change its DNS records.
func TestManager_BacksOffAfterRefusedOrders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.advanceAndCheck(time.Minute, func() { w.domainAddrs, w.caRefuses = []string{circleIP}, true }, StageCertRefused, false, 1)
		w.advanceAndCheck(time.Minute, func() { w.sites[0].CustomDomains = nil }, StageCertRefused, false, 1)
		w.advanceAndCheck(11*time.Minute, func() { w.sites[0].CustomDomains = []string{customDomain} }, StageCertRefused, false, 1)
		w.advanceAndCheck(time.Minute, func() { w.domainAddrs = nil }, StageNoAddress, false, 1)
		w.advanceAndCheck(time.Minute, func() { w.domainAddrs = []string{circleIP} }, StageCertRefused, false, 1)
		w.advanceAndCheck(time.Hour, noChange, StageCertRefused, false, 3)
		w.advanceAndCheck(2*time.Hour, func() { w.caRefuses = false }, StageWorking, true, 4)
	})
}

// TestManager_RemembersUsedSiteNames checks that the name of a site is remembered after the site is
// deleted.
func TestManager_RemembersUsedSiteNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		synctest.Wait()
		w.advanceAndCheck(time.Hour, func() { w.sites = nil }, StageNoAddress, false, 0)
		if _, ok := w.SiteNameForHost("eggs." + testCircleDomain); ok || !w.WasSiteNameUsed("eggs") || w.WasSiteNameUsed("egg") {
			t.Errorf("it answers: %v; had: %q", ok, w.vaultValues[usedSiteNamesVaultKey])
		}
	})
}

func domainInputCases() map[string]string {
	return map[string]string{
		"https://WWW.Eggs.example/": customDomain, " www.eggs.example.\r\n": customDomain, "HTTP://www.eggs.example:80/a?b#c": customDomain, "\ufeff<www.eggs.example>\u200e": customDomain,
		"www。ｅｇｇｓ。example": customDomain, "eggs.co.uk": "eggs.co.uk", "www.Hühner.example": "www.xn--hhner-kva.example", "www.hu\u0308hner.example": "www.xn--hhner-kva.example",
		"www.straße.example": "www.xn--strae-oqa.example",
		"":                   "no-name", "eggs": "no-name", "co.uk": "no-name", "198.51.100.1": "no-name", "[::1]": "no-name", "*.eggs.example": "no-name",
		"anna@eggs.example": "no-name", "www.eggs .example": "no-name", "eggs..example": "no-name", "eggs.example:8080": "no-name",
		strings.Repeat("a.", 200) + "example": "no-name",
		"Hens.example":                        "circle", "https://eggs.hens.example/": "circle", "chickens.example": "chickens.example",
		"redhen.local": "home", "mill.fritz.box": "home",
	}
}

// TestNormalizeDomain_UserInput checks that user input yields either the normalized domain or a
// message that names the problem.
func TestNormalizeDomain_UserInput(t *testing.T) {
	for input, want := range domainInputCases() {
		got, err := normalizeDomain(input, testCircleDomain)
		if r, ok := errors.AsType[*i18n.Error](err); ok {
			got = strings.TrimPrefix(r.Key, "site-domain.typed.")
		}
		if got != want {
			t.Errorf("%q: %q, want %q", input, got, want)
		}
	}
	for d, want := range map[string]DNSRecord{"eggs.co.uk": {"eggs.co.uk", "@", "ALIAS", testCircleDomain}, "a.b.eggs.co.uk": {"eggs.co.uk", "a.b", "CNAME", testCircleDomain}} {
		if got := requiredRecord(d, testCircleDomain); got != want {
			t.Errorf("%s: %+v, want %+v", d, got, want)
		}
	}
}

func FuzzClean(f *testing.F) {
	for input := range domainInputCases() {
		f.Add(input)
	}
	f.Add("https://W\xdc\xdcggs.example")
	f.Fuzz(func(t *testing.T, input string) {
		name, err := normalizeDomain(input, testCircleDomain)
		if again, _ := normalizeDomain(name, testCircleDomain); err == nil && (again != name || circlestate.CheckDomain(name) != nil) {
			t.Errorf("%q is %q, and then %q", input, name, again)
		}
	})
}

// TestDomainState_TranslatedInEveryLanguage checks that every state has messages in every language,
// with no placeholder left unfilled.
func TestDomainState_TranslatedInEveryLanguage(t *testing.T) {
	states := []DomainState{{DomainSetupStage: StageCertRefused, IsReachable: true}, {DomainSetupStage: StageNoAddress, HasProblem: true, RequiredRecord: requiredRecord("eggs.example", testCircleDomain)}}
	for _, stage := range []DomainSetupStage{StageNoCircleDomain, StageUnderCircleDomain, StageTooManyDomains, StageNoAddress, StageWrongAddress, StageCircleUnreachable, StageCertPending, StageCertRefused, StageWorking} {
		states = append(states, DomainState{DomainSetupStage: stage})
	}
	for _, w := range i18n.Languages() {
		for _, s := range states {
			s.Domain = "www.xn--hhner-kva.example"
			if what, do := s.Translate(w, time.Now()); !strings.Contains(what, "hühner") || strings.Contains(what+do, "{") || strings.Contains(do, "site-domain.") {
				t.Errorf("%s, %s: %s %s", w.Lang(), s.DomainSetupStage, what, do)
			}
		}
	}
}
