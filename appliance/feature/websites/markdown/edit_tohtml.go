package markdown

import (
	"bufio"
	"fmt"
	"html"
	"strings"

	"github.com/yuin/goldmark/ast"
	extast "github.com/yuin/goldmark/extension/ast"
	goldhtml "github.com/yuin/goldmark/renderer/html"

	"redhen/appliance/media/commonmark"
)

// editableBlock is a top-level block of a document, such as a paragraph or a list.
type editableBlock struct {
	source string // includes the blank lines that follow the block
	html   string // exactly one element
}

// BodyHTML returns p.Body as HTML for an editing area, in which white space is significant. A block
// that could not be converted back without loss, such as code or raw HTML, is shown as its source
// in a pre element. The document cannot inject its own elements, and links have no href attribute.
// l resolves the URLs of images.
func (p *EditablePage) BodyHTML(l LinkResolver) string {
	var b strings.Builder
	for _, block := range p.blocks(l) {
		b.WriteString(block.html)
	}
	return b.String()
}

// blocks splits p.Body into blocks whose sources add up to all of it, unless it is blank.
func (p *EditablePage) blocks(l LinkResolver) (blocks []editableBlock) {
	wholeBody := []editableBlock{{p.Body, sourceHTML(p.Body)}}
	t, err := p.editor.renderer.parse(p.Body, "")
	if err != nil {
		return wholeBody
	}
	var out commonmark.LimitedBuffer
	w := editableHTMLWriter{document: t, LinkResolver: l, Writer: bufio.NewWriter(&out), out: &out}
	start := 0
	for n := t.Root.FirstChild(); n != nil; n = n.NextSibling() {
		end := len(p.Body)
		if next := n.NextSibling(); next != nil {
			end = strings.LastIndexByte(p.Body[:min(max(next.Pos(), 0), end)], '\n') + 1
		}
		out.Buffer.Reset()
		isSupported := w.writeNode(n)
		if w.Flush(); end <= start || out.IsFull {
			return wholeBody
		}
		block := editableBlock{p.Body[start:end], out.Buffer.String()}
		if converted, err := htmlToBlocks(block.html); !isSupported || err != nil || len(converted) != 1 || footnoteLabelPattern.MatchString(block.source) {
			block.html = sourceHTML(block.source)
		}
		blocks, start = append(blocks, block), end
	}
	return blocks
}

func sourceHTML(source string) string {
	return "<pre>" + html.EscapeString(strings.Trim(source, "\n")) + "</pre>"
}

// editableHTMLWriter writes a syntax tree as the HTML that htmlToBlocks reads.
type editableHTMLWriter struct {
	document
	LinkResolver
	*bufio.Writer
	out *commonmark.LimitedBuffer // the destination of Writer
}

// writeNode writes a node and its descendants. It reports false if one of them has no editable form.
func (w editableHTMLWriter) writeNode(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Text:
		w.writeText(n)
	case *ast.RawHTML:
		w.WriteString("<br>")
		return commonmark.IsLineBreakTag(n.Segments.Value(w.Source))
	case *ast.AutoLink: // the renderer links a web address without markup, too
		goldhtml.DefaultWriter.RawWrite(w, n.Label(w.Source))
		return webAddressPattern.Match(n.Label(w.Source))
	case *ast.ThematicBreak:
		w.WriteString("<hr>")
	case *ast.Image:
		fmt.Fprintf(w, `<img src="%s" alt="%s"`, html.EscapeString(w.resolve(n.Destination)), html.EscapeString(w.plainText(n)))
		w.writeLinkTarget(n.Destination, n.Title)
	case *ast.Link:
		w.WriteString("<a")
		w.writeLinkTarget(n.Destination, n.Title)
		return w.writeChildren(n, "</a>")
	case *ast.CodeSpan: // in a table, a pipe in code would have to be escaped
		w.WriteString("<code>")
		return w.writeChildren(n, "</code>") && !strings.Contains(w.plainText(n), "|")
	case *ast.TextBlock:
		return w.writeChildren(n, "")
	default:
		name, attributes := w.tagFor(n)
		w.WriteString("<" + name + attributes + ">")
		return name != "" && w.writeChildren(n, "</"+name+">")
	}
	return true
}

func (w editableHTMLWriter) writeChildren(n ast.Node, endTag string) bool {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		if w.out.IsFull || !w.writeNode(c) {
			return false
		}
	}
	w.WriteString(endTag)
	return true
}

func (w editableHTMLWriter) writeText(n *ast.Text) {
	if n.IsRaw() {
		goldhtml.DefaultWriter.RawWrite(w, []byte(strings.ReplaceAll(string(n.Value(w.Source)), "\n", " ")))
	} else {
		goldhtml.DefaultWriter.Write(w, n.Value(w.Source))
	}
	if n.SoftLineBreak() || n.HardLineBreak() {
		w.WriteString("<br>")
	}
}

// writeLinkTarget ends the start tag of a link or image with its destination and title.
func (w editableHTMLWriter) writeLinkTarget(destination, title []byte) {
	w.WriteString(` data-to="`)
	goldhtml.DefaultWriter.Write(w, destination)
	if len(title) > 0 {
		w.WriteString(`" title="`)
		goldhtml.DefaultWriter.Write(w, title)
	}
	w.WriteString(`">`)
}

// tagFor returns the element for a node that only wraps its children, or "" if there is none.
func (w editableHTMLWriter) tagFor(n ast.Node) (name, attributes string) {
	switch n := n.(type) {
	case *ast.Heading:
		return fmt.Sprint("h", n.Level), ""
	case *ast.Emphasis:
		return []string{"i", "b"}[n.Level-1], ""
	case *ast.List:
		if !n.IsTight {
			attributes = ` data-loose="true"`
		}
		if n.IsOrdered() {
			return "ol", attributes + fmt.Sprintf(` start="%d"`, n.Start)
		}
		return "ul", attributes
	case *extast.TableHeader:
		if w.plainText(n) == "" {
			attributes = " hidden"
		}
		return "tr", attributes
	case *extast.TableCell:
		if n.Parent().Kind() == extast.KindTableHeader && w.plainText(n) != "" {
			return "th", ` data-align="` + n.Alignment.String() + `"`
		}
		return "td", ` data-align="` + n.Alignment.String() + `"`
	}
	return map[ast.NodeKind]string{
		ast.KindParagraph: "p", ast.KindBlockquote: "blockquote", ast.KindListItem: "li",
		extast.KindStrikethrough: "s", extast.KindTable: "table", extast.KindTableRow: "tr",
	}[n.Kind()], ""
}
