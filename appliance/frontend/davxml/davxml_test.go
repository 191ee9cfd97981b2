package davxml

import (
	"encoding/xml"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
)

const question = `<?xml version="1.0" encoding="ISO-8859-1"?><a:propfind xmlns:a="DAV:" xmlns:b="urn:other"><a:prop><b:colour/><a:getetag/></a:prop></a:propfind>`

func answerTo(asked Asked, path, value string) string {
	w := httptest.NewRecorder()
	a := Begin(w, asked)
	a.Response(path, []xml.Name{Name(DAV, "getetag")}, func(n xml.Name) (string, bool) { return Text(value), n.Space == DAV })
	a.End()
	return w.Body.String()
}

func TestWhatWasFoundComesFirstUnderFixedPrefixes(t *testing.T) {
	e, err := Read(httptest.NewRequest("REPORT", "/", strings.NewReader(question)))
	if err != nil {
		t.Fatal(err)
	}
	_, got, _ := strings.Cut(answerTo(AskedIn(e), "/a b/ä+&#?", `"1"`), "<d:response>")
	want := `<d:href>/a%20b/%C3%A4%2B%26%23%3F</d:href>` +
		`<d:propstat><d:prop><d:getetag>&quot;1&quot;</d:getetag></d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat>` +
		`<d:propstat><d:prop><x9:colour/></d:prop><d:status>HTTP/1.1 404 Not Found</d:status></d:propstat></d:response></d:multistatus>` + "\n"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDocumentsBeyondTheLimitsAreRefused(t *testing.T) {
	for body, want := range map[string]int{
		"<a>": 400,
		strings.Repeat("<a>", 40) + strings.Repeat("</a>", 40): 400,
		"<a>" + strings.Repeat("<b/>", maxElements+1) + "</a>": 413,
		"<a" + strings.Repeat(` b=""`, maxAttrs+1) + "/>":      413,
		"<a>" + strings.Repeat(" ", maxBody) + "</a>":          413,
	} {
		_, err := Read(httptest.NewRequest("REPORT", "/", strings.NewReader(body)))
		if r, ok := errors.AsType[*Refusal](err); !ok || r.Status != want {
			t.Errorf("%.20s: got %v, want %d", body, err, want)
		}
	}
}

// Whatever is asked and whatever a value holds, the answer is XML.
func FuzzEveryAnswerCanBeRead(f *testing.F) {
	f.Add(question, "/a", "a\r\nb]]>\x00\xff")
	f.Add(`<propfind xmlns="DAV:"><prop><a:b:c/><x xmlns=""/><q:y/><xml:z/></prop></propfind>`, "/<", "")
	f.Add("", "/", "&")
	f.Fuzz(func(t *testing.T, body, path, value string) {
		e, err := Read(httptest.NewRequest("REPORT", "/", strings.NewReader(body)))
		if err != nil {
			return
		}
		answer := answerTo(AskedIn(e), path, value)
		if back, err := parse([]byte(answer)); err != nil || len(back.All(DAV, "response")) != 1 {
			t.Errorf("%v: %s", err, answer)
		}
	})
}
