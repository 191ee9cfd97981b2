package dav

import (
	"encoding/xml"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func propfindBody(inner string) string { return `<propfind xmlns="DAV:">` + inner + `</propfind>` }

func TestPropfind_RequiresOneOfAllpropPropnameProp(t *testing.T) {
	d := newTestServer(t)
	for inner, status := range map[string]int{
		"<allprop/>": 207, "<allprop/><include><getetag/></include>": 207, "<propname/>": 207, "<prop><getetag/></prop>": 207,
		"": 400, "<prop/>": 400, "<allprop/><propname/>": 400, "<allprop/><prop><getetag/></prop>": 400, "<propname/><include><getetag/></include>": 400,
	} {
		d.expectStatus(status, "PROPFIND", "/", propfindBody(inner), "Depth: 0")
	}
	d.expectStatus(400, "PROPFIND", "/", `<propfind xmlns="urn:other"><allprop/></propfind>`, "Depth: 0")
}

func TestPropfind_SeparatesFoundAndMissingProps(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "12345")
	const found = `<D:propstat><D:prop><D:getcontentlength>5</D:getcontentlength></D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat>`
	const missing = `<D:propstat><D:prop><x xmlns="a&amp;&#34;"></x></D:prop><D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>`
	for inner, want := range map[string]string{
		`<getcontentlength/>`: found, `<x xmlns='a&amp;"'/>`: missing, `<x xmlns='a&amp;"'/><getcontentlength/>`: found + missing,
	} {
		if a := d.expectStatus(207, "PROPFIND", "/a", propfindBody("<prop>"+inner+"</prop>"), "Depth: 0"); !strings.Contains(a.Body, "</D:href>"+want+"</D:response>") {
			t.Errorf("%s: got %s", inner, a.Body)
		}
	}
	d.expectStatus(207, "PROPFIND", "/a", propfindBody("<propname/>"), "Depth: 0").WantHTML("<D:getcontentlength></D:getcontentlength>")
}

func TestPropfind_EscapesFileNames(t *testing.T) {
	d := newTestServer(t)
	names := []string{`"a"&amp;'`, "*", "<b>]]>", "c%41?#+ ä"}
	for _, name := range names {
		d.expectStatus(201, "PUT", "/"+url.PathEscape(name), "x")
	}
	body := d.expectStatus(207, "PROPFIND", "/", "", "Depth: 1").Body
	var doc struct {
		Names []string `xml:"response>propstat>prop>displayname"`
	}
	if err := xml.Unmarshal([]byte(body), &doc); err != nil || !cmp.Equal(doc.Names[1:], names) {
		t.Fatalf("got %q, %v", doc.Names, err)
	}
	for i, href := range parseHrefs(t, body)[1:] {
		if u, err := url.Parse(href); err != nil || u.Path != "/dav/anna/"+names[i] {
			t.Errorf("%s is at %s: %v", names[i], href, err)
		}
	}
}

// FuzzAnyQuestionHasAnAnswer checks that every valid PROPFIND body gets a well-formed XML response.
func FuzzAnyQuestionHasAnAnswer(f *testing.F) {
	f.Add(propfindBody(`<prop><a:b:c/><x xmlns=""/><q:y/><xml:z/><resourcetype><in/></resourcetype></prop>`))
	f.Add(propfindBody("<propname/>"))
	f.Fuzz(func(t *testing.T, body string) {
		if _, ok := parsePropRequest([]byte(body)); ok && isValidXML([]byte(body)) {
			parseHrefs(t, newTestServer(t).expectStatus(207, "PROPFIND", "/", body, "Depth: 0").Body)
		}
	})
}
