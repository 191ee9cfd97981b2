package pagetest

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

// Response is an HTTP response whose body has been read. Its checks return it, so that they can be
// chained.
type Response struct {
	StatusCode int
	FinalPath  string // the path of the last request, after all redirects
	Header     http.Header
	Body       string

	t       testing.TB
	url     *url.URL
	request string   // describes the request in failure messages
	browser *Browser // nil unless a Browser received the response
}

// NewRequest returns a request for a handler. The header arguments alternate between names and
// values.
func NewRequest(t testing.TB, method, target string, body io.Reader, header ...string) *http.Request {
	r := httptest.NewRequestWithContext(t.Context(), method, target, body)
	for h := range slices.Chunk(header, 2) {
		r.Header.Set(h[0], h[1])
	}
	return r
}

// Serve returns the response of h to r.
func Serve(t testing.TB, h http.Handler, r *http.Request) Response {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	res := w.Result()
	res.Request = r
	return Read(t, res, nil)
}

// Read reads and closes the response of an HTTP client. It stops the test if err is not nil.
func Read(t testing.TB, res *http.Response, err error) Response {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	request := res.Request.Method + " " + res.Request.URL.RequestURI()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	if i18n.HasLinks(string(body)) {
		t.Errorf("%s: a message with links was sent without a template: %.2000s", request, body)
	}
	return Response{res.StatusCode, res.Request.URL.Path, res.Header, string(body), t, res.Request.URL, fmt.Sprintf("%.200s (%d)", request, res.StatusCode), nil}
}

// Cookies returns the cookies that the response sets.
func (r Response) Cookies() []*http.Cookie { return (&http.Response{Header: r.Header}).Cookies() }

var markupPattern = regexp.MustCompile(`(?s)<head>.*?</head>|<[^>]*>`)

// Text returns the text of the page's body without markup, with one space between words. A link in a
// message appears as its path through Settings.
func (r Response) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(markupPattern.ReplaceAllString(spellOutLinks(r.Body), " "))), " ")
}

// HasText reports whether the page shows text, outside its markup.
func (r Response) HasText(text string) bool {
	if text, ok := literal(text); ok {
		return strings.Contains(r.Text(), text)
	}
	return Contains(markupPattern.ReplaceAllString(spellOutLinks(r.Body), "\n"), text)
}

// String describes the response for a failure message.
func (r Response) String() string {
	return fmt.Sprintf("%s:\n%.4000s", r.request, r.Body[max(0, strings.Index(r.Body, "<main")):])
}

// WantStatus stops the test unless the response has the given status code.
func (r Response) WantStatus(code int) Response {
	r.t.Helper()
	if r.StatusCode != code {
		r.t.Fatalf("want status %d from %v", code, r)
	}
	return r
}

// WantHeader checks the values of a header, joined by commas.
func (r Response) WantHeader(name, want string) Response {
	r.t.Helper()
	if got := strings.Join(r.Header.Values(name), ", "); got != want {
		r.t.Errorf("%s: %s is %q, want %q", r.request, name, got, want)
	}
	return r
}

// WantText checks that the page shows each of the texts, outside its markup.
func (r Response) WantText(texts ...string) Response {
	r.t.Helper()
	for _, text := range texts {
		if !r.HasText(text) {
			r.t.Errorf("want %q in %s:\n%.4000s", text, r.request, r.Text())
		}
	}
	return r
}

// WantHTML checks that the body, including its markup, contains each of the texts.
func (r Response) WantHTML(texts ...string) Response {
	r.t.Helper()
	for _, text := range texts {
		if !Contains(r.Body, text) {
			r.t.Errorf("want %q in %v", text, r)
		}
	}
	return r
}

// WantInOrder checks that the body contains the literal parts in the given order.
func (r Response) WantInOrder(parts ...string) Response {
	r.t.Helper()
	rest, ok := r.Body, true
	for _, part := range parts {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			r.t.Errorf("want %q, after the parts before it, in %v", part, r)
			break
		}
	}
	return r
}

// WantNo checks that neither the markup nor the text of the page contains any of the texts. It
// searches only the markup for a text with a tag, and refuses texts that fail [CheckNotWording].
func (r Response) WantNo(texts ...string) Response {
	r.t.Helper()
	for _, text := range texts {
		if err := CheckNotWording(text); err != nil {
			r.t.Error(err)
		} else if Contains(r.Body, text) || !strings.Contains(text, "<") && r.HasText(text) {
			r.t.Errorf("want no %q in %v", text, r)
		}
	}
	return r
}

// Matches returns the unescaped first group of each match of pattern in the body. It stops the test
// if there is none.
func (r Response) Matches(pattern string) (groups []string) {
	r.t.Helper()
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(r.Body, -1) {
		groups = append(groups, html.UnescapeString(m[1]))
	}
	if len(groups) == 0 {
		r.t.Fatalf("want %s in %v", pattern, r)
	}
	return groups
}

// Field returns the value of the first form field with the given name.
func (r Response) Field(name string) string {
	r.t.Helper()
	return r.Matches(`name="` + regexp.QuoteMeta(name) + `" value="([^"]*)"`)[0]
}
