//go:build night

package browser

import (
	"bytes"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"github.com/chromedp/chromedp"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/i18n"
)

// pressed is the files of one site, without a box around them.
type pressed struct{ *space.FS }

func (p pressed) Shown(site.Site) *space.FS { return p.FS }

// serveStarter returns the address of a site that is a starter as it comes.
func serveStarter(t testing.TB, id, title string, w *i18n.Words) string {
	store := spacetest.New(t)
	into := space.New(space.Config{Store: store, Account: "maker"})
	from, err := templates.Files(id, title, w)
	if err == nil {
		err = fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				_, err = into.Mkdir(t.Context(), path.Join(site.Public, name), space.WriteOptions{})
			} else if err == nil {
				b, _ := fs.ReadFile(from, name) // it is in memory
				_, err = into.Put(t.Context(), path.Join(site.Public, name), bytes.NewReader(b), space.PutOptions{})
			}
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	p := render.New(pressed{into})
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		p.ServeSite(out, r, site.Visit{Site: site.Site{Title: title}, Path: r.URL.Path, Base: "/", Origin: "http://" + r.Host, Words: w})
	}))
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// TestStartersLookWell judges the starters that are pages by day and by night, from a small phone to a wall, and on paper.
func TestStartersLookWell(t *testing.T) {
	p, german := newPhone(t, "visitor", ""), i18n.Named("de")
	for _, c := range []struct {
		id, title string
		words     *i18n.Words
		further   map[string]string
		sheets    int
	}{
		{"page", "Mill Lane Eggs", nil, nil, 2},
		{"club", "Männergesangverein Eintracht", german, map[string]string{"-list": ".menu a:last-child", "-news": ".news a"}, 2},
		{"invitation", "A summer evening", nil, nil, 1},
	} {
		name := "starter-" + c.id
		first := serveStarter(t, c.id, c.title, c.words)
		p.open(first)
		p.look(name)
		for size, screen := range map[string][2]int64{"-small": {320, 1400}, "-wall": {2560, 1440}} {
			p.do("screen", chromedp.EmulateViewport(screen[0], screen[1]))
			p.photo(name + size)
			if letters := value[float64](p, `document.querySelector("main").clientWidth / parseFloat(getComputedStyle(document.body).fontSize)`); letters < 18 || letters > 40 {
				t.Errorf("%s: a line is %.0f em long", name+size, letters)
			}
		}
		p.prints(name+"-paper", c.sheets)
		for page, link := range c.further {
			p.open(first)
			p.open(value[string](p, `document.querySelector("`+link+`").href`))
			p.look(name + page)
		}
	}
}
