// Package i18n holds every text that a person reads, by key: a folder for each language, with a
// file for each subject. One more language is one more folder beside en, and nothing else: it is
// offered as soon as it is there, and tests say what it lacks.
package i18n

import (
	"context"
	"embed"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"

	"redhen/provision/text/collation"
)

//go:embed */*.txt
var messageFiles embed.FS

// Translator are all texts in one language. They never change; nil is English.
type Translator struct {
	lang     string
	tag      language.Tag
	messages map[string]string
	fallback *Translator // says what is missing; nil: nobody
}

// English is the language in which everything is there.
func English() *Translator { return loadLanguages()[0] }

// Languages returns the languages, English first, the others by their codes.
func Languages() []*Translator { return slices.Clone(loadLanguages()) }

// loadLanguages reads the files that are built in; they are right, or the program is not.
var loadLanguages = sync.OnceValue(func() []*Translator {
	english := mustLoadLanguage("en")
	list := []*Translator{english}
	names, err := messageFiles.ReadDir(".")
	if err != nil {
		panic(err)
	}
	for _, f := range names {
		if lang := f.Name(); lang != "en" {
			tr := mustLoadLanguage(lang)
			tr.fallback = english
			list = append(list, tr)
		}
	}
	return list
})

func mustLoadLanguage(lang string) *Translator {
	tr, err := Parse(lang, readMessageFiles(lang))
	if err != nil {
		panic(err)
	}
	return tr
}

// readMessageFiles are those of all files of a language.
func readMessageFiles(lang string) string {
	subjects, err := messageFiles.ReadDir(lang)
	if err != nil {
		panic(err)
	}
	var content strings.Builder
	for _, f := range subjects {
		b, err := messageFiles.ReadFile(lang + "/" + f.Name())
		if err != nil {
			panic(err)
		}
		content.Write(b)
		content.WriteByte('\n')
	}
	return content.String()
}

// Parse reads lines of "key = text"; # begins a comment. lang is the language's code,
// such as "en".
func Parse(lang, file string) (*Translator, error) {
	tr := &Translator{lang: lang, tag: language.Make(lang), messages: map[string]string{}}
	for i, line := range strings.Split(file, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, text, ok := strings.Cut(line, " = ")
		if _, duplicate := tr.messages[key]; !ok || duplicate {
			return nil, fmt.Errorf("words %s, line %d: %q", lang, i+1, line)
		}
		tr.messages[key] = text
	}
	return tr, nil
}

// Lang is the language's code.
func (tr *Translator) Lang() string { return tr.orEnglish().lang }

func (tr *Translator) orEnglish() *Translator {
	if tr == nil {
		return English()
	}
	return tr
}

// HasMessage reports whether there is a text for a key.
func (tr *Translator) HasMessage(key string) bool {
	_, ok := tr.lookup(key, noCount)
	return ok
}

// Keys returns the keys of this language's own texts, in no order.
func (tr *Translator) Keys() iter.Seq[string] { return maps.Keys(tr.orEnglish().messages) }

// noCount is for texts that count nothing.
const noCount = -1

// lookup returns the text for n of something in the first language that has one.
func (tr *Translator) lookup(key string, n int) (string, bool) {
	for tr = tr.orEnglish(); tr != nil; tr = tr.fallback {
		if text, ok := tr.messages[key+tr.pluralSuffix(n)]; ok {
			return text, true
		}
		if text, ok := tr.messages[key]; ok {
			return text, true
		}
	}
	return "", false
}

// pluralSuffix is the end of the key for n of something: languages have between one form and six
// (Unicode CLDR, cardinals). "" is for none, and for all numbers without a form of their own.
func (tr *Translator) pluralSuffix(n int) string {
	if n < 0 {
		return ""
	}
	return [...]string{plural.Zero: ".zero", plural.One: ".one", plural.Two: ".two", plural.Few: ".few", plural.Many: ".many"}[plural.Cardinal.MatchPlural(tr.tag, n, 0, 0, 0, 0)]
}

// Translate returns a text with its {names} filled in from pairs of name and value. With
// an n among them, "key.one" is taken for 1 and "key" for all others; so with .zero, .two,
// .few and .many in languages that have them. A key without a text is returned as it is. A
// {place} is the box and the house, as Place names them.
func (tr *Translator) Translate(key string, pairs ...any) string {
	args := make([]string, 0, 8)
	count := noCount
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := toString(pairs[i]), collation.IsolateBidi(toString(pairs[i+1]))
		if name == "n" {
			if n, err := strconv.Atoi(value); err == nil {
				count = n
			}
		}
		args = append(args, name, value)
	}
	text, ok := tr.lookup(key, count)
	if !ok {
		return key
	}
	if strings.Contains(text, "{place}") {
		box, _ := lookupArg(args, "box")
		house, _ := lookupArg(args, "house")
		args = append(args, "place", tr.FormatPlace(box, house))
	}
	return expandPlaceholders(text, args)
}

func toString(value any) string {
	if s, ok := value.(string); ok {
		return s
	}
	return fmt.Sprint(value)
}

// expandPlaceholders puts values in the place of their {names}. Braces in a value, and around other names, stay.
func expandPlaceholders(text string, args []string) string {
	var b strings.Builder
	for len(args) > 0 {
		before, rest, opens := strings.Cut(text, "{")
		name, after, closes := strings.Cut(rest, "}")
		if !opens || !closes {
			break
		}
		value, ok := lookupArg(args, name)
		if !ok {
			value, after = "{", rest
		}
		b.Grow(len(text) + len(value))
		b.WriteString(before)
		b.WriteString(value)
		text = after
	}
	if b.Len() == 0 {
		return text
	}
	b.WriteString(text)
	return b.String()
}

func lookupArg(args []string, name string) (value string, ok bool) {
	for i := 0; i < len(args); i += 2 {
		if args[i] == name {
			return args[i+1], true
		}
	}
	return "", false
}

// FormatPlace names a box and its house. The only box of a house bears its name, which is then
// said once; without a box the house is meant.
func (tr *Translator) FormatPlace(box, house string) string {
	if box == "" || box == house {
		return house
	}
	return tr.Translate("place", "box", box, "house", house)
}

// FormatWaitTime tells a short time: "20 seconds", "3 minutes".
func (tr *Translator) FormatWaitTime(d time.Duration) string {
	if d <= 90*time.Second {
		return tr.Translate("seconds", "n", max(1, int((d+time.Second-1)/time.Second)))
	}
	return tr.Translate("minutes", "n", int((d+time.Minute-1)/time.Minute))
}

// ForLanguage returns the language of a code, nil when there is none.
func ForLanguage(lang string) *Translator {
	for _, tr := range loadLanguages() {
		if tr.lang == lang {
			return tr
		}
	}
	return nil
}

// ForCountry returns the language of most people in a country of two letters, English for all
// countries whose language is none of ours.
func ForCountry(country string) *Translator {
	base, _ := language.Make("und-" + country).Base()
	return MatchAcceptLanguage(base.String(), loadLanguages())
}

// LanguageCookie is the name of that by which a browser keeps the language that was chosen in it.
const LanguageCookie = "redhen_language"

// ForRequest returns the language in which whoever sent a request is answered: the one that was
// chosen in that browser, else what it likes best.
func ForRequest(r *http.Request) *Translator { return ForRequestAmong(r, Languages()) }

// ForRequestAmong is For with fewer languages to choose from.
func ForRequestAmong(r *http.Request, available []*Translator) *Translator {
	if c, err := r.Cookie(LanguageCookie); err == nil {
		if i := slices.IndexFunc(available, func(tr *Translator) bool { return tr.lang == c.Value }); i >= 0 {
			return available[i]
		}
	}
	return MatchAcceptLanguage(r.Header.Get("Accept-Language"), available)
}

// MatchAcceptLanguage returns the language that a browser likes best, by its Accept-Language;
// English when it names none of ours (RFC 9110 §12.5.4; weights are taken to fall).
func MatchAcceptLanguage(accept string, available []*Translator) *Translator {
	for _, part := range strings.Split(accept, ",") {
		tag, _, _ := strings.Cut(strings.TrimSpace(part), ";")
		lang, _, _ := strings.Cut(strings.ToLower(tag), "-")
		for _, tr := range available {
			if tr.lang == lang {
				return tr
			}
		}
	}
	return available[0]
}

type contextKey struct{}

// NewContext has what is said on behalf of ctx be said in w.
func NewContext(ctx context.Context, tr *Translator) context.Context {
	return context.WithValue(ctx, contextKey{}, tr)
}

// FromContext returns the language of ctx, English when it has none.
func FromContext(ctx context.Context) *Translator {
	tr, _ := ctx.Value(contextKey{}).(*Translator)
	return tr.orEnglish()
}
