package markdown

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"

	"redhen/appliance/media/commonmark"
)

// Limits on the HTML that the rich-text editor in the browser submits.
const (
	maxEditedElements     = 100_000 // tags and line breaks
	maxEditedNestingDepth = 32      // nested elements
)

// BodyFromHTML converts the HTML of an editing area, which started as [EditablePage.BodyHTML], to
// Markdown. Blocks that were not edited keep their source byte for byte. In the others, text is
// escaped so that it appears as it was typed, and unknown elements are reduced to their text. It
// returns an error if the HTML is too complex.
func (p *EditablePage) BodyFromHTML(edited string) (string, error) {
	blocks, err := htmlToBlocks(edited)
	if err != nil {
		return "", err
	}
	originals := p.blocks(LinkResolver{})
	unused := map[string][]int{} // indexes in originals, by the result of converting the block
	for i, block := range originals {
		if converted, _ := htmlToBlocks(block.html); len(converted) == 1 {
			unused[converted[0]] = append(unused[converted[0]], i)
		}
	}
	var b strings.Builder
	last, lastIndex := "", -1 // the previous block, and its index in originals if it is unchanged
	for _, block := range blocks {
		source, index := block+"\n", -1
		if found := unused[block]; len(found) > 0 {
			source, index, unused[block] = originals[found[0]].source, found[0], found[1:]
		}
		if last != "" && (lastIndex < 0 || index != lastIndex+1) {
			last = strings.TrimRight(last, "\n") + "\n\n"
		}
		b.WriteString(last)
		last, lastIndex = source, index
	}
	if last != "" && lastIndex != len(originals)-1 {
		last = strings.TrimRight(last, "\n") + "\n"
	}
	return b.String() + last, nil
}

// element is an HTML element, or a text if its name is empty.
type element struct {
	name, text         string
	attributes         []html.Attribute
	children           []*element
	style              textStyle // set by the element and its ancestors
	hasBlockDescendant bool      // a descendant is a block
}

func (e *element) attribute(key string) string {
	if i := slices.IndexFunc(e.attributes, func(a html.Attribute) bool { return a.Key == key }); i >= 0 {
		return e.attributes[i].Val
	}
	return ""
}

func (e *element) isBlock() bool {
	switch e.name {
	case "p", "div", "h1", "h2", "h3", "h4", "h5", "h6", "ul", "ol", "li", "blockquote", "table", "pre", "hr":
		return true
	}
	return false
}

// textContent returns the text in e, with line breaks where a browser shows them.
func (e *element) textContent() string {
	var b strings.Builder
	if b.WriteString(e.text); e.name == "br" {
		return "\n"
	}
	for _, c := range e.children {
		if c.isBlock() && b.Len() > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(c.textContent())
	}
	return b.String()
}

// parseElements parses HTML that a browser has serialized, in which every element is closed. It does
// not use [html.Parse], whose error recovery can make the tree much larger than the input.
func parseElements(source string) (*element, error) {
	if strings.Count(source, "<")+strings.Count(source, "\n")+strings.Count(source, "\r") > maxEditedElements {
		return nil, commonmark.ErrTooComplex
	}
	open := []*element{{name: "div"}}
	for z := html.NewTokenizer(strings.NewReader(source)); z.Next() != html.ErrorToken; {
		parent := open[len(open)-1]
		switch t := z.Token(); t.Type {
		case html.TextToken:
			parent.children = append(parent.children, &element{style: parent.style, text: strings.ReplaceAll(strings.ReplaceAll(t.Data, "\r", " "), "\x00", "")})
		case html.StartTagToken, html.SelfClosingTagToken:
			e := &element{name: t.Data, attributes: t.Attr, style: parent.style | styleOf(t.Data)}
			for _, ancestor := range open {
				ancestor.hasBlockDescendant = ancestor.hasBlockDescendant || e.isBlock()
			}
			if parent.children = append(parent.children, e); e.name != "br" && e.name != "img" && e.name != "hr" {
				open = append(open, e)
			}
		case html.EndTagToken:
			if len(open) > 1 && parent.name == t.Data {
				open = open[:len(open)-1]
			}
		}
		if len(open) > maxEditedNestingDepth {
			return nil, commonmark.ErrTooComplex
		}
	}
	return open[0], nil
}

// htmlToBlocks returns the Markdown for each top-level element that is not empty.
func htmlToBlocks(source string) ([]string, error) {
	root, err := parseElements(source)
	if err != nil {
		return nil, err
	}
	return blocksOf(root), nil
}

// blocksOf returns the Markdown for the children of parent. Consecutive inline children form a
// paragraph.
func blocksOf(parent *element) (blocks []string) {
	for rest := unwrapBlocks(parent.children); len(rest) > 0; {
		switch n := slices.IndexFunc(rest, (*element).isBlock); n {
		case 0:
			blocks, rest = append(blocks, blockMarkdown(rest[0])), rest[1:]
		case -1:
			blocks, rest = append(blocks, paragraphMarkdown(rest)), nil
		default:
			blocks, rest = append(blocks, paragraphMarkdown(rest[:n])), rest[n:]
		}
	}
	return slices.DeleteFunc(blocks, func(block string) bool { return strings.TrimSpace(block) == "" })
}

// unwrapBlocks replaces each inline element that contains a block by its children. Chrome creates
// such elements, for example when an italic line becomes a list.
func unwrapBlocks(elements []*element) (out []*element) {
	for _, e := range elements {
		if e.hasBlockDescendant && !e.isBlock() {
			out = append(out, unwrapBlocks(e.children)...)
		} else {
			out = append(out, e)
		}
	}
	return out
}

func blockMarkdown(e *element) string {
	switch e.name {
	case "h1", "h2", "h3", "h4", "h5", "h6":
		if !e.hasBlockDescendant { // browsers put a new list inside the heading that it replaces
			return headingLine(int(e.name[1]-'0'), singleLineMarkdown(e.children, " "))
		}
	case "ul", "ol":
		return listMarkdown(e)
	case "table":
		return tableMarkdown(e)
	case "blockquote":
		return indent(strings.Join(blocksOf(e), "\n\n"), "> ", "> ")
	case "pre":
		return strings.Trim(e.textContent(), "\n")
	case "hr":
		return "***" // write a horizontal rule with asterisks, because three dashes could be mistaken for front matter
	}
	return strings.Join(blocksOf(e), "\n\n")
}

// headingLine returns a heading with the given Markdown content, or "" if that is empty.
func headingLine(level int, content string) string {
	if content == "" {
		return ""
	}
	if text := strings.TrimRight(content, "#"); text != content && (text == "" || strings.HasSuffix(text, " ")) {
		content = text + `\` + content[len(text):] // escape trailing # signs, which Markdown would otherwise read as the end of the heading
	}
	return strings.Repeat("#", level) + " " + content
}

// indent prefixes the first line of a text with first, and the others with rest.
func indent(text, first, rest string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if line == "\n" {
			first = strings.TrimRight(first, " ")
		}
		b.WriteString(first + line)
		first = rest
	}
	return b.String()
}

func listMarkdown(list *element) string {
	separator := "\n"
	if list.attribute("data-loose") != "" {
		separator = "\n\n"
	}
	start, _ := strconv.ParseUint(cmp.Or(list.attribute("start"), "1"), 10, 29) // Markdown allows nine digits
	var items []string
	for _, item := range list.children {
		marker, itemSeparator := "- ", separator
		if list.name == "ol" {
			marker = strconv.Itoa(int(start)+len(items)) + ". "
		}
		if slices.ContainsFunc(item.children, func(e *element) bool { return e.name == "p" }) {
			itemSeparator = "\n\n"
		}
		if item.name != "li" {
			item = &element{children: []*element{item}}
		}
		if text := strings.Join(blocksOf(item), itemSeparator); text != "" {
			items = append(items, indent(text, marker, strings.Repeat(" ", len(marker))))
		}
	}
	return strings.Join(items, separator)
}

// tableMarkdown converts a table, whose first row is its header. Other rows are left out if they
// are empty, so that a user can delete a row by deleting its text.
func tableMarkdown(table *element) string {
	var lines []string
	hasText := false
	for i, row := range tableRows(table) {
		var cells, rules []string
		for _, cell := range row.children {
			cells = append(cells, singleLineMarkdown(cell.children, "<br>"))
			rules = append(rules, cmp.Or(map[string]string{"left": ":--", "right": "--:", "center": ":-:"}[cell.attribute("data-align")], "---"))
		}
		line, isEmpty := strings.ReplaceAll("| "+strings.Join(cells, " | ")+" |", "|  ", "| "), strings.Join(cells, "") == ""
		if hasText = hasText || !isEmpty; i == 0 {
			lines = append(lines, line, "|"+strings.Join(rules, "|")+"|")
		} else if !isEmpty {
			lines = append(lines, line)
		}
	}
	if !hasText {
		return ""
	}
	return strings.Join(lines, "\n")
}

func tableRows(e *element) (rows []*element) {
	if e.name == "tr" {
		return []*element{e}
	}
	for _, c := range e.children {
		rows = append(rows, tableRows(c)...)
	}
	return rows
}
