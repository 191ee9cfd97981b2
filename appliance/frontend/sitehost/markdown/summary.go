package markdown

import (
	"cmp"
	"html"
	"regexp"
	"strings"
	"time"
)

const maxLine = 200 // letters of a title or description

// Summary is what the beginning of a page says of it.
type Summary struct {
	Title, Description, Menu string
	// Lang is what it says, Guessed what it seems.
	Lang, Guessed, Colour string
	Date                  time.Time
	Unlisted              bool
}

// Size is what it takes in memory, in bytes.
func (s Summary) Size() int { return 200 + len(s.Title) + len(s.Description) + len(s.Menu) }

var htmlTitle = regexp.MustCompile(`(?is)<title[^>]*>(.*?)</title`)

// SummaryOfHTML is Summary for a page that is HTML already.
func SummaryOfHTML(source, name string) Summary {
	s := Summary{Date: DateOfName(name)}
	if m := htmlTitle.FindStringSubmatch(source); m != nil {
		s.Title = line(html.UnescapeString(m[1]))
	}
	return s
}

// Summary reads the beginning of a text, which is that of a file with a name.
func (m *Reader) Summary(source, name string) Summary {
	set, source := cutMatter(source)
	s := Summary{Title: set.title(), Description: set.description(), Menu: line(set.menu()), Lang: set.lang(), Guessed: guessLang(source),
		Colour: set.colour(), Date: set.date(name), Unlisted: set.unlisted()}
	if t, err := m.parse(source, cmp.Or(s.Lang, s.Guessed)); err == nil {
		if h := t.headline(); h != nil {
			s.Title = cmp.Or(s.Title, t.plain(h))
		}
		for n := t.root.FirstChild(); n != nil && s.Description == ""; n = n.NextSibling() {
			if t.isProse(n) {
				s.Description = t.plain(n)
			}
		}
	}
	s.Title, s.Description, s.Lang = line(s.Title), line(s.Description), strings.Clone(s.Lang)
	return s
}

// line makes one short line of a text, which holds on to no other.
func line(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if letters := []rune(text); len(letters) > maxLine {
		text = string(letters[:maxLine])
		if space := strings.LastIndexByte(text, ' '); space > len(text)/2 {
			text = text[:space]
		}
		text += " …"
	}
	return strings.Clone(text)
}
