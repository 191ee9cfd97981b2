package markdown

import (
	"cmp"
	"html"
	"regexp"
	"strings"
	"time"
)

const maxSummaryChars = 200 // letters of a title or description

// Summary is what the beginning of a page says of it.
type Summary struct {
	Title, Description, MenuLabel string
	// Lang is what it says, Guessed what it seems.
	Lang, GuessedLang, Colour string
	Date                      time.Time
	Unlisted                  bool
}

// Size is what it takes in memory, in bytes.
func (s Summary) Size() int { return 200 + len(s.Title) + len(s.Description) + len(s.MenuLabel) }

var htmlTitlePattern = regexp.MustCompile(`(?is)<title[^>]*>(.*?)</title`)

// SummarizeHTML is Summary for a page that is HTML already.
func SummarizeHTML(source, name string) Summary {
	s := Summary{Date: DateFromName(name)}
	if m := htmlTitlePattern.FindStringSubmatch(source); m != nil {
		s.Title = shortenLine(html.UnescapeString(m[1]))
	}
	return s
}

// Summarize reads the beginning of a text, which is that of a file with a name.
func (m *Renderer) Summarize(source, name string) Summary {
	settings, source := cutFrontMatter(source)
	s := Summary{Title: settings.title(), Description: settings.description(), MenuLabel: shortenLine(settings.menuLabel()), Lang: settings.lang(), GuessedLang: guessLang(source),
		Colour: settings.colourClass(), Date: settings.date(name), Unlisted: settings.isUnlisted()}
	if t, err := m.parse(source, cmp.Or(s.Lang, s.GuessedLang)); err == nil {
		if h := t.firstHeadline(); h != nil {
			s.Title = cmp.Or(s.Title, t.plainText(h))
		}
		for n := t.root.FirstChild(); n != nil && s.Description == ""; n = n.NextSibling() {
			if t.isProse(n) {
				s.Description = t.plainText(n)
			}
		}
	}
	s.Title, s.Description, s.Lang = shortenLine(s.Title), shortenLine(s.Description), strings.Clone(s.Lang)
	return s
}

// shortenLine makes one short line of a text, which holds on to no other.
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
