package cookie

import (
	"net/http/httptest"
	"slices"
	"testing"
)

// Rule: where a browser shows two sessions, what a sub-name can have set is removed, and the host's own is not.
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
