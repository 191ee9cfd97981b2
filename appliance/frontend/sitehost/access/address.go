package access

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
)

// SitePathPrefix begins the paths of sites at the circle's own host names.
const SitePathPrefix = "/~"

// A pass stands between the top of a site and the path, as /=PASS/. It is a ticket, the key of a link, or one of these.
const (
	credentialIdentify        = ""      // find out who I am
	credentialDraft           = "draft" // the same, for the draft; and what stands before a ticket for the draft
	credentialLoginHostPrefix = "@"     // the same, at the public name that follows
	credentialFrameSuffix     = "~"     // after a ticket: the page is in a frame
)

// parsedPath is what follows the name of a site.
type parsedPath struct {
	hasCredential bool
	credential    string
	path          string // unescaped, with a slash in front
	rawPath       string // path as it was sent, without that slash
}

// cutSiteName takes the name of a site off an escaped path. The rest is empty, or begins with a slash.
func cutSiteName(path string) (name, rest string, ok bool) {
	for _, prefix := range []string{SitePathPrefix, "/%7E", "/%7e"} {
		if after, ok := strings.CutPrefix(path, prefix); ok {
			name, _, _ = strings.Cut(after, "/")
			return strings.ToLower(name), after[len(name):], true
		}
	}
	return "", "", false
}

// parseSitePath reads an escaped path from the top of a site. False: no browser asks for such a one.
func parseSitePath(rest string) (a parsedPath, ok bool) {
	a.rawPath = strings.TrimPrefix(rest, "/")
	first, after, _ := strings.Cut(a.rawPath, "/")
	first, _ = url.PathUnescape(first) // else the path is refused below
	if credential, found := strings.CutPrefix(first, "="); found {
		a.hasCredential, a.credential, a.rawPath = true, credential, after
	}
	a.rawPath = strings.TrimLeft(a.rawPath, "/") // two slashes would lead to another host
	path, err := url.PathUnescape("/" + a.rawPath)
	a.path = path
	segments := strings.Split(path, "/")
	return a, err == nil && !strings.ContainsAny(path, "\\\x00") && !slices.Contains(segments, "..") && !slices.Contains(segments, ".") && !strings.HasPrefix(path, "/=")
}

func credentialSegment(credential string) string { return "=" + credential + "/" }

// urlBelow returns what was asked for, with its query, below another top.
func (k *siteRequest) urlBelow(base string) string {
	if k.r.URL.RawQuery != "" {
		return base + k.rawPath + "?" + k.r.URL.RawQuery
	}
	return base + k.rawPath
}

// SitePath is where a site opens from any of the circle's pages: what a button leads to. Whoever is logged in is known there.
func SitePath(name string) string { return SitePathPrefix + name + "/" }

// IdentifyPath is Path, and a site for everybody learns who visits, too.
func IdentifyPath(name string) string { return SitePath(name) + credentialSegment(credentialIdentify) }

// DraftPath is where its makers look at the draft. That is in the sandbox, also where the site has a host name.
func DraftPath(name string) string { return SitePath(name) + credentialSegment(credentialDraft) }

// SiteURL is one at which a site opens.
type SiteURL struct {
	// URL ends with a slash.
	URL string
	// HasOwnHost says that it is a host name of the site's own, which opens everywhere. Others open where the request came
	// from, in the sandbox; see appliance/feature/site/DESIGN.md for what a site cannot do there.
	HasOwnHost bool
}

// WithLinkKey returns the address with the key of the site's link; for an empty key the address itself.
func (a SiteURL) WithLinkKey(key string) string {
	if key == "" {
		return a.URL
	}
	return a.URL + credentialSegment(key)
}

// SiteURLs returns those of a site for whoever has asked for one of the circle's pages, the best first, and at least one. Near are starts of
// addresses at which others in the house reach this box, such as "http://mill.local"; they come before the request's own.
func (g *Gate) SiteURLs(r *http.Request, s site.Site, localBases ...string) (list []SiteURL) {
	for _, host := range g.cfg.SiteHosts(s) {
		list = append(list, SiteURL{URL: httpsOrigin(host, r) + "/", HasOwnHost: true})
	}
	if r.TLS == nil {
		localBases = append(slices.Clone(localBases), requestOrigin(r))
	} else if len(list) == 0 {
		localBases = append([]string{requestOrigin(r)}, localBases...)
	}
	for _, base := range localBases {
		if a := (SiteURL{URL: base + SitePath(s.Name)}); base != "" && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

// httpsOrigin is the start of addresses at a public name, at the port of the request if that came by https.
func httpsOrigin(host string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil && r.TLS != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "https://" + host
}

func (k *siteRequest) host() string { return page.NormalizeHost(k.r.Host) }
