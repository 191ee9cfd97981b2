//go:build long

package websites_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing/fstest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/sitehost/siteloginui"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

const circleURL, eggsSiteURL = "https://hens.example", "https://eggs.hens.example"

// echoServer is a site server that echoes what it learns about a request.
type echoServer struct{}

func (echoServer) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	fmt.Fprintf(w, "%s%s for [%s] with [%s]", v.Site.Name, v.Path, v.DisplayName, r.Header.Get("Cookie"))
}

// publicHandler returns the handler of a box that has a public host name. It serves sites and the
// login page for sites, and responds with "the circle" to everything else.
func (e *gateEnv) publicHandler(b *appliancetest.Box) http.Handler {
	g := access.New(access.Config{
		Sites: sitesOf(b), SiteServer: echoServer{}, TicketIssuer: b.Authenticator(), ShareLinks: shareLinksOf(b),
		IsCircleHost: func(host string) bool { return host == "hens.example" || host == "oak.hens.example" },
		SiteForHost: func(host string) (string, bool) {
			name, ok := strings.CutSuffix(host, ".hens.example")
			return name, ok && name != "gone"
		},
		SiteHosts:   func(s site.Site) []string { return []string{s.Name + ".hens.example"} },
		CircleHosts: func() []string { return []string{"hens.example"} },
	})
	pages, err := page.New(page.Config{
		Circle: b.Circle(), HostNames: func() []string { return nil }, PublicDomain: func() string { return "hens.example" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, siteloginui.Templates, messageTemplates())
	e.must(err)
	return g.Middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := pages.NewRequest(w, r)
		if token, ok := cookie.SessionToken(r); ok {
			q.UserSession, _ = b.Authenticator().VerifySession(token)
		}
		if r.URL.Path != access.SiteLoginPath {
			io.WriteString(w, "the circle")
			return
		}
		q.Serve(func(q *page.Request) error { return siteloginui.HandleSiteLogin(g, q) })
	}))
}

// testBrowser is a browser that sends its requests to the houses in rotation.
type testBrowser struct {
	c       *gateEnv
	houses  []http.Handler
	client  http.Client
	token   string
	history []string // the requested URLs
}

func (e *gateEnv) newBrowser(login string, houses ...http.Handler) *testBrowser {
	v := &testBrowser{c: e, houses: houses}
	v.client.Transport = v
	v.client.Jar, _ = cookiejar.New(nil) // never fails
	if login != "" {
		who, err := e.oak.Circle().Account(login)
		e.must(err)
		v.token, _, err = e.oak.Authenticator().IssueSession(who.ID)
		e.must(err)
		v.token, _, err = e.oak.Authenticator().BindSessionToHost(v.token, "hens.example")
		e.must(err)
		v.client.Jar.SetCookies(&url.URL{Scheme: "https", Host: "hens.example"}, []*http.Cookie{{Name: cookie.SessionName, Value: v.token}})
	}
	return v
}

func (b *testBrowser) RoundTrip(r *http.Request) (*http.Response, error) {
	in, w := httptest.NewRequest(r.Method, r.URL.String(), nil), httptest.NewRecorder()
	in.Header = r.Header
	b.houses[len(b.history)%len(b.houses)].ServeHTTP(w, in)
	b.history = append(b.history, r.URL.String())
	return w.Result(), nil
}

// assertBody sends a request, follows redirects, and checks that the final body contains want. It
// returns the response headers.
func (b *testBrowser) assertBody(desc, method, address, want string, header ...string) http.Header {
	b.c.t.Helper()
	r, err := http.NewRequest(method, address, nil)
	b.c.must(err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := b.client.Do(r)
	b.c.must(err)
	if body, _ := io.ReadAll(res.Body); !strings.Contains(string(body), want) {
		b.c.t.Errorf("%s: got %d at %s, want %q:\n%s", desc, res.StatusCode, b.lastURL(), want, body[max(0, len(body)-900):])
	}
	return res.Header
}

func (b *testBrowser) lastURL() string { return b.history[len(b.history)-1] }

// confirmLogin presses the button on the login page for sites, and returns the URL to which it
// leads.
func (b *testBrowser) confirmLogin() string {
	return strings.TrimPrefix(b.assertBody("yes", "POST", b.lastURL(), eggsSiteURL).Get("Refresh"), "0; url=")
}

func (e *gateEnv) checkSiteHostName() {
	oak, mill := e.publicHandler(e.oak), e.publicHandler(e.mill)
	bert, ada, anonymous := e.newBrowser("bert", oak), e.newBrowser("ada", oak, mill), e.newBrowser("", mill)
	anonymous.assertBody("a stranger", "GET", eggsSiteURL+"/", "private to a circle of friends")
	anonymous.assertBody("a name that is nobody's", "GET", "https://gone.hens.example/", "Page not found", "Sec-Fetch-Dest", "document")
	anonymous.assertBody("no site gets a name of the pages", "GET", "https://oak.hens.example/", "the circle")
	ada.assertBody("a maker is not asked, at whichever houses", "GET", circleURL+"/~eggs/a?b=c", "eggs/a for [The person ada")
	if ada.lastURL() != eggsSiteURL+"/a?b=c" {
		e.t.Errorf("she is at %s", ada.lastURL())
	}
	ada.assertBody("after a form, a page leads there", "GET", circleURL+"/~eggs/", "location.replace", "Sec-Fetch-Site", "same-origin", "Sec-Fetch-Dest", "document")
	if h := ada.assertBody("and back", "GET", ada.history[2], eggsSiteURL+"/=", "Sec-Fetch-Site", "same-origin"); h.Get("Refresh") == "" {
		e.t.Errorf("after the log-in she stays at %s", ada.lastURL())
	}
	ada.assertBody("a site that was built for /~eggs/", "GET", eggsSiteURL+"/~eggs", "eggs/ for")
	ada.assertBody("the path of another site is kept", "GET", eggsSiteURL+"/~choir/a", "eggs/~choir/a for")
	ada.assertBody("the draft stays in the sandbox", "GET", circleURL+access.DraftPath("eggs"), "eggs/ for [The person ada")
	if !strings.HasPrefix(ada.lastURL(), circleURL+"/~eggs/=draft.") {
		e.t.Errorf("the draft is at %s", ada.lastURL())
	}

	bert.assertBody("the question", "GET", eggsSiteURL+"/list", "Share your name with “eggs”?")
	question := bert.lastURL()
	late := bert.confirmLogin()
	time.Sleep(61 * time.Second)
	bert.assertBody("a ticket holds for a minute", "GET", late, "The login timed out")
	bert.history = append(bert.history, question)
	back := bert.confirmLogin()
	anonymous.assertBody("it makes nobody else Bert", "GET", back, "another browser")
	h := bert.assertBody("he is back", "GET", back, "eggs/list for [The person bert")
	if h.Get("Cross-Origin-Resource-Policy") != "same-origin" || h.Get("Content-Security-Policy") != "frame-ancestors 'self'" || h.Get("Permissions-Policy") == "" {
		e.t.Errorf("neighbours get at it: %v", h)
	}
	bert.assertBody("it works once", "GET", back, "The login timed out")
	bert.assertBody("he is asked once", "GET", eggsSiteURL+"/=/list", "eggs/list for [The person bert")
	bert.assertBody("for each site", "GET", "https://choir.hens.example/", "Share your name with")
	bert.assertBody("a ticket goes to the site alone", "GET", strings.Replace(question, "at=eggs", "at=choir", 1), "Page not found")
	for _, path := range []string{"/login", "/dav/", "/static/a/b", "/visit", "/~choir/"} {
		bert.assertBody("no door of the circle, and no cookie", "GET", eggsSiteURL+path, "] with []")
	}
	bert.assertBody("what a neighbour asks for", "GET", eggsSiteURL+"/list", "private to a circle of friends", "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "script")
	bert.assertBody("a neighbour's form", "POST", eggsSiteURL+"/", "came from another website", "Origin", "https://choir.hens.example")
	bert.assertBody("a sandbox's form", "POST", eggsSiteURL+"/", "came from another website", "Origin", "null")
	bert.assertBody("its own form", "POST", eggsSiteURL+"/", "for [The person bert", "Origin", eggsSiteURL)
	for _, k := range bert.client.Jar.Cookies(&url.URL{Scheme: "https", Host: "eggs.hens.example"}) {
		if s, _ := e.oak.Authenticator().VerifySession(k.Value); s != (account.Session{}) {
			e.t.Errorf("%s is a session", k.Name)
		}
	}
	e.oak.Authenticator().Logout(e.t.Context(), bert.token)
	bert.assertBody("he has logged out", "GET", eggsSiteURL+"/list", "private to a circle of friends")

	e.setAudience(circlestate.AudienceLinkHolders)
	key, err := siteGateOf(e.oak).EnsureLinkKey(e.t.Context(), e.ada, e.eggs)
	e.must(err)
	anonymous.assertBody("without the link", "GET", eggsSiteURL+"/", "You need a link")
	anonymous.assertBody("with it", "GET", circleURL+"/~eggs/="+key+"/a", "eggs/a for []")
	anonymous.assertBody("from then on", "GET", eggsSiteURL+"/b", "eggs/b for []")
	anonymous.assertBody("two slashes lead nowhere else", "GET", eggsSiteURL+"/="+key+"//elsewhere.example/", "eggs/elsewhere.example/ for []")
	_, err = siteGateOf(e.oak).RevokeLinkKey(e.t.Context(), e.ada, e.eggs)
	e.must(err)
	anonymous.assertBody("until it is ended", "GET", eggsSiteURL+"/b", "You need a link")
}

// messageTemplates returns the only template of the circle's pages that the login page for sites
// needs.
func messageTemplates() fstest.MapFS {
	return fstest.MapFS{"templates/message.html": {Data: []byte(`{{define "body"}}{{.Body.Title}} {{.Body.Link}}{{end}}`)}}
}
