//go:build night

package browser

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// TestASiteAtTwoHouses: Anna makes a site on her phone, gives it a picture, and brings others from her desk. All of it is at IP addresses.
func TestASiteAtTwoHouses(t *testing.T) { siteStory(t, false) }

// TestASiteWithoutScripts is the same story in browsers that run no script.
func TestASiteWithoutScripts(t *testing.T) { siteStory(t, true) }

func BenchmarkSite(b *testing.B) { siteStory(b, false) }

func siteStory(t testing.TB, plain bool) {
	anna, ben, mill, oak := annaAndBen(t, plain)
	ben.logsIn(oak, "ben", bens)
	anna.putsUpASite(mill, ben, oak)
	anna.addsAPicture(mill, oak)
	if !plain {
		anna.losesNoText(mill)
	}
	anna.bringsSites(mill)
	ben.open(oak.URL() + "/")
	ben.sees("Sites of the circle", "By Anna Brown")
	ben.look("home-sites")
	anna.looksAtSites(mill)
}

// addsAPicture while she writes, looks at the draft, and publishes it.
func (p *phone) addsAPicture(own, other *house) {
	p.t.Helper()
	p.tap("Edit")
	p.sees("First page")
	p.fill("text", "# Fresh Eggs\n\nThis is Henrietta.")
	p.do("choose a picture", chromedp.SetUploadFiles("[name=picture]", paintPosters(p.t, 1), chromedp.NodeReady))
	if p.noJS {
		p.do("send it", chromedp.Click("button[value=picture]"))
	}
	p.sees("The picture is in")
	p.tap("How do I make")
	p.look("site-edit")
	p.tap("Look")
	p.sees("This is Henrietta.")
	p.comesTo("the picture shows", `document.querySelector("img[src*=pictures]")?.naturalWidth`)
	p.look("site-look")
	p.do("tap “Only the draft”", chromedp.Click("aside a"))
	p.sees("visitors do not see yet")
	p.look("site-draft")
	p.publishesAndUndoes(other, "This is Henrietta.")
}

// losesNoText that she has typed and left, nor when her session has ended.
func (p *phone) losesNoText(own *house) {
	p.t.Helper()
	const edit, text = sitePage + "/edit?file=index.md", "Half a thought"
	has := func() {
		p.t.Helper()
		p.comesTo("her text is there", `document.querySelector("[name=text]").value == "`+text+`"`)
	}
	p.open(own.URL() + edit)
	p.fill("text", text)
	p.open(own.URL() + sitePage)
	p.open(own.URL() + edit)
	p.tap("Bring my text back")
	has()
	call(p, "end her session", network.ClearBrowserCookies, cdp.Empty{})
	p.tap("Save")
	p.sees("no longer logged in")
	has()
	p.comesTo("its script has run", `document.querySelector(".editor.simple")`)
	p.look("site-logged-out")
	value[bool](p, `fetch("/login", {method: "POST", body: new URLSearchParams({login: "anna", password: "`+annas+`"})}).then((answer) => answer.ok)`) // as in another tab
	p.tap("Save")
	p.sees("It is saved in the draft.")
}

// bringsSites from her desk: a folder for a new one, and a ZIP for its next version.
func (p *phone) bringsSites(own *house) {
	p.t.Helper()
	dir := p.t.TempDir()
	folder, packed := filepath.Join(dir, "Choir"), filepath.Join(dir, "choir 2.zip")
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	err := errors.Join(
		os.CopyFS(folder, fstest.MapFS{"index.html": {Data: []byte(`<a href="songs/lärche.html">We sing</a>`)}, "songs/lärche.html": {Data: []byte("The lark")}}),
		z.AddFS(fstest.MapFS{"choir/index.md": {Data: []byte("# We sing louder")}}), z.Close(), os.WriteFile(packed, b.Bytes(), 0o600))
	if err != nil {
		p.t.Fatal(err)
	}
	p.screen(true)
	defer p.screen(false)
	p.open(own.URL() + "/sites/new")
	p.brings(folder, "input[webkitdirectory]")
	p.sees("Your site is up.", "Choir")
	p.open(own.URL() + "/~choir/songs/lärche.html")
	p.sees("The lark")
	p.open(own.URL() + "/site/choir")
	if p.noJS {
		p.tap("A new version from your computer")
	}
	p.brings(packed, "input[multiple]")
	p.sees("It is published.")
	p.tap("Open it")
	p.sees("We sing louder")
}

// brings drops a file or a folder on the page; without scripts it is chosen in a field.
func (p *phone) brings(path, field string) {
	p.t.Helper()
	if p.noJS {
		p.do("choose it", chromedp.SetUploadFiles(".drop "+field, []string{path}, chromedp.NodeReady))
		p.tap("Send and publish")
		return
	}
	p.comesTo("the page takes drops", `document.querySelector(".drop.simple")`)
	data := &input.DragData{Items: []*input.DragDataItem{}, Files: []string{path}, DragOperationsMask: 1}
	for _, step := range []input.DispatchDragEventParams{{Type: "dragEnter"}, {Type: "dragOver"}, {Type: "drop"}} {
		step.X, step.Y, step.Data = 400, 300, data
		call(p, "drag it", input.DispatchDragEvent, step)
	}
}

// looksAtSites opens the other pages of sites, and the fullest ones in German.
func (p *phone) looksAtSites(own *house) {
	p.t.Helper()
	p.open(own.URL() + sitePage + "/who")
	p.tap("Whoever has the link")
	p.tap("Save")
	p.sees("Make another link")
	p.look("site-who")
	if link := p.readCode(); !strings.HasPrefix(link, own.URL()+siteItself+"=") {
		p.t.Errorf("the code of the link says %q", link)
	}
	pages := [][2]string{{"sites", "/sites"}, {"site-new", "/sites/new"}, {"site-pages", sitePage + "/pages"}, {"site-more", sitePage + "/more"}, {"sites-box", "/box/sites"}}
	for _, page := range pages {
		p.open(own.URL() + page[1])
		p.look(page[0])
	}
	if p.noJS {
		return
	}
	call(p, "speak German", emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: value[string](p, "navigator.userAgent"), AcceptLanguage: "de"})
	for _, page := range append(pages, [2]string{"site", sitePage}, [2]string{"site-who", sitePage + "/who"}, [2]string{"site-edit", sitePage + "/edit?file=index.md"}) {
		p.open(own.URL() + page[1])
		p.sees("Aufbewahrt")
		p.judge(page[0]+"-de", false, false)
		p.reflows(page[0] + "-de")
	}
}
