//go:build night

package browser

import (
	"bytes"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// TestTheWedding: Anna asks for the photos of her guests. One sends hers over a line that breaks three
// times, another without scripts. Anna's house burns, and a browser that never saw the circle opens a link at Ben's.
func TestTheWedding(t *testing.T) {
	dir := t.TempDir()
	mill, oak := newHouse(t, dir, "mill"), newHouse(t, dir, "oak")
	anna, other := newPhone(t, "Anna", mill.HTTP), newPhone(t, "a visitor", oak.HTTP)
	for _, page := range strings.Fields("hello claim home-alone invite-box ticket join joining ticket-asked joined home") { // other stories look at these
		anna.looked[page], other.looked[page] = true, true
	}
	anna.claims(mill)
	anna.pairs(other, oak)
	asking, album := anna.asksForPhotos(mill)

	pictures := takePhotos(t, 12, time.Date(2026, 7, 11, 18, 0, 0, 0, time.UTC), time.Hour)
	film := sendsOverABadLine(t, mill, asking, pictures[:10])
	other.forgets()
	other.withoutJS()
	other.open(oak.URL() + asking)
	other.fill("guest", "Uncle Bob")
	other.do("choose photos", chooseFiles(pictures[10:]))
	other.look("guest")
	other.tap("Add photos")
	other.sees("Anna Brown has 2 photos from you")

	anna.open(mill.URL() + "/files/" + album + "/Aunt%20May")
	anna.sees("dance.mp4")
	if n := value[int](anna, `document.querySelectorAll("ul.files > li").length`); n != 11 {
		t.Errorf("Aunt May has sent 11, and %d are there", n)
	}
	if got := anna.fetches(mill, "/get/"+album+"/Aunt%20May/dance.mp4"); !bytes.Equal(got, film) {
		t.Errorf("%d bytes are not those of the film", len(got))
	}
	anna.sharesFiles(mill, album, pictures[0])
	showing := anna.makesALink(mill, album)
	anna.open(oak.URL() + showing)
	anna.sees("This link has a password.")
	mill.burn(t)

	other.noJS = false
	other.scripts(true)
	other.forgets()
	other.opensALink("http://redhen.local" + showing)
	other.logsIn(oak, "anna", annas)
	other.open(oak.URL() + "/links")
	other.sees("takes photos")
	other.look("links")
	other.tap("End it")
	other.sees("The link has ended at this house only.")
	other.look("links-ended")
	other.open("http://redhen.local" + showing)
	other.sees("This link does not open any more.")
	other.look("visit-ended")
}

// linkInCode returns the path of the address that the QR code of the page has.
func (p *phone) linkInCode() string {
	p.t.Helper()
	u, err := url.Parse(p.readCode())
	if err != nil || !strings.HasPrefix(u.Path, "/s/") {
		p.t.Fatalf("the code says %v: %v", u, err)
	}
	return u.Path
}

func (p *phone) asksForPhotos(at *house) (link, album string) {
	p.t.Helper()
	p.open(at.URL() + "/albums")
	p.tap("Send me your photos")
	p.sees("What is the occasion?", "only on the Wi-Fi of its houses")
	p.fill("title", "Anna and Tom’s wedding")
	p.look("link-ask")
	p.tap("Make the link")
	p.sees("Your link is ready.")
	p.look("link")
	album = value[string](p, `document.querySelector("main a[href^='/albums/']").pathname.split("/")[2]`)
	p.tap("Cards for the tables")
	p.sees("One sheet makes four cards.")
	p.look("link-cards")
	link = p.linkInCode()
	p.prints("link-cards-paper", 1)
	return link, album
}

func sendsOverABadLine(t testing.TB, to *house, link string, pictures []string) (film []byte) {
	film = make([]byte, 24<<20)
	rand.NewChaCha8([32]byte{}).Read(film)
	copy(film, "\x00\x00\x00\x14ftypisom\x00\x00\x00\x00isom")
	path := filepath.Join(t.TempDir(), "dance.mp4")
	if err := os.WriteFile(path, film, 0o600); err != nil {
		t.Fatal(err)
	}
	at := to.HTTP
	for _, mb := range []int64{3, 11, 20} { // each breaks once
		l := newLine(t, at, mb<<20, time.Second)
		at = l.listener.Addr().String()
		t.Cleanup(func() {
			if l.sent.Load() < l.breakAt {
				t.Errorf("the line did not break at %d MB", mb)
			}
		})
	}
	may := newPhone(t, "Aunt May", at)
	may.open("http://redhen.local" + link)
	may.sees("Anna Brown would love to have your photos.")
	may.look("guest")
	may.fill("guest", "Aunt May")
	may.do("choose photos", chooseFiles(append([]string{path}, pictures...)))
	may.sees("Anna Brown has 11 photos from you")
	may.look("guest-thanked")
	return film
}

// sharesFiles makes links to a file of her own and to a folder, and looks at what they open.
func (p *phone) sharesFiles(at *house, album, picture string) {
	p.t.Helper()
	p.open(at.URL() + "/files")
	p.sends([]string{textFile(p.t, "Menu.txt", "soup"), picture})
	p.sees("2 files are here")
	p.open(at.URL() + "/albums/show?pick=/Menu.txt")
	p.look("link-show")
	p.tap("Make a link")
	p.tap("Make the link")
	p.sees("Your link is ready.")
	p.open(at.URL() + p.linkInCode())
	p.sees("Menu.txt", "From Anna Brown")
	p.look("visit-file")
	p.open(at.URL() + "/links/new?space=" + album + "&path=/Aunt+May")
	p.tap("Make the link")
	p.sees("Your link is ready.")
	p.open(at.URL() + p.linkInCode())
	p.sees("dance.mp4", "Download all")
	p.look("visit-folder")
}

func (p *phone) makesALink(at *house, album string) string {
	p.t.Helper()
	p.open(at.URL() + "/albums/" + album)
	p.look("link-album")
	p.tap("Make a link")
	p.sees("With places")
	p.fill("password", "rice and roses")
	p.look("link-new")
	p.tap("Make the link")
	p.sees("Your link is ready.", "with a password")
	return p.linkInCode()
}

func (p *phone) opensALink(link string) {
	p.t.Helper()
	p.open(link)
	p.sees("This link has a password.")
	p.look("visit-password")
	p.fill("password", "rice and roses")
	p.tap("Open")
	p.sees("Anna and Tom’s wedding", "From Anna Brown · 13 photos")
	p.look("visit")
	p.do("open a photo", chromedp.Click(`img[alt="IMG_1001.jpg"]`, chromedp.NodeVisible))
	p.comesTo("the next is fetched ahead", `document.querySelector(".view .after")?.naturalWidth`)
	p.glances("visit-photo")
	p.swipe()
	p.comesTo("the next is seen", `document.querySelector(".view img[alt='IMG_1002.jpg']")?.naturalWidth`)
	p.tap("Back to the photos")
	p.sees("Download all")
	p.tap("Choose several")
	p.do("choose a photo", chromedp.Click(`img[alt="IMG_1001.jpg"]`, chromedp.NodeVisible))
	const zip = `(async form => {
		form.addEventListener("submit", event => event.preventDefault());
		form.querySelector(".deed").click();
		return (await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) })).text();
	})(document.querySelector("form.chosen")).then(zip => zip.startsWith("PK") && zip.includes("IMG_1001.jpg") && !zip.includes("IMG_1002.jpg"))`
	if !value[bool](p, zip) {
		p.t.Error("the zip is not that of the chosen photo")
	}
}
