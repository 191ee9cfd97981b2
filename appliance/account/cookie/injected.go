package cookie

import (
	"net/http"
	"slices"
	"strings"
)

// removeInjectedCookies is for browsers that take a "__Host-" cookie from a sub-name, as those on libsoup 3.2 do. Two sessions show
// that a site has planted one. All of ours that were set for a domain are removed, and the next request has the person's own.
func removeInjectedCookies(w http.ResponseWriter, r *http.Request) {
	if len(r.CookiesNamed(hostSessionName)) < 2 {
		return
	}
	host, _, _ := strings.Cut(r.Host, ":")
	_, parentDomain, _ := strings.Cut(host, ".") // at the name of a house
	names := []string{""}                        // a cookie without a name is sent as its value, which may look like one of ours
	for _, c := range r.Cookies() {
		if strings.HasPrefix(c.Name, hostSessionName) && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	budget := maxRemovalBytes
	for _, path := range matchingCookiePaths(r.URL.EscapedPath()) {
		for _, name := range names {
			for _, domain := range []string{host, parentDomain} {
				line := name + strings.TrimPrefix((&http.Cookie{Name: "n", Value: "gone", Domain: domain, Path: path, MaxAge: -1, Secure: true}).String(), "n")
				if budget -= len(line); budget > 0 && strings.Contains(domain, ".") && strings.Contains(line, "; Domain=") {
					w.Header().Add("Set-Cookie", line)
				}
			}
		}
		if budget <= 0 {
			return
		}
	}
}

// matchingCookiePaths returns all paths of cookies that are sent for one (RFC 6265 §5.1.4), the shortest first.
func matchingCookiePaths(path string) (list []string) {
	for end := 1; end <= len(path); end++ {
		if end == len(path) || path[end] == '/' || path[end-1] == '/' {
			list = append(list, path[:end])
		}
	}
	return list
}
