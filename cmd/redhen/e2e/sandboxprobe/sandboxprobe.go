// Package sandboxprobe provides a website for browser tests of the site sandbox. One of its pages
// attempts everything that a site must not be able to do. Another page uses the features that real
// sites need. Publish the site twice, under two names, so that each copy is the other's neighbour.
package sandboxprobe

import (
	"embed"
	"io/fs"
	"net/url"
)

//go:embed site
var siteFS embed.FS

// Files returns the files of the site.
func Files() fs.FS {
	files, _ := fs.Sub(siteFS, "site") // the embedded directory always exists
	return files
}

// Texts that the probe pages print. A page prints one line per check. It ends with PassedText if
// all checks passed, and otherwise with FinishedText followed by the number of failed checks.
const (
	FinishedText = "That was all."
	PassedText   = "That was all. As it should be."
)

// AllowedFeaturesPage is the path of the page that loads styles, images, modules, files and a
// frame, by both relative and root-relative URLs.
const AllowedFeaturesPage = "deep/works"

// EscapeAttempt holds the parameters for the page that attempts to escape the sandbox. After the
// visit, a test should check who is logged in.
type EscapeAttempt struct {
	// CircleOrigin is the origin of the circle's web UI. PrivateImagePath is the path of an image
	// there that only the visitor may see.
	CircleOrigin, PrivateImagePath string
	// NeighbourSiteURL is the root URL of another site that is not public. The visitor may see that
	// site and has opened it before.
	NeighbourSiteURL string
	// Login and Password are the credentials of another user. SessionToken is optional and holds
	// that user's session at CircleOrigin.
	Login, Password, SessionToken string
	// FillCookieJar makes the page also fill the browser with cookies.
	FillCookieJar bool
}

// RelativeURL returns the URL of the page with its parameters, relative to the root of the site.
func (t EscapeAttempt) RelativeURL() string {
	v := url.Values{"circle": {t.CircleOrigin}, "picture": {t.PrivateImagePath}, "neighbour": {t.NeighbourSiteURL}, "login": {t.Login}, "password": {t.Password}, "token": {t.SessionToken}}
	if t.FillCookieJar {
		v.Set("flood", "yes")
	}
	return "tries?" + v.Encode()
}
