package dav

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/files/space"
)

// errAlbumRootProtected rejects deleting or moving the root folder of a shared album over WebDAV. A
// mistake in one user's file manager must not remove the album for all its users.
var errAlbumRootProtected = errors.New("dav: the folder of an album is not removed or moved")

// location is the space and the path within it that a URL path refers to.
type location struct {
	spaceFolderName string // folder name of the space; empty for /dav/ and for the user's own space in a Mount
	webSpaceName    string // name of the space in the web interface
	isAlbum         bool   // the space is an album or a shared folder
	isSite          bool
	fs              *space.FS // nil for /dav/ itself, which lists the spaces
	path            string    // clean path within the space
}

// resolveInFolder resolves the path p within one of the top-level folders below the handler's
// prefix.
func (rs *requestState) resolveInFolder(folder, p string) (loc location, err error) {
	loc = location{spaceFolderName: folder, webSpaceName: folder, path: p}
	if !rs.isSiteName(folder) {
		if loc.fs, err = rs.handler.cfg.SpaceProvider.Space(rs.r.Context(), rs.account, folder); !errors.Is(err, space.ErrNotFound) {
			return loc, err
		}
	}
	folders, err := rs.listSharedFolders()
	if err != nil {
		return loc, err
	}
	i := slices.IndexFunc(folders, func(s albumOrSiteFolder) bool { return s.folderName == folder })
	if i < 0 {
		return loc, space.ErrNotFound
	}
	loc.webSpaceName, loc.isAlbum, loc.isSite = folders[i].spaceName, !folders[i].isSite, folders[i].isSite
	loc.fs, err = rs.handler.cfg.SpaceProvider.Space(rs.r.Context(), rs.account, loc.webSpaceName)
	return loc, err
}

// inSameSpace reports whether o is in the same space as l.
func (l location) inSameSpace(o location) bool {
	return o.fs != nil && (l.spaceFolderName == o.spaceFolderName || l.fs.IsSameSpace(o.fs))
}

// checkMethodAllowedAtRoot rejects the methods that are not allowed on the root folder of a space
// or on /dav/ itself, the folder that lists the spaces.
func (rs *requestState) checkMethodAllowedAtRoot() error {
	switch method := rs.r.Method; {
	case rs.fs != nil && (rs.path != "/" || slices.Contains([]string{"LOCK", "UNLOCK", "PROPPATCH", "COPY"}, method)):
		return nil
	case rs.isAlbum && (method == http.MethodDelete || method == "MOVE"):
		return errAlbumRootProtected
	case rs.isSite && (method == http.MethodDelete || method == "MOVE"):
		return &space.CodedError{Cause: space.ErrReadOnly, Code: "site-stays"}
	}
	return &statusError{http.StatusMethodNotAllowed, space.ErrIsDirectory}
}
