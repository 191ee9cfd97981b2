package page

import (
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
)

// SessionCookie is the name of the cookie that holds the session token of the logged-in user.
const SessionCookie = cookie.SessionName

const knownBrowserCookieMaxAge = 400 * 24 * 60 * 60 // seconds; browsers keep no cookie longer

// SetSessionCookies sets the session cookie. It also sets a known-browser cookie that outlasts the
// session. That cookie exempts the browser from the login delays caused by other people's password
// guesses.
func SetSessionCookies(w http.ResponseWriter, r *http.Request, token string, s account.Session) {
	cookie.Set(w, r, http.Cookie{Name: SessionCookie, Value: token, Path: "/", MaxAge: s.MaxAge()})
	cookie.Set(w, r, http.Cookie{Name: cookie.KnownBrowserPrefix + string(s.Account), Value: s.KnownBrowserToken, Path: "/", MaxAge: knownBrowserCookieMaxAge}) // one per account, because users share browsers
}

// priorLoginProofs returns the cookie values that prove earlier logins from this browser.
func priorLoginProofs(r *http.Request) (list []string) {
	for _, c := range r.Cookies() {
		if c.Name == SessionCookie || strings.HasPrefix(c.Name, cookie.KnownBrowserPrefix) {
			list = append(list, c.Value)
		}
	}
	return list
}
