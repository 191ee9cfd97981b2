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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/feature/websites/templatestest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/i18n"
)

// singleSiteFiles provides the files of a single site to the renderer, without a box.
type singleSiteFiles struct{ *space.FS }

func (f singleSiteFiles) ReadOnlyView(site.Site) *space.FS { return f.FS }

// serveSiteTemplate serves a site template with all its questions answered, and returns its URL.
func serveSiteTemplate(t testing.TB, id, title string, w *i18n.Translator) string {
	store := spacetest.New(t)
	into := space.New(space.Config{Store: store, Account: "maker"})
	from, err := templatestest.RenderAnswered(id, title, w)
	if err == nil {
		err = fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				_, err = into.Mkdir(t.Context(), path.Join(site.PublicDir, name), space.WriteOptions{})
			} else if err == nil {
				b, _ := fs.ReadFile(from, name) // reads from memory
				_, err = into.Put(t.Context(), path.Join(site.PublicDir, name), bytes.NewReader(b), space.PutOptions{})
			}
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	p := render.New(singleSiteFiles{into})
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		p.ServeSite(out, r, site.Visit{Site: site.Site{Title: title}, Path: r.URL.Path, BasePath: "/", Origin: "http://" + r.Host, Translator: w})
	}))
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// TestPageTemplates_PassLayoutChecks checks the site templates that consist of static pages. It
// covers the light and dark colour schemes, screens from a small phone to a wall display, and
// print.
func TestPageTemplates_PassLayoutChecks(t *testing.T) {
	p, german := newPhoneBrowser(t, "visitor", ""), i18n.ForLanguage("de")
	for _, c := range []struct {
		id, title   string
		translator  *i18n.Translator
		linkedPages map[string]string
		maxSheets   int
	}{
		{"page", "Mill Lane Eggs", nil, nil, 2},
		{"club", "Männergesangverein Eintracht", german, map[string]string{"-list": ".menu a:last-child", "-news": ".news a"}, 2},
		{"invitation", "A summer evening", nil, nil, 1},
	} {
		name := "starter-" + c.id
		first := serveSiteTemplate(t, c.id, c.title, c.translator)
		p.navigate(first)
		p.checkPage(name)
		for size, screen := range map[string][2]int64{"-small": {320, 1400}, "-wall": {2560, 1440}} {
			p.runActions("screen", chromedp.EmulateViewport(screen[0], screen[1]))
			p.saveScreenshot(name + size)
			if widthEm := evalJS[float64](p, `document.querySelector("main").clientWidth / parseFloat(getComputedStyle(document.body).fontSize)`); widthEm < 18 || widthEm > 40 {
				t.Errorf("%s: a line is %.0f em long", name+size, widthEm)
			}
		}
		p.checkPrintLayout(name+"-paper", c.maxSheets)
		for page, link := range c.linkedPages {
			p.navigate(first)
			p.navigate(evalJS[string](p, `document.querySelector("`+link+`").href`))
			p.checkPage(name + page)
		}
	}
}
