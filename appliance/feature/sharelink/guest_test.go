//go:build !race || long

package sharelink_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// guest sends as the script does.
type guest struct {
	*appliancetest.Browser
	c    *circle
	l    made
	name string
}

type answer struct {
	ID          string
	At          int
	Done, Again bool
	Why         string
}

func (c *circle) guest(at *appliancetest.Box, l made, name string) guest {
	g := guest{at.Browser(), c, l, name}
	c.says(g.Get(l.at), 200, "would love to have your photos")
	return g
}

func (g guest) ask(method, target string, body []byte) (a answer) {
	g.c.t.Helper()
	p := g.Do(method, g.l.at+target, bytes.NewReader(body), "Content-Type", "application/octet-stream")
	if err := json.Unmarshal([]byte(p.Body), &a); err != nil {
		g.c.t.Fatalf("%s: %d %s", target, p.Status, text(p))
	}
	return a
}

func (g guest) begin(name string, size int) answer {
	g.c.t.Helper()
	return g.ask("POST", fmt.Sprintf("/add/~%s/%s?size=%d", url.PathEscape(g.name), url.PathEscape(name), size), nil)
}

func (g guest) piece(a answer, body []byte) answer {
	g.c.t.Helper()
	return g.ask("PUT", fmt.Sprintf("/uploads/%s?at=%d", a.ID, a.At), body[a.At:])
}

func (g guest) send(name string, body []byte) answer {
	g.c.t.Helper()
	a := g.begin(name, len(body))
	if a.ID != "" {
		a = g.piece(a, body)
	}
	return a
}

// breaks sends some bytes more, and then the line is gone.
func (g guest) breaks(a answer, body []byte, n int) {
	some := io.MultiReader(bytes.NewReader(body[a.At:][:n]), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, err := g.Open(g.c.t.Context(), "PUT", fmt.Sprintf("%s/uploads/%s?at=%d", g.l.at, a.ID, a.At), some, "Content-Type", "application/octet-stream"); err == nil {
		g.c.t.Fatal("the line did not break")
	}
	time.Sleep(time.Second)
}

// form sends pairs of a name and a content without scripts.
func (g guest) form(files ...string) appliancetest.Page {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	w.WriteField("guest", g.name)
	for f := range slices.Chunk(files, 2) {
		part, _ := w.CreateFormFile("files", f[0])
		io.WriteString(part, f[1])
	}
	w.Close()
	return g.Do("POST", g.l.at+"/add", &b, "Content-Type", w.FormDataContentType(), "Origin", "null")
}

// has returns the files of the album by their paths, all of which must be Ada's.
func (c *circle) has(at *appliancetest.Box) map[string]int {
	sizes := map[string]int{}
	for info, err := range c.files(at, c.album).Find(c.t.Context(), "/", catalog.Query{}) {
		if c.must(err); !info.Dir {
			sizes[info.Path] = int(info.Size)
		}
		if info.Author != c.ada {
			c.t.Errorf("%s is by %q", info.Path, info.Author)
		}
	}
	return sizes
}

func TestGuestsSendTheirPhotos(t *testing.T) {
	inCircle(t, 3, func(c *circle) {
		dale := c.Box("dale", "Dale Farm", c.Net.Spot())
		dale.Join(c.oak, "dora")
		ada := c.oak.LoggedIn("ada")
		p := ada.Post("/links/ask", "space", c.album)
		l := made{c.find(p, `>http://localhost(/s/\w+)</textarea>`)[0], p.Path}
		c.says(ada.Get(l.page+"/cards"), 200, "Send me your photos", "Join the Wi-Fi at Oak Street.", l.at)
		c.says(ada.Get("/links"), 200, "leads to one house alone")
		c.says(ada.Get("/albums/"+c.album), 200, "A link to it is open")
		c.says(ada.Get("/albums/"+c.album+"/people"), 200, "A link to it is open", "Its links stop at once")
		for _, b := range c.Boxes() {
			sp := c.files(b, c.album).Identity().Shard
			if slices.ContainsFunc(b.Status().Shards, func(s raftnode.ShardStatus) bool { return s.Shard == sp && s.Replica != 0 }) == (b == dale) {
				c.t.Fatalf("the copies are not where they were: %s", b.Name)
			}
		}

		may, film := c.guest(c.hill, l, " Aunt/May "), append(c.telling("film.mp4"), make([]byte, 300_000)...)
		for i := range 3 {
			a := may.begin("dance.mp4", len(film))
			if a.At != i*70_000 {
				c.t.Fatalf("after %d breaks: %+v", i, a)
			}
			may.breaks(a, film, 70_000)
		}
		a := may.begin("dance.mp4", len(film))
		may.At = dale // which has no copy
		if a = may.piece(a, film); !a.Again {
			c.t.Fatalf("at another house: %+v", a)
		}
		for _, at := range []*appliancetest.Box{dale, dale, c.mill} { // the answer is lost, twice
			if may.At = at; !may.send("dance.mp4", film).Done {
				c.t.Fatalf("not done at %s", at.Name)
			}
		}
		namesake, bob := c.guest(c.oak, l, "Aunt May"), c.guest(dale, l, "../.about")
		may.send("IMG_0001.JPG", photo(2))
		namesake.send("IMG_0001.JPG", photo(3))
		c.says(bob.form("../one.jpg", string(photo(4)), "virus.exe", "MZ", "IMG_0001.JPG", string(photo(2))), 200, "has 2 photos from you", "virus.exe: That is no photo")

		for want, a := range map[string]answer{
			"no photo or film.":  may.begin("virus.exe", 5),
			"no photo or film. ": may.send("page.jpg", bytes.Repeat([]byte("<html>"), 1000)),
			"That is no photo":   may.send("short.mov", []byte("<html>")),
			"2,000 files":        may.begin("long.mp4", sharelink.MaxBytes),
			"name is missing":    guest{dale.Browser(), c, l, ". ."}.begin("a.jpg", 5),
			"takes no photos":    guest{dale.Browser(), c, c.link(ada), "Eve"}.begin("a.jpg", 5),
		} {
			if !strings.Contains(a.Why, want) || a.Again {
				c.t.Errorf("got %+v, want %q", a, want)
			}
		}
		time.Sleep(5 * time.Second)
		want := map[string]int{
			"/one.jpg": len(photo(1)), "/Aunt May/dance.mp4": len(film), "/Aunt May/IMG_0001.JPG": len(photo(2)), "/Aunt May/IMG_0001 (2).JPG": len(photo(3)),
			"/about/one.jpg": len(photo(4)), "/about/IMG_0001.JPG": len(photo(2)),
		}
		if got := c.has(c.oak); !maps.Equal(got, want) {
			c.t.Errorf("the album has %v, want %v", got, want)
		}

		c.says(ada.Get("/photo/"+c.album+"/Aunt%20May/IMG_0001.JPG"), 200, "From Aunt May, by a link", "Wedding <b> / Aunt May")

		const shots = `href="([^"]*/photo/[^"]*)"`
		hers := c.find(may.Get(l.at), shots)
		if len(hers) != 2 || len(c.find(bob.Get(l.at), shots)) != 2 || len(c.find(namesake.Get(l.at), shots)) != 1 {
			c.t.Errorf("guests do not see just their own: %q", hers)
		}
		for at, p := range c.crawl(bob.Browser, l) {
			if p.Status != 200 || strings.HasSuffix(p.Header.Get("Content-Type"), "zip") && len(c.unpack(p)) != 2 {
				c.t.Errorf("%s: %d", at, p.Status)
			}
		}
		theirs := strings.Replace(hers[0], "/photo/", "/get/", 1)
		c.says(ada.Post(l.page), 422, "neither show nor take") // who stops the sending does not mean to show all
		c.says(namesake.Get(theirs), 404)
		c.says(ada.Post(l.page, "send", "on", "look", "on"), 200, "The link is changed.")
		c.says(namesake.Get(theirs), 200)
		if p := bob.Get(l.at); len(c.find(p, shots)) != 5 || strings.Contains(p.Body, "Aunt") {
			c.t.Errorf("all: %s", text(p))
		}

		a = may.begin("late.jpg", len(photo(5)))
		ada.Post(l.page + "/end")
		if a = may.piece(a, photo(5)); a.Done || a.Again || len(c.has(c.mill)) != len(want) {
			c.t.Errorf("after the end: %+v", a)
		}
	})
}

func FuzzAGuestsNameIsAFolderThatIsSeen(f *testing.F) {
	for _, typed := range []string{"", "..", ".about", "a/b", "\xff\x00", "~$x", strings.Repeat("é.", 300), "a\u202eb"} {
		f.Add(typed)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		name := sharelink.GuestName(typed)
		if clean, err := space.Clean(name); name != "" && (err != nil || clean != "/"+name || name[0] == '.' || filetype.Leftover(name) || sharelink.GuestName(name) != name) {
			t.Errorf("%q becomes %q: %v", typed, name, err)
		}
	})
}
