package render

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"html"
	"html/template"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/appliance/frontend/sitehost/markdown"
	"redhen/appliance/i18n"
)

// A headline with more letters, or with a word that has, is set smaller.
const longHeadline, longWord = 28, 13

const (
	maxMenu   = 7 // pages that the menu shows at once
	maxAtHome = 3 // dated pages of other folders that the first page shows
)

//go:embed page.html
var layoutText string

func newLayout() *template.Template { return template.Must(template.New("page").Parse(layoutText)) }

// sheet is what the layout shows.
type sheet struct {
	Words                        *i18n.Words
	Lang, Colour                 string
	Site, Title, Description     string
	Style, Icon, Feed            string
	Address, Picture             string // whole, for messengers
	Menu, More                   []item
	Date                         item
	Before, Headline, Head, Rest template.HTML
	Long                         bool // the headline is
	Below                        bool // it is not the first page
	ListTitle                    string
	List                         []item
	Further                      item
}

// item is a link in the menu or in a list.
type item struct {
	Href, Title, Description string
	// Day is for people, Stamp for programs.
	Day, Stamp string
	Current    bool
}

// page answers with a Markdown file as a page, or with the list of a folder.
func (e *edition) page(ctx context.Context, n entry, address string) (answer, error) {
	if !n.dir && n.bytes > markdown.MaxBytes {
		return e.asText(ctx, n)
	}
	v := e.visit
	b, err := fromLists(e, key{what: "page", of: e.top.tag, at: v.Origin + v.Base + "\x00" + n.path + "\x00" + v.Site.Title}, func() (*body, error) {
		s, err := e.sheet(ctx, n, address)
		if err != nil {
			return nil, err
		}
		return e.print(s), nil
	})
	return answer{body: b}, err
}

// asText is for Markdown that is too long to be read whole.
func (e *edition) asText(ctx context.Context, n entry) (answer, error) {
	a, err := e.file(ctx, n)
	if err == nil {
		b := *a.body
		_, coding, _ := strings.Cut(b.media, ";")
		b.media, a.body = "text/plain;"+coding, &b
	}
	return a, err
}

func (p *Press) print(s *sheet) *body {
	s.Long = utf8.RuneCountInString(s.Title) > longHeadline ||
		slices.ContainsFunc(strings.Fields(s.Title), func(word string) bool { return utf8.RuneCountInString(word) > longWord })
	s.Headline = cmp.Or(s.Headline, template.HTML(html.EscapeString(s.Title)))
	var b bytes.Buffer
	if err := p.layout.Execute(&b, s); err != nil {
		panic(fmt.Errorf("press: the layout does not fit its sheet: %w", err))
	}
	return made(mediaHTML, b.Bytes())
}

func (e *edition) sheet(ctx context.Context, n entry, address string) (s *sheet, err error) {
	var own markdown.Summary
	if !n.dir {
		if own, err = e.summary(ctx, n); err != nil {
			return nil, err
		}
	}
	s, o, err := e.frame(ctx, own, address)
	if err != nil {
		return nil, err
	}
	s.Title, s.Description, s.Address = cmp.Or(own.Title, s.Site), own.Description, e.visit.Origin+e.visit.Base+escaped(address)
	if s.Below = address != ""; s.Below {
		name := strings.TrimSuffix(address[len(listed{address: address}.within()):], "/")
		if s.Title = cmp.Or(own.Title, markdown.TitleOfName(name)); own.Date.IsZero() {
			own.Date = markdown.DateOfName(name)
		}
	}
	s.Date = e.item(s, listed{Summary: own})
	if !n.dir {
		a, err := e.article(ctx, n, e.visit.Base, s.Lang)
		if err != nil {
			return nil, err
		}
		s.take(a, e.visit.Origin)
	}
	e.listBelow(s, o, address)
	return s, nil
}

// take puts an article on the sheet. Its HTML is the renderer's, which lets none of the text's through.
func (s *sheet) take(a *markdown.Article, origin string) {
	s.Before, s.Headline, s.Head, s.Rest = template.HTML(a.Before), template.HTML(a.Headline), template.HTML(a.Head), template.HTML(a.Rest)
	if a.Typed {
		s.Head = template.HTML(`<p class="note">` + html.EscapeString(s.Words.Say("press.typed")) + "</p>")
	}
	if s.Picture = a.Picture; strings.HasPrefix(a.Picture, "/") && !strings.HasPrefix(a.Picture, "//") {
		s.Picture = origin + a.Picture
	}
}

// frame returns a sheet with what all pages of the site have.
func (e *edition) frame(ctx context.Context, own markdown.Summary, address string) (*sheet, *outline, error) {
	o, err := e.outline(ctx)
	if err != nil {
		return nil, nil, err
	}
	top, err := e.list(ctx, e.top)
	if err != nil {
		return nil, nil, err
	}
	base := e.visit.Base
	s := &sheet{Lang: o.langOf(own), Colour: cmp.Or(own.Colour, o.home.Colour), Site: cmp.Or(o.home.Title, e.visit.Site.Title), Style: e.styleAt(base)}
	s.Words = markdown.WordsOf(s.Lang)
	if n, ok := top.file("style.css"); ok {
		s.Style = base + escaped(n.name())
	}
	if n, ok := top.file("favicon.svg", "favicon.png", "favicon.ico", "icon.svg", "icon.png"); ok {
		s.Icon = base + escaped(n.name())
	}
	if _, own := top.file(feedName); own || len(o.dated("")) > 0 {
		s.Feed = base + feedName
	}
	e.menu(s, o, address)
	return s, o, nil
}

func (p *Press) styleAt(base string) string { return base + ourStyle + "?v=" + p.style.tag }

// langOf returns the language of a page; empty when nobody can tell.
func (o *outline) langOf(page markdown.Summary) string {
	return cmp.Or(page.Lang, o.home.Lang, page.Guessed, o.home.Guessed)
}

// menu has the first page, and the pages and folders beside it. A site of one page has none.
func (e *edition) menu(s *sheet, o *outline, address string) {
	others := o.undated("")
	if len(others) == 0 && address == "" {
		return
	}
	s.Menu = []item{{Href: e.visit.Base, Title: cmp.Or(o.home.Menu, s.Words.Say("press.first")), Current: address == ""}}
	for _, l := range others {
		current := address == l.address || strings.HasPrefix(address, strings.TrimSuffix(l.address, "/")+"/")
		s.Menu = append(s.Menu, item{Href: e.visit.Base + escaped(l.address), Title: cmp.Or(l.Menu, l.Title), Current: current})
	}
	if len(s.Menu) > maxMenu {
		s.Menu, s.More = s.Menu[:maxMenu-1], s.Menu[maxMenu-1:]
	}
}

// listBelow lists what is in the folder of a page's name. The first page has the newest dated pages,
// and all that no other list has.
func (e *edition) listBelow(s *sheet, o *outline, address string) {
	if address != "" {
		dir := strings.TrimSuffix(address, "/") + "/"
		for _, l := range slices.Concat(o.dated(dir), o.undated(dir)) {
			s.List = append(s.List, e.item(s, l))
		}
		return
	}
	s.ListTitle = s.Words.Say("press.news")
	for i, l := range o.dated("") {
		if i < maxAtHome || l.within() == "" {
			s.List = append(s.List, e.item(s, l))
		} else if first, _, _ := strings.Cut(l.address, "/"); s.Further.Href == "" {
			s.Further = item{Href: e.visit.Base + escaped(first+"/"), Title: s.Words.Say("press.news.older")}
		}
	}
}

func (e *edition) item(s *sheet, l listed) item {
	it := item{Href: e.visit.Base + escaped(l.address), Title: l.Title, Description: l.Description}
	if !l.Date.IsZero() {
		it.Stamp = l.Date.Format(time.DateOnly)
		if it.Day = it.Stamp; s.Lang == "" || strings.HasPrefix(s.Lang, s.Words.Lang()) {
			it.Day = s.Words.LongDate(l.Date)
		}
	}
	return it
}

// article returns a Markdown file as HTML whose links begin with top.
func (e *edition) article(ctx context.Context, n entry, top, lang string) (*markdown.Article, error) {
	k, turn := key{what: "article " + lang, of: n.tag, at: top + "\x00" + n.path}, places(nil)
	if n.bytes > maxKept {
		turn = e.reading
	}
	return fromFile(ctx, e, k, turn, func() (*markdown.Article, error) {
		source, err := e.readText(ctx, n, markdown.MaxBytes)
		if err == nil {
			err = e.parsing.take(ctx)
		}
		if err != nil {
			return nil, err
		}
		defer e.parsing.leave()
		return e.markdown.Article(source, lang, markdown.Links{Top: top, From: n.path}), nil
	})
}
