package page

import (
	"net/http"
	"strings"

	"redhen/appliance/account"
)

// SessionCookie has the token of whoever is logged in.
const SessionCookie = "redhen_session"

const (
	markCookie = "redhen_known_"    // and the account: people share browsers
	markAge    = 400 * 24 * 60 * 60 // seconds; browsers keep none longer
)

// SetSession has a browser keep a session, and beyond its end the mark by which the guesses of
// others do not make it wait.
func SetSession(w http.ResponseWriter, r *http.Request, token string, s account.Session) {
	c := http.Cookie{Name: SessionCookie, Value: token, Path: "/", MaxAge: s.MaxAge(), HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: r.TLS != nil}
	http.SetCookie(w, &c)
	c.Name, c.Value, c.MaxAge = markCookie+string(s.Account), s.Mark, markAge
	http.SetCookie(w, &c)
}

// marks are what a browser shows of earlier log-ins.
func marks(r *http.Request) (list []string) {
	for _, c := range r.Cookies() {
		if c.Name == SessionCookie || strings.HasPrefix(c.Name, markCookie) {
			list = append(list, c.Value)
		}
	}
	return list
}
