package cookie

import (
	"net/http"
	"slices"
	"strings"
)

// unplant is for browsers that take a "__Host-" cookie from a sub-name, as those on libsoup 3.2 do. Two sessions show
// that a site has planted one. All of ours that were set for a domain are removed, and the next request has the person's own.
func unplant(w http.ResponseWriter, r *http.Request) {
	if len(r.CookiesNamed(boundSession)) < 2 {
		return
	}
	host, _, _ := strings.Cut(r.Host, ":")
	_, above, _ := strings.Cut(host, ".") // at the name of a house
	names := []string{""}                 // a cookie without a name is sent as its value, which may look like one of ours
	for _, c := range r.Cookies() {
		if strings.HasPrefix(c.Name, boundSession) && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	left := maxSweep
	for _, path := range pathsOf(r.URL.EscapedPath()) {
		for _, name := range names {
			for _, domain := range []string{host, above} {
				line := name + strings.TrimPrefix((&http.Cookie{Name: "n", Value: "gone", Domain: domain, Path: path, MaxAge: -1, Secure: true}).String(), "n")
				if left -= len(line); left > 0 && strings.Contains(domain, ".") && strings.Contains(line, "; Domain=") {
					w.Header().Add("Set-Cookie", line)
				}
			}
		}
		if left <= 0 {
			return
		}
	}
}

// pathsOf returns all paths of cookies that are sent for one (RFC 6265 §5.1.4), the shortest first.
func pathsOf(path string) (list []string) {
	for end := 1; end <= len(path); end++ {
		if end == len(path) || path[end] == '/' || path[end-1] == '/' {
			list = append(list, path[:end])
		}
	}
	return list
}
