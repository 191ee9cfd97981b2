package commonmark

import (
	"bytes"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"
)

// textKeeper keeps the text that GitHub Flavored Markdown discards: footnotes without a reference,
// and table cells beyond the last column. It must run before the footnote extension's transformer.
type textKeeper struct{}

func (textKeeper) Transform(root *ast.Document, r text.Reader, _ parser.Context) {
	ast.Walk(root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only if the callback does
		switch n := n.(type) {
		case *extast.Footnote:
			if list, ok := n.Parent().(*extast.FootnoteList); ok && n.Index < 0 {
				list.Count++
				n.Index = list.Count
			}
		case *extast.TableRow:
			if !entering {
				appendExcessCells(n.LastChild(), r.Source())
			}
		}
		return ast.WalkContinue, nil
	})
}

// appendExcessCells appends the rest of a table row's source line to its last cell.
func appendExcessCells(cell ast.Node, source []byte) {
	if cell == nil || cell.Lines().Len() == 0 {
		return
	}
	start := cell.Lines().At(0).Stop
	rest, _, _ := bytes.Cut(source[start:], []byte("\n"))
	if rest = bytes.TrimRight(rest, "| \t"); len(rest) > 0 && !bytes.Contains(rest, []byte("<!--")) {
		cell.AppendChild(cell, ast.NewTextSegment(text.NewSegment(start, start+len(rest))))
	}
}
