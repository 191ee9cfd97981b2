package cookie

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
)

// StrictLevel is the level of formats from which on there can be sites, and plain names count no more on https.
const StrictLevel = 2

// MaxHeaderBytes is what a server for https has to take, in bytes: with less, a site could shut its visitors out of the
// pages by filling their browsers with cookies. Those keep 180 of 4 KiB.
const MaxHeaderBytes = 1 << 20

const (
	oversizedCookieBytes  = 512      // bytes of a cookie, more than any of ours has
	cleanupThresholdBytes = 16 << 10 // bytes of all, from which on fat ones are removed
	maxRemovalBytes       = 24 << 10 // bytes of their names in one answer
	secondsPerYear        = 365 * 24 * 60 * 60
)

type strictModeKey struct{}

// Filter stands before all that reads cookies at the circle's own host names. All fields are needed.
type Filter struct {
	// IsOwnHost reports whether the Host of a request is one of those.
	IsOwnHost func(hostport string) bool
	// CircleLevel is that of the circle.
	CircleLevel func() uint64
	// TrustsPlainToken reports whether a token under the plain name cannot have been planted, although the circle is at Level.
	TrustsPlainToken func(token string) bool
}

// Middleware gives next the cookies that count under their plain names, and no others of those names.
func (d Filter) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && d.IsOwnHost(r.Host) {
			r = d.rewriteRequest(w, r)
		}
		next.ServeHTTP(w, r)
	})
}

func (d Filter) rewriteRequest(w http.ResponseWriter, r *http.Request) *http.Request {
	ctx, strict := r.Context(), d.CircleLevel() >= StrictLevel
	if strict {
		ctx = context.WithValue(ctx, strictModeKey{}, true)
	}
	filtered := r.Clone(ctx)
	filtered.Header.Del("Cookie")
	if IsCrossOrigin(r) {
		return filtered
	}
	token, needsMigration := d.trustedSessionToken(r, strict)
	pairs := nonSessionCookies(r, !strict || needsMigration)
	if token != "" {
		pairs = append(pairs, SessionName+"="+token)
	}
	filtered.Header.Set("Cookie", strings.Join(pairs, "; "))
	if r.Method == http.MethodGet && !strings.HasPrefix(r.URL.Path, "/static/") { // which anybody may keep
		if needsMigration {
			migrateToHostPrefix(w, r, token, strict)
		}
		removeOversizedCookies(w, r)
		removeInjectedCookies(w, r)
	}
	return filtered
}

// trustedSessionToken returns the token that counts. Across says that it has yet to get the name that it needs now.
func (d Filter) trustedSessionToken(r *http.Request, strict bool) (token string, needsMigration bool) {
	plain := singleCookieValue(r, SessionName)
	token, isPaired := strings.CutSuffix(singleCookieValue(r, hostSessionName), pairedSuffix)
	switch {
	case token != "" && !isPaired:
		return token, false
	case token != "" && slices.ContainsFunc(r.CookiesNamed(SessionName), func(c *http.Cookie) bool { return c.Value == token }):
		return token, strict
	case plain != "" && (!strict || d.TrustsPlainToken(plain)):
		return plain, true
	}
	return "", false
}

// nonSessionCookies returns all cookies but the session as pairs, ours first. Marks are signed and open nothing, so plain ones always count.
func nonSessionCookies(r *http.Request, trustPlain bool) (pairs []string) {
	var rest []string
	for _, c := range r.Cookies() {
		switch name, hasHostPrefix := strings.CutPrefix(c.Name, hostPrefix); {
		case name == SessionName || c.Name == hostSessionName:
		case hasHostPrefix && isProtectedName(name):
			pairs = append(pairs, name+"="+c.Value)
		case !isProtectedName(name) || trustPlain || strings.HasPrefix(name, KnownBrowserPrefix):
			rest = append(rest, c.Name+"="+c.Value)
		}
	}
	return append(pairs, rest...)
}

// migrateToHostPrefix gives a session, and the language beside it, their names for https.
func migrateToHostPrefix(w http.ResponseWriter, r *http.Request, token string, strict bool) {
	setHostPrefixed(w, http.Cookie{Name: SessionName, Value: token, MaxAge: account.Session{}.MaxAge()}, !strict)
	if strict {
		http.SetCookie(w, &http.Cookie{Name: SessionName, Path: "/", MaxAge: -1, Secure: true})
	}
	if lang := singleCookieValue(r, i18n.LanguageCookie); i18n.ForLanguage(lang) != nil && singleCookieValue(r, hostPrefix+i18n.LanguageCookie) == "" {
		setHostPrefixed(w, http.Cookie{Name: i18n.LanguageCookie, Value: lang, MaxAge: secondsPerYear}, !strict)
	}
}

// removeOversizedCookies removes fat cookies that were set for the circle's name and all below it: each request would carry them.
func removeOversizedCookies(w http.ResponseWriter, r *http.Request) {
	if len(strings.Join(r.Header["Cookie"], "")) < cleanupThresholdBytes {
		return
	}
	host, _, _ := strings.Cut(r.Host, ":")
	_, parentDomain, _ := strings.Cut(host, ".") // at the name of a house
	budget := maxRemovalBytes
	for _, c := range r.Cookies() {
		if len(c.Name)+len(c.Value) < oversizedCookieBytes || strings.HasPrefix(c.Name, hostPrefix) {
			continue
		}
		if budget -= len(c.Name) + len(host) + 64; budget < 0 {
			return
		}
		for _, domain := range []string{host, parentDomain} {
			if strings.Contains(domain, ".") {
				http.SetCookie(w, &http.Cookie{Name: c.Name, Domain: domain, Path: "/", MaxAge: -1, Secure: true})
			}
		}
	}
}
