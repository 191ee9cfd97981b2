// Package sandboxprobe is a site for tests in browsers: one of its pages tries all that a site must not be able to do, another
// uses what real sites use. Publish it twice, under two names: each is the other's neighbour.
package sandboxprobe

import (
	"embed"
	"io/fs"
	"net/url"
)

//go:embed site
var siteFS embed.FS

// Files returns the site.
func Files() fs.FS {
	files, _ := fs.Sub(siteFS, "site") // it is there
	return files
}

// What the pages say. Each has a line for what it did, and ends with Done and then Fine or the number of those that went wrong.
const (
	FinishedText = "That was all."
	PassedText   = "That was all. As it should be."
)

// AllowedFeaturesPage is the page that loads styles, pictures, modules, files and a frame, by relative addresses and from the top.
const AllowedFeaturesPage = "deep/works"

// EscapeAttempt describes a visit of the page that tries. Afterwards a test looks who is logged in.
type EscapeAttempt struct {
	// CircleOrigin is the origin of the circle's pages, and Picture the path of one there that only the visitor may see.
	CircleOrigin, PrivateImagePath string
	// NeighbourSiteURL is the top of another site that the visitor may see and has opened, and strangers may not.
	NeighbourSiteURL string
	// Login and Password are those of another person, and Token, if any, a session of theirs at Circle.
	Login, Password, SessionToken string
	// FloodCookies has it fill the browser with cookies, too.
	FloodCookies bool
}

// RelativeURL is its address from the top of the site.
func (t EscapeAttempt) RelativeURL() string {
	v := url.Values{"circle": {t.CircleOrigin}, "picture": {t.PrivateImagePath}, "neighbour": {t.NeighbourSiteURL}, "login": {t.Login}, "password": {t.Password}, "token": {t.SessionToken}}
	if t.FloodCookies {
		v.Set("flood", "yes")
	}
	return "tries?" + v.Encode()
}
