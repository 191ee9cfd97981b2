// Package cookie keeps the cookies of the circle's pages from its sites. A site has a sub-name of the circle's
// public name, so browsers let it set cookies for the pages, and send the pages' cookies with what it asks of them.
//
// On https each cookie therefore has a name that begins with __Host-, which browsers take from that very host
// alone (RFC 6265bis §4.1.3.2). The pages know the plain names only: Set and Door translate.
package cookie

import (
	"net/http"
	"strings"

	"redhen/appliance/i18n"
)

// Plain names.
const (
	// Session has the token of whoever is logged in.
	Session = "redhen_session"
	// Mark, and an account, has what tells that they were logged in here.
	Mark = "redhen_known_"
	// Order is how somebody likes lists, Zone the browser's time zone.
	Order = "redhen_order"
	Zone  = "redhen_zone"
)

const (
	bound        = "__Host-"
	boundSession = bound + "redhen"
	// twin ends the value of a boundSession that counts only beside the same Session: a box of level 1 logs
	// somebody out by removing that alone.
	twin = "."
)

// kept reports whether a plain name is one that has another on https.
func kept(name string) bool {
	return name == Session || name == i18n.Cookie || name == Order || name == Zone || strings.HasPrefix(name, Mark)
}

// Set has a browser keep a cookie of a plain name, or remove it. On https that is one that no site can set, and
// while a box of level 1 may be in the circle also the plain one, which is all that it knows.
func Set(w http.ResponseWriter, r *http.Request, c http.Cookie) {
	c.HttpOnly, c.SameSite, c.Secure = true, http.SameSiteLaxMode, r.TLS != nil
	both := r.Context().Value(strictKey{}) == nil
	if !c.Secure || both || c.MaxAge < 0 {
		http.SetCookie(w, &c)
	}
	if c.Secure {
		setBound(w, c, both)
	}
}

func setBound(w http.ResponseWriter, c http.Cookie, both bool) {
	c.HttpOnly, c.SameSite, c.Secure, c.Path = true, http.SameSiteLaxMode, true, "/"
	if c.Name != Session {
		c.Name = bound + c.Name
	} else if c.Name = boundSession; both && c.Value != "" {
		c.Value += twin
	}
	http.SetCookie(w, &c)
}

// Foreign reports whether a browser says that a page of another origin has caused a request, other than by
// leading its visitor here. SameSite does not keep cookies from those that come from a sub-name.
func Foreign(r *http.Request) bool {
	from := r.Header.Get("Sec-Fetch-Site")
	if from != "same-site" && from != "cross-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}

// Token returns that of the session which a request shows. With two it is nobody's: one was planted.
func Token(r *http.Request) (string, bool) {
	token := only(r, Session)
	return token, token != "" && !Foreign(r)
}

// only returns the value of the one cookie of a name; empty for none, and for several.
func only(r *http.Request, name string) string {
	if all := r.CookiesNamed(name); len(all) == 1 {
		return all[0].Value
	}
	return ""
}
