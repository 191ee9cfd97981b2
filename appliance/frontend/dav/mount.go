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
	// Roots are the URL paths of the top folder, without a slash at the end; first the one by which the request came.
	Roots []string
	// Account is whose they are.
	Account ident.AccountID
	// Find returns the space in which a clean path lies, and its folder in the top one: none for their own.
	Find func(path string) (files *space.FS, folder string, _ error)
	// Wrote hears of a write that was meant for a path inside its space, before it is answered; its error is answered instead.
	Wrote func(path string, a space.Answer) error
}

// Inside returns the clean path below the top folder that a URL path names; space.ErrNotFound when it lies outside.
func (m *Mount) Inside(urlPath string) (string, error) {
	for _, root := range m.Roots {
		if rest, ok := strings.CutPrefix(urlPath, root); ok && (rest == "" || rest[0] == '/') {
			return space.Clean(rest)
		}
	}
	return "", space.ErrNotFound
}

func (m *Mount) find(p string) (spot, error) {
	files, folder, err := m.Find(p)
	if folder != "" {
		p = cmp.Or(strings.TrimPrefix(p, "/"+folder), "/")
	}
	return spot{space: folder, page: folder, album: folder != "", fs: files, path: p}, err
}

// Serve answers a request below a mount.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, m *Mount) error {
	return h.below(w, r, m).serve()
}

// Name answers a request that gives kept bytes the path p, with the conditions and times of a PUT.
func (h *Handler) Name(w http.ResponseWriter, r *http.Request, m *Mount, p string, c manifest.Content) (err error) {
	q := h.below(w, r, m)
	if q.spot, err = m.find(p); err != nil {
		return err
	}
	return q.store(func(opt space.PutOptions) (space.Answer, error) { return q.fs.PutKept(r.Context(), q.path, c, opt) })
}

func (h *Handler) below(w http.ResponseWriter, r *http.Request, m *Mount) *request {
	return &request{h: h, w: w, r: r, account: m.Account, mount: m}
}

// prefix is the URL path in front of the request's space.
func (q *request) prefix() string {
	if q.mount != nil {
		return q.mount.Roots[0]
	}
	return q.h.cfg.Prefix
}
