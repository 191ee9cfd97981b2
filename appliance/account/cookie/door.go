package cookie

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
)

// Level is the level of formats from which on there can be sites, and plain names count no more on https.
const Level = 2

// MaxHeader is what a server for https has to take, in bytes: with less, a site could shut its visitors out of the
// pages by filling their browsers with cookies. Those keep 180 of 4 KiB.
const MaxHeader = 1 << 20

const (
	fat      = 512      // bytes of a cookie, more than any of ours has
	crowded  = 16 << 10 // bytes of all, from which on fat ones are removed
	maxSweep = 24 << 10 // bytes of their names in one answer
	year     = 365 * 24 * 60 * 60
)

type strictKey struct{}

// Door stands before all that reads cookies at the circle's own host names. All fields are needed.
type Door struct {
	// Own reports whether the Host of a request is one of those.
	Own func(hostport string) bool
	// Level is that of the circle.
	Level func() uint64
	// Crosses reports whether a token under the plain name cannot have been planted, although the circle is at Level.
	Crosses func(token string) bool
}

// Before gives next the cookies that count under their plain names, and no others of those names.
func (d Door) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && d.Own(r.Host) {
			r = d.translate(w, r)
		}
		next.ServeHTTP(w, r)
	})
}

func (d Door) translate(w http.ResponseWriter, r *http.Request) *http.Request {
	ctx, strict := r.Context(), d.Level() >= Level
	if strict {
		ctx = context.WithValue(ctx, strictKey{}, true)
	}
	in := r.Clone(ctx)
	in.Header.Del("Cookie")
	if Foreign(r) {
		return in
	}
	token, across := d.session(r, strict)
	pairs := others(r, !strict || across)
	if token != "" {
		pairs = append(pairs, Session+"="+token)
	}
	in.Header.Set("Cookie", strings.Join(pairs, "; "))
	if r.Method == http.MethodGet && !strings.HasPrefix(r.URL.Path, "/static/") { // which anybody may keep
		if across {
			carry(w, r, token, strict)
		}
		sweep(w, r)
		unplant(w, r)
	}
	return in
}

// session returns the token that counts. Across says that it has yet to get the name that it needs now.
func (d Door) session(r *http.Request, strict bool) (token string, across bool) {
	plain := only(r, Session)
	token, isTwin := strings.CutSuffix(only(r, boundSession), twin)
	switch {
	case token != "" && !isTwin:
		return token, false
	case token != "" && slices.ContainsFunc(r.CookiesNamed(Session), func(c *http.Cookie) bool { return c.Value == token }):
		return token, strict
	case plain != "" && (!strict || d.Crosses(plain)):
		return plain, true
	}
	return "", false
}

// others returns all cookies but the session as pairs, ours first. Marks are signed and open nothing, so plain ones always count.
func others(r *http.Request, plainToo bool) (pairs []string) {
	var rest []string
	for _, c := range r.Cookies() {
		switch name, isBound := strings.CutPrefix(c.Name, bound); {
		case name == Session || c.Name == boundSession:
		case isBound && kept(name):
			pairs = append(pairs, name+"="+c.Value)
		case !kept(name) || plainToo || strings.HasPrefix(name, Mark):
			rest = append(rest, c.Name+"="+c.Value)
		}
	}
	return append(pairs, rest...)
}

// carry gives a session, and the language beside it, their names for https.
func carry(w http.ResponseWriter, r *http.Request, token string, strict bool) {
	setBound(w, http.Cookie{Name: Session, Value: token, MaxAge: account.Session{}.MaxAge()}, !strict)
	if strict {
		http.SetCookie(w, &http.Cookie{Name: Session, Path: "/", MaxAge: -1, Secure: true})
	}
	if lang := only(r, i18n.Cookie); i18n.Named(lang) != nil && only(r, bound+i18n.Cookie) == "" {
		setBound(w, http.Cookie{Name: i18n.Cookie, Value: lang, MaxAge: year}, !strict)
	}
}

// sweep removes fat cookies that were set for the circle's name and all below it: each request would carry them.
func sweep(w http.ResponseWriter, r *http.Request) {
	if len(strings.Join(r.Header["Cookie"], "")) < crowded {
		return
	}
	host, _, _ := strings.Cut(r.Host, ":")
	_, above, _ := strings.Cut(host, ".") // at the name of a house
	left := maxSweep
	for _, c := range r.Cookies() {
		if len(c.Name)+len(c.Value) < fat || strings.HasPrefix(c.Name, bound) {
			continue
		}
		if left -= len(c.Name) + len(host) + 64; left < 0 {
			return
		}
		for _, domain := range []string{host, above} {
			if strings.Contains(domain, ".") {
				http.SetCookie(w, &http.Cookie{Name: c.Name, Domain: domain, Path: "/", MaxAge: -1, Secure: true})
			}
		}
	}
}
