// Package sandboxprobe provides a website for browser tests of the sandbox that isolates the
// websites that users publish. One of its pages attempts everything that a website must not be able
// to do. Another page uses the features that real websites need. Publish the website twice, under
// two names, so that each copy has another website to try to access.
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

// EscapeAttempt holds the parameters for the test page that attempts to escape the sandbox for
// user-published websites. The page tries to log the browser in as another user, so after the visit
// a test should check who is logged in.
type EscapeAttempt struct {
	// CircleOrigin is the origin of the circle's web UI. PrivateImagePath is the path of an image
	// there that only the visitor may see.
	CircleOrigin, PrivateImagePath string
	// NeighbourSiteURL is the root URL of another, non-public website that the test page tries to
	// access. The user who visits the test page is allowed to see that website and has opened it
	// before.
	NeighbourSiteURL string
	// OtherUserLogin and Password are the credentials of a user other than the one who visits the test page.
	// OtherUserSessionToken is optional and holds that other user's session for the circle's web UI.
	OtherUserLogin, OtherUserPassword, OtherUserSessionToken string
	// FillCookieJar makes the page also fill the browser with cookies.
	FillCookieJar bool
}

// RelativeURL returns the URL of the page with its parameters, relative to the root of the site.
func (a EscapeAttempt) RelativeURL() string {
	v := url.Values{"circle": {a.CircleOrigin}, "picture": {a.PrivateImagePath}, "neighbour": {a.NeighbourSiteURL}, "login": {a.OtherUserLogin}, "password": {a.OtherUserPassword}, "token": {a.OtherUserSessionToken}}
	if a.FillCookieJar {
		v.Set("flood", "yes")
	}
	return "tries?" + v.Encode()
}
