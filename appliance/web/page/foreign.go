package page

import "net/http"

// Foreign reports whether a browser says that a page of another origin has caused a request, other than by
// leading its visitor here. SameSite does not keep cookies from those: the circle's sites have sub-names of its own.
func Foreign(r *http.Request) bool {
	from := r.Header.Get("Sec-Fetch-Site")
	if from != "same-site" && from != "cross-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}

// Token returns that of the session which a request shows. With two it is nobody's: one was planted.
func Token(r *http.Request) (string, bool) {
	all := r.CookiesNamed(SessionCookie)
	if len(all) != 1 || Foreign(r) {
		return "", false
	}
	return all[0].Value, true
}
