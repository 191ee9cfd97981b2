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
	ourStyle  = "_style.css"
	feedName  = "feed.xml" // unless the site has one
	wellKnown = "/.well-known"
)

// served reports whether a name in a folder that is served is so, too. Those that begin with a dot or an
// underscore are the makers' own, but for what the web or the programs that build sites have there.
func served(dir, name string) bool {
	switch {
	case dir == wellKnown && strings.EqualFold(name, "acme-challenge"): // certificates are the boxes' matter
		return false
	case name[0] == '.':
		return space.Join(dir, name) == wellKnown
	case name[0] == '_':
		return slices.ContainsFunc(strings.Split(space.Join(dir, name), "/"), built)
	}
	return !filetype.Leftover(name)
}

// built reports whether Next, Nuxt, Astro, SvelteKit, Sphinx, Vite or apps for webxdc give a name to what their pages need.
func built(name string) bool {
	switch name {
	case "_next", "_nuxt", "_astro", "_app", "_static", "_images", "__external":
		return true
	}
	return strings.HasSuffix(name, ".js") && (strings.HasPrefix(name, "_commonjs") || strings.HasPrefix(name, "_plugin-"))
}

// page returns the file that is the page of a name without its ending.
func (f *folder) page(name string) (entry, bool) {
	return f.file(name, name+".html", name+".htm", name+".md", name+".markdown")
}

func (f *folder) index() (entry, bool) {
	return f.file("index.html", "index.htm", "index.md", "index.markdown")
}

func (n entry) ending() string { return strings.ToLower(path.Ext(n.path)) }

func (n entry) stem() string { return strings.TrimSuffix(n.name(), path.Ext(n.path)) }

func (n entry) isMarkdown() bool { return !n.dir && (n.ending() == ".md" || n.ending() == ".markdown") }

func (n entry) isPage() bool {
	return n.isMarkdown() || !n.dir && (n.ending() == ".html" || n.ending() == ".htm")
}

// address returns where an entry of the folder is found, from the top of the site and without the first
// slash: a folder with a slash at its end, a page without its ending unless that leads to something else.
func (f *folder) address(n entry) string {
	if n.dir {
		return (n.path + "/")[1:]
	}
	if index, _ := f.index(); index == n {
		return strings.TrimSuffix(n.path, n.name())[1:]
	}
	if page, _ := f.page(n.stem()); page == n && n.isPage() {
		return strings.TrimSuffix(n.path, path.Ext(n.path))[1:]
	}
	return n.path[1:]
}

// sameName goes by the rule of folder.get.
func sameName(a, b string) bool {
	return strings.Map(unicode.ToLower, a) == strings.Map(unicode.ToLower, b)
}

// escaped returns an address as it stands in a link.
func escaped(address string) string { return (&url.URL{Path: address}).EscapedPath() }

// walk returns the folder of a clean path; an empty one when there is none.
func (e *edition) walk(ctx context.Context, dir string) (*folder, error) {
	f, err := e.list(ctx, e.top)
	for name := range strings.SplitSeq(dir[1:], "/") {
		if name == "" || err != nil || len(f.entries) == 0 {
			break
		}
		f, err = e.list(ctx, f.get(name))
	}
	return f, err
}

// answer looks for what a request asks for.
func (e *edition) answer(ctx context.Context, r *http.Request) (answer, error) {
	p, err := space.Clean(e.visit.Path)
	if err != nil {
		return e.missing(ctx)
	}
	if p == "/" {
		return e.answerFolder(ctx, e.top, "")
	}
	dir, name := space.Split(p)
	in, err := e.walk(ctx, dir)
	if err != nil {
		return answer{}, err
	}
	file, isFile := in.page(name)
	sub, slash := in.get(name), strings.HasSuffix(e.visit.Path, "/")
	if sub.dir && (slash || !isFile) {
		a, err := e.answerFolder(ctx, sub, in.address(sub))
		switch {
		case err != nil || a.status == 0 && slash:
			return a, err
		case a.status == 0:
			a.close()
			return answer{to: in.address(sub), moved: true}, nil
		}
		a.close()
	}
	switch {
	case isFile:
		return e.answerFile(ctx, r, in, file, p)
	case p == "/"+feedName:
		return e.feed(ctx)
	}
	return e.missing(ctx)
}

// answerFile answers with a file, or leads to its address.
func (e *edition) answerFile(ctx context.Context, r *http.Request, in *folder, n entry, asked string) (a answer, err error) {
	address := in.address(n)
	there := !strings.HasSuffix(e.visit.Path, "/") && sameName("/"+address, asked)
	// Who names the ending of a Markdown file and wants no page is a script, and means its text.
	named := n.isMarkdown() && strings.EqualFold(path.Ext(asked), n.ending())
	switch {
	case named && !strings.Contains(r.Header.Get("Accept"), "text/html"):
		a, err = e.file(ctx, n)
	case !there:
		a = answer{to: address, moved: true}
	default:
		a, err = e.fileOrPage(ctx, n, address)
		a.lasting = !n.isPage() && r.URL.RawQuery != "" && r.URL.Query().Has("v")
	}
	a.byAccept = named
	return a, err
}

func (e *edition) fileOrPage(ctx context.Context, n entry, address string) (answer, error) {
	if n.isMarkdown() {
		return e.page(ctx, n, address)
	}
	return e.file(ctx, n)
}

// answerFolder answers with the index of a folder, else with a list of its pages.
func (e *edition) answerFolder(ctx context.Context, dir entry, address string) (answer, error) {
	f, err := e.list(ctx, dir)
	if err != nil {
		return answer{}, err
	}
	if index, ok := f.index(); ok {
		return e.fileOrPage(ctx, index, address)
	}
	if address == "" {
		return e.noIndex(ctx)
	}
	o, err := e.outline(ctx)
	if err != nil {
		return answer{}, err
	}
	if !slices.ContainsFunc(o.pages, func(l listed) bool { return l.address == address }) {
		return e.missing(ctx)
	}
	return e.page(ctx, dir, address)
}
