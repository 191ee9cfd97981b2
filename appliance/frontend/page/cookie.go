package page

import (
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
)

// SessionCookie has the token of whoever is logged in.
const SessionCookie = cookie.SessionName

const knownBrowserCookieMaxAge = 400 * 24 * 60 * 60 // seconds; browsers keep none longer

// SetSessionCookies has a browser keep a session, and beyond its end the mark by which the guesses of
// others do not make it wait.
func SetSessionCookies(w http.ResponseWriter, r *http.Request, token string, s account.Session) {
	cookie.Set(w, r, http.Cookie{Name: SessionCookie, Value: token, Path: "/", MaxAge: s.MaxAge()})
	cookie.Set(w, r, http.Cookie{Name: cookie.KnownBrowserPrefix + string(s.Account), Value: s.KnownBrowserToken, Path: "/", MaxAge: knownBrowserCookieMaxAge}) // people share browsers
}

// priorLoginProofs are what a browser shows of earlier log-ins.
func priorLoginProofs(r *http.Request) (list []string) {
	for _, c := range r.Cookies() {
		if c.Name == SessionCookie || strings.HasPrefix(c.Name, cookie.KnownBrowserPrefix) {
			list = append(list, c.Value)
		}
	}
	return list
}
