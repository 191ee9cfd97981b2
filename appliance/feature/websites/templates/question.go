package templates

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// Question asks for one fact that a starter template shows, such as the date of a party. Every
// question is optional.
type Question struct {
	// Name is the name of the form field, and the key of the answer in [Answers] and in the
	// template's files.
	Name string
	// LabelKey is the translation key of the field's label.
	LabelKey string
	Kind     AnswerKind
}

// AnswerKind is the format of an answer. Except for Paragraphs, its value is the type of the
// matching HTML input element.
type AnswerKind string

// The formats of answers.
const (
	Line       AnswerKind = "text"
	Paragraphs AnswerKind = "paragraphs"
	Date       AnswerKind = "date"  // 2006-01-02
	Time       AnswerKind = "time"  // 15:04
	Email      AnswerKind = "email" // a bare address, which the caller has validated
)

// Answers holds the user's answers as plain text, by [Question.Name].
type Answers map[string]string

// blockMarkerPattern matches the start of a line that Markdown would read as a list item, a rule or
// the underline of a heading.
var blockMarkerPattern = regexp.MustCompile(`^(\d+)([.)])|^([-+=])`)

// markdown returns an answer as Markdown that shows the text as it was typed. An email address is
// escaped for a mailto link instead. A date is written out in the language of tr, unless it is in
// another format than [Date].
func (k AnswerKind) markdown(answer string, tr *i18n.Translator) string {
	switch k {
	case Email:
		return url.PathEscape(strings.TrimSpace(answer))
	case Date:
		if day, err := time.Parse(time.DateOnly, answer); err == nil {
			return tr.Translate(fmt.Sprint("weekday.", int(day.Weekday()))) + ", " + tr.FormatLongDate(day)
		}
	case Paragraphs:
		lines := strings.Split(strings.TrimSpace(answer), "\n")
		for i, line := range lines {
			lines[i] = Line.markdown(line, tr)
		}
		return strings.Join(lines, "\n")
	}
	return blockMarkerPattern.ReplaceAllString(escapeMarkdown(singleLine(answer)), `$1\$2$3`)
}

func singleLine(text string) string { return strings.Join(strings.Fields(text), " ") }
