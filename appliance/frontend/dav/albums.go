package dav

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Albums finds the albums and shared folders of people; album.Albums does.
type Albums interface {
	Of(ident.AccountID) ([]album.Album, error)
}

// errAlbumStays: a slip in a file manager must not take an album from everybody.
var errAlbumStays = errors.New("dav: the folder of an album is not removed or moved")

// A spot is what a URL path names.
type spot struct {
	space string // the folder that stands for the space; empty at the folder of all spaces, and for the own files of a mount
	page  string // the name of the space in the pages
	album bool   // it is an album or a shared folder
	site  bool
	fs    *space.FS // nil at the folder of all spaces
	path  string    // clean, inside the space
}

// inFolder finds a path in one of the folders below the door's prefix.
func (q *request) inFolder(folder, p string) (at spot, err error) {
	at = spot{space: folder, page: folder, path: p}
	if !q.isSite(folder) {
		if at.fs, err = q.h.cfg.Spaces.Space(q.r.Context(), q.account, folder); !errors.Is(err, space.ErrNotFound) {
			return at, err
		}
	}
	all, err := q.shared()
	if err != nil {
		return at, err
	}
	i := slices.IndexFunc(all, func(s shared) bool { return s.folder == folder })
	if i < 0 {
		return at, space.ErrNotFound
	}
	at.page, at.album, at.site = all[i].space, !all[i].site, all[i].site
	at.fs, err = q.h.cfg.Spaces.Space(q.r.Context(), q.account, at.page)
	return at, err
}

// beside reports whether another spot lies in the same space.
func (s spot) beside(o spot) bool { return o.fs != nil && (s.space == o.space || s.fs.Same(o.fs)) }

// refuseAtTop refuses what is not done to the folder of a space, or to that of all spaces.
func (q *request) refuseAtTop() error {
	switch method := q.r.Method; {
	case q.fs != nil && (q.path != "/" || slices.Contains([]string{"LOCK", "UNLOCK", "PROPPATCH", "COPY"}, method)):
		return nil
	case q.album && (method == http.MethodDelete || method == "MOVE"):
		return errAlbumStays
	case q.site && (method == http.MethodDelete || method == "MOVE"):
		return &space.Refusal{Is: space.ErrReadOnly, Code: "site-stays"}
	}
	return &refusal{http.StatusMethodNotAllowed, space.ErrIsDirectory}
}
