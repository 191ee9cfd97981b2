package markdown

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/i18n"
)

// matter is what stands between two lines of dashes before a text, by its names in small letters.
type matter map[string]string

var (
	// A phone makes one long dash of two short ones; Hugo has plus signs.
	fence   = regexp.MustCompile(`^(-{3,}|[-–—]*[–—][-–—]*|\+\+\+)\s*$`)
	setting = regexp.MustCompile(`^([\pL_][\pL\d_-]*)\s*[:=]\s*(.*?)\s*$`)
	langTag = regexp.MustCompile(`^[a-zA-Z]{2,3}(-[a-zA-Z0-9]{2,8}){0,3}$`)
	dated   = regexp.MustCompile(`^\d{4}-\d\d?-\d\d?`)
)

// cutMatter parts a text from its front matter. That is no YAML: a colon in a title does no harm. Lines
// between dashes that set nothing we know are text.
func cutMatter(text string) (m matter, rest string) {
	first, rest, _ := strings.Cut(strings.TrimLeft(text, "\n"), "\n")
	if !fence.MatchString(first) {
		return nil, text
	}
	m = matter{}
	for range 200 {
		var line string
		if line, rest, _ = strings.Cut(rest, "\n"); fence.MatchString(line) && m.known() {
			return m, rest
		} else if fence.MatchString(line) {
			break
		}
		if s := setting.FindStringSubmatch(line); s != nil {
			m[strings.ToLower(s[1])] = unquoted(s[2])
		}
	}
	return nil, text
}

func unquoted(s string) string {
	if plain, err := strconv.Unquote(s); err == nil && s[0] == '"' {
		return plain
	}
	if len(s) > 1 && s[0] == '\'' && s[len(s)-1] == '\'' {
		return strings.ReplaceAll(s[1:len(s)-1], "''", "'")
	}
	return s
}

func (m matter) known() bool {
	return slices.ContainsFunc([]string{m.title(), m.description(), m.get("press.set.date"), m.get("press.set.lang"),
		m.get("press.set.colour"), m.menu(), m["layout"], m["tags"]}, func(s string) bool { return s != "" })
}

// get returns what is set under one of the names that a key of words lists, in any language.
func (m matter) get(key string) string {
	for _, w := range i18n.All() {
		for name := range strings.SplitSeq(w.Say(key), ", ") {
			if value := m[name]; value != "" {
				return value
			}
		}
	}
	return ""
}

func (m matter) title() string       { return m.get("press.set.title") }
func (m matter) description() string { return m.get("press.set.description") }
func (m matter) menu() string        { return m.get("press.set.menu") }

// unlisted reports whether the page wants to be in no menu and no list.
func (m matter) unlisted() bool { return placeIn("press.set.no", m.menu()) >= 0 }

// lang is empty unless it is the code of a language.
func (m matter) lang() string {
	if lang := strings.ReplaceAll(m.get("press.set.lang"), "_", "-"); langTag.MatchString(lang) {
		return strings.ToLower(lang[:2]) + lang[2:]
	}
	return ""
}

// colour is the class of the style for it, or empty.
func (m matter) colour() string {
	i := placeIn("press.set.colours", m.get("press.set.colour"))
	if i < 0 {
		return ""
	}
	return strings.Split(i18n.English().Say("press.set.colours"), ", ")[i]
}

// placeIn returns where a word stands in the list that a key has in some language, or -1.
func placeIn(key, word string) int {
	for _, w := range i18n.All() {
		if i := slices.Index(strings.Split(w.Say(key), ", "), strings.ToLower(word)); i >= 0 {
			return i
		}
	}
	return -1
}

// date is that of the front matter, else the one with which the name begins, else zero. A day is
// its noon at Greenwich: nearly all the world has the same day then.
func (m matter) date(name string) time.Time {
	set := m.get("press.set.date")
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05 -0700", "2006-01-02 15:04:05", "2006-01-02 15:04"} {
		if t, err := time.Parse(layout, set); err == nil {
			return t
		}
	}
	for _, day := range []string{set, dated.FindString(set), dated.FindString(name)} {
		for _, layout := range []string{"2006-1-2", "2.1.2006", "2 January 2006", "January 2, 2006"} {
			if t, err := time.Parse(layout, day); err == nil {
				return t.Add(12 * time.Hour)
			}
		}
	}
	return time.Time{}
}

// DateOfName returns the day with which the name of a file or folder begins, else zero.
func DateOfName(name string) time.Time { return matter(nil).date(name) }

// TitleOfName makes a title of the name of a file or folder, without a date or a number for its place.
func TitleOfName(name string) string {
	rest := strings.TrimPrefix(name, dated.FindString(name))
	if number := strings.TrimLeft(rest, "0123456789"); len(rest)-len(number) <= 2 && strings.HasPrefix(number, "-") {
		rest = number
	}
	if rest = strings.TrimSpace(strings.NewReplacer("-", " ", "_", " ").Replace(rest)); rest == "" {
		return name
	}
	return i18n.Capital(rest)
}

// guessLang tells a language of ours by its most common words; empty when they are rare.
func guessLang(text string) (lang string) {
	all := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
	most := len(all) / 20
	for _, w := range i18n.All() {
		common, n := strings.Fields(w.Say("press.common")), 0
		for _, word := range all {
			if slices.Contains(common, word) {
				n++
			}
		}
		if n > most {
			lang, most = w.Lang(), n
		}
	}
	return lang
}

// WordsOf returns the words for a page in a language: English when it is none of ours.
func WordsOf(lang string) *i18n.Words {
	code, _, _ := strings.Cut(lang, "-")
	if w := i18n.Named(code); w != nil {
		return w
	}
	return i18n.English()
}
