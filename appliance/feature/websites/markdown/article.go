package markdown

import (
	"bufio"
	"cmp"
	"fmt"
	"html"
	"net/url"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
	goldhtml "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/util"

	"redhen/appliance/media/commonmark"
	"redhen/appliance/media/filetype"
)

const maxLeadParagraphChars = 240 // a longer first paragraph is not styled as an introduction

// Article is a Markdown document rendered as HTML.
type Article struct {
	// HTMLAboveHeadline is the HTML above the Headline. Intro is the HTML that belongs to the headline,
	// namely a lead paragraph and buttons. Body is the rest.
	HTMLAboveHeadline, Headline, Intro, Body string
	// PreviewImageURL is the URL of the first image that messaging apps can show in a link preview.
	PreviewImageURL string
	// IsRawSource means that the document exceeds the limits on size or complexity. Body then holds
	// the source as preformatted text.
	IsRawSource bool
}

// Size returns the memory use of the article in bytes.
func (a *Article) Size() int {
	return len(a.HTMLAboveHeadline) + len(a.Headline) + len(a.Intro) + len(a.Body) + len(a.PreviewImageURL)
}

// RenderArticle renders a Markdown document. HTML in the source is sanitized, so the source cannot
// inject scripts, styles, forms or frames.
func (r *Renderer) RenderArticle(source, lang string, l LinkResolver) *Article {
	_, source = cutFrontMatter(source)
	if t, err := r.parse(source, lang); err == nil {
		s := articleBuilder{document: t, LinkResolver: l, anchors: commonmark.Anchors{}}
		if a := s.build(); !s.out.IsFull {
			return a
		}
	}
	return &Article{IsRawSource: true, Body: `<pre class="typed">` + html.EscapeString(source) + "</pre>\n"}
}

// LinkResolver resolves the links of a document so that they work at any base URL of the site.
type LinkResolver struct {
	// BaseURL is the base URL of the site, with a trailing slash. SourcePath is the path of the
	// document.
	BaseURL, SourcePath string
}

// resolve returns the URL for a link destination. The result only needs HTML escaping to be used in
// an attribute. It is empty if the destination would run a script.
func (l LinkResolver) resolve(destination []byte) string {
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
	return l.BaseURL + strings.TrimLeft((&url.URL{Path: l.SourcePath}).ResolveReference(u).String(), "/")
}

// articleBuilder renders a syntax tree as an Article. It recognizes lead paragraphs, figures,
// galleries and buttons in plain Markdown.
type articleBuilder struct {
	document
	LinkResolver
	Article
	out        commonmark.LimitedBuffer
	w          *bufio.Writer
	anchors    commonmark.Anchors
	imageCount int
}

// build renders the document as an Article. The caller must discard the result if b.out.IsFull is
// set afterwards, which means that the HTML exceeded its size limit.
func (b *articleBuilder) build() *Article {
	if b.w = bufio.NewWriter(&b.out); !b.prepareTree() {
		return nil
	}
	n := b.Root.FirstChild()
	if h := b.document.firstHeadline(); h != nil {
		b.HTMLAboveHeadline = b.captureHTML(func() { b.renderBlocks(n, h) })
		b.Headline = b.captureHTML(func() { b.renderChildren(h) })
		n = h.NextSibling()
		b.Intro = b.captureHTML(func() { n = b.renderIntro(n) })
	}
	b.Body = b.captureHTML(func() { b.renderBlocks(n, nil) })
	a := b.Article // copy the embedded Article, so that the result does not keep the syntax tree in memory
	return &a
}

// captureHTML returns the HTML that write produces.
func (b *articleBuilder) captureHTML(write func()) string {
	b.out.Buffer.Reset()
	write()
	b.w.Flush() // the error can be ignored: b.out.IsFull records a failed write
	return b.out.Buffer.String()
}

func (b *articleBuilder) renderNode(n ast.Node) {
	b.Engine.Renderer().Render(b.w, b.Source, n) // the error can be ignored: b.out.IsFull records a failed write
}

func (b *articleBuilder) renderChildren(n ast.Node) {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		b.renderNode(c)
	}
}

// renderIntro renders the lead paragraph and the buttons below the headline, and returns the next
// node.
func (b *articleBuilder) renderIntro(n ast.Node) ast.Node {
	if b.isProse(n) && utf8.RuneCountInString(b.plainText(n)) <= maxLeadParagraphChars {
		n.SetAttributeString("class", []byte("lead"))
		b.renderNode(n)
		n = n.NextSibling()
	}
	return b.renderLinksAsButtons(n)
}

func (b *articleBuilder) renderBlocks(n, end ast.Node) {
	for n != end {
		if next := b.renderLinksAsButtons(b.renderFigures(n)); next != n {
			n = next
			continue
		}
		if table, ok := n.(*extast.Table); ok {
			b.renderTable(table)
		} else {
			b.renderNode(n)
		}
		n = n.NextSibling()
	}
}

// collectConsecutive collects the children of the consecutive paragraphs, starting at n, that
// contain only nodes of type T. It also returns the node after these paragraphs.
func collectConsecutive[T ast.Node](t document, n ast.Node) (all []T, next ast.Node) {
	for more := childrenIfAll[T](t, n); more != nil; more = childrenIfAll[T](t, n) {
		all, n = append(all, more...), n.NextSibling()
	}
	return all, n
}

// renderLinksAsButtons renders paragraphs that contain only links as buttons, and returns the next node.
// When the page is printed, external links show their targets.
func (b *articleBuilder) renderLinksAsButtons(n ast.Node) ast.Node {
	all, next := collectConsecutive[*ast.Link](b.document, n)
	if all == nil {
		return n
	}
	var printed []string
	for _, link := range all {
		if scheme, to, ok := strings.Cut(string(link.Destination), ":"); ok && !strings.ContainsAny(scheme, "/#?") {
			to, _, _ = strings.Cut(strings.TrimPrefix(to, "//"), "?")
			printed = append(printed, b.plainText(link)+": "+to)
		}
	}
	fmt.Fprintf(b.w, `<p class="buttons" data-paper="%s">`, html.EscapeString(strings.Join(printed, "\n")))
	for _, link := range all {
		link.SetAttributeString("class", []byte("button"))
		b.renderNode(link)
		b.w.WriteByte('\n')
	}
	b.w.WriteString("</p>\n")
	return next
}

// renderFigures renders paragraphs that contain only images, and returns the next node. A single
// image becomes a large figure, and several become a gallery. Video and audio files get a player.
func (b *articleBuilder) renderFigures(n ast.Node) ast.Node {
	all, next := collectConsecutive[*ast.Image](b.document, n)
	var pictures []*ast.Image
	for _, image := range all {
		if media := linkMediaType(image.Destination); strings.HasPrefix(media, "video/") || strings.HasPrefix(media, "audio/") {
			b.renderGallery(pictures)
			pictures = nil
			fmt.Fprintf(b.w, `<figure><%s controls preload="metadata" src="%s" aria-label="%s"></%[1]s>`,
				media[:len("video")], html.EscapeString(string(image.Destination)), html.EscapeString(b.plainText(image)))
			b.endFigure(image)
		} else {
			pictures = append(pictures, image)
		}
	}
	b.renderGallery(pictures)
	return next
}

func (b *articleBuilder) renderGallery(pictures []*ast.Image) {
	switch len(pictures) {
	case 0:
	case 1:
		b.w.WriteString("<figure>")
		b.renderNode(pictures[0])
		b.endFigure(pictures[0])
	default:
		b.w.WriteString(`<div class="gallery">` + "\n")
		for _, image := range pictures {
			fmt.Fprintf(b.w, `<a href="%s">`, html.EscapeString(string(image.Destination)))
			b.renderNode(image)
			b.w.WriteString("</a>\n")
		}
		b.w.WriteString("</div>\n")
	}
}

func (b *articleBuilder) endFigure(image *ast.Image) {
	if len(image.Title) > 0 {
		b.w.WriteString("<figcaption>")
		goldhtml.DefaultWriter.Write(b.w, image.Title)
		b.w.WriteString("</figcaption>")
	}
	b.w.WriteString("</figure>\n")
}

// renderTable renders a table in a container that scrolls horizontally. A table with two columns is
// styled as pairs, such as days and opening hours.
func (b *articleBuilder) renderTable(t *extast.Table) {
	if len(t.Alignments) == 2 {
		t.SetAttributeString("class", []byte("pairs"))
	}
	if head := t.FirstChild(); b.plainText(head) == "" {
		head.SetAttributeString("hidden", []byte(""))
	}
	b.w.WriteString(`<div class="table">`)
	b.renderNode(t)
	b.w.WriteString("</div>\n")
}

// prepareTree sanitizes raw HTML, resolves links, and gives headings an id. It reports false if the
// links and the raw HTML alone exceed commonmark.MaxHTMLBytes.
func (b *articleBuilder) prepareTree() bool {
	var raw []ast.Node
	remaining := commonmark.MaxHTMLBytes
	ast.Walk(b.Root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only if the callback does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.HTMLBlock, *ast.RawHTML:
			raw = append(raw, n)
		case *ast.Link:
			n.Destination = []byte(b.resolve(n.Destination))
			remaining -= len(n.Destination) + len(n.Title)
		case *ast.Image:
			b.prepareImage(n)
			remaining -= len(n.Destination) + len(n.Title)
		case *ast.Heading:
			n.SetAttributeString("id", []byte(b.anchors.Add(b.plainText(n))))
		case *extast.TaskCheckBox:
			n.Parent().Parent().SetAttributeString("class", []byte("task"))
		}
		if b.out.IsFull = remaining < 0; b.out.IsFull {
			return ast.WalkStop, nil
		}
		return ast.WalkContinue, nil
	})
	clean := sanitizer{links: b.LinkResolver}
	for _, n := range raw {
		remaining -= clean.replace(n, b.Source)
		if b.out.IsFull = remaining < 0; b.out.IsFull {
			break
		}
	}
	if endTags := clean.closeTo(0); endTags != "" {
		b.Root.AppendChild(b.Root, &sanitizedHTML{html: endTags})
	}
	return !b.out.IsFull
}

func (b *articleBuilder) prepareImage(n *ast.Image) {
	n.Destination = []byte(b.resolve(n.Destination))
	if b.imageCount++; b.imageCount > 1 {
		n.SetAttributeString("loading", []byte("lazy"))
	}
	switch linkMediaType(n.Destination) {
	case "image/jpeg", "image/png", "image/webp", "image/gif":
		b.PreviewImageURL = cmp.Or(b.PreviewImageURL, string(n.Destination))
	}
}

func linkMediaType(destination []byte) string {
	name, _, _ := strings.Cut(string(destination), "?")
	k, _ := filetype.FromName(path.Base(name))
	return k.MediaType
}
