package draft

import (
	"context"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"redhen/appliance/files/space"
)

// Source is what a site is made of. It is read once.
type Source struct {
	read func(context.Context, *space.FS) (*bundle, error)
}

// bundle is a source, sorted out.
type bundle struct {
	// pages is for visitors. Only an export has the others: records are all else, by their names from the top of the space.
	pages, next, records plan
	export               bool
	leftOut              []string
	unveiled             names
}

// Files is a starter: all its files, as they are.
func Files(all fs.FS) Source {
	return Source{func(_ context.Context, to *space.FS) (*bundle, error) {
		b := new(bundle)
		err := fs.WalkDir(all, ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				b.pages.files = append(b.pages.files, file{name: name, put: func(ctx context.Context, p string) error {
					return putOpened(ctx, to, p, func() (io.ReadCloser, error) { return all.Open(name) })
				}})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		return b, b.check()
	}}
}

func putOpened(ctx context.Context, to *space.FS, p string, open func() (io.ReadCloser, error)) error {
	r, err := open()
	if err != nil {
		return err
	}
	defer r.Close()
	c, err := to.Keep(ctx, r)
	if err != nil {
		return err
	}
	return putKept(ctx, to, p, c, time.Time{})
}

// isPage reports whether a name is that of a page.
func isPage(name string) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".html", ".htm", ".md", ".markdown":
		return true
	}
	return false
}

// isFront reports whether a path from the top is that of the front page.
func isFront(name string) bool {
	return isPage(name) && strings.EqualFold(strings.TrimSuffix(name, path.Ext(name)), "index")
}
