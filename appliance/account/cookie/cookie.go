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
	// SessionName has the token of whoever is logged in.
	SessionName = "redhen_session"
	// Mark, and an account, has what tells that they were logged in here.
	KnownBrowserPrefix = "redhen_known_"
	// SortOrderName is how somebody likes lists, Zone the browser's time zone.
	SortOrderName = "redhen_order"
	TimeZoneName  = "redhen_zone"
)

const (
	hostPrefix      = "__Host-"
	hostSessionName = hostPrefix + "redhen"
	// pairedSuffix ends the value of a hostSessionName that counts only beside the same Session: a box of level 1 logs
	// somebody out by removing that alone.
	pairedSuffix = "."
)

// isProtectedName reports whether a plain name is one that has another on https.
func isProtectedName(name string) bool {
	return name == SessionName || name == i18n.LanguageCookie || name == SortOrderName || name == TimeZoneName || strings.HasPrefix(name, KnownBrowserPrefix)
}

// Set has a browser keep a cookie of a plain name, or remove it. On https that is one that no site can set, and
// while a box of level 1 may be in the circle also the plain one, which is all that it knows.
func Set(w http.ResponseWriter, r *http.Request, c http.Cookie) {
	c.HttpOnly, c.SameSite, c.Secure = true, http.SameSiteLaxMode, r.TLS != nil
	alsoPlain := r.Context().Value(strictModeKey{}) == nil
	if !c.Secure || alsoPlain || c.MaxAge < 0 {
		http.SetCookie(w, &c)
	}
	if c.Secure {
		setHostPrefixed(w, c, alsoPlain)
	}
}

func setHostPrefixed(w http.ResponseWriter, c http.Cookie, alsoPlain bool) {
	c.HttpOnly, c.SameSite, c.Secure, c.Path = true, http.SameSiteLaxMode, true, "/"
	if c.Name != SessionName {
		c.Name = hostPrefix + c.Name
	} else if c.Name = hostSessionName; alsoPlain && c.Value != "" {
		c.Value += pairedSuffix
	}
	http.SetCookie(w, &c)
}

// IsCrossOrigin reports whether a browser says that a page of another origin has caused a request, other than by
// leading its visitor here. SameSite does not keep cookies from those that come from a sub-name.
func IsCrossOrigin(r *http.Request) bool {
	fetchSite := r.Header.Get("Sec-Fetch-Site")
	if fetchSite != "same-site" && fetchSite != "cross-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}

// SessionToken returns that of the session which a request shows. With two it is nobody's: one was planted.
func SessionToken(r *http.Request) (string, bool) {
	token := singleCookieValue(r, SessionName)
	return token, token != "" && !IsCrossOrigin(r)
}

// singleCookieValue returns the value of the one cookie of a name; empty for none, and for several.
func singleCookieValue(r *http.Request, name string) string {
	if all := r.CookiesNamed(name); len(all) == 1 {
		return all[0].Value
	}
	return ""
}
