package service

import (
	"net/url"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

// An accepted redirect URI runs no script, and parameters that are appended to it arrive in the
// query.
func FuzzIsRedirectURI(f *testing.F) {
	for uri, want := range map[string]bool{
		"https://wiki.example/cb?a=b": true, "http://[::1]:3000/cb": true, "app.immich:///oauth-callback": true, "org.example.app:/cb": true,
		"JavaScript:/a": false, "data:/a": false, "wiki.example:8080/cb": false, "//wiki.example/": false,
		"": false, "/cb": false, "https:///cb": false, "javascript://a/": false, "https://a@b/": false, "https://a/#": false,
		"https://*.example/": false, "https://a/ b": false, "https://ä.example/": false, "https://a/" + strings.Repeat("x", 503): false,
	} {
		if f.Add(uri); isRedirectURI(uri) != want {
			f.Errorf("isRedirectURI(%q) = %t", uri, !want)
		}
	}
	f.Fuzz(func(t *testing.T, uri string) {
		u, err := url.Parse(uri + "?code=1")
		if isRedirectURI(uri) && (err != nil || u.Scheme == "" || u.Scheme == "javascript" || !strings.HasSuffix(u.RawQuery, "code=1")) {
			t.Errorf("%q was accepted", uri)
		}
	})
}

func TestService_AllowsOnlyRegisteredAddresses(t *testing.T) {
	var s Service
	s.RedirectURIs = []string{"https://wiki.example/cb", "http://127.0.0.1:4180/cb", "http://[::1]/cb", "org.example.app:/cb"}
	for _, tc := range []struct {
		uri                     string
		isPublic, login, logout bool
	}{
		{"https://wiki.example/cb", false, true, true},
		{"https://wiki.example", false, false, true},
		{"https://wiki.example:444/cb", true, false, false},
		{"https://wiki.example.evil.example/", true, false, false},
		{"https://wiki.example@evil.example/", true, false, false},
		{`https://wiki.example\.evil.example/`, true, false, false},
		{"http://wiki.example/cb", true, false, false},
		{"http://127.0.0.1:5000/cb", false, false, false},
		{"http://127.0.0.1:5000/cb", true, true, true},
		{"http://127.0.0.1:5000/other", true, false, true},
		{"http://127.0.0.1:1@evil.example/cb", true, false, false},
		{"http://localhost:4180/cb", true, false, false},
		{"http://[::1]:5000/cb", false, true, true},
		{"org.example.app:/bye", true, false, true},
		{"org.example.other:/cb", true, false, false},
	} {
		s.IsPublicClient = tc.isPublic
		if login, logout := s.AllowsRedirectURI(tc.uri), s.AllowsLogoutURI(tc.uri); login != tc.login || logout != tc.logout {
			t.Errorf("%+v: got login %t, logout %t", tc, login, logout)
		}
	}
	if s.LogoutURIs = []string{"https://home.example/"}; s.AllowsLogoutURI("https://wiki.example/") || !s.AllowsLogoutURI("https://home.example/") {
		t.Error("registered logout addresses do not replace the default")
	}
}

func TestChange_RefusesPlainHTTPForPublicClient(t *testing.T) {
	for uri, isAllowed := range map[string]bool{"http://wiki.example/": false, "HTTP://wiki.example/": false, "http://127.0.0.1.example/": false, "http://localhost:3000/": true} {
		s := &circlestate.Service{RedirectURIs: []string{uri}}
		if err := (Change{ClientType: ClientPublic}).applyLoginSettings(s); (err == nil) != isAllowed {
			t.Errorf("%s: %v", uri, err)
		}
	}
}
