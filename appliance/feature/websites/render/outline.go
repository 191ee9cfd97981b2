package render

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/websites/markdown"
)

// These constants limit how much of a site is scanned for its menus, page lists and feed. If a site
// exceeds them, folders closer to the root have priority, and within a folder the names that sort
// last.
const (
	maxOutlinePages    = 1000
	maxOutlineFolders  = 200
	maxConcurrentReads = 8 // pages are read in parallel, because they may be at another house
)

func (sv *siteView) loadSummary(ctx context.Context, n dirEntry) (markdown.Summary, error) {
	return getOrComputeFromFile(ctx, sv, cacheKey{kind: "summary", version: n.version, path: n.name()}, nil, func() (markdown.Summary, error) {
		source, err := sv.readText(ctx, n, markdown.SummarySourceBytes)
		if err == nil && n.size > markdown.SummarySourceBytes && markdown.MayHaveFrontMatter(source) {
			source, err = sv.readText(ctx, n, markdown.MaxFrontMatterBytes)
		}
		if err != nil {
			return markdown.Summary{}, err
		}
		if n.isMarkdown() {
			return sv.markdownRenderer.Summarize(source, n.name()), nil
		}
		return markdown.SummarizeHTML(source, n.name()), nil
	})
}

// outlineEntry is a page, or a folder that contains pages, in the list from which a site's menus
// and feed are generated.
type outlineEntry struct {
	markdown.Summary
	urlPath string
	// sourceFile is the page's source file. It is the zero value for a folder without an index page.
	sourceFile dirEntry
}

// parentPath returns the URL path of the folder whose list contains the entry.
func (e outlineEntry) parentPath() string {
	return e.urlPath[:strings.LastIndexByte(strings.TrimSuffix(e.urlPath, "/"), '/')+1]
}

// siteOutline lists the pages of a site.
type siteOutline struct {
	homeSummary markdown.Summary
	// pages holds all pages except the home page. Dated pages come first, newest first, and the
	// rest follow by name.
	pages []outlineEntry
}

func (o *siteOutline) Size() (n int) {
	for _, l := range o.pages {
		n += l.Summary.Size() + 2*l.sourceFile.Size()
	}
	return n
}

// datedPages returns the dated pages below the URL path of a folder.
func (o *siteOutline) datedPages(below string) (pages []outlineEntry) {
	for _, l := range o.pages {
		if !l.Date.IsZero() && strings.HasPrefix(l.urlPath, below) && l.urlPath != below {
			pages = append(pages, l)
		}
	}
	return pages
}

// undatedPages returns the undated pages and subfolders that are directly in a folder.
func (o *siteOutline) undatedPages(in string) (pages []outlineEntry) {
	for _, l := range o.pages {
		if l.Date.IsZero() && l.parentPath() == in {
			pages = append(pages, l)
		}
	}
	return pages
}

func (sv *siteView) loadOutline(ctx context.Context) (*siteOutline, error) {
	return getOrComputeFromListings(sv, cacheKey{kind: "outline", version: sv.root.version}, func() (*siteOutline, error) {
		pages, err := sv.findPages(ctx)
		if err != nil {
			return nil, err
		}
		if err := sv.loadSummaries(ctx, pages); err != nil {
			return nil, err
		}
		return newOutline(slices.DeleteFunc(pages, func(e outlineEntry) bool { return e.IsDraft && !sv.visibility.draftPages })), nil
	})
}

// loadSummaries fills in the summary of each page from its source file.
func (sv *siteView) loadSummaries(ctx context.Context, pages []outlineEntry) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentReads)
	for i := range pages {
		group.Go(func() (err error) {
			pages[i].Summary, err = sv.loadSummary(ctx, pages[i].sourceFile)
			return err
		})
	}
	return group.Wait()
}

func (sv *siteView) findPages(ctx context.Context) (pages []outlineEntry, err error) {
	dirs := []dirEntry{sv.root}
	for i := 0; i < min(len(dirs), maxOutlineFolders) && len(pages) < maxOutlinePages; i++ {
		f, err := sv.listFolder(ctx, dirs[i])
		if err != nil {
			return nil, err
		}
		index, ok := f.findIndex()
		if ok {
			pages = append(pages, outlineEntry{urlPath: f.canonicalPath(index), sourceFile: index})
		}
		for _, n := range slices.Backward(f.entries) {
			switch {
			case n.path[len(n.path)-len(n.name())] == '_' || n.path == wellKnownDir || n.stem() == "404" || strings.EqualFold(n.stem(), "index"):
			case n.isDir:
				dirs = append(dirs, n)
			case n.isPage() && len(pages) < maxOutlinePages:
				pages = append(pages, outlineEntry{urlPath: f.canonicalPath(n), sourceFile: n})
			}
		}
	}
	return pages, nil
}

// newOutline builds the list of pages from which a site's menus and feed are generated. It gives a
// title to pages that have none, and adds the folders that contain the pages.
func newOutline(pages []outlineEntry) *siteOutline {
	o, known := &siteOutline{}, map[string]bool{"": true}
	for _, l := range pages {
		known[l.urlPath] = true
	}
	for i := 0; i < len(pages); i++ {
		l := pages[i]
		if l.urlPath == "" {
			o.homeSummary = l.Summary
			continue
		}
		if l.IsUnlisted {
			continue
		}
		name := strings.TrimSuffix(l.urlPath[len(l.parentPath()):], "/")
		if l.Title = cmp.Or(l.Title, markdown.TitleFromName(name)); l.Date.IsZero() && l.sourceFile.path != "" {
			l.Date = markdown.DateFromName(name) // a news item may be a folder, with its images, whose name starts with the date
		}
		o.pages = append(o.pages, l)
		if in := l.parentPath(); !known[in] && !known[strings.TrimSuffix(in, "/")] {
			known[in], pages = true, append(pages, outlineEntry{urlPath: in})
		}
	}
	slices.SortFunc(o.pages, func(a, b outlineEntry) int {
		return cmp.Or(b.Date.Compare(a.Date), cmp.Compare(strings.ToLower(a.urlPath), strings.ToLower(b.urlPath)))
	})
	return o
}
