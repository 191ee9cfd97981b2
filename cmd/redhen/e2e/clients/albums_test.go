//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/health/status"
	"redhen/provision/testtier"
)

// host is the keeper anna at the pages of her box.
type host struct {
	t       testing.TB
	at      string
	browser *http.Client
	mia     string // the account of the person
}

func (c *circle) host(t testing.TB) *host {
	jar, _ := cookiejar.New(nil) // never fails
	h := &host{t: t, at: c.boxes[0].URL(), browser: &http.Client{Jar: jar, Timeout: patience}}
	h.sends("/login", url.Values{"login": {"anna"}, "password": {password}})
	c.wait("there can be albums", func(context.Context) error {
		page, _ := h.sends("/albums/show", nil)
		m := regexp.MustCompile(`name="who" value="(\w+)"[^>]*><bdi>Mia<`).FindStringSubmatch(page)
		if m == nil {
			return errors.New(page)
		}
		h.mia = m[1]
		return nil
	})
	return h
}

// sends sends a form, or opens a page without one, and returns the page to which that leads and its path.
func (h *host) sends(path string, form url.Values) (page, at string) {
	h.t.Helper()
	method := http.MethodPost
	if form == nil {
		method = http.MethodGet
	}
	r, _ := http.NewRequestWithContext(h.t.Context(), method, h.at+path, strings.NewReader(form.Encode())) // the address is good
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", h.at)
	answer, err := h.browser.Do(r)
	if err != nil {
		h.t.Fatal(err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		h.t.Fatalf("%s: %s, %v\n%s", path, answer.Status, err, b)
	}
	return string(b), answer.Request.URL.Path
}

// shows makes an album to which the person may add, and returns the address of its people.
func (h *host) shows(title string) string {
	_, at := h.sends("/albums/show", url.Values{"title": {title}, "who": {h.mia}, "may-" + h.mia: {"add"}})
	return at + "/people"
}

// allows gives the person another right; none takes her out.
func (h *host) allows(people, was, may string) {
	form := url.Values{"what": {"people"}, "was": {h.mia + " " + was}, "may-" + h.mia: {may}}
	if may != "" {
		form.Set("who", h.mia)
	}
	h.sends(people, form)
}

// TestAlbums has two people at two houses keep one album in step, and use it by WebDAV.
func TestAlbums(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	for _, program := range []string{"nextcloudcmd", "owncloudcmd"} {
		t.Run(program, func(t *testing.T) { c.syncAnAlbum(t, program) })
	}
	t.Run("webdav", c.albumByWebDAV)
	t.Run("a site", c.site)
	t.Run("a site that is read", c.siteWhileItIsRead)
	t.Run("alone", c.albumAtAHouseAlone)
	t.Run("a hundred", func(t *testing.T) { c.aHundredAlbums(t) })
}

func BenchmarkHundredAlbums(b *testing.B) { newCircle(b, 3).aHundredAlbums(b) }

func (c *circle) syncAnAlbum(t testing.TB, program string) {
	h := c.host(t)
	people := h.shows("Fest & " + program)
	dir := "Fest & " + program + " (anna)"
	device, err := c.boxes[0].AddDevice(c.ctx, "anna", program)
	if err != nil {
		t.Fatal(err)
	}
	anna, mia := c.laptopOf(t, "anna", device.Password, program, 0, ""), c.laptop(t, program, 1, "")
	in := func(l *laptop) map[string]sum { return folder(t, l.path(dir)) }
	same := func(what string, names ...string) {
		t.Helper()
		if got := slices.Sorted(maps.Keys(in(mia))); !maps.Equal(in(anna), in(mia)) || !slices.Equal(got, names) {
			t.Fatalf("%s: anna has %v, mia %v; want %q", what, in(anna), in(mia), names)
		}
	}
	round := func() { // what is refused fails a run
		for _, l := range []*laptop{anna, mia, anna, mia} {
			_, _ = l.try()
		}
	}
	anna.write("own.txt", 1, 100) // an app asks before it removes a last file
	mia.write("own.txt", 2, 100)
	anna.sync()
	mia.sync()
	anna.write(dir+"/day/anna.jpg", 3, 50_000)
	mia.write(dir+"/mia.mp4", 4, 12_000_000)
	mia.write("moved.jpg", 5, 50_000)
	round()
	same("both have added", "/day/anna.jpg", "/mia.mp4")

	mia.must(os.Rename(mia.path("moved.jpg"), mia.path(dir+"/moved.jpg")))
	if asked := mia.sync(); asked.count("MOVE ") != 1 || asked.count("PUT ") != 0 {
		t.Errorf("a file went into the album: %q", asked)
	}
	mia.must(os.Rename(mia.path(dir+"/mia.mp4"), mia.path(program+".mp4")))
	round()
	same("one in, one out", "/day/anna.jpg", "/moved.jpg")
	c.want(2, program+".mp4", drawnSum(4, 12_000_000))

	anna.must(os.RemoveAll(anna.path(dir)))
	round()
	same("she who cares for it deleted the folder", "/day/anna.jpg", "/moved.jpg")
	anna.must(os.RemoveAll(anna.path(dir)))
	mia.write(dir+"/day/late.jpg", 8, 800)
	mia.sync()
	round()
	same("again, while another added to it", "/day/anna.jpg", "/day/late.jpg", "/moved.jpg")
	if program == "nextcloudcmd" {
		mia.must(os.Remove(mia.path(dir + "/day/late.jpg")))
	} else {
		mia.must(os.Rename(mia.path(dir+"/day/late.jpg"), mia.path("late.jpg")))
	}
	mia.sync()
	anna.must(os.Rename(anna.path(dir), anna.path("mine now")))
	round()
	if program != "nextcloudcmd" { // that one does it by itself
		anna.must(os.Rename(anna.path("mine now"), anna.path(dir)))
	}
	anna.sync()
	same("she renamed it, and back", "/day/anna.jpg", "/moved.jpg")

	h.sends(people, url.Values{"what": {"rename"}, "title": {"Party " + program}})
	dir = "Party " + program + " (anna)"
	anna.sync()
	if asked := mia.sync(); asked.transfers() != 0 {
		t.Errorf("another title: %q", asked)
	}
	same("another title", "/day/anna.jpg", "/moved.jpg")

	h.allows(people, "add", "look")
	mia.sync()
	mia.write(dir+"/day/anna.jpg", 6, 600)
	mia.write(dir+"/new.jpg", 7, 700)
	mia.must(os.Remove(mia.path(dir + "/moved.jpg")))
	before := in(anna)
	round()
	hers := slices.Collect(maps.Values(in(mia)))
	if !maps.Equal(in(anna), before) || !slices.Contains(hers, drawnSum(6, 600)) || !slices.Contains(hers, drawnSum(7, 700)) || len(hers) != 4 {
		t.Fatalf("she may only look: anna has %v, mia %v", in(anna), in(mia))
	}

	h.allows(people, "look", "")
	round()
	hers = slices.Collect(maps.Values(in(mia)))
	if !maps.Equal(in(anna), before) || len(hers) != 2 || !slices.Contains(hers, drawnSum(6, 600)) || !slices.Contains(hers, drawnSum(7, 700)) {
		t.Fatalf("she was taken out, and keeps what is hers alone: anna has %v, mia %v", in(anna), in(mia))
	}
}

func (c *circle) albumByWebDAV(t *testing.T) {
	h, home := c.host(t), t.TempDir()
	h.shows("Trip: Rome")
	h.shows(person)
	egg := filepath.Join(home, "egg.txt")
	for file, text := range map[string]string{egg: "laid at six", filepath.Join(home, ".netrc"): "default login " + person + " password " + c.secret + "\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := "ls\nput " + egg + " mia/egg.txt\ncopy mia/egg.txt \"Trip- Rome/one.txt\"\nmove mia/egg.txt \"Trip- Rome/two.txt\"\nrmcol \"Trip- Rome\"\nquit\n"
	out, err := do(t, home, script, testtier.Tool(t, "cadaver"), c.boxes[0].URL()+"/dav/")
	if err != nil || strings.Count(out, "failed") != 1 || !strings.Contains(out, "403") || !strings.Contains(out, "mia (") {
		t.Errorf("%v\n%s", err, out)
	}

	hidden, _ := do(t, home, c.secret, testtier.Tool(t, "rclone"), "obscure", "-") // a wrong one shows
	rclone := func(command, root string, args ...string) string {
		t.Helper()
		remote := fmt.Sprintf(":webdav,url=%q,user=%s,pass=%s:", c.boxes[0].URL()+root, person, strings.TrimSpace(hidden))
		out, err := do(t, home, "", testtier.Tool(t, "rclone"), slices.Concat([]string{command, "--retries", "1"}, args, []string{remote})...)
		if err != nil {
			t.Fatal(err, out)
		}
		return out
	}
	rclone("sync", "/remote.php/webdav", t.TempDir()) // makes her own files equal to none
	if out := rclone("lsf", "/dav", "-R"); !strings.Contains(out, "Trip- Rome/one.txt\n") || !strings.Contains(out, "Trip- Rome/two.txt\n") || strings.Contains(out, "mia/own.txt") {
		t.Errorf("rclone lists:\n%s", out)
	}
}

// albumAtAHouseAlone has a house that cannot vouch for an album: the apps leave that as it is, and go on with the rest.
func (c *circle) albumAtAHouseAlone(t *testing.T) {
	c.host(t).shows("Snow")
	const dir = "Snow (anna)"
	laptops := []*laptop{c.laptop(t, "nextcloudcmd", 0, ""), c.laptop(t, "owncloudcmd", 0, "")}
	laptops[0].write(dir+"/first.jpg", 1, 50_000)
	for _, l := range laptops {
		l.sync()
		l.sync()
		l.keepCookies() // started anew, it has no mark of the album
		l.sync()
	}
	if code, text := c.app(t, 0, person, c.secret, "PUT", "/dav/Snow/second.jpg"); code != http.StatusCreated {
		t.Fatal(code, text)
	}
	c.boxes[1].Stop()
	c.boxes[2].Stop()
	for i, l := range laptops {
		own := fmt.Sprint("alone-", i)
		l.write(own, 2, 100)
		c.wait("her own file arrives", func(context.Context) error {
			_, why := l.try()
			if code, _ := c.app(t, 0, person, c.secret, "GET", "/dav/"+person+"/"+own); code != http.StatusOK {
				return errors.Join(errors.New("not yet"), why)
			}
			return nil
		})
		if got := folder(t, l.path(dir)); !maps.Equal(got, map[string]sum{"/first.jpg": drawnSum(1, 50_000)}) {
			t.Errorf("%s has of the album: %v", l.command[0], got)
		}
	}
	c.start(1)
	c.start(2)
	for _, l := range laptops {
		c.wait("the album goes on", func(context.Context) error {
			asked, why := l.try()
			if asked.count("PUT /remote.php/dav/files/"+person+"/"+dir)+asked.count("DELETE ") > 0 {
				t.Errorf("%s: %q", l.command[0], asked)
			}
			if len(folder(t, l.path(dir))) != 2 {
				return errors.Join(errors.New("not yet"), why)
			}
			return nil
		})
	}
}

func (c *circle) aHundredAlbums(t testing.TB) {
	// Two boxes may have just restarted, and a new album needs a quorum.
	c.await(0, "all houses are back", status.Report.Settled)
	h := c.host(t)
	for i := range 100 {
		h.shows(fmt.Sprint("Year ", 1927+i))
	}
	l := c.laptop(t, "nextcloudcmd", 1, "")
	l.keepCookies()
	l.goOn()
	l.goOn() // a new space changes once by itself
	if idle := l.sync(); idle.count("PROPFIND ") != 1 {
		t.Errorf("a run without changes: %q", idle)
	}
	began := time.Now()
	_, list := c.app(t, 1, person, c.secret, "PROPFIND", "/remote.php/webdav/")
	took, bytes := time.Since(began), 0
	for _, cookie := range l.jar.Cookies(l.box) {
		bytes += len(cookie.String()) + 2
	}
	testtier.Limit(t, "top folder", took, time.Second)
	t.Logf("a hundred albums: %d bytes of cookies", bytes)
	if strings.Count(list, "<d:displayname>Year ") != 100 || bytes > 4000 {
		t.Errorf("want all, and at most 4,000 bytes:\n%.2000s", list)
	}
}
