package web

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
)

// TestServer_RejectsUnknownHosts checks that a foreign host name that resolves to the box is
// rejected.
func TestServer_RejectsUnknownHosts(t *testing.T) {
	w := newTestEnv(t)
	w.createCircle()
	for host, want := range map[string]int{
		"192.168.1.20": 200, "192.168.1.20:8080": 200, "[fe80::1]:80": 200, "localhost": 200, "mill-lane.local": 200, "MILL-LANE.local.:80": 200,
		"evil.example": 421, "mill-lane.local.evil.example": 421, "": 421, "192.168.1.20.evil.example": 421,
	} {
		b := w.newBrowser()
		b.Host = host
		if res := b.Fetch("/login"); res.StatusCode != want {
			t.Errorf("%q: %d, want %d", host, res.StatusCode, want)
		}
	}
}

// TestServer_RejectsCrossOriginForms checks that a form on another site's page cannot act on behalf
// of a user.
func TestServer_RejectsCrossOriginForms(t *testing.T) {
	w := newTestEnv(t)
	w.createCircle()
	b := w.newLoggedInBrowser("ada")
	for _, origin := range []string{"", "null", "http://evil.example", "http://192.168.1.20.evil.example", "http://192.168.1.20:81", "%zz"} {
		r := httptest.NewRequest("POST", "/me/devices", strings.NewReader("device=laptop"))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if origin != "" {
			r.Header.Set("Origin", origin)
		}
		if res := b.Send(r); res.StatusCode != http.StatusForbidden {
			t.Errorf("%q: %d", origin, res.StatusCode)
		}
	}
	if acc, err := w.Account("ada"); err != nil || len(acc.AppPasswords) != 0 {
		t.Errorf("%d devices, %v", len(acc.AppPasswords), err)
	}
}

func TestSharedHostName_RedirectsAndHasNoSessions(t *testing.T) {
	w := newTestEnv(t)
	w.createCircle()
	b := w.newBrowser()
	b.Host = "redhen.local"
	res := b.Fetch("/login?to=/me")
	if got := res.Header.Get("Location"); got != "http://mill-lane.local/login?to=/me" {
		t.Errorf("leads to %q", got)
	}
	r := httptest.NewRequest("POST", "/login", strings.NewReader(url.Values{"login": {"ada"}, "password": {testPassword}}.Encode()))
	r.Header.Set("Origin", "http://redhen.local")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if res := b.Send(r); len(res.Cookies()) != 0 {
		t.Error("redhen.local set a cookie")
	}
	b.Get("/").WantHTML(`href="http://mill-lane.local"`, "Riverside")
	w.admitBox(2, "Mill Lane Annexe", "Olive Tree", "ben", "Ben Carter")
	w.server.cfg.ListNearbyBoxes = func() []ident.BoxID { return []ident.BoxID{testBoxKey(2).BoxID(), "nobody"} }
	b.Get("/").WantHTML(`href="http://olive-tree.local/"`)
	b.Cookies = w.newLoggedInBrowser("ada").Cookies
	b.Get("/").WantNo("@home.title")
}

func TestServer_SetsSecurityHeaders(t *testing.T) {
	w := newTestEnv(t)
	h := w.newBrowser().Fetch("/").Header
	for name, want := range map[string]string{
		"Content-Security-Policy": "default-src 'none'", "X-Frame-Options": "DENY", "X-Content-Type-Options": "nosniff",
		"Referrer-Policy": "same-origin", "Cache-Control": "no-store",
	} {
		if !strings.Contains(h.Get(name), want) {
			t.Errorf("%s: %q", name, h.Get(name))
		}
	}
	pagetest.WantNo(t, h.Get("Content-Security-Policy"), "unsafe")
}

func TestStaticAssets_AreImmutable(t *testing.T) {
	w := newTestEnv(t)
	for _, name := range w.server.renderer.AssetURLs() {
		res := w.newBrowser().Fetch(name)
		if res.StatusCode != 200 || !strings.Contains(res.Header.Get("Cache-Control"), "immutable") || res.Header.Get("Content-Type") == "" {
			t.Errorf("%s: %d %v", name, res.StatusCode, res.Header)
		}
	}
	w.newBrowser().Fetch("/static/0/redhen.css").WantStatus(404)
}

func TestLocalPath_RejectsExternalTargets(t *testing.T) {
	for to, want := range map[string]string{
		"/files/ada": "/files/ada", "": "/", "http://evil.example": "/", "//evil.example": "/", `/\evil.example`: "/", "/a\nb": "/", "files": "/",
	} {
		if got := page.SafeRedirectPath(to); got != want {
			t.Errorf("%q: %q, want %q", to, got, want)
		}
	}
}

func TestClaimPolicy_GracePeriodAndThrottling(t *testing.T) {
	now := time.UnixMilli(1_790_000_000_000)
	rule := page.NewClaimPolicy("hen-and-egg", 15*time.Minute, func() time.Time { return now })
	near := account.WithSourceAddr(t.Context(), netip.MustParseAddr("192.168.1.5"))
	far := account.WithSourceAddr(t.Context(), netip.MustParseAddr("203.0.113.7"))
	unknown := account.WithSourceAddr(t.Context(), netip.Addr{})
	if !rule.NeedsCode(account.WithForwarded(near)) || !rule.NeedsCode(account.WithForeignHost(near)) {
		t.Error("a private address is enough, although the client is not at home")
	}
	if rule.NeedsCode(near) || rule.Check(near, "") != nil {
		t.Error("a neighbour needs the code in the first minutes")
	}
	if !rule.NeedsCode(far) || !rule.NeedsCode(unknown) || rule.Check(far, "") != page.ErrWrongClaimCode {
		t.Error("a stranger needs none")
	}
	now = now.Add(16 * time.Minute)
	if !rule.NeedsCode(near) || rule.Check(near, "hen-and-egg") != nil {
		t.Error("later, the code opens")
	}
	for range 5 {
		if err := rule.Check(near, "guess"); err != page.ErrWrongClaimCode {
			t.Fatal(err)
		}
	}
	if err := rule.Check(near, "hen-and-egg"); err == nil {
		t.Error("after five wrong codes the next is taken at once")
	} else if slow, ok := err.(*account.ThrottledError); !ok || slow.Wait <= 0 {
		t.Errorf("not slowed: %v", err)
	}
	nextDoor := account.WithSourceAddr(t.Context(), netip.MustParseAddr("192.168.1.6"))
	if err := rule.Check(nextDoor, "hen-and-egg"); err != nil {
		t.Errorf("who did not guess: %v", err)
	}
	now = now.Add(time.Minute)
	if err := rule.Check(near, "hen-and-egg"); err != nil {
		t.Errorf("after the wait: %v", err)
	}
	if err := page.NewClaimPolicy("", 0, nil).Check(near, ""); err != page.ErrClaimWindowClosed {
		t.Errorf("a box without a code is claimed for ever: %v", err)
	}
}

func TestTemplates_AllParse(t *testing.T) {
	w, _ := newSingleBoxEnv(t)
	renderer, err := page.New(w.server.renderer.Config, allTemplates()...)
	if err != nil {
		t.Fatal(err)
	}
	if err := renderer.CheckTemplates(); err != nil {
		t.Error(err)
	}
}
