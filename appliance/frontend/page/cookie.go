package page

import (
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
)

// SessionCookie has the token of whoever is logged in.
const SessionCookie = cookie.Session

const markAge = 400 * 24 * 60 * 60 // seconds; browsers keep none longer

// SetSession has a browser keep a session, and beyond its end the mark by which the guesses of
// others do not make it wait.
func SetSession(w http.ResponseWriter, r *http.Request, token string, s account.Session) {
	cookie.Set(w, r, http.Cookie{Name: SessionCookie, Value: token, Path: "/", MaxAge: s.MaxAge()})
	cookie.Set(w, r, http.Cookie{Name: cookie.Mark + string(s.Account), Value: s.Mark, Path: "/", MaxAge: markAge}) // people share browsers
}

// marks are what a browser shows of earlier log-ins.
func marks(r *http.Request) (list []string) {
	for _, c := range r.Cookies() {
		if c.Name == SessionCookie || strings.HasPrefix(c.Name, cookie.Mark) {
			list = append(list, c.Value)
		}
	}
	return list
}
