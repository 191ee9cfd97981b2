package site

import (
	"net/http"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Visit is one request of somebody who may see a site.
type Visit struct {
	Site Site
	// Path is what is asked for, from the top of the site: "/" or "/a/b", unescaped, and not cleaned.
	Path string
	// BasePath is the top of the site in this visitor's addresses, with a slash at its end: "/" at a host
	// name of its own, else "/~eggs/" and perhaps a ticket.
	BasePath string
	// Origin is what stands before Base, such as "https://eggs.hens.example".
	Origin string
	// IsDraft says that a maker looks at Next instead of Public.
	IsDraft bool
	// User is a person of the circle who has shown the site who they are, and Called their name for
	// friends. Both are empty for all others.
	User        ident.AccountID
	DisplayName string
	// LoginURL is the address at which a person of the circle shows who they are, and comes back.
	LoginURL string
	// Translator are in the visitor's language.
	Translator *i18n.Translator
}

// RootDir is the folder that the visitor gets.
func (v Visit) RootDir() string {
	if v.IsDraft {
		return DraftDir
	}
	return PublicDir
}

// Server answers visits. The headers that keep a site from the circle's pages are set before, and it leaves them.
type Server interface {
	ServeSite(http.ResponseWriter, *http.Request, Visit)
}
