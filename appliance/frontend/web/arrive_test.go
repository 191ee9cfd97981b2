package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/system/firstboot"
	"redhen/provision/pair"
)

// atCommon is somebody's browser at redhen.local.
func (w *world) atCommon() *browser {
	b := w.browser()
	b.host, b.from = "redhen.local", atHome
	return b
}

// wayIn is the link of a greeting, which leads to the box's own name.
func wayIn(t *testing.T, body string) string {
	t.Helper()
	m := regexp.MustCompile(`class="button" href="(http://mill-lane\.local/arrive/[A-Z2-7]+)"`).FindStringSubmatch(body)
	if m == nil {
		t.Fatalf("no way in: %s", body[max(0, strings.Index(body, "<main")):])
	}
	return m[1]
}

// TestWhoeverSetsUpABoxIsLetIn: from redhen.local one press leads into the box at its own
// name, whether a circle is begun, a gift is taken, or the box has joined one.
func TestWhoeverSetsUpABoxIsLetIn(t *testing.T) {
	for name, setUp := range map[string]func(*testing.T) (*world, *browser, string){
		"begin": func(t *testing.T) (*world, *browser, string) {
			w := newWorld(t)
			b := w.atCommon()
			body, _ := b.post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "login", "ada", "password", password)
			return w, b, body
		},
		"gift": func(t *testing.T) (*world, *browser, string) {
			w, _ := withCard(t, firstboot.State{})
			w.asGift()
			b := w.atCommon()
			body, _ := b.post("/receive", "code", "ABCD-2345", "person", "Ada Brown", "login", "ada", "password", password)
			return w, b, body
		},
		"join": func(t *testing.T) (*world, *browser, string) {
			w := newWorld(t)
			w.join = func(context.Context, func(pair.Progress)) error { w.found(); return nil }
			go w.server.Run(t.Context())
			b := w.atCommon()
			b.post("/join", "house", "Mill Lane", "person", "Ada Brown", "login", "ada", "password", password, "ticket", aTicket(t, w).Text())
			w.waitJoin()
			if body, _ := w.browser().get("/joining"); strings.Contains(body, "/arrive/") {
				t.Error("whoever opens the page of somebody’s joining is let in as them")
			}
			body, _ := b.get(b.path) // loaded again
			return w, b, body
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, b, body := setUp(t)
			has(t, body, "Welcome, Ada Brown.", ">ada</dd>", ">mill-lane.local</dd>")
			if len(b.cookies) != 0 || b.host != "redhen.local" {
				t.Errorf("at %s with %v", b.host, b.cookies)
			}
			body, _ = b.get(wayIn(t, body))
			has(t, body, "Is everything safe?")
			if b.host != "mill-lane.local" || b.path != "/" {
				t.Errorf("at %s%s", b.host, b.path)
			}
			if _, err := w.Account("ada"); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestTheWayInOpensOnce: and for nobody but the browser that made it. What only looks at the
// link uses nothing up; whoever presses it again is in.
func TestTheWayInOpensOnce(t *testing.T) {
	w := newWorld(t)
	b := w.atCommon()
	body, _ := b.post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "password", password)
	greeted, link := b.path, wayIn(t, body)
	path := link[strings.Index(link, "/arrive"):]
	b.host = "mill-lane.local"
	for _, look := range []func(*http.Request){
		func(r *http.Request) { r.Method = "HEAD" },
		func(r *http.Request) { r.Header.Set("Sec-Purpose", "prefetch;prerender") },
		func(r *http.Request) { r.Header.Set("X-Moz", "prefetch") },
	} {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr = atHome
		look(r)
		if res := b.do(r); len(res.Cookies()) != 0 {
			t.Errorf("%s %v logs in", r.Method, r.Header)
		}
	}
	phone := w.browser()
	phone.host, phone.from = "mill-lane.local", "192.168.1.77:4711"
	body, _ = phone.get(link)
	has(t, body, "Log in as Ada Brown?")
	if len(phone.cookies) != 0 {
		t.Error("somebody else’s browser is logged in without a question")
	}
	b.get(link)
	body, _ = b.get(link)
	has(t, body, "Is everything safe?")
	body, _ = phone.post(path)
	has(t, body, `value="ada.brown"`, "Log in")
	if len(phone.cookies) != 0 {
		t.Error("it opens twice")
	}
	b.host = "redhen.local"
	body, _ = b.get(greeted)
	has(t, body, "Welcome, Ada Brown.")
	body, _ = b.get("/arrive/GUESS")
	has(t, body, "The box of this house")
}

// TestTheWayInCloses after some minutes; then the page for logging in knows the name.
func TestTheWayInCloses(t *testing.T) {
	w := newWorld(t)
	b := w.atCommon()
	body, _ := b.post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "password", password)
	w.now = func() time.Time { return time.Now().Add(arriveLife + time.Second) }
	body, _ = b.get(wayIn(t, body))
	has(t, body, `value="ada.brown"`, `action="/login"`)
}

// TestPressedTwice: whoever presses a button twice is greeted, and not told that the box is
// taken; anybody else is.
func TestPressedTwice(t *testing.T) {
	w := newWorld(t)
	form := []string{"circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "password", password}
	w.atCommon().post("/claim", form...)
	body, _ := w.atCommon().post("/claim", form...)
	has(t, body, "Welcome, Ada Brown.")
	body, _ = w.browser().post("/claim", form...)
	has(t, body, "Is everything safe?")
	form[7] = "three white hens"
	body, _ = w.atCommon().post("/claim", form...)
	has(t, body, "This box is taken.")
}

// TestNoFormLeadsToAnotherName: where a form has to, a page does.
func TestNoFormLeadsToAnotherName(t *testing.T) {
	w := newWorld(t)
	if err := w.Found(t.Context(), "Riverside", circle.Place{House: "Mill Lane", Box: "Mabel"}, circle.Person{Login: "ada", FullName: "Ada Brown", Password: password}); err != nil {
		t.Fatal(err)
	}
	b := w.atCommon()
	body, code := b.post("/box/anew", "box-name", "Mabel", "password", password)
	has(t, body, `href="http://mill-lane.local/login"`)
	if code != http.StatusOK || b.host != "redhen.local" {
		t.Errorf("%d at %s", code, b.host)
	}
}

func TestArrivalsAreBounded(t *testing.T) {
	now := time.Now()
	s := newArrivals(func() time.Time { return now })
	for i := range 2 * maxArrivals {
		now = now.Add(time.Second)
		s.expect(strings.Repeat("x", i+1), arrival{login: "ada"})
	}
	if _, ok := s.look(strings.Repeat("x", 2*maxArrivals)); !ok || len(s.byCode) != maxArrivals {
		t.Errorf("%d are remembered, or the last is not", len(s.byCode))
	}
}

// TestWhoeverBeginsOnTheBoxsOwnNetwork is told their name, too, and goes on to the Wi-Fi:
// nothing else is reached there.
func TestWhoeverBeginsOnTheBoxsOwnNetwork(t *testing.T) {
	w, a := withRadio(t)
	a.setup = true
	body, _ := w.browser().post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "password", password)
	has(t, body, "Welcome, Ada Brown.", ">ada.brown</dd>", `href="/wifi"`, ">mill-lane.local</dd>")
	if strings.Contains(body, "/arrive/") {
		t.Error("there is a way that leads nowhere")
	}
}
