// Package templatestest provides filled-in starter templates for tests.
package templatestest

import (
	"io/fs"

	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/i18n"
)

// RenderAnswered is like [templates.RenderFiles], but answers every question in the language of tr.
func RenderAnswered(id, title string, tr *i18n.Translator) (fs.FS, error) {
	starter, err := templates.Find(id)
	if err != nil {
		return nil, err
	}
	text := map[string]string{"en": "We are in the barn with our hens", "de": "Wir sind mit den Hennen auf der Wiese"}[tr.Lang()]
	byKind := map[templates.AnswerKind]string{
		templates.Line: text, templates.Paragraphs: text + "\n\n" + text, templates.Date: "2027-06-12", templates.Time: "15:00", templates.Email: "ada@hens.example",
	}
	answers := templates.Answers{}
	for _, q := range starter.Questions {
		answers[q.Name] = byKind[q.Kind]
	}
	return starter.Render(title, answers, tr)
}
