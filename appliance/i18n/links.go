package i18n

import (
	"crypto/rand"
	"regexp"
	"strings"
	"unicode"
)

// pageReference matches the two ways in which a message names a page of Settings. Both stand for the
// message "settings-path.NAME", which spells out the way to that page.
//
//   - {link:NAME} is for a step that the reader takes at this box. A web page shows it as a link.
//   - {path:NAME} is for a step at another box or on another device, and for paper. It stays text.
var pageReference = regexp.MustCompile(`\{(link|path):([a-z-]+)\}`)

// linkMark stands before and after the name of a page in the result of a translator from
// [Translator.WithLinks]. It is random and never leaves the process, so users' text cannot contain
// it. It has only letters and digits, which no escaping changes.
var linkMark = rand.Text()

// WithLinks returns a translator of the same language that leaves a mark for each {link:NAME}. Its
// results must reach a reader only through the template of a web page, which turns the marks into
// links, or through [Translator.WithoutLinks].
func (tr *Translator) WithLinks() *Translator { return tr.orEnglish().linking }

// WithoutLinks replaces each mark in text with the path through Settings to its page.
func (tr *Translator) WithoutLinks(text string) string { return ReplaceLinks(text, tr.SettingsPath) }

// HasLinks reports whether text contains a mark from [Translator.WithLinks].
func HasLinks(text string) bool { return strings.Contains(text, linkMark) }

// ReplaceLinks replaces each mark in text with what replace returns for the name of its page.
func ReplaceLinks(text string, replace func(page string) string) string {
	parts := strings.Split(text, linkMark)
	for i := 1; i < len(parts); i += 2 {
		parts[i] = replace(parts[i])
	}
	return strings.Join(parts, "")
}

// SettingsPath returns the way through Settings to the named page, such as
// “Settings” > “This box” > “Maintenance”.
func (tr *Translator) SettingsPath(page string) string { return tr.Translate("settings-path." + page) }

// LinkLabel returns the text of a link to the named page, which is the last step of its path.
func (tr *Translator) LinkLabel(page string) string {
	steps := strings.Split(tr.SettingsPath(page), " > ")
	return strings.TrimFunc(steps[len(steps)-1], func(r rune) bool { return unicode.Is(unicode.Quotation_Mark, r) })
}

// expandPageReferences replaces the references to pages in the text of a message. It must run before
// the placeholders are filled in, so that a value cannot name a page.
func (tr *Translator) expandPageReferences(text string) string {
	if !strings.Contains(text, "{link:") && !strings.Contains(text, "{path:") {
		return text
	}
	return pageReference.ReplaceAllStringFunc(text, func(reference string) string {
		kind, page, _ := strings.Cut(strings.Trim(reference, "{}"), ":")
		if kind == "link" && tr == tr.WithLinks() {
			return linkMark + page + linkMark
		}
		return tr.SettingsPath(page)
	})
}
