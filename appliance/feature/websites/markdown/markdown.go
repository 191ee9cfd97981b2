// Package markdown renders Markdown as the HTML of a web page. It recognizes lead paragraphs,
// figures, galleries and buttons, and reads front matter. Its time and memory use are bounded for
// any input, because package commonmark parses it. An [Editor] converts a document to form fields
// and formatted text, and back.
package markdown

import (
	"strings"
	"sync"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"

	"redhen/appliance/i18n"
	"redhen/appliance/media/commonmark"
)

// MaxSourceBytes is the size of a long novel, and of the largest page. The caller enforces this limit.
const MaxSourceBytes = 1 << 20

// Renderer renders Markdown, with the quotation marks of each supported language. It is safe for
// concurrent use.
type Renderer struct {
	enginesByLang map[string]func() goldmark.Markdown
}

// New returns a Renderer for all supported languages. It sets up a language at its first use, because
// that loads all messages of the language.
func New() *Renderer {
	m := &Renderer{map[string]func() goldmark.Markdown{}}
	for _, w := range i18n.Languages() {
		m.enginesByLang[w.Lang()] = sync.OnceValue(func() goldmark.Markdown { return newEngine(w) })
	}
	return m
}

// newEngine returns an engine that uses the quotation marks of a language.
func newEngine(w *i18n.Translator) goldmark.Markdown {
	q := strings.Fields(w.Translate("site-page.quotes"))
	quotes := map[extension.TypographicPunctuation]string{
		extension.LeftDoubleQuote: q[0], extension.RightDoubleQuote: q[1], extension.LeftSingleQuote: q[2], extension.RightSingleQuote: q[3],
	}
	return commonmark.NewEngine(
		goldmark.WithExtensions(extension.NewTypographer(extension.WithTypographicSubstitutions(quotes))),
		goldmark.WithRendererOptions(renderer.WithNodeRenderers(util.Prioritized(sanitizedHTMLRenderer{}, 500))))
}

// document is a parsed page.
type document struct{ commonmark.Tree }

func (r *Renderer) parse(source, lang string) (document, error) {
	tree, err := commonmark.Parse(r.enginesByLang[TranslatorFor(lang).Lang()](), source)
	return document{tree}, err
}

// plainText returns the visible text of a node as a single line.
func (d document) plainText(n ast.Node) string {
	return d.PlainText(n, func(tag []byte) string {
		switch {
		case isUnknownTag(tag):
			return string(tag)
		case commonmark.IsLineBreakTag(tag):
			return " "
		}
		return ""
	})
}

// firstHeadline returns the first level 1 heading, or nil if there is none.
func (d document) firstHeadline() ast.Node {
	for n := d.Root.FirstChild(); n != nil; n = n.NextSibling() {
		if h, ok := n.(*ast.Heading); ok && h.Level == 1 && h.HasChildren() {
			return h
		}
	}
	return nil
}

// childrenIfAll returns the children of a paragraph if all of them have type T, and nil otherwise.
func childrenIfAll[T ast.Node](t document, paragraph ast.Node) (all []T) {
	if paragraph == nil || paragraph.Kind() != ast.KindParagraph {
		return nil
	}
	for n := paragraph.FirstChild(); n != nil; n = n.NextSibling() {
		if one, ok := n.(T); ok && (n.FirstChild() == nil || n.FirstChild().Kind() != ast.KindImage) {
			all = append(all, one)
		} else if n.Kind() != ast.KindText || t.plainText(n) != "" {
			return nil
		}
	}
	return all
}

// isProse reports whether a node is a paragraph that contains more than just images or just links.
func (d document) isProse(n ast.Node) bool {
	return n != nil && n.Kind() == ast.KindParagraph && childrenIfAll[*ast.Image](d, n) == nil && childrenIfAll[*ast.Link](d, n) == nil && d.plainText(n) != ""
}
