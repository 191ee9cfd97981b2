package dav

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// AlbumLister finds the albums and shared folders of people; album.Albums does.
type AlbumLister interface {
	ListForUser(ident.AccountID) ([]album.Album, error)
}

// errAlbumRootProtected: a slip in a file manager must not take an album from everybody.
var errAlbumRootProtected = errors.New("dav: the folder of an album is not removed or moved")

// A spot is what a URL path names.
type location struct {
	spaceFolder  string // the folder that stands for the space; empty at the folder of all spaces, and for the own files of a mount
	webSpaceName string // the name of the space in the pages
	isAlbum      bool   // it is an album or a shared folder
	isSite       bool
	fs           *space.FS // nil at the folder of all spaces
	path         string    // clean, inside the space
}

// resolveInFolder finds a path in one of the folders below the door's prefix.
func (q *requestState) resolveInFolder(folder, p string) (loc location, err error) {
	loc = location{spaceFolder: folder, webSpaceName: folder, path: p}
	if !q.isSiteName(folder) {
		if loc.fs, err = q.handler.cfg.Spaces.Space(q.r.Context(), q.account, folder); !errors.Is(err, space.ErrNotFound) {
			return loc, err
		}
	}
	folders, err := q.listSharedFolders()
	if err != nil {
		return loc, err
	}
	i := slices.IndexFunc(folders, func(s sharedFolder) bool { return s.folderName == folder })
	if i < 0 {
		return loc, space.ErrNotFound
	}
	loc.webSpaceName, loc.isAlbum, loc.isSite = folders[i].spaceName, !folders[i].isSite, folders[i].isSite
	loc.fs, err = q.handler.cfg.Spaces.Space(q.r.Context(), q.account, loc.webSpaceName)
	return loc, err
}

// inSameSpace reports whether another spot lies in the same space.
func (s location) inSameSpace(o location) bool {
	return o.fs != nil && (s.spaceFolder == o.spaceFolder || s.fs.IsSameSpace(o.fs))
}

// checkMethodAllowedAtRoot refuses what is not done to the folder of a space, or to that of all spaces.
func (q *requestState) checkMethodAllowedAtRoot() error {
	switch method := q.r.Method; {
	case q.fs != nil && (q.path != "/" || slices.Contains([]string{"LOCK", "UNLOCK", "PROPPATCH", "COPY"}, method)):
		return nil
	case q.isAlbum && (method == http.MethodDelete || method == "MOVE"):
		return errAlbumRootProtected
	case q.isSite && (method == http.MethodDelete || method == "MOVE"):
		return &space.CodedError{Cause: space.ErrReadOnly, Code: "site-stays"}
	}
	return &statusError{http.StatusMethodNotAllowed, space.ErrIsDirectory}
}
