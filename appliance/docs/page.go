package docs

import (
	"bytes"
	"fmt"
	"html/template"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// sourceDir is the folder of the manual within the repository.
const sourceDir = "appliance/docs"

// page is one Markdown file of the manual, rendered.
type page struct {
	URLPath  string
	Edition  *edition
	Title    string
	Body     template.HTML // everything after the title
	Sections []*section    // the first one starts at the title

	// MovedAway lists the sections that old links expect here, but that are on another page now.
	MovedAway []oldAnchor

	chapters    []chapter // the second-level headings, with the links to other pages below each
	linkTargets []string  // URL paths, with fragments, of all links and images within the manual
	links       []link    // the links within the manual, with their fragments
}

// section is a heading with the text that follows it, up to the next heading.
type section struct {
	Title, ID    string
	HeadingLevel int
	text         strings.Builder
}

// chapter is a group of pages in the table of contents.
type chapter struct {
	Title string
	Links []link
}

type link struct{ Title, URLPath string }

// IsIndex reports whether the page is the index of its edition.
func (p *page) IsIndex() bool { return p.URLPath == p.Edition.IndexPath }

// ShowsOutline reports whether the page is long enough to list its sections at the top.
func (p *page) ShowsOutline() bool { return !p.IsIndex() && len(p.Sections) > 6 }

// parsePage renders the named file of an edition. Its links are rewritten to URL paths. If the file
// is a translation, original is the English page, and otherwise nil.
func parsePage(name string, e *edition, original *page) (*page, error) {
	source, err := embeddedManualFiles.ReadFile(name)
	if err != nil {
		return nil, err
	}
	markdown := goldmark.New(goldmark.WithExtensions(extension.Table))
	doc := markdown.Parser().Parse(text.NewReader(source))
	title, ok := doc.FirstChild().(*ast.Heading)
	if !ok {
		return nil, fmt.Errorf("manual page %s does not start with a title", name)
	}
	p := &page{URLPath: urlPath(name), Edition: e, Title: plainText(title, source)}
	p.collectSections(doc, source)
	p.rewriteLinks(doc, source, name)
	if original != nil && !p.IsIndex() {
		p.addOriginalAnchors(doc, original)
	}
	p.addOldAnchors(doc)
	doc.RemoveChild(doc, title)
	var html bytes.Buffer
	if err := markdown.Renderer().Render(&html, source, doc); err != nil {
		return nil, fmt.Errorf("render manual page %s: %w", name, err)
	}
	// Wide tables and code scroll sideways, which must work with the keyboard too.
	scrollable := strings.NewReplacer("<table>", `<div class="table" tabindex="0"><table>`, "</table>", "</table></div>", "<pre>", `<pre tabindex="0">`)
	p.Body = template.HTML(scrollable.Replace(html.String()))
	return p, nil
}

// collectSections gives each heading its ID, and records the text of each section for the search.
func (p *page) collectSections(doc ast.Node, source []byte) {
	uses := map[string]int{}
	for n := doc.FirstChild(); n != nil; n = n.NextSibling() {
		heading, ok := n.(*ast.Heading)
		if !ok {
			p.Sections[len(p.Sections)-1].text.WriteString(plainText(n, source) + " ")
			continue
		}
		s := &section{Title: plainText(n, source), HeadingLevel: heading.Level}
		s.ID = headingID(s.Title)
		if uses[s.ID]++; uses[s.ID] > 1 {
			s.ID += fmt.Sprint("-", uses[s.ID]-1)
		}
		heading.SetAttributeString("id", []byte(s.ID))
		p.Sections = append(p.Sections, s)
	}
}

// addOriginalAnchors also gives each heading of a translation the present and earlier IDs of the
// English heading in the same position, so that a link can use one fragment for all languages.
func (p *page) addOriginalAnchors(doc ast.Node, original *page) {
	oldAnchors := oldAnchorsAt(original.URLPath)
	position := 0
	for n := doc.FirstChild(); n != nil && position < len(original.Sections); n = n.NextSibling() {
		if n.Kind() != ast.KindHeading {
			continue
		}
		id := original.Sections[position].ID
		position++
		if !slices.ContainsFunc(p.Sections, func(s *section) bool { return s.ID == id }) {
			addAnchor(n, id)
		}
		for _, old := range oldAnchors {
			if old.path == original.URLPath && old.sectionID == id {
				addAnchor(n, old.ID)
			}
		}
	}
}

// addOldAnchors gives each heading the IDs that its section had in earlier releases, and records the
// sections that have moved to another page.
func (p *page) addOldAnchors(doc ast.Node) {
	for _, old := range oldAnchorsAt(p.URLPath) {
		if old.path != p.URLPath {
			p.MovedAway = append(p.MovedAway, old)
			continue
		}
		for n := doc.FirstChild(); n != nil; n = n.NextSibling() {
			if id, ok := n.AttributeString("id"); ok && string(id.([]byte)) == old.sectionID {
				addAnchor(n, old.ID)
			}
		}
	}
}

// addAnchor makes a heading the target of a further fragment.
func addAnchor(heading ast.Node, id string) {
	anchor := ast.NewString([]byte(`<span id="` + id + `"></span>`))
	anchor.SetCode(true) // goldmark writes such a string without escaping it
	heading.InsertBefore(heading, heading.FirstChild(), anchor)
}

// headingID returns the fragment for a heading. It follows GitHub's rule, so that links work both in
// the repository and on a box.
func headingID(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, title)
}

// rewriteLinks turns relative links into URL paths. A link to a source file outside the manual cannot
// be followed on a box, so it becomes text that names the file.
func (p *page) rewriteLinks(doc ast.Node, source []byte, name string) {
	resolve := func(destination []byte) (target string, inManual bool) {
		file, fragment, _ := strings.Cut(string(destination), "#")
		if file == "" {
			file = path.Base(name)
		}
		file, inManual = strings.CutPrefix(path.Join(sourceDir, path.Dir(name), file), sourceDir+"/")
		if !inManual {
			return file, false
		}
		target = strings.TrimSuffix(urlPath(file)+"#"+fragment, "#")
		p.linkTargets = append(p.linkTargets, target)
		return target, true
	}
	for _, n := range descendants(doc) {
		switch n := n.(type) {
		case *ast.Heading:
			if n.Level == 2 {
				p.chapters = append(p.chapters, chapter{Title: plainText(n, source)})
			}
		case *ast.Image:
			target, _ := resolve(n.Destination)
			n.Destination = []byte(target)
		case *ast.Link:
			if bytes.Contains(n.Destination, []byte("://")) {
				continue
			}
			target, inManual := resolve(n.Destination)
			n.Destination = []byte(target)
			if inManual {
				p.addLink(link{plainText(n, source), target})
			} else {
				replaceWithFileName(n, plainText(n, source), target)
			}
		}
	}
}

// addLink records a link within the manual. A link to a whole page also belongs to the last chapter.
func (p *page) addLink(l link) {
	p.links = append(p.links, l)
	if last := len(p.chapters) - 1; last >= 0 && !strings.Contains(l.URLPath, "#") {
		p.chapters[last].Links = append(p.chapters[last].Links, l)
	}
}

// replaceWithFileName replaces a link with its label, followed by the path of the file in the
// repository unless the label already names it.
func replaceWithFileName(n *ast.Link, label, file string) {
	parent := n.Parent()
	for n.HasChildren() {
		parent.InsertBefore(parent, n, n.FirstChild())
	}
	if !strings.Contains(file, label) || !strings.ContainsAny(label, "./") {
		parent.InsertBefore(parent, n, ast.NewString([]byte(" ("+file+" in the source)")))
	}
	parent.RemoveChild(parent, n)
}

// descendants returns n and all nodes below it, in document order.
func descendants(n ast.Node) []ast.Node {
	list := []ast.Node{n}
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		list = append(list, descendants(child)...)
	}
	return list
}

// plainText returns the text of a node without markup, on one line.
func plainText(root ast.Node, source []byte) string {
	var b strings.Builder
	for _, n := range descendants(root) {
		switch n := n.(type) {
		case *ast.Text:
			if b.Write(n.Value(source)); n.SoftLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.FencedCodeBlock:
			b.Write(n.Lines().Value(source))
		default:
			if n.Type() == ast.TypeBlock {
				b.WriteByte(' ')
			}
		}
	}
	return strings.Join(strings.Fields(b.String()), " ")
}
