package cookie

import (
	"net/http/httptest"
	"slices"
	"testing"
)

// TestRemoveInjectedCookies_KeepsHostCookie checks that, when a browser sends two session cookies,
// the response removes those that a subdomain could have set and leaves the host's own.
func TestRemoveInjectedCookies_KeepsHostCookie(t *testing.T) {
	for sent, want := range map[string][]string{
		"__Host-redhen=own":                        nil,
		"__Host-redhen=planted; __Host-redhen=own": {"hens.test /", "hens.test /files", "hens.test /files/", "hens.test /files/mia"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "https://hens.test/files/mia", nil)
		r.Header.Set("Cookie", sent)
		removeInjectedCookies(w, r)
		var got []string
		for _, c := range w.Result().Cookies() {
			got = append(got, c.Domain+" "+c.Path)
		}
		if got = slices.Compact(got); !slices.Equal(got, want) {
			t.Errorf("%s: removed at %q, want %q", sent, got, want)
		}
	}
}
