package commonmark

import (
	"bufio"
	"html"
	"regexp"
	"strings"
	"sync"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	extast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"
)

// MaxDocumentBytes is the size of the longest text that [RenderDocument] and [FindTask] accept.
const MaxDocumentBytes = 256 << 10

// idPrefix starts every id in a document, so that none can equal an id of the surrounding page.
const idPrefix = "md-"

// DocumentOptions says how a document relates to the page that shows it.
type DocumentOptions struct {
	// PageURL and ImageURL return the URL of the page, or of the content, of a file that the document
	// refers to. The path is unescaped, and relative unless it starts with a slash. ImageURL returns ""
	// if the file cannot be shown as an image.
	PageURL, ImageURL func(path string) string
	// IsReadOnly disables the checkboxes.
	IsReadOnly bool
}

var documentEngine = sync.OnceValue(func() goldmark.Markdown {
	return NewEngine(
		goldmark.WithParserOptions(parser.WithInlineParsers(util.Prioritized(linkBeforeCheckbox{}, -1))),
		goldmark.WithRendererOptions(
			extension.WithFootnoteIDPrefix(idPrefix),
			renderer.WithNodeRenderers(util.Prioritized(markupRenderer{}, 500))))
})

// RenderDocument renders a text whose lines end in "\n" as HTML for a page that has its own level 1
// heading. HTML in the text is shown as text, and an image from elsewhere becomes a link. The only
// error is [ErrTooComplex].
//
// The checkbox of a task is a submit button. It sends the task's ID, which [FindTask] accepts, in the
// field "check" or "uncheck".
func RenderDocument(source string, options DocumentOptions) (string, error) {
	tree, frontMatter, err := parseDocument(source)
	if err != nil {
		return "", err
	}
	d := documentBuilder{Tree: tree, options: options, anchors: Anchors{}}
	if !d.prepareTree() {
		return "", ErrTooComplex
	}
	var out LimitedBuffer
	w := bufio.NewWriter(&out)
	if frontMatter != "" {
		w.WriteString("<pre>" + html.EscapeString(frontMatter) + "</pre>\n")
	}
	if err := tree.Engine.Renderer().Render(w, tree.Source, tree.Root); err != nil {
		return "", ErrTooComplex
	}
	return out.Buffer.String(), nil
}

// frontMatterPattern matches the YAML settings that note-taking apps put at the start of a file.
var frontMatterPattern = regexp.MustCompile(`\A---\n[\pL_][\pL\d_-]*:.*\n(?:.+\n)*?---(?:\n|\z)`)

// parseDocument parses a text. Blank lines replace its front matter, so that line numbers stay valid.
func parseDocument(source string) (tree Tree, frontMatter string, err error) {
	if len(source) > MaxDocumentBytes {
		return tree, "", ErrTooComplex
	}
	frontMatter = frontMatterPattern.FindString(source)
	blankLines := strings.Repeat("\n", strings.Count(frontMatter, "\n"))
	tree, err = Parse(documentEngine(), blankLines+source[len(frontMatter):])
	return tree, frontMatter, err
}

// text returns the visible text of a node of a document, in which HTML tags are text too.
func (t Tree) text(n ast.Node) string {
	return t.PlainText(n, func(tag []byte) string { return string(tag) })
}

// documentBuilder rewrites a syntax tree, so that rendering it is safe inside the web app.
type documentBuilder struct {
	Tree
	options DocumentOptions
	anchors Anchors
	// linkBytes is the total length of all link targets. A text can refer to one long link many times.
	linkBytes int
}

// prepareTree reports false if the links alone exceed MaxHTMLBytes.
func (d *documentBuilder) prepareTree() bool {
	for _, task := range d.tasks() {
		d.prepareTask(task)
	}
	for _, n := range descendants(d.Root) {
		switch n := n.(type) {
		case *ast.HTMLBlock, *ast.RawHTML:
			d.showAsText(n)
		case *ast.Link:
			d.prepareLink(n)
		case *ast.AutoLink:
			d.prepareAutoLink(n)
		case *ast.Image:
			d.prepareImage(n)
		case *ast.Heading:
			n.Level = min(n.Level+1, 6)
			n.SetAttributeString("id", []byte(idPrefix+d.anchors.Add(d.text(n))))
		case *ast.FencedCodeBlock:
			n.Info = nil // the language would become a class, and an escaped space would start another
		case *extast.Table:
			wrap(n, `<div class="table" tabindex="0">`, "</div>\n")
		}
		if d.linkBytes > MaxHTMLBytes {
			return false
		}
	}
	return true
}

// descendants returns the nodes below root in document order, so that the caller can change the tree.
func descendants(root ast.Node) (nodes []ast.Node) {
	ast.Walk(root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // fails only if the callback does
		if entering && n != root {
			nodes = append(nodes, n)
		}
		return ast.WalkContinue, nil
	})
	return nodes
}

// showAsText replaces HTML with its source. Only <br> keeps its meaning, because a table cell has no
// other way to break a line.
func (d *documentBuilder) showAsText(n ast.Node) {
	source := RawHTMLSource(n, d.Source)
	shown := html.EscapeString(string(source))
	switch {
	case n.Kind() == ast.KindHTMLBlock:
		shown = "<pre>" + shown + "</pre>\n"
	case IsLineBreakTag(source):
		shown = "<br>"
	}
	n.Parent().ReplaceChild(n.Parent(), n, &markup{html: shown})
}

// wrap surrounds a node with a start tag and an end tag.
func wrap(n ast.Node, start, end string) {
	parent := n.Parent()
	parent.InsertBefore(parent, n, &markup{html: start})
	parent.InsertAfter(parent, n, &markup{html: end})
}

// markup is a node with HTML that this package has generated.
type markup struct {
	ast.BaseInline
	html string
}

var kindMarkup = ast.NewNodeKind("Markup")

func (n *markup) Kind() ast.NodeKind { return kindMarkup }

func (n *markup) Dump(source []byte, level int) { ast.DumpHelper(n, source, level, nil, nil) }

// markupRenderer writes markup nodes unchanged.
type markupRenderer struct{}

func (markupRenderer) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(kindMarkup, func(w util.BufWriter, _ []byte, n ast.Node, entering bool) (_ ast.WalkStatus, err error) {
		if entering {
			_, err = w.WriteString(n.(*markup).html)
		}
		return ast.WalkContinue, err
	})
}
