package web

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"redhen/provision/p2p/localname"
)

// TestABoxIsRenamed: by its keeper, on its page; the box follows its house while both are
// called the same, and a name that cannot be is told beside its field.
func TestABoxIsRenamed(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/box")
	has(t, body, `name="house" type="text" value="Mill Lane"`, `name="box" type="text" value="Mabel"`)
	for _, c := range []struct{ house, box, field, want string }{
		{"", "Mabel", "house", "Please give this house a name."},
		{"oak street", "Mabel", "house", "That name is taken"},
		{"Mill Road", "Olive", "box", "That name is taken"},
		{strings.Repeat("long", 20), "Mabel", "house", "Please use a shorter name"},
	} {
		body, code := b.post("/box/names", "house", c.house, "box", c.box)
		if said := regexp.MustCompile(`id="e-` + c.field + `">([^<]*)`).FindStringSubmatch(body); code != http.StatusUnprocessableEntity || said == nil || !strings.HasPrefix(said[1], c.want) {
			t.Errorf("%+v: %d, %q", c, code, said)
		}
	}
	if body, _ = w.loggedIn("ben").post("/box/names", "house", "Ben’s"); !strings.Contains(body, "somebody else’s box") {
		t.Errorf("another keeper: %s", body)
	}
	if now := w.request("GET", "/").ThisBox(); now.House != "Mill Lane" || now.Box != "Mabel" {
		t.Errorf("a mistake changed it: %+v", now)
	}
	body, _ = b.post("/box/names", "house", "Mill Road", "box", "")
	has(t, body, "This is the box Mill Road at Mill Road now.", `name="house" type="text" value="Mill Road"`, `name="box" type="text" value=""`)
	body, _ = b.get("/circle")
	has(t, body, "Mill Road")
	if now, _, _ := strings.Cut(body, `id="diary"`); strings.Contains(now, "Mill Lane") {
		t.Error("the circle’s page has the old name")
	}
}

// TestABrowserFollowsTheNewName: the address of a box is made of its name, and a browser
// that is at the old one is led to the new one, and let in there.
func TestABrowserFollowsTheNewName(t *testing.T) {
	w := newWorldWith(t, func(c *Config) {
		c.Names = func() (names []string) {
			for _, label := range localname.Of(c.Circle.Roster()).Box(c.Box) {
				names = append(names, label+".local")
			}
			return names
		}
	})
	w.found()
	b := w.browser()
	b.host = "mabel.local"
	b.post("/login", "login", "ada", "password", password)
	body, code := b.post("/box/names", "house", "Mill Lane", "box", "Gerda")
	has(t, body, "This is the box Gerda at Mill Lane now.", "http://gerda.local/ from now on")
	link := regexp.MustCompile(`href="http://gerda\.local(/arrive/[A-Z0-9]+)"`).FindStringSubmatch(body)
	if code != http.StatusOK || link == nil {
		t.Fatalf("%d, no way to the new address: %s", code, body)
	}
	if body, code = b.get("/box"); code != http.StatusOK || !strings.Contains(body, "<h1>Gerda</h1>") {
		t.Errorf("the old address answers %d", code)
	}
	phone := w.browser()
	phone.host, phone.from = "gerda.local", atHome
	phone.get(link[1])
	body, _ = phone.get("/box")
	has(t, body, "<h1>Gerda</h1>")
}
