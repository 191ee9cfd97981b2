package markdown

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark/util"
)

// textStyle is a set of inline styles. Bit i stands for the style that styleDelimiters[i] marks.
type textStyle uint8

const (
	styleBold textStyle = 1 << iota
	styleItalic
	styleStrikethrough
)

// styleDelimiters all use different characters, so that adjacent delimiters never merge.
var styleDelimiters = [...]string{"**", "_", "~~"}

// spanKind says what the text of a span is.
type spanKind int

const (
	spanText   spanKind = iota // typed text that still has to be escaped
	spanMarkup                 // the Markdown of a link, image or code span
	spanOpener                 // the delimiter that starts a style
	spanCloser                 // the delimiter that ends a style
)

// span is a part of a line that has a single style.
type span struct {
	kind  spanKind
	text  string
	style textStyle
}

// lineSplitter flattens inline elements into lines of spans.
type lineSplitter struct {
	lines [][]span
	link  *element // the link whose label is being split, or nil
}

func splitLines(elements []*element, link *element) [][]span {
	s := lineSplitter{lines: [][]span{nil}, link: link}
	s.addAll(elements)
	return s.lines
}

func (s *lineSplitter) add(next span) {
	if next.text != "" {
		s.lines[len(s.lines)-1] = append(s.lines[len(s.lines)-1], next)
	}
}

func (s *lineSplitter) addAll(elements []*element) {
	for _, e := range elements {
		style := e.style
		if s.link != nil { // the delimiters of the link's own style are outside it
			style &^= s.link.style
		}
		switch {
		case e.name == "":
			for i, text := range strings.Split(e.text, "\n") {
				if i > 0 {
					s.lines = append(s.lines, nil)
				}
				s.add(span{spanText, text, style})
			}
		case e.name == "br" || e.isBlock():
			s.addAll(e.children)
			s.lines = append(s.lines, nil)
		case e.name == "img" && e.attribute("data-to") != "":
			s.add(span{spanMarkup, "![" + escapeText(singleLine(e.attribute("alt"))) + "]" + targetMarkdown(e), style})
		case e.name == "a" && s.link == nil && e.attribute("data-to") != "":
			s.addLink(e, style)
		case e.name == "code":
			s.add(span{spanMarkup, codeMarkdown(e.textContent()), style})
		default:
			s.addAll(e.children)
		}
	}
}

// addLink adds a link. Spaces at the ends of its label go outside it.
func (s *lineSplitter) addLink(link *element, style textStyle) {
	text := link.textContent()
	if strings.HasPrefix(text, " ") {
		s.add(span{spanText, " ", style})
	}
	if label := joinNonEmpty(splitLines(link.children, link), " "); label != "" {
		s.add(span{spanMarkup, "[" + label + "]" + targetMarkdown(link), style})
	}
	if strings.HasSuffix(text, "\n") {
		s.lines = append(s.lines, nil)
	} else if strings.HasSuffix(text, " ") {
		s.add(span{spanText, " ", style})
	}
}

func styleOf(elementName string) textStyle {
	switch elementName {
	case "b", "strong":
		return styleBold
	case "i", "em":
		return styleItalic
	case "s", "strike", "del":
		return styleStrikethrough
	}
	return 0
}

// blockMarkerPattern matches the start of a line that would be read as a heading, list, quotation
// or rule. The submatch is the number of a list item.
var blockMarkerPattern = regexp.MustCompile(`^(?:[-+#>=:]|(\d+)[.)](?:\s|$))`)

// paragraphMarkdown converts inline elements to paragraphs. An empty line separates two of them.
func paragraphMarkdown(elements []*element) string {
	var lines []string
	for _, spans := range splitLines(elements, nil) {
		line := lineMarkdown(spans)
		if m := blockMarkerPattern.FindStringSubmatch(line); m != nil {
			line = m[1] + `\` + line[len(m[1]):]
		}
		if line != "" || len(lines) > 0 && lines[len(lines)-1] != "" {
			lines = append(lines, line)
		}
	}
	return strings.TrimSuffix(strings.Join(lines, "\n"), "\n")
}

// singleLineMarkdown converts inline elements to one line, with lineBreak in place of line breaks.
func singleLineMarkdown(elements []*element, lineBreak string) string {
	return joinNonEmpty(splitLines(elements, nil), lineBreak)
}

func joinNonEmpty(lines [][]span, separator string) string {
	var converted []string
	for _, spans := range lines {
		if line := lineMarkdown(spans); line != "" {
			converted = append(converted, line)
		}
	}
	return strings.Join(converted, separator)
}

// lineMarkdown converts one line, without the white space at its ends.
func lineMarkdown(spans []span) string {
	spans = mergeTexts(addDelimiters(spans))
	var b strings.Builder
	for i, s := range spans {
		if s.kind != spanText {
			b.WriteString(s.text)
			continue
		}
		var first, last string
		if r, n := utf8.DecodeRuneInString(s.text); i > 0 && spans[i-1].kind == spanCloser && canDisableDelimiter(r) {
			first, s.text = fmt.Sprintf("&#%d;", r), s.text[n:]
		}
		if r, n := utf8.DecodeLastRuneInString(s.text); n > 0 && i+1 < len(spans) {
			if next := spans[i+1]; next.kind == spanOpener && canDisableDelimiter(r) || r == '!' && next.text[0] == '[' || r == '~' && next.text[0] == '~' {
				last, s.text = fmt.Sprintf("&#%d;", r), s.text[:len(s.text)-n]
			}
		}
		b.WriteString(first + escapeKeepingURLs(s.text) + last)
	}
	return b.String()
}

// canDisableDelimiter reports whether r, just outside a delimiter, can keep the delimiter from taking
// effect (CommonMark 0.31, section 6.2). Such a character is written as a character reference.
func canDisableDelimiter(r rune) bool { return !util.IsSpaceRune(r) && !util.IsPunctRune(r) }

// addDelimiters returns the spans of a line with delimiters where the style changes. White space
// goes outside the delimiters, as Markdown requires, and is dropped at the ends of the line.
func addDelimiters(spans []span) (out []span) {
	var open []int // indexes in styleDelimiters, outermost first
	closeAllBut := func(style textStyle) {
		for slices.ContainsFunc(open, func(i int) bool { return style&(1<<i) == 0 }) {
			out, open = append(out, span{kind: spanCloser, text: styleDelimiters[open[len(open)-1]]}), open[:len(open)-1]
		}
	}
	space := ""
	for _, s := range spans {
		text := strings.TrimLeftFunc(s.text, unicode.IsSpace)
		if space = cmp.Or(space, s.text[:len(s.text)-len(text)]); text == "" {
			continue
		}
		if closeAllBut(s.style); len(out) > 0 && space != "" {
			out = append(out, span{text: space})
		}
		for i, delimiter := range styleDelimiters {
			if s.style&(1<<i) != 0 && !slices.Contains(open, i) {
				out, open = append(out, span{kind: spanOpener, text: delimiter}), append(open, i)
			}
		}
		s.text = strings.TrimRightFunc(text, unicode.IsSpace)
		out, space = append(out, s), text[len(s.text):]
	}
	closeAllBut(0)
	return out
}

// mergeTexts joins consecutive text spans, because escaping depends on neighbouring characters.
func mergeTexts(spans []span) (out []span) {
	var text strings.Builder
	for i, s := range spans {
		if s.kind != spanText {
			out = append(out, s)
		} else if text.WriteString(s.text); i+1 == len(spans) || spans[i+1].kind != spanText {
			out = append(out, span{text: text.String()})
			text.Reset()
		}
	}
	return out
}

var (
	webAddressPattern = regexp.MustCompile(`https?://[!#-;=?-{}~]*[\w/]`)
	entityPattern     = regexp.MustCompile(`^&#?\w{1,32};`)
)

// escapeKeepingURLs is like escapeText. A backslash would cut a web address short, so an
// address that needs one is put in angle brackets instead.
func escapeKeepingURLs(text string) string {
	var b strings.Builder
	done := 0
	for _, at := range webAddressPattern.FindAllStringIndex(text, -1) {
		if address := text[at[0]:at[1]]; escapeText(address) != address {
			b.WriteString(escapeText(text[done:at[0]]) + "<" + address + ">")
			done = at[1]
		}
	}
	return b.String() + escapeText(text[done:])
}

// escapeText escapes the characters of text that would have an inline meaning in Markdown.
func escapeText(text string) string { return escapeCharacters(text, "\\`*_[]<|~") }

// escapeCharacters puts a backslash before the special characters in text, and before an ampersand
// that would start a character reference. An underscore inside a word needs none.
func escapeCharacters(text, special string) string {
	isWordCharacter := func(r rune, _ int) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	var b strings.Builder
	for i, r := range text {
		switch {
		case r == '_' && isWordCharacter(utf8.DecodeLastRuneInString(text[:i])) && isWordCharacter(utf8.DecodeRuneInString(text[i+1:])):
		case strings.ContainsRune(special, r), r == '&' && entityPattern.MatchString(text[i:]):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// targetMarkdown returns the destination and title of a link or image, in parentheses.
func targetMarkdown(e *element) string {
	to := escapeCharacters(singleLine(e.attribute("data-to")), `\()<>|`)
	if strings.Contains(to, " ") {
		to = "<" + to + ">"
	}
	if title := singleLine(e.attribute("title")); title != "" {
		to += ` "` + escapeCharacters(title, `\"|`) + `"`
	}
	return "(" + to + ")"
}

// codeMarkdown returns a code span, or "" if code is blank.
func codeMarkdown(code string) string {
	if code = strings.ReplaceAll(code, "\n", " "); strings.TrimSpace(code) == "" {
		return ""
	}
	longest, run := 0, 0 // lengths of sequences of backticks
	for _, r := range code {
		if run++; r != '`' {
			run = 0
		}
		longest = max(longest, run)
	}
	if longest > 0 {
		code = " " + code + " "
	}
	fence := strings.Repeat("`", longest+1)
	return fence + code + fence
}
