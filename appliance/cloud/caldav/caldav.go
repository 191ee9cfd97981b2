// Package caldav answers CalDAV (RFC 4791) and CardDAV (RFC 6352) from package organizer.
package caldav

import (
	"net/http"

	"redhen/appliance/organizer"
	"redhen/appliance/space"
	"redhen/appliance/words"
)

// Call is a request of somebody who is known.
type Call struct {
	W http.ResponseWriter
	R *http.Request
	// Login is the name in the person's paths, FullName the one that apps show.
	Login, FullName string
	// Files is the person's space.
	Files *space.FS
	// Words are those of the person's language.
	Words *words.Words
}

// Door answers for all people at one box.
type Door struct{ organizer *organizer.Organizer }

// New returns the door to an organizer.
func New(o *organizer.Organizer) *Door { return &Door{o} }

// Serve answers a call, or returns an error of package space or a *davxml.Refusal, and has then written nothing.
func (d *Door) Serve(c Call) error { return space.ErrNotFound }
