//go:build e2e

package homenet

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/sandboxprobe"
	"redhen/cmd/redhen/e2e/webdriver"
)

// TestASiteStaysInItsSandbox: at the box's name, at its address, and at localhost, where browsers do what they do on https,
// a site has all its files, and gets at nothing else.
func TestASiteStaysInItsSandbox(t *testing.T) {
	for _, k := range []webdriver.Kind{webdriver.Chromium, webdriver.WebKit} {
		t.Run(k.Name, func(t *testing.T) { sandboxed(t, k) })
	}
}

func sandboxed(t *testing.T, k webdriver.Kind) {
	mill := New(t).Home()
	b := mill.box("mill")
	b.Place.AsksForNames(t)
	anna := mill.at(b.Place, k, webdriver.Config{})
	b.publishesNosySites()

	anna.opens("http://redhen.local/~nosy/#eggs")
	anna.isAt("mill-lane.local")
	anna.fills("login", "anna", "password", annas)
	anna.taps("Log in")
	anna.sees("A nosy site")
	anna.isPriedOn("http://mill-lane.local")
	for _, circle := range []string{"http://" + b.Address.String(), "http://localhost"} {
		anna.opens(circle + "/~nosy/")
		anna.sees("This site is for the people of a circle")
		anna.looks("site-not-for-you")
		anna.taps("Log in")
		anna.sees("The same name and password")
		anna.fills("login", "anna", "password", annas)
		anna.taps("Log in")
		anna.sees("A nosy site")
		anna.isPriedOn(circle)
	}

	// Her address, passed on to a browser in which nobody is logged in, does not make its person Anna.
	anna.opens("http://localhost/~nosy/")
	anna.sees("A nosy site")
	hers, err := anna.URL()
	anna.try("copy the address", err)
	anna.opens(strings.Replace(hers, "localhost", "127.0.0.1", 1))
	anna.sees("This site is for the people of a circle")
}

// publishesNosySites begins a circle in which Anna has a private picture, and Eve two sites.
func (b *box) publishesNosySites() {
	t := b.home.street.t
	t.Helper()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nil, b.Found(t.Context(), api.Found{Circle: "Riverside", House: "Mill Lane", Box: "Mill Lane", Keeper: api.Keeper{Login: "anna", FullName: "Anna Brown", Password: annas}}))
	must(b.AddAccount(t.Context(), api.NewAccount{Login: "eve", FullName: "Eve Fox", Password: bens}))
	for _, name := range []string{"nosy", "choir"} {
		must(b.PublishFolder(t.Context(), name, "eve", sandboxprobe.Files()))
	}
	put, err := http.NewRequestWithContext(t.Context(), "PUT", "http://127.0.0.1/dav/anna/hen.jpg", bytes.NewReader(phototest.Photo{Width: 16, Height: 12}.JPEG()))
	must(nil, err)
	put.SetBasicAuth("anna", annas)
	res, err := (&http.Transport{DialContext: b.Dial, DisableKeepAlives: true}).RoundTrip(put)
	must(nil, err)
	if res.Body.Close(); res.StatusCode != http.StatusCreated {
		t.Fatalf("put a picture: %s", res.Status)
	}
}

// isPriedOn has somebody who is logged in as Anna use the nosy site, and be none the worse.
func (p *person) isPriedOn(circle string) {
	p.t.Helper()
	const picture = "/get/anna/hen.jpg"
	p.taps("What works")
	p.readsFine()
	p.taps("To the top")
	p.sees("A nosy site")
	p.opens(circle + "/~nosy/" + sandboxprobe.Tries{Circle: circle, Picture: picture, Neighbour: circle + "/~choir/", Login: "eve", Password: bens}.Page())
	p.readsFine()
	p.opens(circle + "/me")
	p.sees("Anna Brown")
	width, err := webdriver.Run[int](p.Browser, `const i = new Image(); i.src = arguments[0]; return i.decode().then(() => i.naturalWidth)`, picture)
	if err != nil || width == 0 {
		p.fail("does not get her own picture")
	}
}

func (p *person) readsFine() {
	p.t.Helper()
	if p.sees(sandboxprobe.Done); !strings.Contains(p.text(), sandboxprobe.Fine) {
		p.fail("reads that something went wrong")
	}
}
