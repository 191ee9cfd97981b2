package press

import (
	"cmp"
	"context"
	"html"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// How much of a site menus, lists and the feed know: the upper folders first, and in each the last names.
const (
	maxListed  = 1000 // pages
	maxFolders = 200
	maxSummed  = 4 << 10 // bytes of each page
	maxLine    = 200     // letters of a title or description
	readers    = 8       // pages that are read at once: they may be at another house
)

// summary is what the beginning of a page says of it.
type summary struct {
	title, description, menu string
	// lang is what it says, guessed what it seems.
	lang, guessed, colour string
	date                  time.Time
	unlisted              bool
}

func (s summary) size() int { return 200 + len(s.title) + len(s.description) + len(s.menu) }

var htmlTitle = regexp.MustCompile(`(?is)<title[^>]*>(.*?)</title`)

func (e *edition) summary(ctx context.Context, n entry) (summary, error) {
	return fromFile(ctx, e, key{what: "summary", of: n.tag, at: n.name()}, nil, func() (summary, error) {
		source, err := e.readText(ctx, n, maxSummed)
		if err != nil {
			return summary{}, err
		}
		if n.isMarkdown() {
			return e.markdown.summary(source, n.name()), nil
		}
		s := summary{date: matter(nil).date(n.name())}
		if m := htmlTitle.FindStringSubmatch(source); m != nil {
			s.title = line(html.UnescapeString(m[1]))
		}
		return s, nil
	})
}

func (m *markdown) summary(source, name string) summary {
	set, source := cutMatter(source)
	s := summary{title: set.title(), description: set.description(), menu: line(set.menu()), lang: set.lang(), guessed: guessLang(source),
		colour: set.colour(), date: set.date(name), unlisted: set.unlisted()}
	if t, err := m.parse(source, cmp.Or(s.lang, s.guessed)); err == nil {
		if h := t.headline(); h != nil {
			s.title = cmp.Or(s.title, t.plain(h))
		}
		for n := t.root.FirstChild(); n != nil && s.description == ""; n = n.NextSibling() {
			if t.isProse(n) {
				s.description = t.plain(n)
			}
		}
	}
	s.title, s.description, s.lang = line(s.title), line(s.description), strings.Clone(s.lang)
	return s
}

// line makes one short line of a text, which holds on to no other.
func line(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if letters := []rune(text); len(letters) > maxLine {
		text = string(letters[:maxLine])
		if space := strings.LastIndexByte(text, ' '); space > len(text)/2 {
			text = text[:space]
		}
		text += " …"
	}
	return strings.Clone(text)
}

// listed is a page, or a folder with pages in it.
type listed struct {
	summary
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
	home summary
	// pages has all others: first the dated ones, the newest first, then the rest by their names.
	pages []listed
}

func (o *outline) size() (n int) {
	for _, l := range o.pages {
		n += l.summary.size() + 2*l.file.size()
	}
	return n
}

// dated returns the dated pages below the address of a folder.
func (o *outline) dated(below string) (pages []listed) {
	for _, l := range o.pages {
		if !l.date.IsZero() && strings.HasPrefix(l.address, below) && l.address != below {
			pages = append(pages, l)
		}
	}
	return pages
}

// undated returns the other pages of a folder, and its folders.
func (o *outline) undated(in string) (pages []listed) {
	for _, l := range o.pages {
		if l.date.IsZero() && l.within() == in {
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
				pages[i].summary, err = e.summary(ctx, pages[i].file)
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
			o.home = l.summary
			continue
		}
		if l.unlisted {
			continue
		}
		name := strings.TrimSuffix(l.address[len(l.within()):], "/")
		if l.title = cmp.Or(l.title, titleOfName(name)); l.date.IsZero() && l.file.path != "" {
			l.date = matter(nil).date(name) // a folder for each piece of news, with its pictures
		}
		o.pages = append(o.pages, l)
		if in := l.within(); !known[in] && !known[strings.TrimSuffix(in, "/")] {
			known[in], pages = true, append(pages, listed{address: in})
		}
	}
	slices.SortFunc(o.pages, func(a, b listed) int {
		return cmp.Or(b.date.Compare(a.date), cmp.Compare(strings.ToLower(a.address), strings.ToLower(b.address)))
	})
	return o
}
