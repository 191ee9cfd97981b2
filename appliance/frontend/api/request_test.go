package api

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

type sampleFilter struct {
	Text string `json:"text"`
}

type sampleRequest struct {
	UserRequest
	Owner  string       `json:"-" path:"owner"`
	Item   string       `json:"-" path:"item"`
	Limit  int          `json:"-" query:"limit"`
	IsFast bool         `json:"-" query:"fast"`
	IsLost bool         `json:"-" query:"lost,true"`
	Houses []string     `json:"-" query:"house"`
	Filter sampleFilter `json:"-" query:"filter"`
	Label  string       `json:"label"`
}

var sampleOp = Declaration{Route: "PUT /v1/owners/{owner}/items/{item}", Aliases: []string{"PUT /v1/old/{owner}/{item}"}}

// readSample returns the request that a box reads, and whether it reaches the operation at all.
func readSample(r *http.Request) (in sampleRequest, isRouted bool) {
	mux := http.NewServeMux()
	mux.HandleFunc(sampleOp.Aliases[0], func(_ http.ResponseWriter, r *http.Request) {
		isRouted = json.NewDecoder(r.Body).Decode(&in) == nil
		ReadParameters(r, &in)
	})
	mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(r.Method, r.URL.RequestURI(), r.Body))
	return in, isRouted
}

func TestNewHTTPRequest_SendsTheAliasAndOmitsZeroParameters(t *testing.T) {
	for want, in := range map[string]sampleRequest{
		"/v1/old/ada/1": {Owner: "ada", Item: "1"},
		"/v1/old/a%2Fb/%2E%2E?as=bert&fast=1&house=Oak&house=Mill+Lane&limit=-3&lost=true": {
			UserRequest: UserRequest{As: "bert"}, Owner: "a/b", Item: "..", Limit: -3, IsFast: true, IsLost: true, Houses: []string{"Oak", "Mill Lane"},
		},
	} {
		if r, _, err := newHTTPRequest(t.Context(), sampleOp, in); err != nil || r.URL.RequestURI() != want {
			t.Errorf("got %v, %v; want %s", r, err, want)
		}
	}
}

func TestNewHTTPRequest_SendsAnUploadUntilItIsReleased(t *testing.T) {
	in := struct {
		Path string `json:"-" path:"path"`
		Upload
	}{"a b/c?.txt", Upload{strings.NewReader("hen"), 3}}
	r, release, err := newHTTPRequest(t.Context(), Declaration{Route: "PUT /v1/files/{path...}"}, in)
	if err != nil || r.URL.RequestURI() != "/v1/files/a%20b/c%3F.txt" || r.ContentLength != 3 {
		t.Fatalf("got %v, %v", r, err)
	}
	first := make([]byte, 1)
	r.Body.Read(first)
	release()
	if rest, err := io.ReadAll(r.Body); string(first) != "h" || len(rest) > 0 || err == nil {
		t.Errorf("read %q, and after the release %q, %v", first, rest, err)
	}
}

func TestReadParameters_LeavesUnreadableValuesZero(t *testing.T) {
	r := httptest.NewRequest("PUT", `/v1/old/ada/1?limit=many&fast=yes&filter={"text":1}`, strings.NewReader(`{"Owner":"bert","As":"bert"}`))
	got, _ := readSample(r)
	if diff := cmp.Diff(sampleRequest{Owner: "ada", Item: "1"}, got); diff != "" {
		t.Error(diff)
	}
}

// A box reads what the client was given. In particular, no name can turn a request into one for
// another route, as ".." would if it were cleaned out of the path.
func FuzzRequest_RoundTrip(f *testing.F) {
	for _, text := range []string{"ada", "", ".", "..", "/", "a/../b", "{item}", "%2F", "a?b=c&d#e", "Zoë Müller", "a+b;c", "\x00\r\n"} {
		f.Add(text, "1", text, 7, true)
		f.Add("ada", text, text, -1, false)
	}
	f.Fuzz(func(t *testing.T, owner, item, text string, limit int, flag bool) {
		if !utf8.ValidString(text) {
			t.Skip("JSON cannot carry the text")
		}
		want := sampleRequest{UserRequest{text}, owner, item, limit, flag, !flag, []string{text, owner}, sampleFilter{text}, text}
		r, _, err := newHTTPRequest(t.Context(), sampleOp, want)
		if isNameless := strings.TrimPrefix(owner, "/") == "" || strings.TrimPrefix(item, "/") == ""; (err != nil) != isNameless {
			t.Fatalf("the error for %q and %q is %v", owner, item, err)
		} else if isNameless {
			return
		}
		if got, isRouted := readSample(r); !isRouted || !cmp.Equal(want, got) {
			t.Errorf("%s (routed: %v): %s", r.URL, isRouted, cmp.Diff(want, got))
		}
	})
}
