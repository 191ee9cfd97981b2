package pagetest

import (
	"fmt"
	"html"
	"net/http"
	"testing"

	"redhen/appliance/i18n"
)

// errorCounter counts errors instead of failing the test.
type errorCounter struct {
	testing.TB
	count int
}

func (c *errorCounter) Error(...any)          { c.count++ }
func (c *errorCounter) Errorf(string, ...any) { c.count++ }

func TestChecks_FindMessagesByKey(t *testing.T) {
	say := func(key string, pairs ...any) string {
		return html.EscapeString(i18n.English().Translate(key, pairs...))
	}
	body := fmt.Sprintf(`<p title="%s">%s<p>%s<p>&lt;b&gt;`, say("files.by"), say("files.none", "q", "R&B"), say("files.leftover", "n", 1))
	for _, tc := range []struct {
		text             string
		html, shown, not bool // whether WantHTML, WantText and WantNo pass
	}{
		{"@files.none", true, true, false},
		{"@files.none|q=R&B", true, true, false},
		{"@files.none|q=jazz", false, false, true},
		{"@de:files.none", false, false, true},
		{"@files.leftover", true, true, false},
		{"@files.leftover|n=2", false, false, true},
		{"@files.found~“", true, true, false},
		{"@files.by", true, false, false},
		{"<b>", false, true, true},
		{"R&B", false, true, false},
		{say("files.empty"), false, false, false},
		{Verbatim(say("files.empty")), false, false, true},
	} {
		passes := func(check func(Response, ...string) Response) bool {
			c := &errorCounter{TB: t}
			check(Response{t: c, Body: body}, tc.text)
			return c.count == 0
		}
		if h, s, n := passes(Response.WantHTML), passes(Response.WantText), passes(Response.WantNo); h != tc.html || s != tc.shown || n != tc.not {
			t.Errorf("got %v, %v, %v; want %+v", h, s, n, tc)
		}
	}
	for _, unknown := range []string{"@files.nothing", "@xx:files.none", "@files.none|query=a", "@files.none~xyzzy"} {
		if _, err := messagePattern(unknown); err == nil {
			t.Errorf("%s is accepted", unknown)
		}
	}
}

func TestResponse_FindsElementsByRole(t *testing.T) {
	b := NewBrowser(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.ParseForm()
		fmt.Fprintf(w, `<p role="alert">%s</p><a href="?a=1">Go on</a><a href="?b=2" aria-label="Go"></a>
			<form action="x"><input type="hidden" name="h" value="1"><button name="do" value="n">No</button><button name="do" value="y">Yes</button></form>`, r.Form.Encode())
	}), "box.example")
	p := b.Get("/dir/").Click("Go").WantText("b=2").Submit("Yes", "typed", "2")
	if got := p.Find("alert", "").Text(); got != "do=y&h=1&typed=2" || p.FinalPath != "/dir/x" || p.Has("button", "Go") {
		t.Errorf("got %q from %v", got, p)
	}
}
