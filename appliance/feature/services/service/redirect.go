package service

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// browserSchemes are handled by a browser itself, so no app can register them.
var browserSchemes = strings.Fields("about blob chrome content data file filesystem ftp intent jar javascript vbscript view-source ws wss")

// loopbackURI splits a plain HTTP address on the user's own device into its host, port and the rest.
var loopbackURI = regexp.MustCompile(`^http://(127(?:\.\d{1,3}){3}|\[::1\]|localhost)(:\d{1,5})?([/?].*)?$`)

// isRedirectURI reports whether uri is an absolute address without a fragment (RFC 6749 §3.1.2), of a
// web server or with the private scheme of an app (RFC 8252 §7.1).
func isRedirectURI(uri string) bool {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`#\"<>*`, r) }
	u, err := url.Parse(uri)
	if err != nil || u.User != nil || len(uri) > circlestate.MaxRedirectURILen || strings.ContainsFunc(uri, isForbidden) {
		return false
	}
	if u.Scheme == "https" || u.Scheme == "http" {
		return u.Hostname() != ""
	}
	return u.Scheme != "" && u.Opaque == "" && !slices.Contains(browserSchemes, u.Scheme)
}

// isUnencrypted reports whether uri sends a code over the network in the clear. Only clients with a
// secret may do that (OpenID Connect Core §3.1.2.1).
func isUnencrypted(uri string) bool {
	return strings.HasPrefix(strings.ToLower(uri), "http:") && !loopbackURI.MatchString(uri)
}

// AllowsRedirectURI reports whether a login may return to uri.
func (s Service) AllowsRedirectURI(uri string) bool {
	return slices.ContainsFunc(s.RedirectURIs, func(registered string) bool { return s.matchesURI(registered, uri) })
}

// AllowsLogoutURI reports whether a logout may return to uri. If the service has no logout URIs, uri
// needs only the scheme, host and port of a redirect URI.
func (s Service) AllowsLogoutURI(uri string) bool {
	if len(s.LogoutURIs) > 0 {
		return slices.ContainsFunc(s.LogoutURIs, func(registered string) bool { return s.matchesURI(registered, uri) })
	}
	return isRedirectURI(uri) && slices.ContainsFunc(s.RedirectURIs, func(registered string) bool { return s.matchesURI(originOf(registered), originOf(uri)) })
}

// matchesURI reports whether uri equals a registered address. An app chooses its loopback port when it
// runs (RFC 8252 §7.3), so that port may differ for a public client, or if none is registered.
func (s Service) matchesURI(registered, uri string) bool {
	want, got := loopbackURI.FindStringSubmatch(registered), loopbackURI.FindStringSubmatch(uri)
	return uri == registered || want != nil && got != nil && want[1] == got[1] && want[3] == got[3] && (s.IsPublicClient || want[2] == "")
}

func originOf(uri string) string {
	u, err := url.Parse(uri)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}
