package dav

import (
	"encoding/xml"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/net/webdav"

	"github.com/google/go-cmp/cmp"
)

// parseHrefs returns the hrefs that a multistatus response lists.
func parseHrefs(t *testing.T, body string) []string {
	t.Helper()
	var m struct {
		Responses []struct {
			Href string `xml:"DAV: href"`
		} `xml:"DAV: response"`
	}
	if err := xml.Unmarshal([]byte(body), &m); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	var all []string
	for _, r := range m.Responses {
		all = append(all, r.Href)
	}
	return all
}

func TestPropfind_Depths(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/a", "")
	d.expectStatus(201, "MKCOL", "/a/b", "")
	d.expectStatus(201, "PUT", "/a/b/c", "x")
	d.expectStatus(201, "PUT", "/a/f%20g", "x")
	for depth, want := range map[string][]string{
		"0":        {"/dav/anna/a/"},
		"1":        {"/dav/anna/a/", "/dav/anna/a/b/", "/dav/anna/a/f%20g"},
		"infinity": {"/dav/anna/a/", "/dav/anna/a/b/", "/dav/anna/a/b/c", "/dav/anna/a/f%20g"},
	} {
		a := d.expectStatus(207, "PROPFIND", "/a", "", "Depth: "+depth)
		if diff := cmp.Diff(want, parseHrefs(t, a.Body)); diff != "" {
			t.Errorf("depth %s: %s", depth, diff)
		}
	}
	d.expectStatus(404, "PROPFIND", "/none", "", "Depth: 1")
	d.expectStatus(400, "PROPFIND", "/a", "", "Depth: 2")
	d.expectStatus(400, "PROPFIND", "/a", "<not xml", "Depth: 0")
}

func TestPropfind_LimitsInfiniteDepth(t *testing.T) {
	d := newTestServer(t)
	for i := range 6 {
		d.expectStatus(201, "PUT", fmt.Sprintf("/f%d", i), "x")
	}
	cfg := d.cfg
	cfg.MaxInfiniteDepthEntries = 5
	small := startTestServer(t, d.store, cfg)
	small.expectStatus(403, "PROPFIND", "/", "", "Depth: infinity").WantHTML("propfind-finite-depth")
	small.expectStatus(207, "PROPFIND", "/", "", "Depth: 1")
}

func TestDAVRoot_ListsSpaces(t *testing.T) {
	d := newTestServer(t)
	d.url = strings.TrimSuffix(d.url, "/anna")
	want := []string{"/dav/", "/dav/anna/", "/dav/family/"}
	for _, p := range []string{"", "/"} {
		a := d.expectStatus(207, "PROPFIND", p, "", "Depth: 1")
		if diff := cmp.Diff(want, parseHrefs(t, a.Body)); diff != "" {
			t.Errorf("%q: %s", p, diff)
		}
	}
	d.expectStatus(403, "PROPFIND", "/", "")
	d.expectStatus(405, "PUT", "/", "x")
	d.expectStatus(404, "MKCOL", "/new", "")
	d.expectStatus(404, "PROPFIND", "/nobody", "", "Depth: 0")
	d.expectStatus(404, "GET", "/nobody/x", "")
}

func TestPropfind_LiveProperties(t *testing.T) {
	d := newTestServer(t)
	tag := d.expectStatus(201, "PUT", "/a.jpg", "12345", "X-OC-Mtime: 1234567890").Header.Get("ETag")
	a := d.expectStatus(207, "PROPFIND", "/a.jpg", "", "Depth: 0")
	for _, want := range []string{">5</D:getcontentlength>", ">image/jpeg</D:getcontenttype>", "Fri, 13 Feb 2009 23:31:30 GMT",
		">" + strings.ReplaceAll(tag, `"`, "&#34;") + "<", "<D:creationdate>", ">a.jpg</D:displayname>"} {
		if !strings.Contains(a.Body, want) && !strings.Contains(a.Body, strings.ReplaceAll(want, "&#34;", `"`)) {
			t.Errorf("%s is not in %s", want, a.Body)
		}
	}
	d.expectStatus(207, "PROPFIND", "/", "", "Depth: 0").WantHTML(">anna</D:displayname>")
	quota := `<D:propfind xmlns:D="DAV:"><D:prop><D:quota-used-bytes/><D:quota-available-bytes/></D:prop></D:propfind>`
	d.expectStatus(207, "PROPFIND", "/", quota, "Depth: 0").WantHTML(">1000</D:quota-used-bytes>", ">2000</D:quota-available-bytes>")
}

func TestDeadProperties_SurviveOverwriteCopyAndMove(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	set := `<D:propertyupdate xmlns:D="DAV:" xmlns:z="urn:z"><D:set><D:prop><z:color xml:lang="en"><z:in>red &amp; blue</z:in></z:color></D:prop></D:set></D:propertyupdate>`
	get := `<D:propfind xmlns:D="DAV:"><D:prop><color xmlns="urn:z"/></D:prop></D:propfind>`
	a := d.expectStatus(207, "PROPPATCH", "/a", set)
	if !strings.Contains(a.Body, "200 OK") || a.Header.Get("Redhen-Kept") != "1" {
		t.Errorf("got %s, %v", a.Body, a.Header)
	}
	assertHasProp := func(path string) {
		t.Helper()
		d.expectStatus(207, "PROPFIND", path, get, "Depth: 0").WantHTML("red &amp; blue", `lang="en"`)
	}
	assertHasProp("/a")
	d.expectStatus(204, "PUT", "/a", "new content")
	assertHasProp("/a")
	d.expectStatus(201, "COPY", "/a", "", "Destination: "+d.url+"/b")
	assertHasProp("/b")
	d.expectStatus(201, "MOVE", "/a", "", "Destination: "+d.url+"/c")
	assertHasProp("/c")
	remove := strings.ReplaceAll(strings.ReplaceAll(set, "D:set>", "D:remove>"), "<z:in>red &amp; blue</z:in>", "")
	d.expectStatus(207, "PROPPATCH", "/c", remove)
	d.expectStatus(207, "PROPFIND", "/c", get, "Depth: 0").WantHTML("404 Not Found")
	d.expectStatus(404, "PROPPATCH", "/none", set)
}

func TestProppatch_RejectsLiveProperties(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	for _, name := range []string{"getetag", "quota-used-bytes", "lockdiscovery"} {
		a := d.expectStatus(207, "PROPPATCH", "/a", `<D:propertyupdate xmlns:D="DAV:"><D:set><D:prop><D:`+name+`>1</D:`+name+`></D:prop></D:set></D:propertyupdate>`)
		if !strings.Contains(a.Body, "403 Forbidden") {
			t.Errorf("%s: got %s", name, a.Body)
		}
	}
}

func TestEncodeProp_RoundTrips(t *testing.T) {
	for _, p := range []webdav.Property{
		{XMLName: xml.Name{Space: "urn:a", Local: "b"}, Lang: "de", InnerXML: []byte("<x>1</x>\n2")},
		{XMLName: xml.Name{Local: "plain"}, InnerXML: []byte{}},
		{XMLName: xml.Name{Space: "odd}ns", Local: "b"}, InnerXML: []byte("")},
	} {
		got, ok := decodeProp(encodeProp(p))
		if d := cmp.Diff(p, got); !ok || d != "" {
			t.Errorf("%v: %s", ok, d)
		}
	}
	for key, value := range map[string]string{"": "\n", "noBrace": "\n", "{a}b": "no new line", "}": "\n"} {
		if p, ok := decodeProp(key, []byte(value)); ok {
			t.Errorf("%q: read as %v", key, p)
		}
	}
}
