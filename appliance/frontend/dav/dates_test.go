package dav

import (
	"strings"
	"testing"
	"time"
)

func proppatchBody(ns, name, value string) string {
	return `<?xml version="1.0"?><D:propertyupdate xmlns:D="DAV:" xmlns:Z="` + ns + `"><D:set><D:prop><Z:` + name + `>` + value +
		`</Z:` + name + `></D:prop></D:set></D:propertyupdate>`
}

// TestProppatch_SetsModTime checks every way in which clients set the modification time.
// Last-Modified must show the new time, and the version must not change.
func TestProppatch_SetsModTime(t *testing.T) {
	const want = "Tue, 06 Nov 2018 11:07:03 GMT"
	d := newTestServer(t)
	for _, x := range []struct{ ns, name, value, want string }{
		{namespaceMicrosoft, "Win32LastModifiedTime", want, want},
		{"DAV:", "lastmodified", want, want},
		{"DAV:", "getlastmodified", want, want},
		{"DAV:", "lastmodified", "1541502423", want},
		{"DAV:", "lastmodified", "1541502423.75", want},
		{"DAV:", "getlastmodified", "2018-11-06T11:07:03Z", want},
		{"DAV:", "getlastmodified", "2018-11-06T12:07:03.5+01:00", want},
		{"DAV:", "getlastmodified", "Tue, 6 Nov 2018 12:07:03 +0100", want},
		{namespaceMicrosoft, "Win32LastModifiedTime", "Mon, 21 Jul 1969 02:56:15 GMT", "Mon, 21 Jul 1969 02:56:15 GMT"},
		{"DAV:", "lastmodified", "-14159025", "Mon, 21 Jul 1969 02:56:15 GMT"},
		{"DAV:", "lastmodified", "0", "Thu, 01 Jan 1970 00:00:00 GMT"},
		{"DAV:", "getlastmodified", "Fri, 31 Dec 2160 23:59:59 GMT", "Wed, 31 Dec 2160 23:59:59 GMT"},
		{namespaceMicrosoft, "Win32LastModifiedTime", "Mon, 01 Jan 1601 00:00:00 GMT", "Mon, 01 Jan 1601 00:00:00 GMT"},
	} {
		tag := d.doRequest("PUT", "/a", "x").Header.Get("ETag")
		d.expectStatus(207, "PROPPATCH", "/a", proppatchBody(x.ns, x.name, x.value)).WantHTML("200 OK", x.name)
		head := d.doRequest("HEAD", "/a", "").Header
		if head.Get("Last-Modified") != x.want || head.Get("ETag") != tag {
			t.Errorf("%s %s: the file is of %s, want %s; version %s, was %s", x.name, x.value, head.Get("Last-Modified"), x.want, head.Get("ETag"), tag)
		}
		d.doRequest("PROPFIND", "/a", "", "Depth: 0").WantHTML(">" + x.want + "</D:getlastmodified>")
	}
}

// TestProppatch_InvalidTimeFailsWholeRequest checks that one invalid time makes the whole request
// fail.
func TestProppatch_InvalidTimeFailsWholeRequest(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x", "X-OC-Mtime: 1000000000")
	for _, value := range []string{"yesterday", "", "Tue, 99 Nov 2018 11:07:03 GMT", "99999999999999", "NaN"} {
		for _, name := range []string{"lastmodified", "getlastmodified", "creationdate"} {
			a := d.expectStatus(207, "PROPPATCH", "/a", strings.Replace(proppatchBody("DAV:", name, value), "<D:prop>", "<D:prop><Z:other>1</Z:other>", 1))
			if strings.Contains(a.Body, "200 OK") || !strings.Contains(a.Body, "409") || !strings.Contains(a.Body, "424") {
				t.Errorf("%s %q: got %s", name, value, a.Body)
			}
		}
	}
	if got := d.doRequest("HEAD", "/a", "").Header.Get("Last-Modified"); got != "Sun, 09 Sep 2001 01:46:40 GMT" {
		t.Errorf("got %s", got)
	}
}

// TestPut_ReplacesPreviouslySetTime checks that overwriting a file gives it a new time, even if an
// unusual time was set before. A client that reads the time under another property name must see
// the new time too.
func TestPut_ReplacesPreviouslySetTime(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x", "X-OC-Mtime: -100")
	if got := d.doRequest("HEAD", "/a", "").Header.Get("Last-Modified"); got != "Wed, 31 Dec 1969 23:58:20 GMT" {
		t.Errorf("got %s", got)
	}
	d.expectStatus(207, "PROPPATCH", "/a", proppatchBody(namespaceMicrosoft, "Win32LastModifiedTime", "Mon, 21 Jul 1969 02:56:15 GMT"))
	d.expectStatus(201, "COPY", "/a", "", "Destination: "+d.url+"/b")
	if got := d.doRequest("HEAD", "/b", "").Header.Get("Last-Modified"); got != "Mon, 21 Jul 1969 02:56:15 GMT" {
		t.Errorf("the copy is of %s", got)
	}
	d.expectStatus(204, "PUT", "/a", "y", "X-OC-Mtime: 1000000000")
	a := d.expectStatus(207, "PROPFIND", "/a", "", "Depth: 0")
	if strings.Contains(a.Body, "1969") || strings.Count(a.Body, "Sun, 09 Sep 2001 01:46:40 GMT") != 2 {
		t.Errorf("got %s", a.Body)
	}
}

func TestProppatch_SetsFolderTimes(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/dir", "")
	for _, path := range []string{"/dir", "/dir/", "/"} {
		d.expectStatus(207, "PROPPATCH", path, proppatchBody(namespaceMicrosoft, "Win32LastModifiedTime", "Tue, 06 Nov 2018 11:07:03 GMT"))
		d.expectStatus(207, "PROPPATCH", path, proppatchBody(namespaceMicrosoft, "Win32CreationTime", "Mon, 05 Nov 2018 11:07:03 GMT"))
		d.expectStatus(207, "PROPFIND", path, "", "Depth: 0").WantHTML(">Tue, 06 Nov 2018 11:07:03 GMT</D:getlastmodified>", "2018-11-05T11:07:03Z")
	}
}

func FuzzParseDate(f *testing.F) {
	for _, s := range []string{"Tue, 06 Nov 2018 11:07:03 GMT", "1541502423.75", "-1e11", "2018-11-06T12:07:03.5+01:00", "0", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if got, ok := ParseDate(s); ok && (got.UTC().Year() < 1 || got.UTC().Year() > 9999 || len(got.UTC().Format(time.RFC3339)) != 20) {
			t.Errorf("%q is %v", s, got)
		}
	})
}
