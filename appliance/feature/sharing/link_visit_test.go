//go:build !race || long

package sharing_test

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
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// crawl follows every URL below a link and returns the responses by URL.
func (te *linkEnv) crawl(br *appliancetest.Browser, l testLink) map[string]pagetest.Response {
	te.t.Helper()
	pages := map[string]pagetest.Response{}
	for todo := []string{l.publicURL}; len(todo) > 0; todo = todo[1:] {
		at, _, _ := strings.Cut(todo[0], "#")
		if _, seen := pages[at]; seen {
			continue
		}
		if pages[at] = br.Get(at); strings.HasPrefix(pages[at].Header.Get("Content-Type"), "text/html") {
			todo = append(todo, slices.DeleteFunc(pages[at].Matches(`(?:href|src|poster)="([^"]*)"`), func(to string) bool { return !strings.HasPrefix(to, l.publicURL) })...)
		}
	}
	return pages
}

func TestVisit_ExposesOnlySharedContent(t *testing.T) {
	testtier.LongOnly(t)
	runInLinkCircle(t, 1, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		c.putFile("ada", "/Private/diary.txt", []byte("PRIVATE words"))
		c.putFile("ada", "/Private/kiss.jpg", append(recentPhoto(7), "PRIVATE"...))
		c.putFile("ada", "/Shown/page.html", []byte("<script>alert(1)</script>"))
		c.putFile("ada", "/Shown/page.jpg", []byte("<html><script>alert(1)</script>"))
		c.putFile("ada", "/Shown/deep/film.mov", c.readSampleWithSecrets("film.mov"))
		c.putFile("ada", "/Shown/.hidden/x.txt", []byte("PRIVATE"))
		c.putFile("ada", "/Shown too/x.txt", []byte("PRIVATE"))
		c.putFile(c.albumName, "/Aunt May/place.jpg", c.readSampleWithSecrets("still.jpg"))
		c.putFile(c.albumName, "/film.mp4", c.readSampleWithSecrets("film.mp4"))
		c.putFile(c.albumName, "/place.avif", c.readSampleWithSecrets("still.avif"))
		c.putFile(c.albumName, "/old.avi", []byte("RIFF\x10\x00\x00\x00AVI LIST SECRET"))
		c.putFile(c.albumName, "/odd.png", c.readSampleWithSecrets("still.png")[:len(c.readSampleWithSecrets("still.png"))-4])
		c.putFile(c.albumName, "/gap.jpg", bytes.Replace(recentPhoto(8), []byte("\xff\xdb"), []byte("SECRET\xff\xdb"), 1)) // a malformed JPEG that decodes, but whose metadata cannot be removed
		c.must(photoLibraryOf(c.oak).SetFavourite(c.t.Context(), c.openSpace(c.oak, c.albumName), "/one.jpg", true))
		albumLink, folderLink, fileLink := c.createLink(ada), c.createLink(ada, "space", "ada", "path", "/Shown"), c.createLink(ada, "space", "ada", "path", "/Shown/deep/film.mov")

		c.checkNoPrivateData(albumLink, "Not in here.txt", "film.mp4", "gap.jpg", "one.jpg", "place.avif", "place.jpg")
		c.checkNoPrivateData(folderLink, "Not in here.txt", "deep/", "deep/film.mov", "page.html")
		c.checkNoPrivateData(fileLink)
		c.checkLocationsKept(c.createLink(ada, "places", "on"))
		c.checkKeyOpensNothingElse(ada, folderLink, albumLink)
		c.checkPasswordProtection(ada)
		c.checkLinkFollowsFile(fileLink)
		c.checkBandwidthLimit(ada)

		c.oak.AddAccount("zoe")
		zoe := c.oak.LoggedInBrowser("zoe")
		account, _ := c.oak.Circle().Account("zoe")
		c.must(albumsOf(c.oak).SetMemberPermission(c.t.Context(), c.ada, c.albumName, circlestate.SpaceMember{Account: account.ID, Permission: circlestate.PermissionAdd}))
		zoe.PostForm("/links/new", "space", c.albumName).WantStatus(403)
		zoe.PostForm("/links/new", "space", "ada", "path", "/Private").WantStatus(404)
		ada.PostForm("/links/new", "space", "ada", "path", "/").WantStatus(403)
		zoe.PostForm(albumLink.manageURL + "/end")
		zoe.Get(albumLink.manageURL).WantNo(albumLink.publicURL)
		c.oak.NewBrowser().Get(albumLink.publicURL).WantStatus(200).WantText("Wedding <b>", "From The person ada")
		c.checkLinkOutlivesCreator(zoe, account.ID)
		c.must(albumsOf(c.oak).SoftDelete(c.t.Context(), c.ada, c.albumName))
		c.assertGone(albumLink, c.oak)
		c.checkKeyNotStored(albumLink)
	})
}

// checkLinkOutlivesCreator checks that the link of a user who has left still names that user, and
// not the current owner of the album.
func (te *linkEnv) checkLinkOutlivesCreator(zoe *appliancetest.Browser, id ident.AccountID) {
	te.must(albumsOf(te.oak).SetMemberPermission(te.t.Context(), te.ada, te.albumName, circlestate.SpaceMember{Account: id, Permission: circlestate.PermissionManage}))
	hers := te.createLink(zoe)
	te.oak.LoggedInBrowser("ada").Get("/circle/people/zoe").WantStatus(200).WantText("Close account")
	te.must(te.oak.Circle().RemoveAccount(te.t.Context(), "zoe"))
	br := te.oak.NewBrowser()
	p := br.Get(hers.publicURL).WantStatus(200).WantText("From The person zoe")
	pagetest.Want(te.t, br.Get(p.Matches(`href="([^"]*/zip/[^"]*)"`)[0]).Header.Get("Content-Disposition"), "-b-.zip")
}

// checkNoPrivateData checks that the pages of a share link contain no photo location, no user name
// except that of the user who shares the link, no favourite mark, no cookie, and nothing that a
// browser would execute.
func (te *linkEnv) checkNoPrivateData(l testLink, zipped ...string) {
	te.t.Helper()
	privatePattern := regexp.MustCompile(`SECRET|48\.85|PRIVATE|Henhouse|Oak Street|Aunt|liked|` + te.albumName)
	var names []string
	pages := te.crawl(te.oak.NewBrowser(), l)
	for at, p := range pages {
		all, media := at+p.Body, p.Header.Get("Content-Type")
		if media == "application/zip" {
			files := te.unzip(p)
			if all = at + strings.Join(slices.Collect(maps.Values(files)), ""); len(files) > len(names) {
				names = slices.Sorted(maps.Keys(files))
			}
		}
		switch h := p.Header; {
		case p.StatusCode != 200 && !strings.Contains(p.Body, "The file may contain location data"):
			te.t.Errorf("%s: %d %s", at, p.StatusCode, p.Text())
		case privatePattern.MatchString(all):
			te.t.Errorf("%s tells %q", at, privatePattern.FindString(all))
		case h.Get("Set-Cookie") != "" || h.Get("Referrer-Policy") != "no-referrer" || !strings.Contains(h.Get("X-Robots-Tag"), "noindex"):
			te.t.Errorf("%s: %v", at, h)
		case strings.Contains(p.Body, "<script>") && (!strings.HasPrefix(media, "application/") || h.Get("X-Content-Type-Options") != "nosniff"):
			te.t.Errorf("%s may run: %v", at, h)
		}
	}
	if !slices.Equal(names, zipped) || len(pages) < 3 {
		te.t.Errorf("%d pages; the zip has %q, want %q", len(pages), names, zipped)
	}
}

func (te *linkEnv) checkLocationsKept(l testLink) {
	br := te.oak.NewBrowser()
	files := te.unzip(br.Get(br.Get(l.publicURL).Matches(`href="([^"]*/zip/[^"]*)"`)[0]))
	if files["place.jpg"] != string(te.readSampleWithSecrets("still.jpg")) || !strings.Contains(files["old.avi"], "SECRET") {
		te.t.Errorf("with places: %q", slices.Sorted(maps.Keys(files)))
	}
}

// findRoutesInSource returns every string literal in the appliance's source that looks like a
// route, so that new routes are tested automatically.
func (te *linkEnv) findRoutesInSource() (found []string) {
	route := regexp.MustCompile(`"((?:[A-Z]+ )?/[a-z.][A-Za-z0-9./{}$_-]*)"`)
	te.must(filepath.WalkDir(testkit.RepositoryPath("appliance"), func(file string, _ fs.DirEntry, err error) error {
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

var routeWildcard = regexp.MustCompile(`\{[a-z.]+\}`)

// requestURLsForRoute returns URLs that request a file of the test user Ada from an HTTP route,
// with the secret key of a share link in every position where a key could appear.
func requestURLsForRoute(route, key string) (list []string) {
	filled := strings.NewReplacer("{$}", "", "{space}", "ada", "{key}", key, "{path...}", "Private/diary.txt").Replace(route)
	for _, value := range []string{key, "..%2FPrivate%2Fdiary.txt"} {
		list = append(list, routeWildcard.ReplaceAllLiteralString(filled, value))
	}
	for _, below := range []string{"ada/Private/diary.txt", "files/ada/Private/diary.txt"} {
		if !routeWildcard.MatchString(route) {
			list = append(list, path.Join(filled, below))
		}
	}
	return slices.Compact(append(list, "/s/"+key+list[0]))
}

// findLeakingRoutes requests every route and returns the requests whose responses reveal private
// data.
func (te *linkEnv) findLeakingRoutes(br *appliancetest.Browser, routes []string, key string, methods []string, header ...string) (leaking []string, requests int) {
	for _, route := range routes {
		routeMethod, pattern, has := strings.Cut(route, " ")
		if !has {
			pattern = route
		}
		for _, method := range methods {
			if has && method != routeMethod {
				continue
			}
			for _, target := range requestURLsForRoute(pattern, key) {
				if requests++; te.responseLeaks(br, method, target+"?space=ada&path=/Private&q=diary&key="+key+"&token="+key, header...) {
					leaking = append(leaking, method+" "+target)
				}
			}
		}
	}
	return leaking, requests
}

func (te *linkEnv) responseLeaks(br *appliancetest.Browser, method, target string, header ...string) bool {
	ctx, cancel := context.WithTimeout(te.t.Context(), time.Second)
	defer cancel()
	res, err := br.SendRaw(ctx, method, target, nil, header...)
	if err != nil {
		return false // the route is a long poll
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return strings.Contains(string(body), "PRIVATE") || strings.Contains(string(body), "kiss.jpg")
}

// checkKeyOpensNothingElse checks that the secret key in the URL of the share link l gives access
// to that link's own target and to nothing else, at any HTTP route of the box.
func (te *linkEnv) checkKeyOpensNothingElse(ada *appliancetest.Browser, l, other testLink) {
	key, br, routes := path.Base(l.publicURL), te.oak.NewBrowser(), te.findRoutesInSource()
	before, _ := te.openSpace(te.oak, "ada").Stat(te.t.Context(), "/")
	if leaking, _ := te.findLeakingRoutes(ada, slices.DeleteFunc(slices.Clone(routes), func(r string) bool { return !strings.Contains(r, "{path...}") }), key, []string{"GET"}); len(leaking) < 2 {
		te.t.Fatalf("Ada herself finds her files by %q alone: the search is broken", leaking)
	}
	all, methods := 0, []string{"GET", "PROPFIND", "POST", "PUT", "DELETE"}
	credentials := []string{"Basic " + base64.StdEncoding.EncodeToString([]byte("ada:"+key)), "Bearer " + key}
	if !testtier.Night {
		credentials, methods = credentials[:1], methods[:2]
	}
	for _, credential := range credentials {
		leaking, requests := te.findLeakingRoutes(br, routes, key, methods, "Authorization", credential, "Cookie", page.SessionCookie+"="+key, "Depth", "1")
		if all += requests; len(leaking) > 0 {
			te.t.Errorf("the key opens %q", leaking)
		}
	}
	te.t.Logf("%d requests at %d routes", all, len(routes))

	deep := path.Base(br.Get(l.publicURL).Matches(`href="([^"]*/folder/[^"]*)"`)[0])
	visit, err := shareLinksOf(te.oak).Open(te.t.Context(), key)
	te.must(err)
	tokens := []string{"../../../get/ada/Private/diary.txt", "%2e%2e%2fPrivate%2fdiary.txt", "%252e%252e", "%00", deep + "/../../Private/diary.txt", deep + "A", deep[1:]}
	for _, at := range []string{"", "/", "/Private/diary.txt", "/Private", "/Shown too/x.txt", "/Shown/../Private/diary.txt", "/Shown/.hidden/x.txt"} {
		tokens = append(tokens, visit.PathToken(at)) // a validly encrypted token, as if the path had once been shared
	}
	for _, endpoint := range []string{"get", "zip", "folder", "photo", "print", "screen"} {
		for _, token := range tokens {
			if te.responseLeaks(br, "GET", l.publicURL+"/"+endpoint+"/"+token) {
				te.t.Errorf("%s/%s leads out", endpoint, token)
			}
		}
		br.Get(other.publicURL + "/" + endpoint + "/" + deep).WantStatus(404)
	}
	if after, _ := te.openSpace(te.oak, "ada").Stat(te.t.Context(), "/"); after.DirDigest != before.DirDigest {
		te.t.Error("her files have changed")
	}
}

func (te *linkEnv) checkPasswordProtection(ada *appliancetest.Browser) {
	l, br := te.createLink(ada, "password", "rice"), te.oak.NewBrowser()
	br.Get(l.publicURL).WantStatus(403).WantNo("Wedding", "person ada")
	form := []string{"Origin", "null", "Content-Type", "application/x-www-form-urlencoded"} // the headers that browsers send
	br.Do("POST", l.publicURL+"/password", strings.NewReader("password=rice"), append(form, "Sec-Fetch-Site", "cross-site")...).WantStatus(403)
	front := br.Do("POST", l.publicURL+"/password", strings.NewReader("password=rice"), form...)
	thumbnailURL, thief := front.Matches(`src="([^"]*/print/[^"]*)"`)[0], te.oak.NewBrowser()
	thief.Get(thumbnailURL).WantStatus(403)
	for range sharelink.MaxWrongPasswordsPerHour {
		thief.PostForm(l.publicURL+"/password", "password", "corn").WantStatus(403).WantText("Wrong password")
	}
	thief.PostForm(l.publicURL+"/password", "password", "rice").WantStatus(429).WantText("Too many attempts")
	br.Get(thumbnailURL).WantStatus(200)
	if testtier.Night {
		time.Sleep(time.Hour)
		thief.PostForm(l.publicURL+"/password", "password", "rice").WantStatus(200).WantText("Wedding")
	}
	ada.PostForm(l.manageURL, "look", "on", "password", "barley").WantStatus(200).WantText("Link updated.")
	br.Get(thumbnailURL).WantStatus(403)
}

// checkLinkFollowsFile checks that a link follows its file rather than the file's name, and that
// range requests work.
func (te *linkEnv) checkLinkFollowsFile(l testLink) {
	br, own := te.oak.NewBrowser(), te.openSpace(te.oak, "ada")
	_, err := own.Move(te.t.Context(), "/Shown/deep/film.mov", "/moved.mov", space.MoveOptions{})
	te.must(err)
	video := br.Get(l.publicURL).Matches(`<video src="([^"]*)"`)[0]
	if all, part := br.Get(video), br.Do("GET", video, nil, "Range", "bytes=1000-2999"); part.StatusCode != 206 || part.Body != all.Body[1000:3000] {
		te.t.Errorf("a range: %d, %d bytes", part.StatusCode, len(part.Body))
	}
	_, err = own.Remove(te.t.Context(), "/moved.mov", space.WriteOptions{})
	te.must(err)
	te.putFile("ada", "/moved.mov", te.readSampleWithSecrets("film.mov"))
	te.assertGone(l, te.oak)
}

// checkBandwidthLimit checks that visitors from the internet share a fraction of the uplink, and
// that a download in progress stops when its link is revoked.
func (te *linkEnv) checkBandwidthLimit(ada *appliancetest.Browser) {
	te.putFile("ada", "/large.bin", make([]byte, 7_500_000))
	l, br := te.createLink(ada, "space", "ada", "path", "/large.bin"), te.oak.NewBrowser()
	file := br.Get(l.publicURL).Matches(`href="([^"]*/get/[^"]*)"`)[0]
	br.SimulateTLS = true
	for from, want := range map[string]time.Duration{"192.168.1.20": 0, "93.184.216.34": 10 * time.Second} { // only internet visitors are rate limited, starting at 5 Mbit/s and rising
		br.ClientAddr = netip.MustParseAddr(from)
		begun := time.Now()
		if br.Get(file); time.Since(begun).Round(time.Second) != want {
			te.t.Errorf("from %s it takes %v, want %v", from, time.Since(begun), want)
		}
	}
	br.ClientAddr = netip.MustParseAddr("93.184.216.34")
	res, err := br.SendRaw(te.t.Context(), "GET", file, nil)
	te.must(err)
	defer res.Body.Close()
	ada.PostForm(l.manageURL + "/end")
	if n, err := io.Copy(io.Discard, res.Body); err == nil {
		te.t.Errorf("%d bytes after the end", n)
	}
}

func (te *linkEnv) checkKeyNotStored(l testLink) {
	key := path.Base(l.publicURL)
	raw, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(strings.ToUpper(key))
	te.must(err)
	te.oak.Stop()
	te.must(filepath.WalkDir(te.oak.StateDir, func(file string, e fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(file); strings.Contains(string(b), key) || strings.Contains(string(b), string(raw)) {
			te.t.Errorf("%s has the key", file)
		}
		return err
	}))
	if lines := te.oak.Log.LinesContaining(key); len(lines) > 0 {
		te.t.Errorf("the log has the key: %s", lines[0])
	}
}
