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

// frontMatter is what stands between two lines of dashes before a text, by its names in small letters.
type frontMatter map[string]string

var (
	// A phone makes one long dash of two short ones; Hugo has plus signs.
	fencePattern      = regexp.MustCompile(`^(-{3,}|[-–—]*[–—][-–—]*|\+\+\+)\s*$`)
	settingPattern    = regexp.MustCompile(`^([\pL_][\pL\d_-]*)\s*[:=]\s*(.*?)\s*$`)
	langTagPattern    = regexp.MustCompile(`^[a-zA-Z]{2,3}(-[a-zA-Z0-9]{2,8}){0,3}$`)
	datePrefixPattern = regexp.MustCompile(`^\d{4}-\d\d?-\d\d?`)
)

// cutFrontMatter parts a text from its front matter. That is no YAML: a colon in a title does no harm. Lines
// between dashes that set nothing we know are text.
func cutFrontMatter(text string) (m frontMatter, rest string) {
	first, rest, _ := strings.Cut(strings.TrimLeft(text, "\n"), "\n")
	if !fencePattern.MatchString(first) {
		return nil, text
	}
	m = frontMatter{}
	for range 200 {
		var line string
		if line, rest, _ = strings.Cut(rest, "\n"); fencePattern.MatchString(line) && m.hasKnownSetting() {
			return m, rest
		} else if fencePattern.MatchString(line) {
			break
		}
		if s := settingPattern.FindStringSubmatch(line); s != nil {
			m[strings.ToLower(s[1])] = unquote(s[2])
		}
	}
	return nil, text
}

func unquote(s string) string {
	if plain, err := strconv.Unquote(s); err == nil && s[0] == '"' {
		return plain
	}
	if len(s) > 1 && s[0] == '\'' && s[len(s)-1] == '\'' {
		return strings.ReplaceAll(s[1:len(s)-1], "''", "'")
	}
	return s
}

func (m frontMatter) hasKnownSetting() bool {
	return slices.ContainsFunc([]string{m.title(), m.description(), m.lookup("press.set.date"), m.lookup("press.set.lang"),
		m.lookup("press.set.colour"), m.menuLabel(), m["layout"], m["tags"]}, func(s string) bool { return s != "" })
}

// lookup returns what is set under one of the names that a key of words lists, in any language.
func (m frontMatter) lookup(key string) string {
	for _, w := range i18n.Languages() {
		for name := range strings.SplitSeq(w.Translate(key), ", ") {
			if value := m[name]; value != "" {
				return value
			}
		}
	}
	return ""
}

func (m frontMatter) title() string       { return m.lookup("press.set.title") }
func (m frontMatter) description() string { return m.lookup("press.set.description") }
func (m frontMatter) menuLabel() string   { return m.lookup("press.set.menu") }

// isUnlisted reports whether the page wants to be in no menu and no list.
func (m frontMatter) isUnlisted() bool { return indexInWordList("press.set.no", m.menuLabel()) >= 0 }

// lang is empty unless it is the code of a language.
func (m frontMatter) lang() string {
	if lang := strings.ReplaceAll(m.lookup("press.set.lang"), "_", "-"); langTagPattern.MatchString(lang) {
		return strings.ToLower(lang[:2]) + lang[2:]
	}
	return ""
}

// colourClass is the class of the style for it, or empty.
func (m frontMatter) colourClass() string {
	i := indexInWordList("press.set.colours", m.lookup("press.set.colour"))
	if i < 0 {
		return ""
	}
	return strings.Split(i18n.English().Translate("press.set.colours"), ", ")[i]
}

// indexInWordList returns where a word stands in the list that a key has in some language, or -1.
func indexInWordList(key, word string) int {
	for _, w := range i18n.Languages() {
		if i := slices.Index(strings.Split(w.Translate(key), ", "), strings.ToLower(word)); i >= 0 {
			return i
		}
	}
	return -1
}

// date is that of the front matter, else the one with which the name begins, else zero. A day is
// its noon at Greenwich: nearly all the world has the same day then.
func (m frontMatter) date(name string) time.Time {
	set := m.lookup("press.set.date")
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05 -0700", "2006-01-02 15:04:05", "2006-01-02 15:04"} {
		if t, err := time.Parse(layout, set); err == nil {
			return t
		}
	}
	for _, day := range []string{set, datePrefixPattern.FindString(set), datePrefixPattern.FindString(name)} {
		for _, layout := range []string{"2006-1-2", "2.1.2006", "2 January 2006", "January 2, 2006"} {
			if t, err := time.Parse(layout, day); err == nil {
				return t.Add(12 * time.Hour)
			}
		}
	}
	return time.Time{}
}

// DateFromName returns the day with which the name of a file or folder begins, else zero.
func DateFromName(name string) time.Time { return frontMatter(nil).date(name) }

// TitleFromName makes a title of the name of a file or folder, without a date or a number for its place.
func TitleFromName(name string) string {
	rest := strings.TrimPrefix(name, datePrefixPattern.FindString(name))
	if number := strings.TrimLeft(rest, "0123456789"); len(rest)-len(number) <= 2 && strings.HasPrefix(number, "-") {
		rest = number
	}
	if rest = strings.TrimSpace(strings.NewReplacer("-", " ", "_", " ").Replace(rest)); rest == "" {
		return name
	}
	return i18n.Capitalize(rest)
}

// guessLang tells a language of ours by its most common words; empty when they are rare.
func guessLang(text string) (lang string) {
	all := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
	most := len(all) / 20
	for _, w := range i18n.Languages() {
		common, n := strings.Fields(w.Translate("press.common")), 0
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

// TranslatorFor returns the words for a page in a language: English when it is none of ours.
func TranslatorFor(lang string) *i18n.Translator {
	code, _, _ := strings.Cut(lang, "-")
	if w := i18n.ForLanguage(code); w != nil {
		return w
	}
	return i18n.English()
}
