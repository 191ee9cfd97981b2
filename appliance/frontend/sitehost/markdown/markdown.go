// Package markdown lays plain text out as a page: it sees leads, pictures, galleries and buttons in Markdown, and
// what the lines at its beginning say. Whatever the text, that takes bounded time and memory.
package markdown

import (
	"bufio"
	"errors"
	"html"
	"strings"
	"time"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	goldhtml "github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"

	"redhen/appliance/i18n"
)

// What a page may cost. A text past one of these is shown as it was typed.
const (
	MaxBytes   = 1 << 20 // a long novel; the caller sees to it
	maxMarks   = 100_000 // lines, cells and signs that mean something; each takes some 300 bytes while it is parsed
	maxTangle  = 100e6   // the signs of each paragraph times its bytes, added up: what looking for their partners may take
	maxNesting = 40      // quotes and lists that begin in one line
	maxHTML    = 3 << 20 // bytes that come out
	// maxParsing is for what nobody has foreseen.
	maxParsing = 2 * time.Second
)

// errCostly: a text is past the limits.
var errCostly = errors.New("too much for one page")

// Reader reads Markdown, with the quotation marks of each language. It is safe for concurrent use.
type Reader struct {
	byLang   map[string]goldmark.Markdown
	patience time.Duration
}

// New returns a Reader.
func New() *Reader {
	m := &Reader{map[string]goldmark.Markdown{}, maxParsing}
	for _, w := range i18n.All() {
		q := strings.Fields(w.Say("press.quotes"))
		m.byLang[w.Lang()] = goldmark.New(
			goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute)),
				extension.Strikethrough, extension.Linkify, extension.TaskList,
				extension.NewTypographer(extension.WithTypographicSubstitutions(map[extension.TypographicPunctuation]string{
					extension.LeftDoubleQuote: q[0], extension.RightDoubleQuote: q[1], extension.LeftSingleQuote: q[2], extension.RightSingleQuote: q[3],
				}))),
			goldmark.WithRendererOptions(goldhtml.WithHardWraps()))
	}
	return m
}

// tree is a parsed text.
type tree struct {
	root   ast.Node
	source []byte
	by     goldmark.Markdown
}

func (m *Reader) parse(source, lang string) (t tree, err error) {
	if costly(source) {
		return t, errCostly
	}
	defer func() {
		if recover() != nil { // the watch's, or a fault of the parser: the text can still be read
			err = errCostly
		}
	}()
	t = tree{source: []byte(source), by: m.byLang[WordsOf(lang).Lang()]}
	t.root = t.by.Parser().Parse(text.NewReader(t.source), parser.WithContext(&watch{Context: parser.NewContext(), end: time.Now().Add(m.patience)}))
	return t, nil
}

// costly counts what makes parsing slow or large.
func costly(source string) bool {
	var marks, tangle, columns, signs, length int
	for line := range strings.Lines(source) {
		rest := strings.TrimLeft(line, " \t>-+*0123456789.)")
		prefix, blank := line[:len(line)-len(rest)], strings.TrimSpace(line) == ""
		nesting, n := strings.Count(prefix, ">")+len(strings.Fields(prefix)), countSigns(line)
		if blank {
			columns = 0
		}
		if blank || strings.Contains(strings.TrimLeft(prefix, " >"), " ") || strings.HasPrefix(rest, "|") { // a paragraph, an item, a row
			signs, length = 0, 0
		}
		columns = max(columns, strings.Count(line, "|")) // short rows are filled up
		marks += 1 + n + nesting + 2*columns
		tangle += (signs+n)*(length+len(line)) - signs*length
		signs, length = signs+n, length+len(line)
		if marks > maxMarks || tangle > maxTangle || nesting > maxNesting && strings.Trim(line, "-* \t\n") != "" {
			return true
		}
	}
	return false
}

func countSigns(line string) (n int) {
	for i := range len(line) {
		if strings.IndexByte("*_~[]`<&\"'@", line[i]) >= 0 {
			n++
		}
	}
	return n
}

// watch ends parsing that takes too long. The parser has no other way to be stopped, and asks its
// context at every line and sign.
type watch struct {
	parser.Context
	end   time.Time
	steps int
}

func (w *watch) step() {
	if w.steps++; w.steps%64 == 0 && time.Now().After(w.end) {
		panic(errCostly)
	}
}

func (w *watch) Get(k parser.ContextKey) any         { w.step(); return w.Context.Get(k) }
func (w *watch) OpenedBlocks() []parser.Block        { w.step(); return w.Context.OpenedBlocks() }
func (w *watch) LastDelimiter() *parser.Delimiter    { w.step(); return w.Context.LastDelimiter() }
func (w *watch) RemoveDelimiter(d *parser.Delimiter) { w.step(); w.Context.RemoveDelimiter(d) }
func (w *watch) IsInLinkLabel() bool                 { w.step(); return w.Context.IsInLinkLabel() }

// plain returns what people read of a node, in one line.
func (t tree) plain(n ast.Node) string {
	var b strings.Builder
	w := bufio.NewWriterSize(&b, 256)
	ast.Walk(n, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only when this does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Text:
			if n.IsRaw() {
				goldhtml.DefaultWriter.RawWrite(w, n.Value(t.source))
			} else {
				goldhtml.DefaultWriter.Write(w, n.Value(t.source))
			}
			if n.SoftLineBreak() || n.HardLineBreak() {
				w.WriteByte(' ')
			}
		case *ast.String:
			w.Write(n.Value)
		case *ast.AutoLink:
			goldhtml.DefaultWriter.RawWrite(w, n.Label(t.source))
		}
		return ast.WalkContinue, nil
	})
	w.Flush()
	return strings.Join(strings.Fields(html.UnescapeString(b.String())), " ")
}

// headline returns the first one of the first rank, or nil.
func (t tree) headline() ast.Node {
	for n := t.root.FirstChild(); n != nil; n = n.NextSibling() {
		if h, ok := n.(*ast.Heading); ok && h.Level == 1 && h.HasChildren() {
			return h
		}
	}
	return nil
}

// only returns what is in a paragraph if all of it is of one kind, and else nil.
func only[T ast.Node](t tree, paragraph ast.Node) (all []T) {
	if paragraph == nil || paragraph.Kind() != ast.KindParagraph {
		return nil
	}
	for n := paragraph.FirstChild(); n != nil; n = n.NextSibling() {
		if one, ok := n.(T); ok && (n.FirstChild() == nil || n.FirstChild().Kind() != ast.KindImage) {
			all = append(all, one)
		} else if n.Kind() != ast.KindText || t.plain(n) != "" {
			return nil
		}
	}
	return all
}

// isProse reports whether a node is a paragraph with more than pictures or links.
func (t tree) isProse(n ast.Node) bool {
	return n != nil && n.Kind() == ast.KindParagraph && only[*ast.Image](t, n) == nil && only[*ast.Link](t, n) == nil && t.plain(n) != ""
}
