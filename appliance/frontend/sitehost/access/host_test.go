package access_test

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
	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/web/user/siteloginui"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

const hens, eggs = "https://hens.example", "https://eggs.hens.example"

// mirror is a site that tells what it learns.
type mirror struct{}

func (mirror) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	fmt.Fprintf(w, "%s%s for [%s] with [%s]", v.Site.Name, v.Path, v.Called, r.Header.Get("Cookie"))
}

// named is the doors of a box under a public name: sites, the visit page, and "the circle" for all else.
func (c *circle) named(b *appliancetest.Box) http.Handler {
	g := access.New(access.Config{
		Sites: b.Sites(), Server: mirror{}, Tickets: b.Accounts(), Links: b.Links(),
		Own: func(host string) bool { return host == "hens.example" || host == "oak.hens.example" },
		SiteOf: func(host string) (string, bool) {
			name, ok := strings.CutSuffix(host, ".hens.example")
			return name, ok && name != "gone"
		},
		Hosts: func(s site.Site) []string { return []string{s.Name + ".hens.example"} },
		Names: func() []string { return []string{"hens.example"} },
	})
	pages, err := page.New(page.Config{
		Circle: b.Circle(), Names: func() []string { return nil }, Domain: func() string { return "hens.example" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, Ran: time.Now, Languages: i18n.All(),
	}, siteloginui.Templates, messages())
	c.must(err)
	return g.Before(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := pages.Request(w, r)
		if token, ok := cookie.Token(r); ok {
			q.Who, _ = b.Accounts().Verify(token)
		}
		if r.URL.Path != access.VisitPath {
			io.WriteString(w, "the circle")
			return
		}
		q.Run(func(q *page.Request) error { return siteloginui.Visit(g, q) })
	}))
}

// visitor is a browser that asks the houses in turn.
type visitor struct {
	c      *circle
	houses []http.Handler
	client http.Client
	token  string
	trail  []string // the addresses that it asked for
}

func (c *circle) visitor(login string, houses ...http.Handler) *visitor {
	v := &visitor{c: c, houses: houses}
	v.client.Transport = v
	v.client.Jar, _ = cookiejar.New(nil) // never fails
	if login != "" {
		who, err := c.oak.Circle().Account(login)
		c.must(err)
		v.token, _, err = c.oak.Accounts().Issue(who.ID)
		c.must(err)
		v.token, _, err = c.oak.Accounts().Bind(v.token, "hens.example")
		c.must(err)
		v.client.Jar.SetCookies(&url.URL{Scheme: "https", Host: "hens.example"}, []*http.Cookie{{Name: cookie.Session, Value: v.token}})
	}
	return v
}

func (v *visitor) RoundTrip(r *http.Request) (*http.Response, error) {
	in, w := httptest.NewRequest(r.Method, r.URL.String(), nil), httptest.NewRecorder()
	in.Header = r.Header
	v.houses[len(v.trail)%len(v.houses)].ServeHTTP(w, in)
	v.trail = append(v.trail, r.URL.String())
	return w.Result(), nil
}

// gets checks what the visitor reads in the end, and returns the headers.
func (v *visitor) gets(rule, method, address, want string, header ...string) http.Header {
	v.c.t.Helper()
	r, err := http.NewRequest(method, address, nil)
	v.c.must(err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := v.client.Do(r)
	v.c.must(err)
	if body, _ := io.ReadAll(res.Body); !strings.Contains(string(body), want) {
		v.c.t.Errorf("%s: got %d at %s, want %q:\n%s", rule, res.StatusCode, v.last(), want, body[max(0, len(body)-900):])
	}
	return res.Header
}

func (v *visitor) last() string { return v.trail[len(v.trail)-1] }

// agrees presses the button of the visit page, and returns where that leads.
func (v *visitor) agrees() string {
	return strings.TrimPrefix(v.gets("yes", "POST", v.last(), eggs).Get("Refresh"), "0; url=")
}

func (c *circle) atItsOwnName() {
	oak, mill := c.named(c.oak), c.named(c.mill)
	bert, ada, stranger := c.visitor("bert", oak), c.visitor("ada", oak, mill), c.visitor("", mill)
	stranger.gets("a stranger", "GET", eggs+"/", "for the people of a circle")
	stranger.gets("a name that is nobody's", "GET", "https://gone.hens.example/", "nothing at this address", "Sec-Fetch-Dest", "document")
	stranger.gets("no site gets a name of the pages", "GET", "https://oak.hens.example/", "the circle")
	ada.gets("a maker is not asked, at whichever houses", "GET", hens+"/~eggs/a?b=c", "eggs/a for [The person ada")
	if ada.last() != eggs+"/a?b=c" {
		c.t.Errorf("she is at %s", ada.last())
	}
	ada.gets("after a form, a page leads there", "GET", hens+"/~eggs/", "location.replace", "Sec-Fetch-Site", "same-origin", "Sec-Fetch-Dest", "document")
	if h := ada.gets("and back", "GET", ada.trail[2], eggs+"/=", "Sec-Fetch-Site", "same-origin"); h.Get("Refresh") == "" {
		c.t.Errorf("after the log-in she stays at %s", ada.last())
	}
	ada.gets("the draft stays in the sandbox", "GET", hens+access.DraftPath("eggs"), "eggs/ for [The person ada")
	if !strings.HasPrefix(ada.last(), hens+"/~eggs/=draft.") {
		c.t.Errorf("the draft is at %s", ada.last())
	}

	bert.gets("the question", "GET", eggs+"/list", "Show “eggs” who you are?")
	question := bert.last()
	late := bert.agrees()
	time.Sleep(61 * time.Second)
	bert.gets("a ticket holds for a minute", "GET", late, "took too long")
	bert.trail = append(bert.trail, question)
	back := bert.agrees()
	stranger.gets("it makes nobody else Bert", "GET", back, "another browser")
	h := bert.gets("he is back", "GET", back, "eggs/list for [The person bert")
	if h.Get("Cross-Origin-Resource-Policy") != "same-origin" || h.Get("Content-Security-Policy") != "frame-ancestors 'self'" || h.Get("Permissions-Policy") == "" {
		c.t.Errorf("neighbours get at it: %v", h)
	}
	bert.gets("it works once", "GET", back, "took too long")
	bert.gets("he is asked once", "GET", eggs+"/=/list", "eggs/list for [The person bert")
	bert.gets("for each site", "GET", "https://choir.hens.example/", "who you are?")
	bert.gets("a ticket goes to the site alone", "GET", strings.Replace(question, "at=eggs", "at=choir", 1), "nothing at this address")
	for _, path := range []string{"/login", "/dav/", "/static/a/b", "/visit", "/~choir/"} {
		bert.gets("no door of the circle, and no cookie", "GET", eggs+path, "] with []")
	}
	bert.gets("what a neighbour asks for", "GET", eggs+"/list", "for the people of a circle", "Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "script")
	bert.gets("a neighbour's form", "POST", eggs+"/", "another site", "Origin", "https://choir.hens.example")
	bert.gets("a sandbox's form", "POST", eggs+"/", "another site", "Origin", "null")
	bert.gets("its own form", "POST", eggs+"/", "for [The person bert", "Origin", eggs)
	for _, k := range bert.client.Jar.Cookies(&url.URL{Scheme: "https", Host: "eggs.hens.example"}) {
		if s, _ := c.oak.Accounts().Verify(k.Value); s != (account.Session{}) {
			c.t.Errorf("%s is a session", k.Name)
		}
	}
	c.oak.Accounts().Logout(c.t.Context(), bert.token)
	bert.gets("he has logged out", "GET", eggs+"/list", "for the people of a circle")

	c.showTo(circlestate.ForLinks)
	key, err := c.oak.Gate().MakeKey(c.t.Context(), c.ada, c.eggs)
	c.must(err)
	stranger.gets("without the link", "GET", eggs+"/", "opens with its link")
	stranger.gets("with it", "GET", hens+"/~eggs/="+key+"/a", "eggs/a for []")
	stranger.gets("from then on", "GET", eggs+"/b", "eggs/b for []")
	stranger.gets("two slashes lead nowhere else", "GET", eggs+"/="+key+"//elsewhere.example/", "eggs/elsewhere.example/ for []")
	_, err = c.oak.Gate().EndKey(c.t.Context(), c.ada, c.eggs)
	c.must(err)
	stranger.gets("until it is ended", "GET", eggs+"/b", "opens with its link")
}

// messages is the one page of the circle's that the visit page needs.
func messages() fstest.MapFS {
	return fstest.MapFS{"templates/message.html": {Data: []byte(`{{define "body"}}{{.Body.Title}} {{.Body.Link}}{{end}}`)}}
}
