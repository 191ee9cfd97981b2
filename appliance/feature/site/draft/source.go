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
	read func(context.Context, *space.FS) (*sourceContents, error)
}

// sourceContents is a source, sorted out.
type sourceContents struct {
	// pages is for visitors. Only an export has the others: records are all else, by their names from the top of the space.
	pages, draft, records folderPlan
	isExport              bool
	skippedHidden         []string
	unredactable          nameCollector
}

// FromFS is a starter: all its files, as they are.
func FromFS(all fs.FS) Source {
	return Source{func(_ context.Context, to *space.FS) (*sourceContents, error) {
		b := new(sourceContents)
		err := fs.WalkDir(all, ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				b.pages.files = append(b.pages.files, plannedFile{name: name, writeTo: func(ctx context.Context, p string) error {
					return putFromOpener(ctx, to, p, func() (io.ReadCloser, error) { return all.Open(name) })
				}})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		return b, b.validate()
	}}
}

func putFromOpener(ctx context.Context, to *space.FS, p string, open func() (io.ReadCloser, error)) error {
	r, err := open()
	if err != nil {
		return err
	}
	defer r.Close()
	c, err := to.Stage(ctx, r)
	if err != nil {
		return err
	}
	return putStaged(ctx, to, p, c, time.Time{})
}

// isPage reports whether a name is that of a page.
func isPage(name string) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".html", ".htm", ".md", ".markdown":
		return true
	}
	return false
}

// isIndexPage reports whether a path from the top is that of the front page.
func isIndexPage(name string) bool {
	return isPage(name) && strings.EqualFold(strings.TrimSuffix(name, path.Ext(name)), "index")
}
