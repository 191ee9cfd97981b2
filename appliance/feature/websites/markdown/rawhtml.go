package markdown

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"
	"golang.org/x/net/html"

	"redhen/appliance/media/commonmark"
)

// These lists decide what becomes of the HTML in a document. A tag that is in none of them, such as
// <your name>, is shown as text.
var (
	allowedVoidElements = strings.Fields("br hr img source track wbr")
	allowedElements     = strings.Fields(`a abbr address article aside audio b bdi big blockquote caption center cite code dd del
		details dfn div dl dt em figcaption figure footer h1 h2 h3 h4 h5 h6 header i ins kbd li mark nav ol p pre q rp rt ruby s
		samp section small span strike strong sub summary sup table tbody td tfoot th thead time tr tt u ul var video`)
	// The tags of unwrappedElements are removed, and their content is kept.
	unwrappedElements = strings.Fields(`area base body button canvas circle col colgroup defs dialog ellipse embed fieldset font
		form g head hgroup html iframe input label legend line link main map marquee math menu meta meter mfrac mi mn mo mrow msub
		msup nobr noscript object optgroup option param path picture polygon polyline progress rect select svg text textarea title
		tspan use`)
	// invisibleElements are removed with their content, which a browser would not show either.
	invisibleElements = strings.Fields("script style template")
	allowedAttributes = strings.Fields(`align alt colspan controls datetime dir height hidden id kind label lang loop muted open
		reversed rowspan srclang start title type width`)

	tagNamePattern     = regexp.MustCompile(`^</?([a-zA-Z][^\s/>]*)`)
	hiddenStylePattern = regexp.MustCompile(`(?i)display\s*:\s*none|visibility\s*:\s*hidden`)
)

// isUnknownTag reports whether text looks like a tag but names no known element.
func isUnknownTag(text []byte) bool {
	m := tagNamePattern.FindSubmatch(text)
	if m == nil {
		return false
	}
	name := strings.ToLower(string(m[1]))
	return !slices.Contains(allowedElements, name) && !slices.Contains(allowedVoidElements, name) &&
		!slices.Contains(unwrappedElements, name) && !slices.Contains(invisibleElements, name)
}

// sanitizer rebuilds the HTML fragments of one document from allowed elements and attributes. It
// must get the fragments in document order, because an element may span several of them.
type sanitizer struct {
	links        LinkResolver
	openElements []string
}

// replace replaces an HTML block or an inline tag in the syntax tree with its sanitized form. It
// returns the number of bytes of HTML that it generated.
func (s *sanitizer) replace(n ast.Node, source []byte) (size int) {
	parent, fragment := n.Parent(), commonmark.RawHTMLSource(n, source)
	switch {
	case commonmark.IsLineBreakTag(fragment):
		br := ast.NewText()
		br.SetHardLineBreak(true)
		parent.InsertBefore(parent, n, br)
	case n.Kind() == ast.KindRawHTML && isUnknownTag(fragment):
		parent.InsertBefore(parent, n, ast.NewString(fragment))
	default:
		if clean := s.sanitize(fragment); strings.TrimSpace(clean) != "" {
			parent.InsertBefore(parent, n, &sanitizedHTML{html: clean})
			size = len(clean)
		}
	}
	parent.RemoveChild(parent, n)
	return size
}

func (s *sanitizer) sanitize(fragment []byte) string {
	var out strings.Builder
	skipUntil := ""
	for z := html.NewTokenizer(bytes.NewReader(fragment)); out.Len() <= commonmark.MaxHTMLBytes; {
		kind, raw := z.Next(), bytes.Clone(z.Raw()) // Token modifies the raw bytes
		switch t := z.Token(); {
		case kind == html.ErrorToken:
			return out.String() + html.EscapeString(string(raw)) // an unfinished tag is text
		case skipUntil != "":
			if kind == html.EndTagToken && t.Data == skipUntil {
				skipUntil = ""
			}
		case kind == html.CommentToken || kind == html.DoctypeToken:
		case kind == html.TextToken:
			out.WriteString(html.EscapeString(t.Data))
		case isUnknownTag(raw):
			out.WriteString(html.EscapeString(string(raw)))
		case kind == html.EndTagToken:
			out.WriteString(s.endTag(t.Data))
		case slices.Contains(invisibleElements, t.Data):
			skipUntil = t.Data
		default:
			z.NextIsNotRawText()
			out.WriteString(s.startTag(t))
		}
	}
	return out.String()
}

func (s *sanitizer) startTag(t html.Token) string {
	switch {
	case t.Data == "iframe" || t.Data == "embed" || t.Data == "object":
		return s.linkToEmbedded(t)
	case slices.Contains(allowedElements, t.Data) && len(s.openElements) < commonmark.MaxNestingDepth:
		if !slices.Contains([]string{"p", "li", "dd", "dt", "td", "th", "tr"}, t.Data) || !s.isInnermost(t.Data) { // these end tags are optional
			s.openElements = append(s.openElements, t.Data)
		}
	case !slices.Contains(allowedVoidElements, t.Data):
		return " "
	}
	tag := html.Token{Type: html.StartTagToken, Data: t.Data, Attr: s.attributes(t)}.String()
	if t.Type == html.SelfClosingTagToken {
		tag += s.endTag(t.Data)
	}
	return tag
}

func (s *sanitizer) isInnermost(name string) bool {
	return len(s.openElements) > 0 && s.openElements[len(s.openElements)-1] == name
}

func (s *sanitizer) attributes(t html.Token) (kept []html.Attribute) {
	for _, a := range t.Attr {
		switch {
		case a.Key == "href" || a.Key == "src" || a.Key == "poster":
			a.Val = s.links.resolve([]byte(strings.TrimSpace(a.Val)))
		case a.Key == "name" && t.Data == "a":
			a.Key = "id"
		case a.Key == "style" && hiddenStylePattern.MatchString(a.Val):
			a = html.Attribute{Key: "hidden"}
		case !slices.Contains(allowedAttributes, a.Key):
			continue
		}
		kept = append(kept, a)
	}
	return kept
}

// linkToEmbedded returns a link to the content of a frame, such as a map or a video.
func (s *sanitizer) linkToEmbedded(t html.Token) string {
	for _, a := range t.Attr {
		if a.Key == "src" || a.Key == "data" {
			return fmt.Sprintf(`<a href="%s">%s</a> `, html.EscapeString(s.links.resolve([]byte(a.Val))), html.EscapeString(a.Val))
		}
	}
	return ""
}

// endTag closes the named element and everything in it. It ignores an element that is not open, so
// that a document cannot close the elements of the page layout.
func (s *sanitizer) endTag(name string) string {
	for depth, open := range slices.Backward(s.openElements) {
		if open == name {
			return s.closeTo(depth)
		}
	}
	return ""
}

// closeTo returns the end tags that leave depth elements open.
func (s *sanitizer) closeTo(depth int) (tags string) {
	for _, name := range slices.Backward(s.openElements[depth:]) {
		tags += "</" + name + ">"
	}
	s.openElements = s.openElements[:depth]
	return tags
}

// sanitizedHTML is a syntax tree node that holds the output of a sanitizer.
type sanitizedHTML struct {
	ast.BaseInline
	html string
}

var kindSanitizedHTML = ast.NewNodeKind("SanitizedHTML")

func (n *sanitizedHTML) Kind() ast.NodeKind { return kindSanitizedHTML }

func (n *sanitizedHTML) Dump(source []byte, level int) { ast.DumpHelper(n, source, level, nil, nil) }

// sanitizedHTMLRenderer writes sanitizedHTML nodes unchanged.
type sanitizedHTMLRenderer struct{}

func (sanitizedHTMLRenderer) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(kindSanitizedHTML, func(w util.BufWriter, _ []byte, n ast.Node, entering bool) (_ ast.WalkStatus, err error) {
		if entering {
			_, err = w.WriteString(n.(*sanitizedHTML).html)
		}
		return ast.WalkContinue, err
	})
}
