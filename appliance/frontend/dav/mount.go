package dav

import (
	"cmp"
	"net/http"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Mount lets another HTTP frontend, such as the one for the Nextcloud apps, serve a user's files
// over WebDAV below its own URL paths. That frontend authenticates the request and writes the error
// responses (see [ExplainError]).
type Mount struct {
	// RootURLPaths lists the URL paths of the root folder, without trailing slashes. The first is the
	// one that the request used.
	RootURLPaths []string
	// Account is the owner of the files.
	Account ident.AccountID
	// FindSpace returns the space that contains path, a cleaned path below the mount's root folder.
	// folder is the name under which that space appears in the root folder. It is empty for the
	// user's own space.
	FindSpace func(path string) (files *space.FS, folder string, _ error)
	// AfterWrite is called after a write and before the response is sent. path is the path within
	// the space that the client asked to write. If the function returns an error, that error
	// becomes the response.
	AfterWrite func(path string, a space.WriteResult) error
}

// RelativePath returns the clean path below the root folder that a URL path refers to. It returns
// [space.ErrNotFound] if the URL path is outside the mount.
func (m *Mount) RelativePath(urlPath string) (string, error) {
	for _, root := range m.RootURLPaths {
		if rest, ok := strings.CutPrefix(urlPath, root); ok && (rest == "" || rest[0] == '/') {
			return space.Clean(rest)
		}
	}
	return "", space.ErrNotFound
}

func (m *Mount) resolve(p string) (location, error) {
	files, folder, err := m.FindSpace(p)
	if folder != "" {
		p = cmp.Or(strings.TrimPrefix(p, "/"+folder), "/")
	}
	return location{spaceFolderName: folder, webSpaceName: folder, isAlbum: folder != "", fs: files, path: p}, err
}

// ServeMount handles a WebDAV request that another frontend has authenticated, for the files that m
// exposes.
func (h *Handler) ServeMount(w http.ResponseWriter, r *http.Request, m *Mount) error {
	return h.newMountRequest(w, r, m).serve()
}

// PutStaged creates or replaces the file at path p of the mount m with the content c, which has
// already been uploaded to the store. It applies the precondition and timestamp headers of r as it
// would for a PUT.
func (h *Handler) PutStaged(w http.ResponseWriter, r *http.Request, m *Mount, p string, c manifest.Content) (err error) {
	q := h.newMountRequest(w, r, m)
	if q.location, err = m.resolve(p); err != nil {
		return err
	}
	return q.storeFile(func(opt space.PutOptions) (space.WriteResult, error) {
		return q.putStaged(c, opt)
	})
}

// RepeatWriteResponse sends the response to an earlier write again. p is the path within the space.
func (h *Handler) RepeatWriteResponse(w http.ResponseWriter, r *http.Request, m *Mount, p string, result space.WriteResult) error {
	return h.newMountRequest(w, r, m).respondToWrite(p, result, result.WasCreated)
}

func (h *Handler) newMountRequest(w http.ResponseWriter, r *http.Request, m *Mount) *requestState {
	return &requestState{handler: h, w: w, r: r, account: m.Account, mount: m}
}

// urlPrefix returns the URL path that precedes the folder of the request's space.
func (rs *requestState) urlPrefix() string {
	if rs.mount != nil {
		return rs.mount.RootURLPaths[0]
	}
	return rs.handler.cfg.URLPathPrefix
}
