package render

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
)

// Addresses that the press answers itself.
const (
	defaultStylePath = "_style.css"
	feedFileName     = "feed.xml" // unless the site has one
	wellKnownDir     = "/.well-known"
)

// isServed reports whether a name in a folder that is served is so, too. Those that begin with a dot or an
// underscore are the makers' own, but for what the web or the programs that build sites have there.
func isServed(dir, name string) bool {
	switch {
	case dir == wellKnownDir && strings.EqualFold(name, "acme-challenge"): // certificates are the boxes' matter
		return false
	case name[0] == '.':
		return space.Join(dir, name) == wellKnownDir
	case name[0] == '_':
		return slices.ContainsFunc(strings.Split(space.Join(dir, name), "/"), isBuildAssetName)
	}
	return !filetype.IsSystemFile(name)
}

// isBuildAssetName reports whether Next, Nuxt, Astro, SvelteKit, Sphinx, Vite or apps for webxdc give a name to what their pages need.
func isBuildAssetName(name string) bool {
	switch name {
	case "_next", "_nuxt", "_astro", "_app", "_static", "_images", "__external":
		return true
	}
	return strings.HasSuffix(name, ".js") && (strings.HasPrefix(name, "_commonjs") || strings.HasPrefix(name, "_plugin-"))
}

// findPage returns the file that is the page of a name without its ending.
func (f *folder) findPage(name string) (dirEntry, bool) {
	return f.firstFile(name, name+".html", name+".htm", name+".md", name+".markdown")
}

func (f *folder) findIndex() (dirEntry, bool) {
	return f.firstFile("index.html", "index.htm", "index.md", "index.markdown")
}

func (n dirEntry) extension() string { return strings.ToLower(path.Ext(n.path)) }

func (n dirEntry) stem() string { return strings.TrimSuffix(n.name(), path.Ext(n.path)) }

func (n dirEntry) isMarkdown() bool {
	return !n.isDir && (n.extension() == ".md" || n.extension() == ".markdown")
}

func (n dirEntry) isPage() bool {
	return n.isMarkdown() || !n.isDir && (n.extension() == ".html" || n.extension() == ".htm")
}

// canonicalPath returns where an entry of the folder is found, from the top of the site and without the first
// slash: a folder with a slash at its end, a page without its ending unless that leads to something else.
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

// equalIgnoringCase goes by the rule of folder.get.
func equalIgnoringCase(a, b string) bool {
	return strings.Map(unicode.ToLower, a) == strings.Map(unicode.ToLower, b)
}

// escapePath returns an address as it stands in a link.
func escapePath(urlPath string) string { return (&url.URL{Path: urlPath}).EscapedPath() }

// findFolder returns the folder of a clean path; an empty one when there is none.
func (e *siteView) findFolder(ctx context.Context, dir string) (*folder, error) {
	f, err := e.listFolder(ctx, e.root)
	for name := range strings.SplitSeq(dir[1:], "/") {
		if name == "" || err != nil || len(f.entries) == 0 {
			break
		}
		f, err = e.listFolder(ctx, f.lookup(name))
	}
	return f, err
}

// route looks for what a request asks for.
func (e *siteView) route(ctx context.Context, r *http.Request) (response, error) {
	p, err := space.Clean(e.visit.Path)
	if err != nil {
		return e.respondNotFound(ctx)
	}
	if p == "/" {
		return e.respondWithFolder(ctx, e.root, "")
	}
	dir, name := space.Split(p)
	in, err := e.findFolder(ctx, dir)
	if err != nil {
		return response{}, err
	}
	file, isFile := in.findPage(name)
	sub, slash := in.lookup(name), strings.HasSuffix(e.visit.Path, "/")
	if sub.isDir && (slash || !isFile) {
		a, err := e.respondWithFolder(ctx, sub, in.canonicalPath(sub))
		switch {
		case err != nil || a.status == 0 && slash:
			return a, err
		case a.status == 0:
			a.close()
			return response{location: in.canonicalPath(sub), isRedirect: true}, nil
		}
		a.close()
	}
	switch {
	case isFile:
		return e.respondWithEntry(ctx, r, in, file, p)
	case p == "/"+feedFileName:
		return e.respondWithFeed(ctx)
	}
	return e.respondNotFound(ctx)
}

// respondWithEntry answers with a file, or leads to its address.
func (e *siteView) respondWithEntry(ctx context.Context, r *http.Request, in *folder, n dirEntry, requested string) (a response, err error) {
	urlPath := in.canonicalPath(n)
	isCanonical := !strings.HasSuffix(e.visit.Path, "/") && equalIgnoringCase("/"+urlPath, requested)
	// Who names the ending of a Markdown file and wants no page is a script, and means its text.
	hasMarkdownExt := n.isMarkdown() && strings.EqualFold(path.Ext(requested), n.extension())
	switch {
	case hasMarkdownExt && !strings.Contains(r.Header.Get("Accept"), "text/html"):
		a, err = e.respondWithFile(ctx, n)
	case !isCanonical:
		a = response{location: urlPath, isRedirect: true}
	default:
		a, err = e.respondWithFileOrPage(ctx, n, urlPath)
		a.immutable = !n.isPage() && r.URL.RawQuery != "" && r.URL.Query().Has("v")
	}
	a.variesByAccept = hasMarkdownExt
	return a, err
}

func (e *siteView) respondWithFileOrPage(ctx context.Context, n dirEntry, urlPath string) (response, error) {
	if n.isMarkdown() {
		return e.respondWithPage(ctx, n, urlPath)
	}
	return e.respondWithFile(ctx, n)
}

// respondWithFolder answers with the index of a folder, else with a list of its pages.
func (e *siteView) respondWithFolder(ctx context.Context, dir dirEntry, urlPath string) (response, error) {
	f, err := e.listFolder(ctx, dir)
	if err != nil {
		return response{}, err
	}
	if index, ok := f.findIndex(); ok {
		return e.respondWithFileOrPage(ctx, index, urlPath)
	}
	if urlPath == "" {
		return e.respondNoHomePage(ctx)
	}
	o, err := e.loadOutline(ctx)
	if err != nil {
		return response{}, err
	}
	if !slices.ContainsFunc(o.pages, func(l outlineEntry) bool { return l.urlPath == urlPath }) {
		return e.respondNotFound(ctx)
	}
	return e.respondWithPage(ctx, dir, urlPath)
}
