//go:build !race || long

package sharelink_test

import (
	"bytes"
	"context"
	"encoding/base32"
	"encoding/base64"
	"io"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

// crawl follows every address of a link, and returns the answers.
func (c *circle) crawl(br *appliancetest.Browser, l made) map[string]appliancetest.Page {
	c.t.Helper()
	pages := map[string]appliancetest.Page{}
	for todo := []string{l.at}; len(todo) > 0; todo = todo[1:] {
		at, _, _ := strings.Cut(todo[0], "#")
		if _, seen := pages[at]; seen {
			continue
		}
		if pages[at] = br.Get(at); strings.HasPrefix(pages[at].Header.Get("Content-Type"), "text/html") {
			todo = append(todo, slices.DeleteFunc(c.find(pages[at], `(?:href|src|poster)="([^"]*)"`), func(to string) bool { return !strings.HasPrefix(to, l.at) })...)
		}
	}
	return pages
}

func TestWhatAVisitorGets(t *testing.T) {
	inCircle(t, 1, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		c.put("ada", "/Private/diary.txt", []byte("PRIVATE words"))
		c.put("ada", "/Private/kiss.jpg", append(photo(7), "PRIVATE"...))
		c.put("ada", "/Shown/page.html", []byte("<script>alert(1)</script>"))
		c.put("ada", "/Shown/page.jpg", []byte("<html><script>alert(1)</script>"))
		c.put("ada", "/Shown/deep/film.mov", c.telling("film.mov"))
		c.put("ada", "/Shown/.hidden/x.txt", []byte("PRIVATE"))
		c.put("ada", "/Shown too/x.txt", []byte("PRIVATE"))
		c.put(c.album, "/Aunt May/place.jpg", c.telling("still.jpg"))
		c.put(c.album, "/film.mp4", c.telling("film.mp4"))
		c.put(c.album, "/place.avif", c.telling("still.avif"))
		c.put(c.album, "/old.avi", []byte("RIFF\x10\x00\x00\x00AVI LIST SECRET"))
		c.put(c.album, "/odd.png", c.telling("still.png")[:len(c.telling("still.png"))-4])
		c.put(c.album, "/gap.jpg", bytes.Replace(photo(8), []byte("\xff\xdb"), []byte("SECRET\xff\xdb"), 1)) // not understood, but a picture can be made
		c.must(c.oak.Photos().SetFavourite(c.t.Context(), c.files(c.oak, c.album), "/one.jpg", true))
		whole, folder, one := c.link(ada), c.link(ada, "space", "ada", "path", "/Shown"), c.link(ada, "space", "ada", "path", "/Shown/deep/film.mov")

		c.tellsNothing(whole, "Not in here.txt", "film.mp4", "gap.jpg", "one.jpg", "place.avif", "place.jpg")
		c.tellsNothing(folder, "Not in here.txt", "deep/", "deep/film.mov", "page.html")
		c.tellsNothing(one)
		c.withPlaces(c.link(ada, "places", "on"))
		c.nothingElse(ada, folder, whole)
		c.password(ada)
		c.followsTheFile(one)
		c.paced(ada)

		c.oak.AddAccount("zoe")
		zoe := c.oak.LoggedIn("zoe")
		account, _ := c.oak.Circle().Account("zoe")
		c.must(c.oak.Albums().Allow(c.t.Context(), c.ada, c.album, circlestate.Member{Account: account.ID, May: circlestate.Add}))
		c.says(zoe.Post("/links/new", "space", c.album), 403)
		c.says(zoe.Post("/links/new", "space", "ada", "path", "/Private"), 404)
		c.says(ada.Post("/links/new", "space", "ada", "path", "/"), 403)
		zoe.Post(whole.page + "/end")
		if p := zoe.Get(whole.page); strings.Contains(p.Body, whole.at) {
			c.t.Error("who may only add reads the key")
		}
		c.says(c.oak.Browser().Get(whole.at), 200, "Wedding <b>", "From The person ada")
		c.outlivesItsMaker(zoe, account.ID)
		c.must(c.oak.Albums().End(c.t.Context(), c.ada, c.album))
		c.ended(whole, c.oak)
		c.keyIsNowhere(whole)
	})
}

// outlivesItsMaker: a link of somebody who has left still names them, and not who has the album now.
func (c *circle) outlivesItsMaker(zoe *appliancetest.Browser, id ident.AccountID) {
	c.must(c.oak.Albums().Allow(c.t.Context(), c.ada, c.album, circlestate.Member{Account: id, May: circlestate.Care}))
	hers := c.link(zoe)
	c.says(c.oak.LoggedIn("ada").Get("/circle"), 200, "Leaving the circle?")
	c.must(c.oak.Circle().RemoveAccount(c.t.Context(), "zoe"))
	br := c.oak.Browser()
	p := br.Get(hers.at)
	c.says(p, 200, "From The person zoe")
	if name := br.Get(c.find(p, `href="([^"]*/zip/[^"]*)"`)[0]).Header.Get("Content-Disposition"); !strings.Contains(name, "-b-.zip") {
		c.t.Errorf("the zip is offered as %s", name)
	}
}

// tellsNothing: no place, no name but the host's, no heart, no cookie, and nothing that a browser would run.
func (c *circle) tellsNothing(l made, zipped ...string) {
	c.t.Helper()
	telling := regexp.MustCompile(`SECRET|48\.85|PRIVATE|Henhouse|Oak Street|Aunt|liked|` + c.album)
	var names []string
	pages := c.crawl(c.oak.Browser(), l)
	for at, p := range pages {
		all, media := at+p.Body, p.Header.Get("Content-Type")
		if media == "application/zip" {
			files := c.unpack(p)
			if all = at + strings.Join(slices.Collect(maps.Values(files)), ""); len(files) > len(names) {
				names = slices.Sorted(maps.Keys(files))
			}
		}
		switch h := p.Header; {
		case p.Status != 200 && !strings.Contains(p.Body, "It may tell where it was taken"):
			c.t.Errorf("%s: %d %s", at, p.Status, text(p))
		case telling.MatchString(all):
			c.t.Errorf("%s tells %q", at, telling.FindString(all))
		case h.Get("Set-Cookie") != "" || h.Get("Referrer-Policy") != "no-referrer" || !strings.Contains(h.Get("X-Robots-Tag"), "noindex"):
			c.t.Errorf("%s: %v", at, h)
		case strings.Contains(p.Body, "<script>") && (!strings.HasPrefix(media, "application/") || h.Get("X-Content-Type-Options") != "nosniff"):
			c.t.Errorf("%s may run: %v", at, h)
		}
	}
	if !slices.Equal(names, zipped) || len(pages) < 3 {
		c.t.Errorf("%d pages; the zip has %q, want %q", len(pages), names, zipped)
	}
}

func (c *circle) withPlaces(l made) {
	br := c.oak.Browser()
	files := c.unpack(br.Get(c.find(br.Get(l.at), `href="([^"]*/zip/[^"]*)"`)[0]))
	if files["place.jpg"] != string(c.telling("still.jpg")) || !strings.Contains(files["old.avi"], "SECRET") {
		c.t.Errorf("with places: %q", slices.Sorted(maps.Keys(files)))
	}
}

// routes returns all that looks like one in the code of the appliance, so that a new one is tried without anybody's thinking of it.
func (c *circle) routes() (found []string) {
	route := regexp.MustCompile(`"((?:[A-Z]+ )?/[a-z.][A-Za-z0-9./{}$_-]*)"`)
	c.must(filepath.WalkDir("../..", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		b, err := os.ReadFile(file)
		for _, m := range route.FindAllSubmatch(b, -1) {
			found = append(found, string(m[1]))
		}
		return err
	}))
	slices.Sort(found)
	return slices.Compact(found)
}

var open = regexp.MustCompile(`\{[a-z.]+\}`)

// targets are ways to ask a route for a file of Ada's, with a key wherever one could stand.
func targets(route, key string) (list []string) {
	filled := strings.NewReplacer("{$}", "", "{space}", "ada", "{key}", key, "{path...}", "Private/diary.txt").Replace(route)
	for _, value := range []string{key, "..%2FPrivate%2Fdiary.txt"} {
		list = append(list, open.ReplaceAllLiteralString(filled, value))
	}
	for _, below := range []string{"ada/Private/diary.txt", "files/ada/Private/diary.txt"} {
		if !open.MatchString(route) {
			list = append(list, path.Join(filled, below))
		}
	}
	return slices.Compact(append(list, "/s/"+key+list[0]))
}

// leaks asks every route, and returns those that tell of what is private.
func (c *circle) leaks(br *appliancetest.Browser, routes []string, key string, methods []string, header ...string) (leaking []string, asked int) {
	for _, route := range routes {
		own, pattern, has := strings.Cut(route, " ")
		if !has {
			pattern = route
		}
		for _, method := range methods {
			if has && method != own {
				continue
			}
			for _, target := range targets(pattern, key) {
				if asked++; c.leak(br, method, target+"?space=ada&path=/Private&q=diary&key="+key+"&token="+key, header...) {
					leaking = append(leaking, method+" "+target)
				}
			}
		}
	}
	return leaking, asked
}

func (c *circle) leak(br *appliancetest.Browser, method, target string, header ...string) bool {
	ctx, end := context.WithTimeout(c.t.Context(), time.Second)
	defer end()
	res, err := br.Open(ctx, method, target, nil, header...)
	if err != nil {
		return false // it waits for news
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return strings.Contains(string(body), "PRIVATE") || strings.Contains(string(body), "kiss.jpg")
}

// nothingElse: a key opens its thing, and nothing else at any route of the box.
func (c *circle) nothingElse(ada *appliancetest.Browser, l, other made) {
	key, br, routes := path.Base(l.at), c.oak.Browser(), c.routes()
	before, _ := c.files(c.oak, "ada").Stat(c.t.Context(), "/")
	if leaking, _ := c.leaks(ada, slices.DeleteFunc(slices.Clone(routes), func(r string) bool { return !strings.Contains(r, "{path...}") }), key, []string{"GET"}); len(leaking) < 2 {
		c.t.Fatalf("Ada herself finds her files by %q alone: the search is broken", leaking)
	}
	all, methods := 0, []string{"GET", "PROPFIND", "POST", "PUT", "DELETE"}
	ways := []string{"Basic " + base64.StdEncoding.EncodeToString([]byte("ada:"+key)), "Bearer " + key}
	if !testtier.Night {
		ways, methods = ways[:1], methods[:2]
	}
	for _, shown := range ways {
		leaking, asked := c.leaks(br, routes, key, methods, "Authorization", shown, "Cookie", page.SessionCookie+"="+key, "Depth", "1")
		if all += asked; len(leaking) > 0 {
			c.t.Errorf("the key opens %q", leaking)
		}
	}
	c.t.Logf("%d requests at %d routes", all, len(routes))

	deep := path.Base(c.find(br.Get(l.at), `href="([^"]*/folder/[^"]*)"`)[0])
	visit, err := c.oak.Links().Open(c.t.Context(), key)
	c.must(err)
	tokens := []string{"../../../get/ada/Private/diary.txt", "%2e%2e%2fPrivate%2fdiary.txt", "%252e%252e", "%00", deep + "/../../Private/diary.txt", deep + "A", deep[1:]}
	for _, at := range []string{"", "/", "/Private/diary.txt", "/Private", "/Shown too/x.txt", "/Shown/../Private/diary.txt", "/Shown/.hidden/x.txt"} {
		tokens = append(tokens, visit.Token(at)) // as if it had once been shown
	}
	for _, door := range []string{"get", "zip", "folder", "photo", "print", "screen"} {
		for _, token := range tokens {
			if c.leak(br, "GET", l.at+"/"+door+"/"+token) {
				c.t.Errorf("%s/%s leads out", door, token)
			}
		}
		c.says(br.Get(other.at+"/"+door+"/"+deep), 404)
	}
	if after, _ := c.files(c.oak, "ada").Stat(c.t.Context(), "/"); after.Digest != before.Digest {
		c.t.Error("her files have changed")
	}
}

func (c *circle) password(ada *appliancetest.Browser) {
	l, br := c.link(ada, "password", "rice"), c.oak.Browser()
	if p := br.Get(l.at); p.Status != 403 || strings.Contains(p.Body, "Wedding") || strings.Contains(p.Body, "person ada") {
		c.t.Errorf("locked: %d %s", p.Status, text(p))
	}
	form := []string{"Origin", "null", "Content-Type", "application/x-www-form-urlencoded"} // as browsers send it
	c.says(br.Do("POST", l.at+"/password", strings.NewReader("password=rice"), append(form, "Sec-Fetch-Site", "cross-site")...), 403)
	front := br.Do("POST", l.at+"/password", strings.NewReader("password=rice"), form...)
	print, thief := c.find(front, `src="([^"]*/print/[^"]*)"`)[0], c.oak.Browser()
	c.says(thief.Get(print), 403)
	for range sharelink.MaxWrong {
		c.says(thief.Post(l.at+"/password", "password", "corn"), 403, "That is not the password")
	}
	c.says(thief.Post(l.at+"/password", "password", "rice"), 429, "Too many wrong passwords")
	c.says(br.Get(print), 200)
	if testtier.Night {
		time.Sleep(time.Hour)
		c.says(thief.Post(l.at+"/password", "password", "rice"), 200, "Wedding")
	}
	c.says(ada.Post(l.page, "look", "on", "password", "barley"), 200, "The link is changed.")
	c.says(br.Get(print), 403)
}

// followsTheFile: a link goes with its file, in ranges too, and not with its name.
func (c *circle) followsTheFile(l made) {
	br, own := c.oak.Browser(), c.files(c.oak, "ada")
	_, err := own.Move(c.t.Context(), "/Shown/deep/film.mov", "/moved.mov", space.MoveOptions{})
	c.must(err)
	film := c.find(br.Get(l.at), `<video src="([^"]*)"`)[0]
	if all, part := br.Get(film), br.Do("GET", film, nil, "Range", "bytes=1000-2999"); part.Status != 206 || part.Body != all.Body[1000:3000] {
		c.t.Errorf("a range: %d, %d bytes", part.Status, len(part.Body))
	}
	_, err = own.Remove(c.t.Context(), "/moved.mov", space.WriteOptions{})
	c.must(err)
	c.put("ada", "/moved.mov", c.telling("film.mov"))
	c.ended(l, c.oak)
}

// paced: visitors from the internet share a part of the line, and what is under way ends with its link.
func (c *circle) paced(ada *appliancetest.Browser) {
	c.put("ada", "/large.bin", make([]byte, 7_500_000))
	l, br := c.link(ada, "space", "ada", "path", "/large.bin"), c.oak.Browser()
	file := c.find(br.Get(l.at), `href="([^"]*/get/[^"]*)"`)[0]
	br.TLS = true
	for from, want := range map[string]time.Duration{"192.168.1.20": 0, "93.184.216.34": 10 * time.Second} { // from 5 Mbit/s upwards
		br.From = netip.MustParseAddr(from)
		begun := time.Now()
		if br.Get(file); time.Since(begun).Round(time.Second) != want {
			c.t.Errorf("from %s it takes %v, want %v", from, time.Since(begun), want)
		}
	}
	br.From = netip.MustParseAddr("93.184.216.34")
	res, err := br.Open(c.t.Context(), "GET", file, nil)
	c.must(err)
	defer res.Body.Close()
	ada.Post(l.page + "/end")
	if n, err := io.Copy(io.Discard, res.Body); err == nil {
		c.t.Errorf("%d bytes after the end", n)
	}
}

func (c *circle) keyIsNowhere(l made) {
	key := path.Base(l.at)
	raw, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(strings.ToUpper(key))
	c.must(err)
	c.oak.Stop()
	c.must(filepath.WalkDir(c.oak.Dir, func(file string, e fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(file); strings.Contains(string(b), key) || strings.Contains(string(b), string(raw)) {
			c.t.Errorf("%s has the key", file)
		}
		return err
	}))
	if lines := c.oak.Log.Lines(key); len(lines) > 0 {
		c.t.Errorf("the log has the key: %s", lines[0])
	}
}
