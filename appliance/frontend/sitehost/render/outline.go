package render

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/sitehost/markdown"
)

// How much of a site menus, lists and the feed know: the upper folders first, and in each the last names.
const (
	maxListed  = 1000 // pages
	maxFolders = 200
	maxSummed  = 4 << 10 // bytes of each page
	readers    = 8       // pages that are read at once: they may be at another house
)

func (e *edition) summary(ctx context.Context, n entry) (markdown.Summary, error) {
	return fromFile(ctx, e, key{what: "summary", of: n.tag, at: n.name()}, nil, func() (markdown.Summary, error) {
		source, err := e.readText(ctx, n, maxSummed)
		if err != nil {
			return markdown.Summary{}, err
		}
		if n.isMarkdown() {
			return e.markdown.Summary(source, n.name()), nil
		}
		return markdown.SummaryOfHTML(source, n.name()), nil
	})
}

// listed is a page, or a folder with pages in it.
type listed struct {
	markdown.Summary
	address string
	// file is empty for a folder without an index.
	file entry
}

// within returns the address of the folder in whose list it stands.
func (l listed) within() string {
	return l.address[:strings.LastIndexByte(strings.TrimSuffix(l.address, "/"), '/')+1]
}

// outline is the pages of a site.
type outline struct {
	home markdown.Summary
	// pages has all others: first the dated ones, the newest first, then the rest by their names.
	pages []listed
}

func (o *outline) Size() (n int) {
	for _, l := range o.pages {
		n += l.Summary.Size() + 2*l.file.Size()
	}
	return n
}

// dated returns the dated pages below the address of a folder.
func (o *outline) dated(below string) (pages []listed) {
	for _, l := range o.pages {
		if !l.Date.IsZero() && strings.HasPrefix(l.address, below) && l.address != below {
			pages = append(pages, l)
		}
	}
	return pages
}

// undated returns the other pages of a folder, and its folders.
func (o *outline) undated(in string) (pages []listed) {
	for _, l := range o.pages {
		if l.Date.IsZero() && l.within() == in {
			pages = append(pages, l)
		}
	}
	return pages
}

func (e *edition) outline(ctx context.Context) (*outline, error) {
	return fromLists(e, key{what: "outline", of: e.top.tag}, func() (*outline, error) {
		pages, err := e.findPages(ctx)
		if err != nil {
			return nil, err
		}
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(readers)
		for i := range pages {
			group.Go(func() (err error) {
				pages[i].Summary, err = e.summary(ctx, pages[i].file)
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return nil, err
		}
		return newOutline(pages), nil
	})
}

func (e *edition) findPages(ctx context.Context) (pages []listed, err error) {
	dirs := []entry{e.top}
	for i := 0; i < min(len(dirs), maxFolders) && len(pages) < maxListed; i++ {
		f, err := e.list(ctx, dirs[i])
		if err != nil {
			return nil, err
		}
		index, ok := f.index()
		if ok {
			pages = append(pages, listed{address: f.address(index), file: index})
		}
		for _, n := range slices.Backward(f.entries) {
			switch {
			case n.path[len(n.path)-len(n.name())] == '_' || n.path == wellKnown || n.stem() == "404" || strings.EqualFold(n.stem(), "index"):
			case n.dir:
				dirs = append(dirs, n)
			case n.isPage() && len(pages) < maxListed:
				pages = append(pages, listed{address: f.address(n), file: n})
			}
		}
	}
	return pages, nil
}

// newOutline gives pages a title that have none, and adds the folders that they are in.
func newOutline(pages []listed) *outline {
	o, known := &outline{}, map[string]bool{"": true}
	for _, l := range pages {
		known[l.address] = true
	}
	for i := 0; i < len(pages); i++ {
		l := pages[i]
		if l.address == "" {
			o.home = l.Summary
			continue
		}
		if l.Unlisted {
			continue
		}
		name := strings.TrimSuffix(l.address[len(l.within()):], "/")
		if l.Title = cmp.Or(l.Title, markdown.TitleOfName(name)); l.Date.IsZero() && l.file.path != "" {
			l.Date = markdown.DateOfName(name) // a folder for each piece of news, with its pictures
		}
		o.pages = append(o.pages, l)
		if in := l.within(); !known[in] && !known[strings.TrimSuffix(in, "/")] {
			known[in], pages = true, append(pages, listed{address: in})
		}
	}
	slices.SortFunc(o.pages, func(a, b listed) int {
		return cmp.Or(b.Date.Compare(a.Date), cmp.Compare(strings.ToLower(a.address), strings.ToLower(b.address)))
	})
	return o
}
