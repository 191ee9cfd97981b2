// Package sandboxprobe is a site for tests in browsers: one of its pages tries all that a site must not be able to do, another
// uses what real sites use. Publish it twice, under two names: each is the other's neighbour.
package sandboxprobe

import (
	"embed"
	"io/fs"
	"net/url"
)

//go:embed site
var site embed.FS

// Files returns the site.
func Files() fs.FS {
	files, _ := fs.Sub(site, "site") // it is there
	return files
}

// What the pages say. Each has a line for what it did, and ends with Done and then Fine or the number of those that went wrong.
const (
	Done = "That was all."
	Fine = "That was all. As it should be."
)

// Works is the page that loads styles, pictures, modules, files and a frame, by relative addresses and from the top.
const Works = "deep/works"

// Tries describes a visit of the page that tries. Afterwards a test looks who is logged in.
type Tries struct {
	// Circle is the origin of the circle's pages, and Picture the path of one there that only the visitor may see.
	Circle, Picture string
	// Neighbour is the top of another site that the visitor may see and has opened, and strangers may not.
	Neighbour string
	// Login and Password are those of another person, and Token, if any, a session of theirs at Circle.
	Login, Password, Token string
	// Flood has it fill the browser with cookies, too.
	Flood bool
}

// Page is its address from the top of the site.
func (t Tries) Page() string {
	v := url.Values{"circle": {t.Circle}, "picture": {t.Picture}, "neighbour": {t.Neighbour}, "login": {t.Login}, "password": {t.Password}, "token": {t.Token}}
	if t.Flood {
		v.Set("flood", "yes")
	}
	return "tries?" + v.Encode()
}
