//go:build e2e

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"redhen/appliance/media/phototest"
	"redhen/provision/testtier"
)

// TestThirtyPhotos: Anna adds photos, sees them by month, opens one, goes on to the next and
// gives it a heart. The night tier goes on with some hundred.
func TestThirtyPhotos(t *testing.T) {
	p, base := withPhotos(t, false)
	p.findsNothing(base)
	if !testtier.Night {
		return
	}
	p.choosesSeveral(base)
	p.scrollsAndComesBack(base)
	p.opensABrokenOne(base)
}

func withPhotos(t testing.TB, plain bool) (p *phone, base string) {
	mill := newHouse(t, t.TempDir(), "mill")
	p, base = newPhone(t, "Anna", ""), mill.URL()
	if plain {
		p.withoutJS()
	}
	p.open(base + "/claim")
	p.fill("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "login", "anna", "password", annas)
	p.tap("Begin")
	p.sees("Welcome, Anna Brown")
	p.open(base + "/photos")
	p.sees("No photos yet")
	if testtier.Night {
		p.look("photos-none")
	}
	p.addsPhotos(takePhotos(t, 30, time.Date(2024, 7, 30, 15, 0, 0, 0, time.UTC), 3*24*time.Hour))
	p.sees("July 2024", "June 2024", "May 2024")
	p.sees("Bring in from Google, iCloud or a disk")
	p.glances("photos")
	p.rowsAreEven()
	p.opensOne()
	return p, base
}

// glances is look; outside the night tier only axe checks the page.
func (p *phone) glances(page string) {
	p.t.Helper()
	if testtier.Night {
		p.look(page)
	} else if found := p.axe(); found != "" {
		p.t.Errorf("%s: axe finds\n%s", page, found)
	}
}

// takePhotos writes n photos of several shapes, from a time on backwards.
func takePhotos(t testing.TB, n int, newest time.Time, apart time.Duration) (paths []string) {
	dir, shapes := t.TempDir(), [][2]int{{160, 120}, {120, 160}, {180, 120}, {160, 120}, {400, 50}, {120, 120}, {30, 200}}
	for i := range n {
		when, shape := newest.Add(-apart*time.Duration(i)), shapes[i%len(shapes)]
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("IMG_%d.jpg", 1000+i)))
		if err := os.WriteFile(paths[i], phototest.Photo{Width: shape[0], Height: shape[1], Seed: i, When: when}.JPEG(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func (p *phone) addsPhotos(files []string) {
	p.t.Helper()
	p.do("choose photos", chooseFiles(files))
	if p.noJS {
		p.tap("Add photos")
	}
	p.sees(fmt.Sprintf("%d photos are here", len(files)))
}

// rowsAreEven: the photos of a row have one height, none is huge, and none has the icon for a print.
func (p *phone) rowsAreEven() {
	p.t.Helper()
	p.comesTo("the first prints are there", `[...document.querySelectorAll(".shots img")].slice(0, 7).every(img => img.naturalWidth)`)
	if odd := value[string](p, `[...document.querySelectorAll(".shots img")].filter((img, i, all) => {
		const own = img.getBoundingClientRect(), before = all[i-1]?.getBoundingClientRect();
		return own.height < 80 || own.height > 260 || before && before.top == own.top && Math.abs(before.height - own.height) > 1 || img.naturalWidth == 320;
	}).map(img => img.alt).join("; ")`); odd != "" {
		p.t.Errorf("these stand out of their rows: %s", odd)
	}
}

// comesTo waits until something is true of the page.
func (p *phone) comesTo(what, expression string) {
	p.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if is, _ := chromedp.Run(p.ctx, chromedp.Evaluate[bool]("Boolean("+expression+")")); is { // between two pages nothing is
			return
		}
	}
	p.fail("waits until " + what)
}

// swipe moves a finger across the screen, to the left.
func (p *phone) swipe() {
	p.t.Helper()
	for i, step := range []input.DispatchTouchEventType{"touchStart", "touchMove", "touchMove", "touchEnd"} {
		at := []*input.TouchPoint{{X: 260 - 80*float64(i), Y: 420}}
		if step == "touchEnd" {
			at = at[:0]
		}
		call(p, "swipe", input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: step, TouchPoints: at})
	}
}

func (p *phone) opensOne() {
	p.t.Helper()
	p.do("open a photo", chromedp.Click(`img[alt^="27 July 2024"]`, chromedp.NodeVisible))
	p.sees("27 July 2024")
	p.glances("photo")
	if p.noJS {
		p.tap("Older photo")
	} else {
		p.comesTo("the next is fetched ahead", `document.querySelector(".view .after")?.naturalWidth`)
		p.swipe()
	}
	p.sees("24 July 2024")
	p.tap("Favourite")
	p.comesTo("the heart is full", `document.querySelector(".like [aria-pressed=true]")`)
	if !p.noJS {
		p.do("press an arrow", chromedp.KeyEvent(kb.ArrowRight))
		p.sees("21 July 2024")
	}
	p.tap("Back to the photos")
	p.comesTo("one photo has a heart", `[...document.querySelectorAll(".shots a:has(.liked) img")].map(img => img.alt) == "Favourite, 24 July 2024, IMG_1002.jpg"`)
}

// findsNothing: the script of the page runs to its end without photos, too.
func (p *phone) findsNothing(base string) {
	p.t.Helper()
	p.open(base + "/photos?q=summer")
	p.sees("Nothing is found")
	if thrown := value[string](p, `import(document.querySelector("script[src*=grid]").src).then(() => "", String)`); thrown != "" {
		p.t.Errorf("a search without a hit throws %s", thrown)
	}
}

// opensABrokenOne: one is no picture at all, the other only begins as one.
func (p *phone) opensABrokenOne(base string) {
	p.t.Helper()
	p.open(base + "/photos")
	p.addsPhotos([]string{textFile(p.t, "broken.jpg", "no picture"), textFile(p.t, "cut.jpg", "\xff\xd8\xff\xe0 and no more")})
	for _, name := range []string{"cut", "broken"} {
		p.open(base + "/photos?q=" + name)
		p.do("open it", chromedp.Click(".shots img", chromedp.NodeVisible))
		p.sees("This picture cannot be shown", "Download it")
	}
	p.look("photo-broken")
}

func (p *phone) choosesSeveral(base string) {
	p.t.Helper()
	p.open(base + "/photos")
	p.tap("Choose several")
	for _, day := range []string{"30 July", "27 July"} {
		p.do("tick a photo", chromedp.Click(`img[alt^="`+day+`"]`, chromedp.NodeVisible))
	}
	p.sees("2 chosen")
	p.look("photos-chosen")
	p.do("remove them", chromedp.Click(`.chosen [value=remove]`, chromedp.NodeVisible))
	p.sees("2 photos are removed")
	p.comesTo("28 are left", `document.querySelectorAll(".shots li").length == 28`)
	p.tap("Undo")
	p.sees("2 photos are back")
	p.comesTo("all are there", `document.querySelectorAll(".shots li").length == 30`)
}

// scrollsAndComesBack: more photos come by themselves, and after a look at one of them the
// page is where it was, also when it has to be loaded anew.
func (p *phone) scrollsAndComesBack(base string) {
	p.t.Helper()
	p.addsPhotos(takePhotos(p.t, 230, time.Date(2023, 12, 30, 15, 0, 0, 0, time.UTC), 24*time.Hour))
	p.open(base + "/photos")
	// The dates of so many are read in the background; until then they stand in this month.
	for end := time.Now().Add(patience); value[string](p, `document.querySelector(".month").dataset.month`) != "2024-07" && time.Now().Before(end); {
		p.open(base + "/photos")
	}
	p.comesTo("all are there", `(scrollTo(0, 1e6), document.querySelectorAll(".shots li").length == 260)`)
	const one = `document.querySelector('img[alt*="1 July 2023, IMG_1182"]')`
	top := value[float64](p, one+`.scrollIntoView({block: "center"}), `+one+`.getBoundingClientRect().top`)
	for _, heart := range []bool{false, true} {
		value[bool](p, one+".click(), true")
		p.comesTo("it is open", `document.querySelector(".view .after")`)
		if heart {
			p.tap("Favourite")
			p.do("press an arrow", chromedp.KeyEvent(kb.ArrowRight))
			p.sees("30 June 2023")
		}
		p.do("press Escape", chromedp.KeyEvent(kb.Escape))
		p.comesTo("it is where it was", fmt.Sprintf(`Math.abs(%s.getBoundingClientRect().top - %f) < 2 && %[1]s.alt.startsWith("Favourite") == %[3]t`, one, top, heart))
	}
	p.comesTo("the newer ones are there again", `(scrollTo(0, 0), document.querySelectorAll(".shots li").length == 260)`)
	if months := value[string](p, `[...document.querySelectorAll(".month")].map(m => m.dataset.month).join()`); strings.Count(months, "2023-07") != 1 {
		p.t.Errorf("the months are %s", months)
	}
}
