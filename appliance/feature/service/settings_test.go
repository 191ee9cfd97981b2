package service

import (
	"net/url"
	"strings"
	"testing"
)

// An accepted redirect URI leads to a web server, and parameters that are appended to it arrive in
// the query.
func FuzzIsRedirectURI(f *testing.F) {
	for uri, want := range map[string]bool{
		"https://wiki.example/cb?a=b": true, "http://[::1]:3000/cb": true,
		"": false, "/cb": false, "https:///cb": false, "javascript://a/": false, "https://a@b/": false, "https://a/#": false,
		"https://*.example/": false, "https://a/ b": false, "https://ä.example/": false, "https://a/" + strings.Repeat("x", 503): false,
	} {
		if f.Add(uri); isRedirectURI(uri) != want {
			f.Errorf("isRedirectURI(%q) = %t", uri, !want)
		}
	}
	f.Fuzz(func(t *testing.T, uri string) {
		u, err := url.Parse(uri + "?code=1")
		if isRedirectURI(uri) && (err != nil || !strings.HasPrefix(u.Scheme, "http") || !strings.HasSuffix(u.RawQuery, "code=1")) {
			t.Errorf("%q was accepted", uri)
		}
	})
}
