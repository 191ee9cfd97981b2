package markdown

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"html"
	"net/url"
	"path"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
	goldhtml "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/util"

	"redhen/appliance/media/filetype"
)

const maxLead = 240 // letters of a first paragraph that is set as a lead

// Article is a Markdown text as HTML.
type Article struct {
	// Before is what stands above the Headline, Head what belongs to it: a lead, buttons.
	Before, Headline, Head, Rest string
	// Picture is the address of the first one that messengers show.
	Picture string
	// Typed says that it is past the limits, and Rest is the text as it was typed.
	Typed bool
}

// Size is what it takes in memory, in bytes.
func (a *Article) Size() int {
	return len(a.Before) + len(a.Headline) + len(a.Head) + len(a.Rest) + len(a.Picture)
}

// Article lays a text out. Nothing in it becomes an element or a script of its own.
func (m *Reader) Article(source, lang string, l Links) *Article {
	_, source = cutMatter(source)
	if t, err := m.parse(source, lang); err == nil {
		s := setter{tree: t, Links: l, ids: map[string]int{}}
		if a := s.set(); !s.out.full {
			return a
		}
	}
	return &Article{Typed: true, Rest: `<pre class="typed">` + html.EscapeString(source) + "</pre>\n"}
}

// Links leads the links of a text to their place under any address of the site.
type Links struct {
	// Top is that of the site, with a slash at its end; From is the path of the text.
	Top, From string
}

// to returns where a destination leads, ready for an attribute but for HTML's escapes; empty if it would run a script.
func (l Links) to(destination []byte) string {
	to := string(util.URLEscape(destination, true))
	u, err := url.Parse(to)
	switch {
	case goldhtml.IsDangerousURL([]byte(to)):
		return ""
	case err != nil || u.Scheme != "" || u.Host != "" || u.Path == "":
		return to
	case strings.HasPrefix(u.Path, "www."):
		return "https://" + to
	}
	return l.Top + strings.TrimLeft((&url.URL{Path: l.From}).ResolveReference(u).String(), "/")
}

// setter sets a tree as a page: it sees leads, pictures, galleries and buttons in plain Markdown.
type setter struct {
	tree
	Links
	Article
	out      bounded
	w        *bufio.Writer
	ids      map[string]int
	pictures int
}

// bounded is a buffer that takes maxHTML bytes in all: a long link may be named again and again.
type bounded struct {
	buf   bytes.Buffer
	taken int
	full  bool
}

func (b *bounded) Write(p []byte) (int, error) {
	if b.taken += len(p); b.full || b.taken > maxHTML {
		b.full = true
		return 0, errCostly
	}
	return b.buf.Write(p)
}

func (s *setter) set() *Article {
	if s.w = bufio.NewWriter(&s.out); !s.tidy() {
		return nil
	}
	n := s.root.FirstChild()
	if h := s.tree.headline(); h != nil {
		s.Before = s.part(func() { s.blocks(n, h) })
		s.Headline = s.part(func() { s.inside(h) })
		n = h.NextSibling()
		s.Head = s.part(func() { n = s.underHeadline(n) })
	}
	s.Rest = s.part(func() { s.blocks(n, nil) })
	a := s.Article // without the tree
	return &a
}

// part returns what a function writes.
func (s *setter) part(write func()) string {
	s.out.buf.Reset()
	write()
	s.w.Flush() // out tells when it is full
	return s.out.buf.String()
}

func (s *setter) render(n ast.Node) {
	s.by.Renderer().Render(s.w, s.source, n) // out tells when it is full
}

func (s *setter) inside(n ast.Node) {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		s.render(c)
	}
}

// underHeadline sets a lead and buttons, and returns what follows.
func (s *setter) underHeadline(n ast.Node) ast.Node {
	if s.isProse(n) && utf8.RuneCountInString(s.plain(n)) <= maxLead {
		n.SetAttributeString("class", []byte("lead"))
		s.render(n)
		n = n.NextSibling()
	}
	return s.buttons(n)
}

func (s *setter) blocks(n, end ast.Node) {
	for n != end {
		if next := s.buttons(s.figures(n)); next != n {
			n = next
			continue
		}
		if table, ok := n.(*extast.Table); ok {
			s.table(table)
		} else {
			s.render(n)
		}
		n = n.NextSibling()
	}
}

// run returns all that is in the paragraphs from n on that have only one kind of thing, and what follows them.
func run[T ast.Node](t tree, n ast.Node) (all []T, next ast.Node) {
	for more := only[T](t, n); more != nil; more = only[T](t, n) {
		all, n = append(all, more...), n.NextSibling()
	}
	return all, n
}

// buttons sets links that stand alone. On paper those that leave the site say where they lead.
func (s *setter) buttons(n ast.Node) ast.Node {
	all, next := run[*ast.Link](s.tree, n)
	if all == nil {
		return n
	}
	var paper []string
	for _, link := range all {
		if scheme, to, ok := strings.Cut(string(link.Destination), ":"); ok && !strings.ContainsAny(scheme, "/#?") {
			to, _, _ = strings.Cut(strings.TrimPrefix(to, "//"), "?")
			paper = append(paper, s.plain(link)+": "+to)
		}
	}
	fmt.Fprintf(s.w, `<p class="buttons" data-paper="%s">`, html.EscapeString(strings.Join(paper, "\n")))
	for _, link := range all {
		link.SetAttributeString("class", []byte("button"))
		s.render(link)
		s.w.WriteByte('\n')
	}
	s.w.WriteString("</p>\n")
	return next
}

// figures sets pictures that stand alone: one large, several as a gallery. Films and sounds get a player.
func (s *setter) figures(n ast.Node) ast.Node {
	all, next := run[*ast.Image](s.tree, n)
	var pictures []*ast.Image
	for _, image := range all {
		if media := mediaOfLink(image.Destination); strings.HasPrefix(media, "video/") || strings.HasPrefix(media, "audio/") {
			s.gallery(pictures)
			pictures = nil
			fmt.Fprintf(s.w, `<figure><%s controls preload="metadata" src="%s" aria-label="%s"></%[1]s>`,
				media[:len("video")], html.EscapeString(string(image.Destination)), html.EscapeString(s.plain(image)))
			s.endFigure(image)
		} else {
			pictures = append(pictures, image)
		}
	}
	s.gallery(pictures)
	return next
}

func (s *setter) gallery(pictures []*ast.Image) {
	switch len(pictures) {
	case 0:
	case 1:
		s.w.WriteString("<figure>")
		s.render(pictures[0])
		s.endFigure(pictures[0])
	default:
		s.w.WriteString(`<div class="gallery">` + "\n")
		for _, image := range pictures {
			fmt.Fprintf(s.w, `<a href="%s">`, html.EscapeString(string(image.Destination)))
			s.render(image)
			s.w.WriteString("</a>\n")
		}
		s.w.WriteString("</div>\n")
	}
}

func (s *setter) endFigure(image *ast.Image) {
	if len(image.Title) > 0 {
		s.w.WriteString("<figcaption>")
		goldhtml.DefaultWriter.Write(s.w, image.Title)
		s.w.WriteString("</figcaption>")
	}
	s.w.WriteString("</figure>\n")
}

// table gives a table a frame in which it can be pushed sideways. Two columns are pairs, such as days and hours.
func (s *setter) table(t *extast.Table) {
	if len(t.Alignments) == 2 {
		t.SetAttributeString("class", []byte("pairs"))
	}
	if head := t.FirstChild(); s.plain(head) == "" {
		head.SetAttributeString("hidden", []byte(""))
	}
	s.w.WriteString(`<div class="table">`)
	s.render(t)
	s.w.WriteString("</div>\n")
}

var lineBreak = regexp.MustCompile(`(?i)^<br\s*/?>$`)

// tidy takes HTML out, leads links to their place, and names headlines. It is false when the links alone are too much.
func (s *setter) tidy() bool {
	var raw []ast.Node
	left := maxHTML
	ast.Walk(s.root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only when this does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.HTMLBlock, *ast.RawHTML:
			raw = append(raw, n)
		case *ast.Link:
			n.Destination = []byte(s.to(n.Destination))
			left -= len(n.Destination) + len(n.Title)
		case *ast.Image:
			s.tidyPicture(n)
			left -= len(n.Destination) + len(n.Title)
		case *ast.Heading:
			n.SetAttributeString("id", []byte(s.id(s.plain(n))))
		case *extast.TaskCheckBox:
			n.Parent().Parent().SetAttributeString("class", []byte("task"))
		}
		if s.out.full = left < 0; s.out.full {
			return ast.WalkStop, nil
		}
		return ast.WalkContinue, nil
	})
	for _, n := range raw {
		if tag, ok := n.(*ast.RawHTML); ok && lineBreak.Match(tag.Segments.Value(s.source)) {
			br := ast.NewText()
			br.SetHardLineBreak(true)
			n.Parent().InsertBefore(n.Parent(), n, br)
		}
		n.Parent().RemoveChild(n.Parent(), n)
	}
	return !s.out.full
}

func (s *setter) tidyPicture(n *ast.Image) {
	n.Destination = []byte(s.to(n.Destination))
	if s.pictures++; s.pictures > 1 {
		n.SetAttributeString("loading", []byte("lazy"))
	}
	switch mediaOfLink(n.Destination) {
	case "image/jpeg", "image/png", "image/webp", "image/gif":
		s.Picture = cmp.Or(s.Picture, string(n.Destination))
	}
}

func mediaOfLink(destination []byte) string {
	name, _, _ := strings.Cut(string(destination), "?")
	k, _ := filetype.OfName(path.Base(name))
	return k.Media
}

// id returns the name by which links lead to a headline: "Opening hours" gives opening-hours.
func (s *setter) id(headline string) string {
	id := cmp.Or(strings.Map(func(r rune) rune {
		switch {
		case r == ' ' || r == '-':
			return '-'
		case unicode.IsLetter(r) || unicode.IsNumber(r) || unicode.IsMark(r):
			return unicode.ToLower(r)
		}
		return -1
	}, headline), "part")
	if s.ids[id]++; s.ids[id] > 1 {
		return fmt.Sprint(id, "-", s.ids[id]-1)
	}
	return id
}
