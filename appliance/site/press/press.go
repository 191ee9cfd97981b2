// Package press answers visitors with the files of a site.
package press

import (
	"net/http"
	"strings"
	"time"

	"redhen/appliance/site"
	"redhen/appliance/space"
)

// Files gives the space of a site to read. site.Sites is one.
type Files interface {
	Shown(site.Site) *space.FS
}

// Press is a site.Server for what lies in Visit.Top.
type Press struct{ files Files }

var _ site.Server = (*Press)(nil)

// New returns a press. One serves all sites of a box.
func New(files Files) *Press { return &Press{files} }

// ServeSite implements site.Server.
func (p *Press) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	at, err := space.Clean(v.Path)
	if err != nil || strings.Contains(at, "/.") || strings.Contains(at, "/_") {
		http.NotFound(w, r)
		return
	}
	for _, end := range []string{"", ".html", ".md", "/index.html", "/index.md"} {
		if f, err := p.files.Shown(v.Site).Open(r.Context(), v.Top()+at+end); err == nil {
			defer f.Close()
			w.Header().Set("Cache-Control", "private, no-cache")
			w.Header().Set("ETag", f.Info().ETag())
			http.ServeContent(w, r, f.Info().Name, time.Time{}, f)
			return
		}
	}
	http.NotFound(w, r)
}
