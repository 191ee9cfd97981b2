package render

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
)

// Paths that the renderer handles itself.
const (
	defaultStylePath = "_style.css"
	feedFileName     = "feed.xml" // generated unless the site has its own
	wellKnownDir     = "/.well-known"
)

// isPublicEntryName reports whether visitors may fetch the file or folder called name in dir,
// assuming that they may access dir. Names that start with a dot are private to the site's editors,
// and so are some that start with an underscore.
func (sv *siteView) isPublicEntryName(dir, name string) bool {
	switch {
	case dir == wellKnownDir && strings.EqualFold(name, "acme-challenge"): // the boxes handle certificates themselves
		return false
	case name[0] == '.':
		return space.Join(dir, name) == wellKnownDir
	case site.IsPrivatePath(space.Join(dir, name), sv.visibility.underscoreNames):
		return false
	}
	return !filetype.IsSystemFile(name)
}

// findPage returns the file that serves a name: the file with exactly that name, or else one with
// an added HTML or Markdown extension.
func (f *folder) findPage(name string) (dirEntry, bool) {
	return f.firstFile(name, name+".html", name+".htm", name+".md", name+".markdown")
}

func (f *folder) findIndex() (dirEntry, bool) {
	return f.firstFile("index.html", "index.htm", "index.md", "index.markdown")
}

func (e dirEntry) extension() string { return strings.ToLower(path.Ext(e.path)) }

func (e dirEntry) stem() string { return strings.TrimSuffix(e.name(), path.Ext(e.path)) }

func (e dirEntry) isMarkdown() bool {
	return !e.isDir && (e.extension() == ".md" || e.extension() == ".markdown")
}

func (e dirEntry) isPage() bool {
	return e.isMarkdown() || !e.isDir && (e.extension() == ".html" || e.extension() == ".htm")
}

// canonicalPath returns the canonical URL path of an entry of the folder, relative to the root of
// the site and without a leading slash. The path of a folder ends with a slash. The path of a page
// omits the extension, unless the shorter path leads to something else.
func (f *folder) canonicalPath(n dirEntry) string {
	if n.isDir {
		return (n.path + "/")[1:]
	}
	if index, _ := f.findIndex(); index == n {
		return strings.TrimSuffix(n.path, n.name())[1:]
	}
	if page, _ := f.findPage(n.stem()); page == n && n.isPage() {
		return strings.TrimSuffix(n.path, path.Ext(n.path))[1:]
	}
	return n.path[1:]
}

// equalIgnoringCase reports whether two names are equal under the case folding of folder.lookup.
func equalIgnoringCase(a, b string) bool {
	return strings.Map(unicode.ToLower, a) == strings.Map(unicode.ToLower, b)
}

// escapePath escapes a URL path for use in a link.
func escapePath(urlPath string) string { return (&url.URL{Path: urlPath}).EscapedPath() }

// findFolder returns the folder at a cleaned path, or an empty folder if there is none.
func (sv *siteView) findFolder(ctx context.Context, dir string) (*folder, error) {
	f, err := sv.listFolder(ctx, sv.root)
	for name := range strings.SplitSeq(dir[1:], "/") {
		if name == "" || err != nil || len(f.entries) == 0 {
			break
		}
		f, err = sv.listFolder(ctx, f.lookup(name))
	}
	return f, err
}

// route builds the response for the requested path.
func (sv *siteView) route(ctx context.Context, r *http.Request) (response, error) {
	p, err := space.Clean(sv.visit.Path)
	if err != nil {
		return sv.respondNotFound(ctx)
	}
	if p == "/" {
		return sv.respondWithFolder(ctx, sv.root, "")
	}
	dir, name := space.Split(p)
	in, err := sv.findFolder(ctx, dir)
	if err != nil {
		return response{}, err
	}
	file, isFile, err := sv.findVisibleFile(ctx, in, name)
	if err != nil {
		return response{}, err
	}
	sub, slash := in.lookup(name), strings.HasSuffix(sv.visit.Path, "/")
	if sub.isDir && (slash || !isFile) {
		a, err := sv.respondWithFolder(ctx, sub, in.canonicalPath(sub))
		switch {
		case err != nil || a.errorStatus == 0 && slash:
			return a, err
		case a.errorStatus == 0:
			a.close()
			return response{redirectURL: in.canonicalPath(sub), isRedirect: true}, nil
		}
		a.close()
	}
	switch {
	case isFile:
		return sv.respondWithEntry(ctx, r, in, file, p)
	case p == "/"+feedFileName:
		return sv.respondWithFeed(ctx)
	}
	return sv.respondNotFound(ctx)
}

// respondWithEntry responds with the file n from the folder in. If the requested path is not the
// canonical path of that file, it redirects to the canonical path instead.
func (sv *siteView) respondWithEntry(ctx context.Context, r *http.Request, in *folder, n dirEntry, requested string) (a response, err error) {
	urlPath := in.canonicalPath(n)
	isCanonical := !strings.HasSuffix(sv.visit.Path, "/") && equalIgnoringCase("/"+urlPath, requested)
	// A client that requests a Markdown file with its extension and does not accept HTML is assumed
	// to be a script, and gets the Markdown source instead of the rendered page.
	hasMarkdownExt := n.isMarkdown() && strings.EqualFold(path.Ext(requested), n.extension())
	switch {
	case hasMarkdownExt && !strings.Contains(r.Header.Get("Accept"), "text/html"):
		a, err = sv.respondWithFile(ctx, n)
	case !isCanonical:
		a = response{redirectURL: urlPath, isRedirect: true}
	default:
		a, err = sv.respondWithFileOrPage(ctx, n, urlPath)
		a.isImmutable = !n.isPage() && r.URL.RawQuery != "" && r.URL.Query().Has("v")
	}
	a.variesByAccept = hasMarkdownExt
	return a, err
}

func (sv *siteView) respondWithFileOrPage(ctx context.Context, n dirEntry, urlPath string) (response, error) {
	if n.isMarkdown() {
		return sv.respondWithPage(ctx, n, urlPath)
	}
	return sv.respondWithFile(ctx, n)
}

// respondWithFolder responds with the index page of a folder, or else with a list of its pages.
func (sv *siteView) respondWithFolder(ctx context.Context, dir dirEntry, urlPath string) (response, error) {
	f, err := sv.listFolder(ctx, dir)
	if err != nil {
		return response{}, err
	}
	index, ok := f.findIndex()
	if hidden, err := sv.isHiddenDraft(ctx, index); err != nil {
		return response{}, err
	} else if ok && !hidden {
		return sv.respondWithFileOrPage(ctx, index, urlPath)
	}
	if urlPath == "" {
		return sv.respondNoHomePage(ctx)
	}
	o, err := sv.loadOutline(ctx)
	if err != nil {
		return response{}, err
	}
	if !slices.ContainsFunc(o.pages, func(l outlineEntry) bool { return l.urlPath == urlPath }) {
		return sv.respondNotFound(ctx)
	}
	return sv.respondWithPage(ctx, dir, urlPath)
}
