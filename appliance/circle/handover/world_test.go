//go:build !race || long

package handover_test

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/html"

	"redhen/appliance"
	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// heirWaits stands for 30 days of running time. The 30 days of the date pass while all boxes are off.
const heirWaits = time.Minute

// world is a circle of whole boxes with pages: ada keeps oak, bert mill, carl hill. Zoe has none.
type world struct {
	*appliancetest.World
	t               *testing.T
	oak, mill, hill *appliancetest.Box
	screen          *screen // of the box that starts next
}

func inCircle(t *testing.T, houses int, story func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.World = appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 5 * time.Millisecond}, Pages: true, Equip: w.equip})
		w.oak = w.Box("oak", "Oak Street", w.Net.Spot())
		w.oak.Found("Henhouse", "ada")
		if houses > 1 {
			w.mill = w.Box("mill", "Mill Lane", w.Net.Spot())
			w.mill.Join(w.oak, "bert")
		}
		if houses > 2 {
			w.hill = w.Box("hill", "Hill Top", w.Net.Spot())
			w.hill.Join(w.oak, "carl")
		}
		w.oak.AddAccount("zoe")
		w.AwaitComplete(houses, 5*time.Minute)
		w.Until("level 2", time.Minute, func() bool { return w.oak.Node().Level() >= 2 })
		story(t, w)
	})
}

func (w *world) equip(_ *appliancetest.Box, cfg *appliance.Config) {
	if w.screen != nil {
		cfg.Panel.Screen = w.screen
	}
	cfg.HeirWaits, cfg.Cost = heirWaits, account.Cost{Passes: 1, Memory: 64}
}

// sleepOff has all boxes off while the date moves on: to them it jumps.
func (w *world) sleepOff(d time.Duration) {
	for _, b := range w.Boxes() {
		b.Stop()
	}
	time.Sleep(d)
	for _, b := range w.Boxes() {
		b.Start()
	}
}

// keeperOf is the login name of the keeper of a box, as another box knows it.
func (w *world) keeperOf(box string, at *appliancetest.Box) string {
	s, _ := at.Torch().Look() // nobody, while the box starts
	for _, k := range s.Keepers {
		for _, b := range k.Boxes {
			if b.Name == box {
				return k.Login
			}
		}
	}
	return ""
}

// person is somebody with a browser that runs no scripts, at one house after another.
type person struct {
	w               *world
	login, password string
	browser         *appliancetest.Browser
	page            *html.Node
}

func (w *world) nobody(at *appliancetest.Box) *person {
	return &person{w: w, browser: at.Browser()}
}

// logIn has somebody log in with their first password.
func (w *world) logIn(login string, at *appliancetest.Box) *person {
	w.t.Helper()
	return w.logInWith(login, appliancetest.Password(login), at)
}

func (w *world) logInWith(login, password string, at *appliancetest.Box) *person {
	w.t.Helper()
	p := w.nobody(at)
	p.login, p.password = login, password
	return p.open("/login").press("Log in", "login", login, "password", password).lacks("Forgot your password?")
}

func (p *person) at(house *appliancetest.Box) *person { p.browser.At = house; return p }

// send gives the other houses a moment to hear what was decided, and returns the status of the answer.
func (p *person) send(method, path string, form url.Values, header ...string) int {
	p.w.t.Helper()
	time.Sleep(100 * time.Millisecond)
	header = append([]string{"Accept", "text/html", "Content-Type", "application/x-www-form-urlencoded"}, header...)
	got := p.browser.Do(method, path, strings.NewReader(form.Encode()), header...)
	var err error
	if p.page, err = html.Parse(strings.NewReader(got.Body)); err != nil || got.Status == http.StatusInternalServerError {
		p.w.t.Fatalf("%s: %d, %v", path, got.Status, err)
	}
	return got.Status
}

// asProgram is send with name and password, as programs do it.
func (p *person) asProgram(method, path string) int {
	p.w.t.Helper()
	return p.send(method, path, nil, "Depth", "0", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(p.login+":"+p.password)))
}

func (p *person) open(path string) *person {
	p.w.t.Helper()
	p.send("GET", path, nil)
	return p
}

// post sends a form that no page need have offered.
func (p *person) post(path string, pairs ...string) *person {
	p.w.t.Helper()
	p.send("POST", path, filled(url.Values{}, pairs))
	return p
}

func filled(form url.Values, pairs []string) url.Values {
	for i := 0; i+1 < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return form
}

func textOf(n *html.Node) string {
	var parts []string
	for d := range n.Descendants() {
		if d.Type == html.TextNode {
			parts = append(parts, strings.Fields(d.Data)...)
		}
	}
	return strings.ReplaceAll(strings.Join(parts, " "), "The person ", "")
}

func attr(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// find returns the first element of a kind that begins with a text.
func (p *person) find(kind, text string) *html.Node {
	p.w.t.Helper()
	for n := range p.page.Descendants() {
		if n.Type == html.ElementNode && n.Data == kind && strings.HasPrefix(textOf(n), text) {
			return n
		}
	}
	p.w.t.Fatalf("%s finds no %s %q in: %s", p.login, kind, text, textOf(p.page))
	return nil
}

func (p *person) tap(link string) *person {
	p.w.t.Helper()
	return p.open(attr(p.find("a", link), "href"))
}

// press sends the form of a button, with its hidden fields and what was typed.
func (p *person) press(button string, typed ...string) *person {
	p.w.t.Helper()
	form, values := p.find("button", button), url.Values{}
	for form.Data != "form" {
		form = form.Parent
	}
	for n := range form.Descendants() {
		if n.Data == "input" && attr(n, "type") == "hidden" {
			values.Set(attr(n, "name"), attr(n, "value"))
		}
	}
	p.send("POST", attr(form, "action"), filled(values, typed))
	return p
}

// sign is press with the person's password.
func (p *person) sign(button string, typed ...string) *person {
	p.w.t.Helper()
	return p.press(button, append(typed, "password", p.password)...)
}

func (p *person) sees(texts ...string) *person {
	p.w.t.Helper()
	for _, want := range texts {
		if got := textOf(p.page); !strings.Contains(got, want) {
			p.w.t.Fatalf("%s does not read %q in: %s", p.login, want, got)
		}
	}
	return p
}

func (p *person) lacks(texts ...string) *person {
	p.w.t.Helper()
	for _, text := range texts {
		if got := textOf(p.page); strings.Contains(got, text) {
			p.w.t.Fatalf("%s reads %q in: %s", p.login, text, got)
		}
	}
	return p
}

// linkFor makes the link to a new password for somebody.
func (p *person) linkFor(login string) string {
	p.w.t.Helper()
	p.open("/circle/help?who=" + login).sign("Make the link")
	return regexp.MustCompile(`/reset/[\w-]+`).FindString(textOf(p.find("textarea", "")))
}

// helps has somebody choose a new password by the person's link, and returns them logged in there.
func (p *person) helps(login string) *person {
	p.w.t.Helper()
	helped := p.w.nobody(p.browser.At)
	helped.login, helped.password = login, "a fresh brown egg"
	return helped.open(p.linkFor(login)).sign("Change it").sees("Your new password holds.")
}

// resetAt sets a password as the card of a box and its command line do, and logs in there.
func (w *world) resetAt(at *appliancetest.Box, login string) *person {
	w.t.Helper()
	if err := at.Circle().ResetPassword(w.t.Context(), login, "set with the box in hand"); err != nil {
		w.t.Fatal(err)
	}
	return w.logInWith(login, "set with the box in hand", at)
}

// waiting is the ID of the one matter that waits.
func (w *world) waiting(at *appliancetest.Box) string {
	w.t.Helper()
	s, err := at.Torch().Look()
	if err != nil || len(s.Matters) != 1 {
		w.t.Fatalf("got %+v, %v; want one matter", s.Matters, err)
	}
	return s.Matters[0].ID
}
