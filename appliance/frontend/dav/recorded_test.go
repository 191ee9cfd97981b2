package dav

import (
	"io"
	"strings"
	"testing"
)

// win32ProppatchBody returns the PROPPATCH body that Windows Explorer sends after the content of a
// file.
func win32ProppatchBody(modified string) string {
	return `<?xml version="1.0" encoding="utf-8" ?><D:propertyupdate xmlns:D="DAV:" xmlns:Z="urn:schemas-microsoft-com:"><D:set><D:prop>` +
		`<Z:Win32CreationTime>Mon, 05 Nov 2018 10:00:00 GMT</Z:Win32CreationTime><Z:Win32LastAccessTime>Thu, 24 Dec 2026 18:00:00 GMT</Z:Win32LastAccessTime>` +
		`<Z:Win32LastModifiedTime>` + modified + `</Z:Win32LastModifiedTime><Z:Win32FileAttributes>00000020</Z:Win32FileAttributes></D:prop></D:set></D:propertyupdate>`
}

// TestWindowsExplorer_CopiesFile replays the requests with which Windows Explorer copies a file. In
// order, it checks that the file does not exist, creates an empty file, locks it, sets the times,
// uploads the content, sets the times again, and unlocks the file.
func TestWindowsExplorer_CopiesFile(t *testing.T) {
	const modified = "Tue, 06 Nov 2018 11:07:03 GMT"
	d := newTestServer(t)
	agent := "User-Agent: Microsoft-WebDAV-MiniRedir/10.0.19045"
	for _, path := range []string{"/a%20photo.jpg", "/a%20photo.jpg"} { // the second round replaces the file
		if d.doRequest("PROPFIND", path, "", "Depth: 0", agent).StatusCode == 404 {
			d.expectStatus(201, "PUT", path, "", agent)
		}
		token := d.expectStatus(200, "LOCK", path, lockBody, "Timeout: Second-3600", agent).Header.Get("Lock-Token")
		ifLockHeader := "If: (" + token + ")"
		d.expectStatus(207, "PROPPATCH", path, win32ProppatchBody("Thu, 24 Dec 2026 18:00:00 GMT"), ifLockHeader, agent)
		d.expectStatus(200, "HEAD", path, "", "Translate: f", agent)
		d.expectStatus(204, "PUT", path, "bytes", ifLockHeader, agent)
		if a := d.expectStatus(207, "PROPPATCH", path, win32ProppatchBody(modified), ifLockHeader, agent); strings.Count(a.Body, "HTTP/1.1 ") != 1 || !strings.Contains(a.Body, "200 OK") {
			t.Errorf("got %s", a.Body)
		}
		d.expectStatus(204, "UNLOCK", path, "", "Lock-Token: "+token, agent)
		a := d.expectStatus(207, "PROPFIND", path, "", "Depth: 0", agent)
		a.WantHTML(modified+"</D:getlastmodified>", "2018-11-05T10:00:00Z", "00000020", "<D:getcontentlength>5<")
		d.expectBody(path, "bytes")
	}
	d.expectStatus(201, "MOVE", "/a%20photo.jpg", "", "Destination: "+d.url+"/A%20Photo.jpg", "Overwrite: F", agent)
}

// TestMacFinder_CopiesFile replays the requests with which the macOS Finder copies a file. The
// Finder sends no Content-Length, uses a decomposed Unicode name, and also uploads a "._" metadata
// file.
func TestMacFinder_CopiesFile(t *testing.T) {
	d := newTestServer(t)
	name := escapePath("Cafe\u0301.txt")
	for _, path := range []string{"/" + name, "/._" + name} {
		d.expectStatus(404, "PROPFIND", path, "", "Depth: 0")
		d.expectStatus(201, "PUT", path, "")
		token := d.expectStatus(200, "LOCK", path, lockBody, "Timeout: Second-600").Header.Get("Lock-Token")
		r := newAuthedRequest(d, "PUT", path, io.MultiReader(strings.NewReader("in "), strings.NewReader("pieces")))
		r.Header.Set("X-Expected-Entity-Length", "9")
		r.Header.Set("If", "("+token+")")
		if a := d.send(r); a.StatusCode != 204 || r.ContentLength > 0 {
			t.Errorf("got %d %s", a.StatusCode, a.Body)
		}
		d.expectStatus(204, "UNLOCK", path, "", "Lock-Token: "+token)
		d.expectBody(path, "in pieces")
	}
}
