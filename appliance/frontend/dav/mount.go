package dav

import (
	"cmp"
	"net/http"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Mount is the files of a person below a path of another door, which has let the request in and answers its errors (see Explain).
type Mount struct {
	// RootPaths are the URL paths of the top folder, without a slash at the end; first the one by which the request came.
	RootPaths []string
	// Account is whose they are.
	Account ident.AccountID
	// FindSpace returns the space in which a clean path lies, and its folder in the top one: none for their own.
	FindSpace func(path string) (files *space.FS, folder string, _ error)
	// OnWrite hears of a write that was meant for a path inside its space, before it is answered; its error is answered instead.
	OnWrite func(path string, a space.WriteResult) error
}

// RelativePath returns the clean path below the top folder that a URL path names; space.ErrNotFound when it lies outside.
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

// ServeMount answers a request below a mount.
func (h *Handler) ServeMount(w http.ResponseWriter, r *http.Request, m *Mount) error {
	return h.newMountRequest(w, r, m).serve()
}

// PutStaged answers a request that gives kept bytes the path p, with the conditions and times of a PUT.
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

// urlPrefix is the URL path in front of the request's space.
func (q *requestState) urlPrefix() string {
	if q.mount != nil {
		return q.mount.RootPaths[0]
	}
	return q.handler.cfg.Prefix
}
