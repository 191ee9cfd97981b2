package markdown

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"

	"redhen/appliance/i18n"
)

// MaxEditableBytes is the size of the largest document that an Editor may be given. The caller
// enforces this limit.
const MaxEditableBytes = 128 << 10

// maxDetailRows is the maximum length of [Fields.DetailRows].
const maxDetailRows = 8

// Editor presents documents as form fields and formatted text, for people who do not know Markdown.
// It is safe for concurrent use.
type Editor struct{ renderer *Renderer }

// NewEditor returns an Editor. Unlike a Renderer, it leaves quotation marks and web addresses as
// they were typed.
func NewEditor() *Editor {
	engine := goldmark.New(goldmark.WithExtensions(extension.Table, extension.Strikethrough, extension.TaskList))
	engines := map[string]func() goldmark.Markdown{i18n.English().Lang(): func() goldmark.Markdown { return engine }}
	return &Editor{&Renderer{engines}}
}

// Fields are the parts of a document that a form shows separately. All but Body are plain text.
type Fields struct {
	// Title is the headline on the first line, or else the title in the front matter.
	Title       string
	Description string
	// Colour is one of [Colours], or "" if the document sets none.
	Colour string
	// Date has the form 2006-01-02. It is "" if neither the front matter nor the file name has one.
	Date string
	// DetailRows are the rows of the first table in Body that has two columns and no header, such as
	// the time and place on an invitation.
	DetailRows []DetailRow
	// Body is the Markdown below the front matter and the headline.
	Body string
}

// DetailRow is a table row that consists of a label and a value.
type DetailRow struct {
	Label, Value string
	sourceLine   string // the line in the source, without its line break
}

// Colours returns the colours that a page can have. The first is the default.
func Colours() []string {
	return strings.Split(i18n.English().Translate("site-page.set.colours"), ", ")
}

// EditablePage is a document that is open in an Editor.
type EditablePage struct {
	Fields
	// HasTitleField is false if the headline is part of Body, for example because it has a link.
	HasTitleField bool

	editor *Editor
	// The document's source is the concatenation of frontMatterSource, headlineSource and Body.
	// headlineSource includes the blank lines around the headline, and consists only of them if the
	// headline is missing or part of Body.
	frontMatterSource, headlineSource string
	settings                          frontMatter
}

var (
	headlinePattern     = regexp.MustCompile(`^(?:[ \t]*\n)*(?:#[ \t]+(.*)(?:\n|$)(?:[ \t]*\n)*)?`)
	detailsTablePattern = regexp.MustCompile(`(?m)^\| *\| *\|\n\|[-: ]+\|[-: ]+\|\n((?:\|.*(?:\n|$))+)`)
	detailRowPattern    = regexp.MustCompile(`^\|((?:\\.|[^|\\])*)\|((?:\\.|[^|\\])*)\|$`)
)

// Open splits a document with "\n" line endings into fields. name is the name of its file.
func (e *Editor) Open(source, name string) *EditablePage {
	settings, rest := cutFrontMatter(source)
	p := &EditablePage{editor: e, frontMatterSource: source[:len(source)-len(rest)], settings: settings}
	p.Title, p.Description, p.Colour = settings.title(), settings.description(), settings.colourClass()
	if date := settings.date(name); !date.IsZero() {
		p.Date = date.Format(time.DateOnly)
	}
	match := headlinePattern.FindStringSubmatch(rest)
	if title, ok := e.unformattedText(match[1]); ok && title != "" {
		p.Title, p.headlineSource = title, match[0]
	} else if !strings.Contains(match[0], "#") {
		p.headlineSource = match[0]
	}
	p.Body = rest[len(p.headlineSource):]
	p.DetailRows = e.findDetails(p.Body)
	p.HasTitleField = p.Title != "" || !e.hasHeadline(p.Body)
	return p
}

func (e *Editor) hasHeadline(source string) bool {
	t, err := e.renderer.parse(source, "")
	return err != nil || t.firstHeadline() != nil
}

// unformattedText returns the visible text of one line of Markdown. It reports false if the line
// has formatting, which a text field would lose.
func (e *Editor) unformattedText(line string) (string, bool) {
	t, err := e.renderer.parse("# "+line, "")
	if err != nil {
		return "", false
	}
	for n := t.Root.FirstChild().FirstChild(); n != nil; n = n.NextSibling() {
		if n.Kind() != ast.KindText {
			return "", false
		}
	}
	return t.plainText(t.Root), true
}

func (e *Editor) findDetails(body string) (details []DetailRow) {
	table := detailsTablePattern.FindStringSubmatch(body)
	if table == nil {
		return nil
	}
	rows := strings.Split(table[1], "\n")
	for _, row := range rows[:min(len(rows), maxDetailRows)] {
		if cells := detailRowPattern.FindStringSubmatch(row); cells != nil {
			label, _ := e.unformattedText(cells[1])
			if value, ok := e.unformattedText(cells[2]); ok && label != "" {
				details = append(details, DetailRow{label, value, row})
			}
		}
	}
	return details
}

// Source returns the document with the values in f. Only the lines of fields that differ from
// p.Fields are rewritten, so Source(p.Fields, w) returns exactly the document that was opened. New
// settings are named in the language of w.
func (p *EditablePage) Source(f Fields, w *i18n.Translator) string {
	front, headline, body := p.frontMatterSource, p.headlineSource, p.applyDetails(f)
	set := func(key, old, value string) {
		if value = singleLine(value); value != singleLine(old) {
			front = withSetting(front, key, value, w)
		}
	}
	hasHeadline := strings.Contains(headline, "#")
	if p.settings.title() != "" && p.settings.title() == p.Title {
		set("site-page.set.title", p.Title, f.Title)
	}
	if f.Title != p.Title && (hasHeadline || p.Title == "") {
		headline = headline[:len(headline)-len(strings.TrimLeft(headline, "\n"))] + Headline(f.Title)
	}
	set("site-page.set.description", p.Description, f.Description)
	set("site-page.set.date", p.Date, f.Date)
	if f.Colour == "" || slices.Contains(Colours(), f.Colour) {
		set("site-page.set.colour", p.Colour, f.Colour)
	}
	// The editor shows malformed front matter as text. Reformatting that text, or adding a title
	// above it, must not publish a draft.
	if IsDraft(p.frontMatterSource+p.headlineSource+p.Body) && !IsDraft(joinLines(joinLines(front, headline), body)) {
		set("site-page.set.draft", "", "true")
	}
	return joinLines(joinLines(front, headline), body)
}

// Headline returns the Markdown for a headline with the given plain text, followed by an empty line.
// It returns "" if the text is blank.
func Headline(text string) string {
	if text = singleLine(text); text == "" {
		return ""
	}
	return headingLine(1, escapeText(text)) + "\n\n"
}

// applyDetails returns f.Body with the changed values of f.Details. A row that was also changed in
// f.Body stays as it is there.
func (p *EditablePage) applyDetails(f Fields) string {
	body := f.Body
	for i, old := range p.DetailRows[:min(len(p.DetailRows), len(f.DetailRows))] {
		if value := f.DetailRows[i].Value; value != old.Value {
			label := detailRowPattern.FindStringSubmatch(old.sourceLine)[1]
			body = strings.Replace(body, "\n"+old.sourceLine, "\n|"+label+"| "+escapeText(singleLine(value))+" |", 1)
		}
	}
	return body
}

func singleLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// joinLines concatenates two texts, and makes sure that the second starts on a line of its own.
func joinLines(a, b string) string {
	if a != "" && b != "" && !strings.HasSuffix(a, "\n") {
		a += "\n"
	}
	return a + b
}
