//go:build long

package websites_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode/fsm/circlestate"
)

// TestGate_AccessScenarios runs the scenarios that check who may view a hosted site. They share one
// test environment, because creating it is the slow part. After each scenario, the test site "eggs"
// is made visible to the circle's users again.
func TestGate_AccessScenarios(t *testing.T) {
	withGateEnv(t, func(c *gateEnv) {
		for _, scenario := range []func(){c.checkAudiences, c.checkTickets, c.checkDrafts, c.checkShareLinks, c.checkUnusualRequests, c.checkSiteHostName, c.checkDisabledAndDeletedSites} {
			scenario()
			c.setAudience(circlestate.AudienceCircle)
		}
		c.checkAfterHouseLoss()
	})
}

// assertSandboxed checks the status and text of a response from a hosted site that is served at
// /~NAME/, and that the response has the headers of the content security policy sandbox.
func (e *gateEnv) assertSandboxed(desc string, p pagetest.Response, status int, text string) {
	e.t.Helper()
	p.WantStatus(status).WantHTML(text)
	policy := p.Header.Get("Content-Security-Policy")
	if !strings.HasPrefix(policy, "sandbox ") || strings.Contains(policy, "same-origin") || p.Header.Get("Referrer-Policy") != "no-referrer" ||
		!strings.Contains(p.Header.Get("Permissions-Policy"), "publickey-credentials-get=()") {
		e.t.Errorf("%s: not sealed: %v", desc, p.Header)
	}
}

// getSubresource requests a path as a page requests its subresources.
func getSubresource(br *appliancetest.Browser, path string) pagetest.Response {
	return br.Do("GET", path, nil, "Accept", "*/*")
}

// getPage requests a path as a top-level page, as a browser that sends Sec-Fetch-Dest does.
func getPage(br *appliancetest.Browser, path string) pagetest.Response {
	return br.Do("GET", path, nil, "Sec-Fetch-Dest", "document")
}

func (e *gateEnv) checkAudiences() {
	ada, bert, anonymous := e.mill.LoggedInBrowser("ada"), e.mill.LoggedInBrowser("bert"), e.mill.NewBrowser()
	for a, want := range [][3]string{
		circlestate.AudienceMembers:     {"all about eggs", "Only this website’s editors", "Only this website’s editors"},
		circlestate.AudienceCircle:      {"all about eggs", "all about eggs", "private to a circle of friends"},
		circlestate.AudienceLinkHolders: {"all about eggs", "all about eggs", "You need a link"},
		circlestate.AudiencePublic:      {"all about eggs", "all about eggs", "all about eggs"},
	} {
		e.setAudience(circlestate.SiteAudience(a))
		for i, br := range []*appliancetest.Browser{ada, bert, anonymous} {
			status := http.StatusForbidden
			if want[i] == "all about eggs" {
				status = http.StatusOK
			}
			e.assertSandboxed("who sees it", getPage(br, "/~eggs"), status, want[i])
		}
	}
	if plain, asked := getPage(bert, "/~eggs/").FinalPath, getPage(bert, "/~eggs/=/").FinalPath; plain != "/~eggs/" || len(asked) < 100 {
		e.t.Errorf("a site for everybody is at %s, and at %s when it asks who is there", plain, asked)
	}
	e.assertSandboxed("in their language", anonymous.Do("GET", "/~none/", nil, "Accept-Language", "de"), 404, "Seite nicht gefunden")
}

func (e *gateEnv) checkTickets() {
	ada, bert, nobody := e.oak.LoggedInBrowser("ada"), e.mill.LoggedInBrowser("bert"), e.oak.NewBrowser()
	his := getPage(bert, "/~eggs/").FinalPath
	ticket := strings.Trim(strings.TrimPrefix(his, "/~eggs/"), "=/")
	e.assertSandboxed("a ticket holds at every house", getSubresource(nobody, his), 200, "all about eggs")
	e.assertSandboxed("a session opens no part", getSubresource(bert, "/~eggs/"), 403, "private to a circle of friends")
	e.assertSandboxed("nor a frame", bert.Do("GET", "/~eggs/", nil, "Sec-Fetch-Dest", "iframe"), 403, "private to a circle of friends")
	e.assertSandboxed("a ticket opens no other site", getSubresource(nobody, "/~choir/="+ticket+"/"), 403, "temporary address has expired")
	e.assertSandboxed("a copied address opens no page", getPage(nobody, his), 403, "private to a circle of friends")
	if p := nobody.Do("GET", "/me", nil, "Cookie", "redhen_session="+ticket); p.FinalPath != "/login" {
		e.t.Errorf("a ticket opens %s", p.FinalPath)
	}
	if hers := getPage(ada, his+"?a=b").FinalPath; hers == his || !strings.HasPrefix(hers, "/~eggs/=") {
		e.t.Errorf("with his ticket, she is at %s", hers)
	}
	p := bert.Do("GET", "/~eggs/", nil, "Accept", "text/html")
	if e.assertSandboxed("a page or a frame", p, 200, "location.replace"); p.Header.Get("Access-Control-Allow-Origin") != "" || p.Header.Get("X-Frame-Options") != "DENY" {
		e.t.Errorf("another site gets at the page with the ticket: %v", p.Header)
	}

	e.setAudience(circlestate.AudienceMembers)
	e.assertSandboxed("a ticket is no right", getSubresource(nobody, his), 403, "Only this website’s editors")
	e.setAudience(circlestate.AudienceCircle)
	bert.PostForm("/logout")
	time.Sleep(2 * time.Second)
	e.assertSandboxed("a ticket ends with the log-out", getSubresource(nobody, his), 403, "temporary address has expired")
}

func (e *gateEnv) checkDrafts() {
	e.setAudience(circlestate.AudiencePublic)
	ada, nobody := e.mill.LoggedInBrowser("ada"), e.oak.NewBrowser()
	p := getPage(ada, access.DraftPath("eggs"))
	e.assertSandboxed("a maker looks", p, 200, "soon about eggs")
	e.assertSandboxed("with its parts", getSubresource(nobody, p.FinalPath), 200, "soon about eggs")
	e.assertSandboxed("no other of the circle", getPage(e.mill.LoggedInBrowser("bert"), p.FinalPath), 403, "Only this website’s editors")
	e.assertSandboxed("no stranger", getPage(nobody, access.DraftPath("eggs")), 403, "Only this website’s editors")
	hers := getPage(ada, "/~eggs/=/").FinalPath
	e.assertSandboxed("nor a script with her ticket for the site", getSubresource(nobody, strings.Replace(hers, "=", "=draft.", 1)), 403, "temporary address has expired")
}

func (e *gateEnv) checkShareLinks() {
	ctx, anonymous := e.t.Context(), e.mill.NewBrowser()
	key, err := siteGateOf(e.oak).EnsureLinkKey(ctx, e.ada, e.eggs)
	e.must(err)
	link := access.SiteURL{URL: access.SitePath("eggs")}.WithLinkKey(key)
	e.assertSandboxed("a link waits for its audience", getPage(anonymous, link), 403, "This link no longer works")
	e.setAudience(circlestate.AudienceLinkHolders)
	e.assertSandboxed("a link opens", getPage(anonymous, link), 200, "all about eggs")
	e.must(sitesOf(e.oak).SetAudience(ctx, e.ada, "choir", circlestate.AudienceLinkHolders))
	e.assertSandboxed("no other site", getPage(e.oak.NewBrowser(), "/~choir/="+key+"/"), 403, "This link no longer works")
	if p := anonymous.Get("/s/" + key); p.StatusCode == http.StatusOK {
		e.t.Error("the link of a site shows its files")
	}
	if again, err := siteGateOf(e.mill).EnsureLinkKey(ctx, e.ada, e.eggs); again != key {
		e.t.Errorf("another house shows %q, %v; want %q", again, err, key)
	}
	bert, err := e.oak.Circle().Account("bert")
	e.must(err)
	if got, err := siteGateOf(e.oak).LinkKey(bert.ID, e.eggs); got != "" || err == nil {
		e.t.Errorf("who is no maker gets %q, %v", got, err)
	}
	_, err = siteGateOf(e.oak).RevokeLinkKey(ctx, e.ada, e.eggs)
	e.must(err)
	e.assertSandboxed("an ended link", getPage(anonymous, link), 403, "This link no longer works")
	if next, err := siteGateOf(e.oak).EnsureLinkKey(ctx, e.ada, e.eggs); next == key || err != nil {
		e.t.Errorf("the next link is %q, %v", next, err)
	}
}

func (e *gateEnv) checkUnusualRequests() {
	e.setAudience(circlestate.AudiencePublic)
	br := e.oak.NewBrowser()
	for _, path := range []string{"/~eggs/%2e%2e/next/index.html", "/~eggs/..%2fnext/", "/~eggs/a%5cb", "/~eggs/%00", "/~ada/", "/~/"} {
		e.assertSandboxed(path, br.Get(path), 404, "Page not found")
	}
	e.assertSandboxed("the tilde as mail writes it", br.Get("/%7EEggs/"), 200, "all about eggs")
	e.assertSandboxed("a form from elsewhere", br.Do("POST", "/~eggs/", nil, "Origin", "https://elsewhere.example"), 403, "came from another website")
	e.assertSandboxed("a service worker", br.Do("GET", "/~eggs/", nil, "Service-Worker", "script"), 403, "came from another website")
	passedOn, w := false, httptest.NewRecorder()
	siteGateOf(e.oak).Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passedOn = true })).ServeHTTP(w, httptest.NewRequest("GET", "http://foreign.example/~eggs/", nil))
	if !passedOn || w.Body.Len() > 0 {
		e.t.Errorf("at a foreign host name: %s", w.Body)
	}
	for host, want := range map[string]string{"192.168.1.2:8080": "http://192.168.1.2:8080/~eggs/", "oak.local": ""} {
		list := siteGateOf(e.oak).SiteURLs(&http.Request{Host: host, URL: &url.URL{}}, e.eggs, "", "http://oak.local")
		if list[0].URL != "http://oak.local/~eggs/" || want != "" && list[1].URL != want || want == "" && len(list) != 1 {
			e.t.Errorf("at %s the addresses are %v", host, list)
		}
	}
}

func (e *gateEnv) checkDisabledAndDeletedSites() {
	ctx := e.t.Context()
	e.setAudience(circlestate.AudiencePublic)
	e.must(e.oak.Circle().UpdateBoxSettings(ctx, e.ada, func(s *circlestate.BoxSettings) { s.HiddenSites = append(s.HiddenSites, e.eggs.ID) }))
	e.assertSandboxed("at the keeper's house", getPage(e.oak.LoggedInBrowser("ada"), "/~eggs/"), 503, "turned off at this house")
	e.assertSandboxed("at another", getPage(e.mill.NewBrowser(), "/~eggs/"), 200, "all about eggs")
	e.must(e.oak.Circle().UpdateBoxSettings(ctx, e.ada, func(s *circlestate.BoxSettings) { s.HiddenSites = nil }))

	hers := getPage(e.oak.LoggedInBrowser("ada"), "/~choir/").FinalPath
	e.must(sitesOf(e.oak).SoftDelete(ctx, e.ada, "choir"))
	e.assertSandboxed("an ended site", getSubresource(e.oak.NewBrowser(), hers), 404, "Page not found")
}

// checkAfterHouseLoss checks that user tokens and share links for a hosted site keep working after
// one of the two houses is destroyed. It must be the last scenario, because it leaves only one
// house.
func (e *gateEnv) checkAfterHouseLoss() {
	e.setAudience(circlestate.AudienceLinkHolders)
	key, err := siteGateOf(e.oak).EnsureLinkKey(e.t.Context(), e.ada, e.eggs)
	e.must(err)
	hers := getPage(e.oak.LoggedInBrowser("ada"), "/~eggs/").FinalPath
	time.Sleep(time.Second) // let the other house learn of the link
	e.oak.Destroy()
	time.Sleep(30 * time.Second)
	nobody := e.mill.NewBrowser()
	e.assertSandboxed("the ticket of a burnt house", getSubresource(nobody, hers), 200, "all about eggs")
	e.assertSandboxed("a new ticket", getPage(e.mill.LoggedInBrowser("bert"), "/~eggs/"), 200, "all about eggs")
	e.assertSandboxed("a link", getPage(nobody, "/~eggs/="+key+"/"), 200, "all about eggs")
	if everywhere, err := siteGateOf(e.mill).RevokeLinkKey(e.t.Context(), e.ada, e.eggs); everywhere || err != nil {
		e.t.Errorf("ended everywhere: %v, %v", everywhere, err)
	}
	e.assertSandboxed("a link that was ended here", getPage(nobody, "/~eggs/="+key+"/"), 403, "This link no longer works")
}
