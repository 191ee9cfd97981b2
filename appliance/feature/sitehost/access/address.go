package access

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/page"
)

// SitePathPrefix precedes the site name in the URL path of a hosted website, as in /~NAME/, when
// the website is served at one of the circle's own host names.
const SitePathPrefix = "/~"

// The URL of a hosted site can carry a credential in a path segment of the form /=CREDENTIAL/,
// between the root of the site and the file path. The credential is a ticket (a signed token that
// identifies a user to the site), the key of a share link, or one of these values.
const (
	credentialIdentifyVisitor = ""      // asks the box to tell the site which user is visiting
	credentialDraft           = "draft" // requests that the visitor be identified to view the unpublished draft; also prefixes a token for the draft
	credentialLoginHostPrefix = "@"     // requests that the visitor be identified by logging in at the public host name that follows
	credentialFrameSuffix     = "~"     // appended to the visitor's token if the page is in a frame
)

// parsedPath is the parsed part of a URL path that follows the name of a site.
type parsedPath struct {
	hasCredential bool
	credential    string
	path          string // unescaped, with a leading slash
	rawPath       string // the path as it was sent, without the leading slash
}

// cutSiteName removes the prefix and the site name from an escaped path. The rest is empty or
// starts with a slash.
func cutSiteName(path string) (name, rest string, ok bool) {
	for _, prefix := range []string{SitePathPrefix, "/%7E", "/%7e"} {
		if after, ok := strings.CutPrefix(path, prefix); ok {
			name, _, _ = strings.Cut(after, "/")
			return strings.ToLower(name), after[len(name):], true
		}
	}
	return "", "", false
}

// parseSitePath parses an escaped path that is relative to the root of a site. It reports false for
// a path that no browser would request.
func parseSitePath(rest string) (a parsedPath, ok bool) {
	a.rawPath = strings.TrimPrefix(rest, "/")
	first, after, _ := strings.Cut(a.rawPath, "/")
	first, _ = url.PathUnescape(first) // an invalid escape is rejected below
	if credential, found := strings.CutPrefix(first, "="); found {
		a.hasCredential, a.credential, a.rawPath = true, credential, after
	}
	a.rawPath = strings.TrimLeft(a.rawPath, "/") // a leading "//" would turn a redirect to this path into one to another host
	path, err := url.PathUnescape("/" + a.rawPath)
	a.path = path
	segments := strings.Split(path, "/")
	return a, err == nil && !strings.ContainsAny(path, "\\\x00") && !slices.Contains(segments, "..") && !slices.Contains(segments, ".") && !strings.HasPrefix(path, "/=")
}

// credentialSegment returns the path segment for a credential, with a trailing slash.
func credentialSegment(credential string) string { return "=" + credential + "/" }

// urlBelow returns the requested path and query, appended to another base URL.
func (sr *siteRequest) urlBelow(base string) string {
	if sr.r.URL.RawQuery != "" {
		return base + sr.rawPath + "?" + sr.r.URL.RawQuery
	}
	return base + sr.rawPath
}

// SitePath returns the URL path of the hosted site with the given name, for use in a link or button
// on any page of the circle's web UI. At that path, the site recognizes a user who is logged in to
// the web UI.
func SitePath(name string) string { return SitePathPrefix + name + "/" }

// IdentifyVisitorPath returns a URL path that opens the named site and tells the site which user is
// visiting. With the path from SitePath, a public site does not learn that.
func IdentifyVisitorPath(name string) string {
	return SitePath(name) + credentialSegment(credentialIdentifyVisitor)
}

// DraftPath returns the URL path at which the editors of the named site view its unpublished draft.
// The draft is always served in a content security policy sandbox, even if the site has its own
// host name.
func DraftPath(name string) string { return SitePath(name) + credentialSegment(credentialDraft) }

// SiteURL is a URL at which a site can be opened.
type SiteURL struct {
	// URL ends with a slash.
	URL string
	// HasOwnHost means that the URL uses the site's own host name, which works from anywhere. Other
	// URLs work from the network that the request came from, and serve the site in a content
	// security policy sandbox. See appliance/feature/sitehost/site/DESIGN.md for what a site cannot do in
	// the sandbox.
	HasOwnHost bool
}

// WithLinkKey returns the URL with the key of the site's share link. If key is empty, it returns
// the plain URL.
func (u SiteURL) WithLinkKey(key string) string {
	if key == "" {
		return u.URL
	}
	return u.URL + credentialSegment(key)
}

// SiteURLs returns the URLs at which the site s can be opened, for display to the client that sent
// r to the circle's web UI. There is at least one URL, and the best comes first.
//
// localBases are base URLs at which others in the house reach this box, such as
// "http://mill.local". If r came over plain HTTP, the URLs with these bases are listed before the
// URL with the origin of r.
func (g *Gate) SiteURLs(r *http.Request, s site.Site, localBases ...string) (list []SiteURL) {
	for _, host := range g.cfg.SiteHosts(s) {
		list = append(list, SiteURL{URL: g.httpsOrigin(host, r) + "/", HasOwnHost: true})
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

// httpsOrigin returns the HTTPS origin of a public host name. It uses the port of the request if
// the request came over HTTPS and names a port.
func (g *Gate) httpsOrigin(host string, r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil && r.TLS != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return g.cfg.OriginForHost(host)
}

func (sr *siteRequest) host() string { return page.NormalizeHost(sr.r.Host) }
