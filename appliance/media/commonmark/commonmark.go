// Package commonmark parses and renders Markdown (CommonMark with GitHub's extensions) in bounded time
// and memory. [RenderDocument] renders a user's file for a page of the web app. Websites build their
// own layout on the same engine.
package commonmark

import (
	"bufio"
	"cmp"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	goldhtml "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// NewEngine returns an engine with tables, strikethrough, automatic links, task lists and footnotes,
// and with the given options. It keeps the line breaks of a paragraph.
func NewEngine(options ...goldmark.Option) goldmark.Markdown {
	table := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	common := []goldmark.Option{
		goldmark.WithExtensions(table, extension.Strikethrough, extension.Linkify, extension.TaskList, extension.Footnote),
		goldmark.WithParserOptions(parser.WithASTTransformers(util.Prioritized(textKeeper{}, 500))),
		goldmark.WithRendererOptions(goldhtml.WithHardWraps()),
	}
	return goldmark.New(append(common, options...)...)
}

// Tree is a parsed Markdown document.
type Tree struct {
	Root   ast.Node
	Source []byte
	Engine goldmark.Markdown
}

// Parse parses a document whose lines end in "\n". The only error is [ErrTooComplex].
func Parse(engine goldmark.Markdown, source string) (Tree, error) {
	return parseUntil(time.Now().Add(maxParseTime), engine, source)
}

func parseUntil(deadline time.Time, engine goldmark.Markdown, source string) (t Tree, err error) {
	if isTooComplex(source) {
		return t, ErrTooComplex
	}
	defer func() {
		if recover() != nil { // a timeout or a parser bug; the source can still be shown
			err = ErrTooComplex
		}
	}()
	t = Tree{Source: []byte(source), Engine: engine}
	context := &deadlineContext{Context: parser.NewContext(), deadline: deadline}
	t.Root = engine.Parser().Parse(text.NewReader(t.Source), parser.WithContext(context))
	return t, nil
}

// PlainText returns the visible text of a node as a single line. tagText returns the text that an
// inline HTML tag shows.
func (t Tree) PlainText(n ast.Node, tagText func(tag []byte) string) string {
	var b strings.Builder
	w := bufio.NewWriterSize(&b, 256)
	ast.Walk(n, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only if the callback does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Text:
			if n.IsRaw() {
				goldhtml.DefaultWriter.RawWrite(w, n.Value(t.Source))
			} else {
				goldhtml.DefaultWriter.Write(w, n.Value(t.Source))
			}
			if n.SoftLineBreak() || n.HardLineBreak() {
				w.WriteByte(' ')
			}
		case *ast.String:
			w.Write(n.Value)
		case *ast.RawHTML:
			w.WriteString(tagText(n.Segments.Value(t.Source)))
		case *ast.AutoLink:
			goldhtml.DefaultWriter.RawWrite(w, n.Label(t.Source))
		}
		return ast.WalkContinue, nil
	})
	w.Flush()
	return strings.Join(strings.Fields(html.UnescapeString(b.String())), " ")
}

// RawHTMLSource returns the source of an HTML block or an inline HTML tag.
func RawHTMLSource(n ast.Node, source []byte) []byte {
	block, ok := n.(*ast.HTMLBlock)
	if !ok {
		return n.(*ast.RawHTML).Segments.Value(source)
	}
	if block.HasClosure() {
		return slices.Concat(block.Lines().Value(source), block.ClosureLine.Value(source))
	}
	return block.Lines().Value(source)
}

var lineBreakTagPattern = regexp.MustCompile(`(?i)^</?br\s*/?>$`)

// IsLineBreakTag reports whether tag is a form of <br>.
func IsLineBreakTag(tag []byte) bool { return lineBreakTagPattern.Match(tag) }

// Anchors counts the headings of a document by their anchor.
type Anchors map[string]int

// Add returns the unique anchor of a heading. For example, "Opening hours" yields
// opening-hours.
func (a Anchors) Add(headline string) string {
	id := cmp.Or(strings.Map(func(r rune) rune {
		switch {
		case r == ' ' || r == '-':
			return '-'
		case unicode.IsLetter(r) || unicode.IsNumber(r) || unicode.IsMark(r):
			return unicode.ToLower(r)
		}
		return -1
	}, headline), "part")
	if a[id]++; a[id] > 1 {
		return fmt.Sprint(id, "-", a[id]-1)
	}
	return id
}
