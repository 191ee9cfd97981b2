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
var files embed.FS

// Words are all texts in one language. They never change; nil is English.
type Words struct {
	lang  string
	tag   language.Tag
	texts map[string]string
	rest  *Words // says what is missing; nil: nobody
}

// English is the language in which everything is there.
func English() *Words { return all()[0] }

// All returns the languages, English first, the others by their codes.
func All() []*Words { return slices.Clone(all()) }

// all reads the files that are built in; they are right, or the program is not.
var all = sync.OnceValue(func() []*Words {
	english := builtIn("en")
	list := []*Words{english}
	names, err := files.ReadDir(".")
	if err != nil {
		panic(err)
	}
	for _, f := range names {
		if lang := f.Name(); lang != "en" {
			w := builtIn(lang)
			w.rest = english
			list = append(list, w)
		}
	}
	return list
})

func builtIn(lang string) *Words {
	w, err := Parse(lang, lines(lang))
	if err != nil {
		panic(err)
	}
	return w
}

// lines are those of all files of a language.
func lines(lang string) string {
	subjects, err := files.ReadDir(lang)
	if err != nil {
		panic(err)
	}
	var all strings.Builder
	for _, f := range subjects {
		b, err := files.ReadFile(lang + "/" + f.Name())
		if err != nil {
			panic(err)
		}
		all.Write(b)
		all.WriteByte('\n')
	}
	return all.String()
}

// Parse reads lines of "key = text"; # begins a comment. lang is the language's code,
// such as "en".
func Parse(lang, file string) (*Words, error) {
	w := &Words{lang: lang, tag: language.Make(lang), texts: map[string]string{}}
	for i, line := range strings.Split(file, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, text, ok := strings.Cut(line, " = ")
		if _, twice := w.texts[key]; !ok || twice {
			return nil, fmt.Errorf("words %s, line %d: %q", lang, i+1, line)
		}
		w.texts[key] = text
	}
	return w, nil
}

// Lang is the language's code.
func (w *Words) Lang() string { return w.or().lang }

func (w *Words) or() *Words {
	if w == nil {
		return English()
	}
	return w
}

// Has reports whether there is a text for a key.
func (w *Words) Has(key string) bool {
	_, ok := w.find(key, none)
	return ok
}

// Keys returns the keys of this language's own texts, in no order.
func (w *Words) Keys() iter.Seq[string] { return maps.Keys(w.or().texts) }

// none is for texts that count nothing.
const none = -1

// find returns the text for n of something in the first language that has one.
func (w *Words) find(key string, n int) (string, bool) {
	for w = w.or(); w != nil; w = w.rest {
		if text, ok := w.texts[key+w.form(n)]; ok {
			return text, true
		}
		if text, ok := w.texts[key]; ok {
			return text, true
		}
	}
	return "", false
}

// form is the end of the key for n of something: languages have between one form and six
// (Unicode CLDR, cardinals). "" is for none, and for all numbers without a form of their own.
func (w *Words) form(n int) string {
	if n < 0 {
		return ""
	}
	return [...]string{plural.Zero: ".zero", plural.One: ".one", plural.Two: ".two", plural.Few: ".few", plural.Many: ".many"}[plural.Cardinal.MatchPlural(w.tag, n, 0, 0, 0, 0)]
}

// Say returns a text with its {names} filled in from pairs of name and value. With
// an n among them, "key.one" is taken for 1 and "key" for all others; so with .zero, .two,
// .few and .many in languages that have them. A key without a text is returned as it is. A
// {place} is the box and the house, as Place names them.
func (w *Words) Say(key string, pairs ...any) string {
	fill := make([]string, 0, 8)
	count := none
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := textOf(pairs[i]), collation.Within(textOf(pairs[i+1]))
		if name == "n" {
			if n, err := strconv.Atoi(value); err == nil {
				count = n
			}
		}
		fill = append(fill, name, value)
	}
	text, ok := w.find(key, count)
	if !ok {
		return key
	}
	if strings.Contains(text, "{place}") {
		box, _ := filled(fill, "box")
		house, _ := filled(fill, "house")
		fill = append(fill, "place", w.Place(box, house))
	}
	return fillIn(text, fill)
}

func textOf(value any) string {
	if s, ok := value.(string); ok {
		return s
	}
	return fmt.Sprint(value)
}

// fillIn puts values in the place of their {names}. Braces in a value, and around other names, stay.
func fillIn(text string, fill []string) string {
	var b strings.Builder
	for len(fill) > 0 {
		before, rest, opens := strings.Cut(text, "{")
		name, after, closes := strings.Cut(rest, "}")
		if !opens || !closes {
			break
		}
		value, ok := filled(fill, name)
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

func filled(fill []string, name string) (value string, ok bool) {
	for i := 0; i < len(fill); i += 2 {
		if fill[i] == name {
			return fill[i+1], true
		}
	}
	return "", false
}

// Place names a box and its house. The only box of a house bears its name, which is then
// said once; without a box the house is meant.
func (w *Words) Place(box, house string) string {
	if box == "" || box == house {
		return house
	}
	return w.Say("place", "box", box, "house", house)
}

// Wait tells a short time: "20 seconds", "3 minutes".
func (w *Words) Wait(d time.Duration) string {
	if d <= 90*time.Second {
		return w.Say("seconds", "n", max(1, int((d+time.Second-1)/time.Second)))
	}
	return w.Say("minutes", "n", int((d+time.Minute-1)/time.Minute))
}

// Named returns the language of a code, nil when there is none.
func Named(lang string) *Words {
	for _, w := range all() {
		if w.lang == lang {
			return w
		}
	}
	return nil
}

// Spoken returns the language of most people in a country of two letters, English for all
// countries whose language is none of ours.
func Spoken(country string) *Words {
	base, _ := language.Make("und-" + country).Base()
	return Choose(base.String(), all())
}

// Cookie is the name of that by which a browser keeps the language that was chosen in it.
const Cookie = "redhen_language"

// For returns the language in which whoever sent a request is answered: the one that was
// chosen in that browser, else what it likes best.
func For(r *http.Request) *Words { return Prefer(r, All()) }

// Prefer is For with fewer languages to choose from.
func Prefer(r *http.Request, from []*Words) *Words {
	if c, err := r.Cookie(Cookie); err == nil {
		if i := slices.IndexFunc(from, func(w *Words) bool { return w.lang == c.Value }); i >= 0 {
			return from[i]
		}
	}
	return Choose(r.Header.Get("Accept-Language"), from)
}

// Choose returns the language that a browser likes best, by its Accept-Language;
// English when it names none of ours (RFC 9110 §12.5.4; weights are taken to fall).
func Choose(accept string, from []*Words) *Words {
	for _, part := range strings.Split(accept, ",") {
		tag, _, _ := strings.Cut(strings.TrimSpace(part), ";")
		lang, _, _ := strings.Cut(strings.ToLower(tag), "-")
		for _, w := range from {
			if w.lang == lang {
				return w
			}
		}
	}
	return from[0]
}

type contextKey struct{}

// With has what is said on behalf of ctx be said in w.
func With(ctx context.Context, w *Words) context.Context {
	return context.WithValue(ctx, contextKey{}, w)
}

// In returns the language of ctx, English when it has none.
func In(ctx context.Context) *Words {
	w, _ := ctx.Value(contextKey{}).(*Words)
	return w.or()
}
