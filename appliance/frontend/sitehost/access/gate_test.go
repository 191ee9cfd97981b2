package access_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/raftnode/fsm/circlestate"
)

// One world for all rules: it is what takes time. Each story leaves eggs to the circle.
func TestTheGate(t *testing.T) {
	inCircle(t, func(c *circle) {
		for _, story := range []func(){c.audiences, c.tickets, c.drafts, c.links, c.oddRequests, c.atItsOwnName, c.switchedOff} {
			story()
			c.showTo(circlestate.ForCircle)
		}
		c.cutOff()
	})
}

// reads checks what an answer below /~ says, and that it is sealed.
func (c *circle) reads(rule string, p appliancetest.Page, status int, text string) {
	c.t.Helper()
	if p.Status != status || !strings.Contains(p.Body, text) {
		c.t.Errorf("%s: got %d at %s, want %d and %q:\n%s", rule, p.Status, p.Path, status, text, p.Body[max(0, len(p.Body)-300):])
	}
	policy := p.Header.Get("Content-Security-Policy")
	if !strings.HasPrefix(policy, "sandbox ") || strings.Contains(policy, "same-origin") || p.Header.Get("Referrer-Policy") != "no-referrer" ||
		!strings.Contains(p.Header.Get("Permissions-Policy"), "publickey-credentials-get=()") {
		c.t.Errorf("%s: not sealed: %v", rule, p.Header)
	}
}

// part asks as a page does for its files.
func part(br *appliancetest.Browser, path string) appliancetest.Page {
	return br.Do("GET", path, nil, "Accept", "*/*")
}

// opens asks as a browser does for a page, where it says so.
func opens(br *appliancetest.Browser, path string) appliancetest.Page {
	return br.Do("GET", path, nil, "Sec-Fetch-Dest", "document")
}

func (c *circle) audiences() {
	ada, bert, stranger := c.mill.LoggedIn("ada"), c.mill.LoggedIn("bert"), c.mill.Browser()
	for a, want := range [][3]string{
		circlestate.ForMembers:   {"all about eggs", "Only the people who make", "Only the people who make"},
		circlestate.ForCircle:    {"all about eggs", "all about eggs", "for the people of a circle"},
		circlestate.ForLinks:     {"all about eggs", "all about eggs", "opens with its link"},
		circlestate.ForEverybody: {"all about eggs", "all about eggs", "all about eggs"},
	} {
		c.showTo(circlestate.Audience(a))
		for i, br := range []*appliancetest.Browser{ada, bert, stranger} {
			status := http.StatusForbidden
			if want[i] == "all about eggs" {
				status = http.StatusOK
			}
			c.reads("who sees it", opens(br, "/~eggs"), status, want[i])
		}
	}
	if plain, asked := opens(bert, "/~eggs/").Path, opens(bert, "/~eggs/=/").Path; plain != "/~eggs/" || len(asked) < 100 {
		c.t.Errorf("a site for everybody is at %s, and at %s when it asks who is there", plain, asked)
	}
	c.reads("in their language", stranger.Do("GET", "/~none/", nil, "Accept-Language", "de"), 404, "gibt es nichts")
}

func (c *circle) tickets() {
	ada, bert, nobody := c.oak.LoggedIn("ada"), c.mill.LoggedIn("bert"), c.oak.Browser()
	his := opens(bert, "/~eggs/").Path
	ticket := strings.Trim(strings.TrimPrefix(his, "/~eggs/"), "=/")
	c.reads("a ticket holds at every house", part(nobody, his), 200, "all about eggs")
	c.reads("a session opens no part", part(bert, "/~eggs/"), 403, "for the people of a circle")
	c.reads("nor a frame", bert.Do("GET", "/~eggs/", nil, "Sec-Fetch-Dest", "iframe"), 403, "for the people of a circle")
	c.reads("a ticket opens no other site", part(nobody, "/~choir/="+ticket+"/"), 403, "for one visit")
	c.reads("a copied address opens no page", opens(nobody, his), 403, "for the people of a circle")
	if p := nobody.Do("GET", "/me", nil, "Cookie", "redhen_session="+ticket); p.Path != "/login" {
		c.t.Errorf("a ticket opens %s", p.Path)
	}
	if hers := opens(ada, his+"?a=b").Path; hers == his || !strings.HasPrefix(hers, "/~eggs/=") {
		c.t.Errorf("with his ticket, she is at %s", hers)
	}
	p := bert.Do("GET", "/~eggs/", nil, "Accept", "text/html")
	if c.reads("a page or a frame", p, 200, "location.replace"); p.Header.Get("Access-Control-Allow-Origin") != "" || p.Header.Get("X-Frame-Options") != "DENY" {
		c.t.Errorf("another site gets at the page with the ticket: %v", p.Header)
	}

	c.showTo(circlestate.ForMembers)
	c.reads("a ticket is no right", part(nobody, his), 403, "Only the people who make")
	c.showTo(circlestate.ForCircle)
	bert.Post("/logout")
	time.Sleep(2 * time.Second)
	c.reads("a ticket ends with the log-out", part(nobody, his), 403, "for one visit")
}

func (c *circle) drafts() {
	c.showTo(circlestate.ForEverybody)
	ada, nobody := c.mill.LoggedIn("ada"), c.oak.Browser()
	p := opens(ada, access.DraftPath("eggs"))
	c.reads("a maker looks", p, 200, "soon about eggs")
	c.reads("with its parts", part(nobody, p.Path), 200, "soon about eggs")
	c.reads("no other of the circle", opens(c.mill.LoggedIn("bert"), p.Path), 403, "Only the people who make")
	c.reads("no stranger", opens(nobody, access.DraftPath("eggs")), 403, "Only the people who make")
	hers := opens(ada, "/~eggs/=/").Path
	c.reads("nor a script with her ticket for the site", part(nobody, strings.Replace(hers, "=", "=draft.", 1)), 403, "for one visit")
}

func (c *circle) links() {
	ctx, stranger := c.t.Context(), c.mill.Browser()
	key, err := c.oak.Gate().MakeKey(ctx, c.ada, c.eggs)
	c.must(err)
	link := access.Address{URL: access.Path("eggs")}.With(key)
	c.reads("a link waits for its audience", opens(stranger, link), 403, "opens the site no more")
	c.showTo(circlestate.ForLinks)
	c.reads("a link opens", opens(stranger, link), 200, "all about eggs")
	c.must(c.oak.Sites().ShowTo(ctx, c.ada, "choir", circlestate.ForLinks))
	c.reads("no other site", opens(c.oak.Browser(), "/~choir/="+key+"/"), 403, "opens the site no more")
	if p := stranger.Get("/s/" + key); p.Status == http.StatusOK {
		c.t.Error("the link of a site shows its files")
	}
	if again, err := c.mill.Gate().MakeKey(ctx, c.ada, c.eggs); again != key {
		c.t.Errorf("another house shows %q, %v; want %q", again, err, key)
	}
	bert, err := c.oak.Circle().Account("bert")
	c.must(err)
	if got, err := c.oak.Gate().Key(bert.ID, c.eggs); got != "" || err == nil {
		c.t.Errorf("who is no maker gets %q, %v", got, err)
	}
	_, err = c.oak.Gate().EndKey(ctx, c.ada, c.eggs)
	c.must(err)
	c.reads("an ended link", opens(stranger, link), 403, "opens the site no more")
	if next, err := c.oak.Gate().MakeKey(ctx, c.ada, c.eggs); next == key || err != nil {
		c.t.Errorf("the next link is %q, %v", next, err)
	}
}

func (c *circle) oddRequests() {
	c.showTo(circlestate.ForEverybody)
	br := c.oak.Browser()
	for _, path := range []string{"/~eggs/%2e%2e/next/index.html", "/~eggs/..%2fnext/", "/~eggs/a%5cb", "/~eggs/%00", "/~ada/", "/~/"} {
		c.reads(path, br.Get(path), 404, "nothing at this address")
	}
	c.reads("the tilde as mail writes it", br.Get("/%7EEggs/"), 200, "all about eggs")
	c.reads("a form from elsewhere", br.Do("POST", "/~eggs/", nil, "Origin", "https://elsewhere.example"), 403, "another site")
	c.reads("a service worker", br.Do("GET", "/~eggs/", nil, "Service-Worker", "script"), 403, "another site")
	passedOn, w := false, httptest.NewRecorder()
	c.oak.Gate().Before(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passedOn = true })).ServeHTTP(w, httptest.NewRequest("GET", "http://foreign.example/~eggs/", nil))
	if !passedOn || w.Body.Len() > 0 {
		c.t.Errorf("at a foreign host name: %s", w.Body)
	}
	for host, want := range map[string]string{"192.168.1.2:8080": "http://192.168.1.2:8080/~eggs/", "oak.local": ""} {
		list := c.oak.Gate().Addresses(&http.Request{Host: host, URL: &url.URL{}}, c.eggs, "", "http://oak.local")
		if list[0].URL != "http://oak.local/~eggs/" || want != "" && list[1].URL != want || want == "" && len(list) != 1 {
			c.t.Errorf("at %s the addresses are %v", host, list)
		}
	}
}

func (c *circle) switchedOff() {
	ctx := c.t.Context()
	c.showTo(circlestate.ForEverybody)
	c.must(c.oak.Circle().Wish(ctx, c.ada, func(s *circlestate.BoxSettings) { s.Hides = append(s.Hides, c.eggs.ID) }))
	c.reads("at the keeper's house", opens(c.oak.LoggedIn("ada"), "/~eggs/"), 503, "switched off at this house")
	c.reads("at another", opens(c.mill.Browser(), "/~eggs/"), 200, "all about eggs")
	c.must(c.oak.Circle().Wish(ctx, c.ada, func(s *circlestate.BoxSettings) { s.Hides = nil }))

	hers := opens(c.oak.LoggedIn("ada"), "/~choir/").Path
	c.must(c.oak.Sites().End(ctx, c.ada, "choir"))
	c.reads("an ended site", part(c.oak.Browser(), hers), 404, "nothing at this address")
}

// cutOff is the last story: it leaves one house.
func (c *circle) cutOff() {
	c.showTo(circlestate.ForLinks)
	key, err := c.oak.Gate().MakeKey(c.t.Context(), c.ada, c.eggs)
	c.must(err)
	hers := opens(c.oak.LoggedIn("ada"), "/~eggs/").Path
	time.Sleep(time.Second) // the other house hears of the link
	c.oak.Burn()
	time.Sleep(30 * time.Second)
	nobody := c.mill.Browser()
	c.reads("the ticket of a burnt house", part(nobody, hers), 200, "all about eggs")
	c.reads("a new ticket", opens(c.mill.LoggedIn("bert"), "/~eggs/"), 200, "all about eggs")
	c.reads("a link", opens(nobody, "/~eggs/="+key+"/"), 200, "all about eggs")
	if everywhere, err := c.mill.Gate().EndKey(c.t.Context(), c.ada, c.eggs); everywhere || err != nil {
		c.t.Errorf("ended everywhere: %v, %v", everywhere, err)
	}
	c.reads("a link that was ended here", opens(nobody, "/~eggs/="+key+"/"), 403, "opens the site no more")
}
