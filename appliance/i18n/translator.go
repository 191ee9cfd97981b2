// Package i18n looks up user-visible messages by key. Each language has a folder with one file per
// subject. This package has the messages of the core and those that independent features share. A
// feature has its own in appliance/feature/NAME/messages; see [AddMessages].
//
// To add a language, add a folder next to each folder named en. Nothing else is needed: the language
// is offered as soon as this package has its folder, and the tests report which messages it lacks.
package i18n

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"

	"redhen/provision/text/collation"
)

// Translator holds all messages of one language. It is safe for concurrent use. A nil *Translator
// translates to English.
type Translator struct {
	lang     string
	tag      language.Tag
	loader   atomic.Pointer[func() map[string]string] // replaced when messages are added
	fallback *Translator                              // supplies missing messages; may be nil
	linking  *Translator                              // see WithLinks; points to itself in that translator
}

// English returns the English translator, which has every message.
func English() *Translator { return programCatalog.languages[0] }

// Languages returns the translators of all languages. English comes first, and the others are
// sorted by language code.
func Languages() []*Translator { return slices.Clone(programCatalog.languages) }

// messages returns this language's own messages by key. The caller must not modify them.
func (tr *Translator) messages() map[string]string { return (*tr.loader.Load())() }

func (tr *Translator) setLoader(load func() map[string]string) {
	tr.loader.Store(&load)
	tr.linking.loader.Store(&load)
}

// Lang returns the language code.
func (tr *Translator) Lang() string { return tr.orEnglish().lang }

func (tr *Translator) orEnglish() *Translator {
	if tr == nil {
		return English()
	}
	return tr
}

// HasMessage reports whether this language or its fallback has a message for key.
func (tr *Translator) HasMessage(key string) bool {
	_, ok := tr.lookup(key, noPluralCount)
	return ok
}

// Keys returns the keys of this language's own messages, in no particular order.
func (tr *Translator) Keys() iter.Seq[string] { return maps.Keys(tr.orEnglish().messages()) }

// noPluralCount is passed as the number that selects a plural form when a message has no plural forms.
const noPluralCount = -1

// lookup returns the message for key in the plural form for n. It searches this language first and
// then its fallbacks.
func (tr *Translator) lookup(key string, n int) (string, bool) {
	for tr = tr.orEnglish(); tr != nil; tr = tr.fallback {
		messages := tr.messages()
		if text, ok := messages[key+tr.pluralSuffix(n)]; ok {
			return text, true
		}
		if text, ok := messages[key]; ok {
			return text, true
		}
	}
	return "", false
}

// pluralSuffix returns the key suffix of the plural form for n. Languages have between one and six
// forms (Unicode CLDR, cardinals). The suffix is empty for noPluralCount and for all numbers without a
// form of their own.
func (tr *Translator) pluralSuffix(n int) string {
	if n < 0 {
		return ""
	}
	return [...]string{plural.Zero: ".zero", plural.One: ".one", plural.Two: ".two", plural.Few: ".few", plural.Many: ".many"}[plural.Cardinal.MatchPlural(tr.tag, n, 0, 0, 0, 0)]
}

// Translate returns the message for key with its {name} placeholders filled in from pairs, which
// alternates names and values. It returns the key itself if there is no such message.
//
// A pair named n selects the plural form: "key.one" for 1 and "key" for all other numbers. The
// suffixes .zero, .two, .few and .many work the same way in languages that have those forms. The
// placeholder {place} stands for the box and house values, formatted by [Translator.FormatBoxAndHouse].
// A value that depends on the language can be a func(*Translator) string. A reference to a page,
// {link:NAME} or {path:NAME}, becomes [Translator.SettingsPath]; see also [Translator.WithLinks].
func (tr *Translator) Translate(key string, pairs ...any) string {
	args := make([]string, 0, 8)
	count := noPluralCount
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := tr.toString(pairs[i]), collation.IsolateBidi(tr.toString(pairs[i+1]))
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
		args = append(args, "place", tr.FormatBoxAndHouse(box, house))
	}
	return expandPlaceholders(tr.expandPageReferences(text), args)
}

func (tr *Translator) toString(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case func(*Translator) string:
		return v(tr)
	}
	return fmt.Sprint(value)
}

// expandPlaceholders replaces each {name} in text with its value from args, which alternates names
// and values. Braces inside a value and around unknown names are left unchanged.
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

// FormatBoxAndHouse returns a translated phrase that names a box and its house. It returns only the
// house name if box is empty or equal to it. The two are equal when a house has a single box.
func (tr *Translator) FormatBoxAndHouse(box, house string) string {
	if box == "" || box == house {
		return house
	}
	return tr.Translate("place", "box", box, "house", house)
}

// FormatWaitTime formats a short waiting time, rounded up, such as "20 seconds" or "3 minutes".
func (tr *Translator) FormatWaitTime(d time.Duration) string {
	if d <= 90*time.Second {
		return tr.Translate("seconds", "n", max(1, int((d+time.Second-1)/time.Second)))
	}
	return tr.Translate("minutes", "n", int((d+time.Minute-1)/time.Minute))
}

// ForLanguage returns the translator for a language code, or nil if there is none.
func ForLanguage(lang string) *Translator {
	for _, tr := range programCatalog.languages {
		if tr.lang == lang {
			return tr
		}
	}
	return nil
}

// ForCountry returns the translator for the most common language of a country, which is given by
// its two-letter code. It returns English if that language is not available.
func ForCountry(country string) *Translator {
	base, _ := language.Make("und-" + country).Base()
	return MatchAcceptLanguage(base.String(), programCatalog.languages)
}

// LanguageCookie is the name of the cookie in which a browser stores the language that the user
// chose.
const LanguageCookie = "redhen_language"

// ForRequest returns the translator for the response to r. It uses the language cookie if there is
// one, and otherwise the browser's preferred language.
func ForRequest(r *http.Request) *Translator { return ForRequestAmong(r, Languages()) }

// ForRequestAmong is like [ForRequest], but chooses only among the given languages.
func ForRequestAmong(r *http.Request, available []*Translator) *Translator {
	if c, err := r.Cookie(LanguageCookie); err == nil {
		if i := slices.IndexFunc(available, func(tr *Translator) bool { return tr.lang == c.Value }); i >= 0 {
			return available[i]
		}
	}
	return MatchAcceptLanguage(r.Header.Get("Accept-Language"), available)
}

// MatchAcceptLanguage returns the available language that an Accept-Language header prefers (RFC
// 9110 §12.5.4). It assumes that the header lists languages by descending weight. If none matches,
// it returns the first available language, which is English in the result of [Languages].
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

// NewContext returns a copy of ctx that carries the translator.
func NewContext(ctx context.Context, tr *Translator) context.Context {
	return context.WithValue(ctx, contextKey{}, tr)
}

// FromContext returns the translator that ctx carries, or English if it has none.
func FromContext(ctx context.Context) *Translator {
	tr, _ := ctx.Value(contextKey{}).(*Translator)
	return tr.orEnglish()
}
