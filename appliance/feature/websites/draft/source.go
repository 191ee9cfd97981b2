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

// Source supplies the files from which a site is built. It can be read only once.
type Source struct {
	Unlinked UnlinkedPolicy
	read     func(context.Context, *space.FS) (*sourceContents, error)
}

// sourceContents holds the files of a Source, grouped by their destination.
type sourceContents struct {
	// pages holds the files to publish. The other two are filled only if the source is an exported
	// site: draft holds its draft, and visitorRecords holds all remaining files, such as the data
	// that visitors stored, named relative to the root of the space.
	pages, draft, visitorRecords folderPlan
	isExport                     bool
	skippedHidden                []string
	skippedUnredactable          nameCollector
}

// FromFS returns a Source with all files of a file system, unmodified. It is used for starter
// templates.
func FromFS(all fs.FS) Source {
	return Source{read: func(_ context.Context, to *space.FS) (*sourceContents, error) {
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

// isPage reports whether name is the name of an HTML or Markdown page.
func isPage(name string) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".html", ".htm", ".md", ".markdown":
		return true
	}
	return false
}

// isIndexPage reports whether a path relative to the site's root is the index page.
func isIndexPage(name string) bool {
	return isPage(name) && strings.EqualFold(strings.TrimSuffix(name, path.Ext(name)), "index")
}
