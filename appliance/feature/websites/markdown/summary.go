package markdown

import (
	"cmp"
	"html"
	"regexp"
	"strings"
	"time"

	"github.com/yuin/goldmark/ast"
)

const maxSummaryChars = 200 // maximum characters of a title or description

// SummarySourceBytes is how much of the text below the front matter a summary is based on.
const SummarySourceBytes = 4 << 10

// Summary is the metadata that is extracted from the beginning of a page.
type Summary struct {
	Title, Description, MenuLabel string
	// Lang is the language that the page declares, and GuessedLang is the language that its text
	// suggests.
	Lang, GuessedLang, Colour string
	Date                      time.Time
	IsUnlisted                bool
	// IsDraft is the result of [IsDraft].
	IsDraft bool
}

// Size returns the approximate memory use of the summary in bytes.
func (s Summary) Size() int { return 200 + len(s.Title) + len(s.Description) + len(s.MenuLabel) }

// footnoteLabelPattern matches the label in a footnote or in a reference to one.
var footnoteLabelPattern = regexp.MustCompile(`\[\^[^\]\\\n]+\]`)

var htmlTitlePattern = regexp.MustCompile(`(?is)<title[^>]*>(.*?)</title`)

// SummarizeHTML is like Renderer.Summarize for an HTML page.
func SummarizeHTML(source, name string) Summary {
	s := Summary{Date: DateFromName(name), IsDraft: IsDraft(source)}
	if m := htmlTitlePattern.FindStringSubmatch(source); m != nil {
		s.Title = shortenLine(html.UnescapeString(m[1]))
	}
	return s
}

// Summarize extracts the metadata from the beginning of a Markdown document. name is the name of
// its file.
func (r *Renderer) Summarize(source, name string) Summary {
	isDraft := IsDraft(source)
	settings, source := cutFrontMatter(source)
	source = source[:min(len(source), SummarySourceBytes)]
	s := Summary{Title: settings.title(), Description: settings.description(), MenuLabel: shortenLine(settings.menuLabel()), Lang: settings.lang(), GuessedLang: guessLang(source),
		Colour: settings.colourClass(), Date: settings.date(name), IsUnlisted: settings.isUnlisted(), IsDraft: isDraft}
	if t, err := r.parse(source, cmp.Or(s.Lang, s.GuessedLang)); err == nil {
		if h := t.firstHeadline(); h != nil {
			s.Title = cmp.Or(s.Title, t.summaryText(h))
		}
		for n := t.Root.FirstChild(); n != nil && s.Description == ""; n = n.NextSibling() {
			if t.isProse(n) {
				s.Description = t.summaryText(n)
			}
		}
	}
	s.Title, s.Description, s.Lang = shortenLine(s.Title), shortenLine(s.Description), strings.Clone(s.Lang)
	return s
}

// summaryText is plainText without the references to footnotes that lie beyond SummarySourceBytes.
func (d document) summaryText(n ast.Node) string {
	return footnoteLabelPattern.ReplaceAllString(d.plainText(n), "")
}

// shortenLine collapses white space and truncates text to one short line. The result does not share
// memory with text.
func shortenLine(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if runes := []rune(text); len(runes) > maxSummaryChars {
		text = string(runes[:maxSummaryChars])
		if space := strings.LastIndexByte(text, ' '); space > len(text)/2 {
			text = text[:space]
		}
		text += " …"
	}
	return strings.Clone(text)
}
