// Package markdown renders Markdown as the HTML of a web page. It recognizes lead paragraphs,
// figures, galleries and buttons, and reads front matter. Its time and memory use are bounded for
// any input. An [Editor] converts a document to form fields and formatted text, and back.
package markdown

import (
	"bufio"
	"errors"
	"html"
	"strings"
	"sync"
	"time"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/renderer"
	goldhtml "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"

	"redhen/appliance/i18n"
)

// Limits on the cost of a page. A document that exceeds any of them is shown as plain source text.
const (
	MaxSourceBytes           = 1 << 20 // the size of a long novel; the caller enforces this limit
	maxSyntaxElements        = 100_000 // lines, cells and markup characters; about 300 bytes each while parsing
	maxDelimiterMatchingCost = 100e6   // delimiter matching: markup characters times bytes, summed over paragraphs
	maxNestingDepth          = 40      // block quotes and lists that start on one line
	maxFootnoteLabels        = 4000    // footnotes and references to them; sorting them takes quadratic time
	maxHTMLBytes             = 3 << 20 // size of the output
	// maxParseTime guards against slow cases that the other limits miss.
	maxParseTime = 2 * time.Second
)

// errTooComplex means that a document exceeds the limits on the cost of a page, such as
// maxSyntaxElements.
var errTooComplex = errors.New("markdown is too complex for one page")

// Renderer renders Markdown, with the quotation marks of each supported language. It is safe for
// concurrent use.
type Renderer struct {
	enginesByLang map[string]func() goldmark.Markdown
	parseTimeout  time.Duration
}

// New returns a Renderer for all supported languages. It sets up a language at its first use, because
// that loads all messages of the language.
func New() *Renderer {
	m := &Renderer{map[string]func() goldmark.Markdown{}, maxParseTime}
	for _, w := range i18n.Languages() {
		m.enginesByLang[w.Lang()] = sync.OnceValue(func() goldmark.Markdown { return newEngine(w) })
	}
	return m
}

// newEngine returns an engine that uses the quotation marks of a language.
func newEngine(w *i18n.Translator) goldmark.Markdown {
	q := strings.Fields(w.Translate("site-page.quotes"))
	return goldmark.New(
		goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute)),
			extension.Strikethrough, extension.Linkify, extension.TaskList, extension.Footnote,
			extension.NewTypographer(extension.WithTypographicSubstitutions(map[extension.TypographicPunctuation]string{
				extension.LeftDoubleQuote: q[0], extension.RightDoubleQuote: q[1], extension.LeftSingleQuote: q[2], extension.RightSingleQuote: q[3],
			}))),
		goldmark.WithParserOptions(parser.WithASTTransformers(util.Prioritized(textKeeper{}, 500))),
		goldmark.WithRendererOptions(goldhtml.WithHardWraps(), renderer.WithNodeRenderers(util.Prioritized(sanitizedHTMLRenderer{}, 500))))
}

// document is a parsed Markdown document.
type document struct {
	root   ast.Node
	source []byte
	engine goldmark.Markdown
}

func (r *Renderer) parse(source, lang string) (t document, err error) {
	if isTooComplex(source) {
		return t, errTooComplex
	}
	defer func() {
		if recover() != nil { // a timeout or a parser bug; the source can still be shown
			err = errTooComplex
		}
	}()
	t = document{source: []byte(source), engine: r.enginesByLang[TranslatorFor(lang).Lang()]()}
	t.root = t.engine.Parser().Parse(text.NewReader(t.source), parser.WithContext(&deadlineContext{Context: parser.NewContext(), deadline: time.Now().Add(r.parseTimeout)}))
	return t, nil
}

// isTooComplex estimates, without parsing, whether parsing the source would take too much time or
// memory.
func isTooComplex(source string) bool {
	var elements, delimiterCost, columns, markupChars, length int
	for line := range strings.Lines(source) {
		rest := strings.TrimLeft(line, " \t>-+*0123456789.)")
		prefix, blank := line[:len(line)-len(rest)], strings.TrimSpace(line) == ""
		nesting, n := strings.Count(prefix, ">")+len(strings.Fields(prefix)), countMarkupChars(line)
		if blank {
			columns = 0
		}
		if blank || strings.Contains(strings.TrimLeft(prefix, " >"), " ") || strings.HasPrefix(rest, "|") { // a new paragraph, list item or table row
			markupChars, length = 0, 0
		}
		columns = max(columns, strings.Count(line, "|")) // the parser pads short table rows to the full number of columns
		elements += 1 + n + nesting + 2*columns
		delimiterCost += (markupChars+n)*(length+len(line)) - markupChars*length
		markupChars, length = markupChars+n, length+len(line)
		if elements > maxSyntaxElements || delimiterCost > maxDelimiterMatchingCost || nesting > maxNestingDepth && strings.Trim(line, "-* \t\n") != "" {
			return true
		}
	}
	return strings.Count(source, "[^") > maxFootnoteLabels
}

func countMarkupChars(line string) (n int) {
	for i := range len(line) {
		if strings.IndexByte("*_~[]`<&\"'@", line[i]) >= 0 {
			n++
		}
	}
	return n
}

// deadlineContext is a parser context that aborts parsing after a deadline, by panicking. The
// parser cannot be stopped in any other way, and it calls its context for every line and markup
// character.
type deadlineContext struct {
	parser.Context
	deadline  time.Time
	callCount int
}

func (c *deadlineContext) checkDeadline() {
	if c.callCount++; c.callCount%64 == 0 && time.Now().After(c.deadline) {
		panic(errTooComplex)
	}
}

func (c *deadlineContext) Get(k parser.ContextKey) any { c.checkDeadline(); return c.Context.Get(k) }
func (c *deadlineContext) OpenedBlocks() []parser.Block {
	c.checkDeadline()
	return c.Context.OpenedBlocks()
}
func (c *deadlineContext) LastDelimiter() *parser.Delimiter {
	c.checkDeadline()
	return c.Context.LastDelimiter()
}
func (c *deadlineContext) RemoveDelimiter(d *parser.Delimiter) {
	c.checkDeadline()
	c.Context.RemoveDelimiter(d)
}
func (c *deadlineContext) IsInLinkLabel() bool { c.checkDeadline(); return c.Context.IsInLinkLabel() }

// plainText returns the visible text of a node as a single line.
func (d document) plainText(n ast.Node) string {
	var b strings.Builder
	w := bufio.NewWriterSize(&b, 256)
	ast.Walk(n, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only if the callback does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Text:
			if n.IsRaw() {
				goldhtml.DefaultWriter.RawWrite(w, n.Value(d.source))
			} else {
				goldhtml.DefaultWriter.Write(w, n.Value(d.source))
			}
			if n.SoftLineBreak() || n.HardLineBreak() {
				w.WriteByte(' ')
			}
		case *ast.String:
			w.Write(n.Value)
		case *ast.RawHTML:
			if tag := n.Segments.Value(d.source); isUnknownTag(tag) {
				w.Write(tag)
			} else if brTagPattern.Match(tag) {
				w.WriteByte(' ')
			}
		case *ast.AutoLink:
			goldhtml.DefaultWriter.RawWrite(w, n.Label(d.source))
		}
		return ast.WalkContinue, nil
	})
	w.Flush()
	return strings.Join(strings.Fields(html.UnescapeString(b.String())), " ")
}

// firstHeadline returns the first level 1 heading, or nil if there is none.
func (d document) firstHeadline() ast.Node {
	for n := d.root.FirstChild(); n != nil; n = n.NextSibling() {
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
