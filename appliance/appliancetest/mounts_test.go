//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"image"
	"image/png"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/album"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const zoesRoot = "/remote.php/dav/files/zoe"

// zoesApp is a desktop app that stays open.
type zoesApp struct {
	t   *testing.T
	jar *cookiejar.Jar
}

func hrefIn(p string) string { return (&url.URL{Path: zoesRoot + p}).EscapedPath() }

// want sends a request that must get a status; a path that does not begin with /remote or /index is one of her files.
func (a zoesApp) want(status int, at *appliancetest.Box, method, p, body string, header ...string) string {
	a.t.Helper()
	if !strings.HasPrefix(p, "/remote") && !strings.HasPrefix(p, "/index") {
		p = hrefIn(p)
	}
	r := httptest.NewRequestWithContext(a.t.Context(), method, "http://hens.example"+p, strings.NewReader(body))
	r.SetBasicAuth("zoe", appliancetest.Password("zoe"))
	r.Header.Set("User-Agent", "Mozilla/5.0 (Linux) mirall/3.7.3")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	for _, c := range a.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	at.Apps().Before(http.NotFoundHandler()).ServeHTTP(w, r)
	if a.jar.SetCookies(r.URL, w.Result().Cookies()); w.Code != status {
		a.t.Fatalf("%s %s at %s: %d, want %d: %s", method, p, at.Name, w.Code, status, w.Body)
	}
	return w.Body.String()
}

const appProps = `<d:prop><d:getetag/><oc:fileid/><oc:permissions/><oc:size/><oc:owner-id/><oc:favorite/></d:prop>`

func inXML(element, inside string) string {
	return "<" + element + ` xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns">` + inside + "</" + element + ">"
}

// rowsOf returns the properties in an answer by path and name.
func rowsOf(answer string) map[string]map[string]string {
	rows := map[string]map[string]string{}
	for _, response := range strings.Split(answer, "<d:response>")[1:] {
		row := map[string]string{}
		for _, m := range regexp.MustCompile(`<\w+:([\w-]+)>([^<]+)<`).FindAllStringSubmatch(response, -1) {
			row[m[1]] = m[2]
		}
		p, _ := url.PathUnescape(strings.TrimPrefix(row["href"], zoesRoot)) // a wrong one is found wrong
		rows[p] = row
	}
	return rows
}

func (a zoesApp) list(at *appliancetest.Box, p string) map[string]map[string]string {
	a.t.Helper()
	return rowsOf(a.want(207, at, "PROPFIND", p, inXML("d:propfind", appProps), "Depth", "1"))
}

func TestAlbumsInTheApps(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		c.Until("there can be albums", time.Minute, func() bool { return c.oak.Albums().Ready() == nil })
		jar, _ := cookiejar.New(nil) // never fails
		app, ada, zoe := zoesApp{t, jar}, idOfLogin(t, c.oak, "ada"), idOfLogin(t, c.oak, "zoe")
		wedding, err := c.oak.Albums().Make(t.Context(), ada, album.Wish{Title: "Wedding", People: []circlestate.Member{{Account: zoe, May: circlestate.Add}}})
		must(t, err)
		app.usesAnAlbum(c)

		before := app.list(c.mill, "/")
		must(t, c.oak.Albums().Allow(t.Context(), ada, wedding.Name, circlestate.Member{Account: zoe, May: circlestate.Look}))
		if now := app.list(c.mill, "/"); now["/"]["getetag"] == before["/"]["getetag"] || now["/Wedding (ada)/"]["permissions"] != "SGNV" {
			t.Errorf("with a smaller right: %v, before %v", now, before)
		}
		app.want(403, c.mill, "PUT", "/Wedding (ada)/more.txt", "more")

		c.oak.Write("zoe", "/wedding (ADA)", []byte("her own"))
		if now := app.list(c.oak, "/"); now["/wedding (ADA)"] == nil || now["/Wedding (ada "+wedding.ID.String()[:4]+")/"] == nil {
			t.Errorf("beside a name of her own: %v", now)
		}
		app.missesNoAlbum(c, ada, zoe)
	})
}

func (a zoesApp) usesAnAlbum(c houses) {
	t := a.t
	var picture bytes.Buffer
	must(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 40, 30))))
	empty := a.list(c.mill, "/")
	if row := empty["/Wedding (ada)/"]; row["permissions"] != "SGNVCK" || row["owner-id"] != "ada" {
		t.Fatalf("the top folder: %v", empty)
	}
	const parts = "/remote.php/dav/uploads/zoe/1"
	a.want(201, c.mill, "MKCOL", parts, "")
	a.want(201, c.mill, "PUT", parts+"/1", picture.String())
	a.want(201, c.mill, "MOVE", parts+"/.file", "", "Destination", hrefIn("/Wedding (ada)/july/kiss.png"), "X-NC-WebDAV-Auto-Mkcol", "1")
	if now := a.list(c.mill, "/"); now["/"]["getetag"] == empty["/"]["getetag"] || now["/Wedding (ada)/"]["size"] == "0" {
		t.Errorf("after a photo: %v, before %v", now, empty)
	}
	kiss := a.list(c.hill, "/Wedding (ada)/july")["/Wedding (ada)/july/kiss.png"]
	a.want(200, c.hill, "GET", "/index.php/core/preview?fileId="+kiss["fileid"], "")

	a.want(201, c.mill, "COPY", "/Wedding (ada)/july/kiss.png", "", "Destination", hrefIn("/own.png"))
	search := `<d:basicsearch><d:select>` + appProps + `</d:select><d:from><d:scope><d:href>/files/zoe</d:href></d:scope></d:from>` +
		`<d:where><d:like><d:prop><d:getcontenttype/></d:prop><d:literal>image/%</d:literal></d:like></d:where></d:basicsearch>`
	found := rowsOf(a.want(207, c.mill, "SEARCH", "/remote.php/dav", inXML("d:searchrequest", search)))
	if len(found) != 2 || found["/Wedding (ada)/july/kiss.png"]["fileid"] != kiss["fileid"] {
		t.Errorf("the page of photos: %v", found)
	}
	a.want(201, c.mill, "MOVE", "/own.png", "", "Destination", hrefIn("/Wedding (ada)/moved.png"))
	a.want(404, c.mill, "GET", "/own.png", "")
	a.want(403, c.mill, "DELETE", "/Wedding (ada)", "")
	a.want(403, c.mill, "MOVE", "/Wedding (ada)", "", "Destination", hrefIn("/Other"))
}

// missesNoAlbum has an album at one house alone, which goes away, and comes back without having heard of a third one.
func (a zoesApp) missesNoAlbum(c houses, ada, zoe ident.AccountID) {
	t, people := a.t, []circlestate.Member{{Account: zoe, May: circlestate.Look}}
	const id = ident.ShardID(0x7777)
	carl := idOfLogin(t, c.oak, "carl")
	first, err := c.oak.Node().First(id, carl, 1)
	must(t, err)
	far := circlestate.Space{ID: id, Name: circlestate.AlbumName(id), Title: "Far", Owner: carl, Copies: 1, Members: people}
	_, err = c.oak.Node().Command(t.Context(), circlestate.Command{CreateSpace: &circlestate.NewSpace{Space: far, Replicas: first}})
	must(t, err)
	a.list(c.oak, "/Far (carl)")

	c.hill.Stop()
	time.Sleep(20 * time.Second)
	_, err = c.oak.Albums().Make(t.Context(), ada, album.Wish{Title: "Later", People: people})
	must(t, err)
	time.Sleep(time.Second)
	began := time.Now()
	if rows := a.list(c.oak, "/"); rows["/Far (carl)/"]["getetag"] == "" || rows["/Later (ada)/"] == nil || time.Since(began) > 2*time.Second {
		t.Errorf("with an album out of reach, after %v: %v", time.Since(began), rows)
	}
	a.want(503, c.oak, "PROPFIND", "/Far (carl)", "", "Depth", "1")

	c.mill.Stop()
	time.Sleep(20 * time.Second)
	a.list(c.oak, "/") // alone, and it knows all that the app does
	c.oak.Stop()
	c.hill.Start()
	time.Sleep(20 * time.Second)
	a.want(503, c.hill, "PROPFIND", "/", "", "Depth", "1")
}
