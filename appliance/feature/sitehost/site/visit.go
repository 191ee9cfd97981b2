package site

import (
	"net/http"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Visit describes one request of a visitor who is allowed to view a site.
type Visit struct {
	Site Site
	// Path is the requested path relative to the root of the site, such as "/" or "/a/b". It is
	// unescaped but not cleaned.
	Path string
	// BasePath is the root of the site in this visitor's URLs and ends with a slash. It is "/" if
	// the site has its own host name. Otherwise it is a prefix such as "/~eggs/", possibly followed
	// by a ticket (a path segment that grants the visitor access).
	BasePath string
	// Origin is the part of the URL before BasePath, such as "https://eggs.hens.example".
	Origin string
	// IsDraft reports that an editor is viewing DraftDir instead of PublicDir. The editor also sees
	// pages that are marked as drafts, and sees PublicDir if there is no DraftDir.
	IsDraft bool
	// UserID is the user of the circle who has logged in to the site, and DisplayName is that user's
	// display name. Both are empty for all other visitors.
	UserID      ident.AccountID
	DisplayName string
	// IsStillAllowed reports whether a new request with the same credentials would be admitted. A
	// server calls it repeatedly during a long response, also concurrently with other requests.
	IsStillAllowed func() bool
	// LoginURL is the URL at which a user of the circle logs in to the site and is then redirected
	// back.
	LoginURL string
	// HomeURL is the URL of the list of sites in the circle's web interface. It is empty unless a
	// user of the circle has logged in to the site.
	HomeURL string
	// Translator translates messages into the visitor's language.
	Translator *i18n.Translator
}

// RootDir returns the folder from which files are served to this visitor: DraftDir for a draft, and
// PublicDir otherwise.
func (v Visit) RootDir() string {
	if v.IsDraft {
		return DraftDir
	}
	return PublicDir
}

// Server answers the HTTP requests of a site's visitors. The response headers that isolate a site
// from the circle's web interface are set before ServeSite is called, and it must leave them
// unchanged.
type Server interface {
	ServeSite(http.ResponseWriter, *http.Request, Visit)
}
