package dav

import (
	"cmp"
	"net/http"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Mount exposes a user's files below a path of another frontend. That frontend authenticates the
// request and writes the error responses (see [ExplainError]).
type Mount struct {
	// RootPaths lists the URL paths of the root folder, without trailing slashes. The first is the
	// one that the request used.
	RootPaths []string
	// Account is the owner of the files.
	Account ident.AccountID
	// FindSpace returns the space that contains a clean path, and the name of that space's folder
	// in the root folder. The name is empty for the user's own space.
	FindSpace func(path string) (files *space.FS, folder string, _ error)
	// OnWrite is called after a write and before the response is sent. It receives the intended
	// path within the space. If it returns an error, that error becomes the response.
	OnWrite func(path string, a space.WriteResult) error
}

// RelativePath returns the clean path below the root folder that a URL path refers to. It returns
// [space.ErrNotFound] if the URL path is outside the mount.
func (m *Mount) RelativePath(urlPath string) (string, error) {
	for _, root := range m.RootPaths {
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
	return location{spaceFolder: folder, webSpaceName: folder, isAlbum: folder != "", fs: files, path: p}, err
}

// ServeMount handles a request below a mount.
func (h *Handler) ServeMount(w http.ResponseWriter, r *http.Request, m *Mount) error {
	return h.newMountRequest(w, r, m).serve()
}

// PutStaged handles a request that stores staged content at the path p. It applies the same
// preconditions and timestamps as a PUT.
func (h *Handler) PutStaged(w http.ResponseWriter, r *http.Request, m *Mount, p string, c manifest.Content) (err error) {
	q := h.newMountRequest(w, r, m)
	if q.location, err = m.resolve(p); err != nil {
		return err
	}
	return q.storeFile(func(opt space.PutOptions) (space.WriteResult, error) {
		return q.fs.PutStaged(r.Context(), q.path, c, opt)
	})
}

func (h *Handler) newMountRequest(w http.ResponseWriter, r *http.Request, m *Mount) *requestState {
	return &requestState{handler: h, w: w, r: r, account: m.Account, mount: m}
}

// urlPrefix returns the URL path that precedes the folder of the request's space.
func (q *requestState) urlPrefix() string {
	if q.mount != nil {
		return q.mount.RootPaths[0]
	}
	return q.handler.cfg.Prefix
}
