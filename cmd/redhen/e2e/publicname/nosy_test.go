//go:build night

package publicname

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/sandboxprobe"
	"redhen/cmd/redhen/e2e/webdriver"
)

const (
	pages   = "https://" + Circle
	picture = "/get/mia/hen.jpg"
)

// TestASiteStaysAtItsName: at a name below the circle's, a site of Gina's has all its files. It cannot read Mia's pages
// or its neighbour, change who is logged in, or ask for a passkey.
func TestASiteStaysAtItsName(t *testing.T) {
	v := newVillage(t, time.Hour)
	v.name()
	v.publish("nosy", "gina", "circle", sandboxprobe.Files())
	v.publish("choir", "gina", "circle", sandboxprobe.Files())
	v.await("a site's name leads to the circle's pages", func() (bool, any) {
		page, err := read(v.client().Get("https://choir." + Circle + "/"))
		return strings.Contains(page, "Hens"), err
	})
	v.await("Mia has a picture", func() (bool, any) {
		err := ask(t.Context(), v.client(), "PUT", pages+"/dav/mia/hen.jpg", phototest.Photo{Width: 16, Height: 12}.JPEG())
		return err == nil, err
	})
	v.ip("link add none type veth peer name nowhere\naddr add 198.18.0.1/24 dev none\nlink set none up\nlink set nowhere up") // else WebKit asks for no name
	t.Cleanup(func() { v.ip("link del none") })
	for _, k := range []webdriver.Kind{webdriver.Chromium, webdriver.WebKit} {
		t.Run(k.Name, func(t *testing.T) {
			in := *v
			in.t, in.patience = t, 40*time.Second
			mia := &person{&in, k.Start(t, webdriver.Config{Trusts: v.pebble.Chain})}
			mia.isPriedOn(in.sessionOf("gina"))
		})
	}
}

// sessionOf logs somebody in, and returns what their browser keeps.
func (v *village) sessionOf(login string) string {
	v.t.Helper()
	c := v.client()
	v.post(c, pages+"/login", url.Values{"login": {login}, "password": {password}})
	for _, cookie := range c.Jar.Cookies(&url.URL{Scheme: "https", Host: Circle}) {
		if cookie.Name == "__Host-redhen" {
			return cookie.Value
		}
	}
	v.t.Fatal("no session")
	return ""
}

// person is somebody with a browser of any kind.
type person struct {
	*village
	*webdriver.Browser
}

func (p *person) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// sees waits until the page says something, and returns all that it says.
func (p *person) sees(want string) (text string) {
	p.t.Helper()
	p.await("the page says “"+want+"”", func() (bool, any) {
		text, _ = webdriver.Run[string](p.Browser, `return location.href + "\n" + document.body.innerText`) // between two pages there is none
		return strings.Contains(text, want), text
	})
	return text
}

func (p *person) at(xpath string) webdriver.Element {
	p.t.Helper()
	e, err := p.Find(xpath)
	p.must(err)
	return e
}

func (p *person) taps(words string) {
	p.t.Helper()
	p.sees(words)
	p.must(p.at(`//main//*[self::a or self::button][normalize-space()="` + words + `"]`).Click())
}

func (p *person) readsFine() {
	p.t.Helper()
	if text := p.sees(sandboxprobe.Done); !strings.Contains(text, sandboxprobe.Fine) {
		p.t.Error(text)
	}
}

func (p *person) isPriedOn(otherSession string) {
	const site, neighbour = "https://nosy." + Circle + "/", "https://choir." + Circle + "/"
	p.must(p.Open("http://nosy." + Circle))
	p.taps("Log in")
	p.sees("Password")
	p.must(p.at(`//input[@name="login"]`).Type("mia"))
	p.must(p.at(`//input[@name="password"]`).Type(password))
	p.taps("Log in")
	p.taps("Yes, go on")
	p.sees(site + "\nA nosy site")
	p.taps("What works")
	p.readsFine()
	p.must(p.Open(neighbour))
	p.taps("Yes, go on")
	p.sees(neighbour + "\nA nosy site")

	p.must(p.Open(site + sandboxprobe.Tries{Circle: pages, Picture: picture, Neighbour: neighbour, Login: "gina", Password: password, Token: otherSession}.Page()))
	p.readsFine()
	p.must(p.Open(pages + "/me"))
	if text := p.sees("Hens"); !strings.Contains(text, "Mia") && !strings.Contains(text, "gina") {
		p.t.Log("this browser takes “__Host-” cookies from sub-names: one page was nobody's, and has removed them")
		p.must(p.Open(pages + "/me"))
	}
	if text := p.sees("Mia"); strings.Contains(text, "gina") || !strings.Contains(text, "Log out") {
		p.t.Errorf("after the site: %s", text)
	}
	width, err := webdriver.Run[int](p.Browser, `const i = new Image(); i.src = arguments[0]; return i.decode().then(() => i.naturalWidth)`, picture)
	if err != nil || width == 0 {
		p.t.Errorf("Mia does not get her own picture: %v", err)
	}
	has, err := webdriver.Run[bool](p.Browser, `return "PublicKeyCredential" in window`)
	p.must(err)
	p.t.Logf("this browser knows passkeys: %v", has)

	p.must(p.Open("https://mill." + Circle + "/login")) // one certificate is good for both, and so is one connection
	p.sees("Mill")
}
