package markdown

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/i18n"
)

// frontMatter holds the settings between two lines of dashes at the start of a document, by
// lower-case name.
type frontMatter map[string]string

var (
	// frontMatterDelimiterPattern matches the line that opens or closes the front matter. Besides
	// "---", it accepts long dashes, because phone keyboards turn two hyphens into one, and "+++",
	// which Hugo uses. Eleventy may name the format after the dashes, and Hexo uses ";;;".
	frontMatterDelimiterPattern = regexp.MustCompile(`^(-{3,}|---(?:yaml|toml|json)|;;;|[-–—]*[–—][-–—]*|\+\+\+)\s*$`)
	frontMatterSettingPattern   = regexp.MustCompile(`^([\pL_][\pL\d_-]*)\s*[:=]\s*(.*?)\s*$`)
	langTagPattern              = regexp.MustCompile(`^[a-zA-Z]{2,3}(-[a-zA-Z0-9]{2,8}){0,3}$`)
	datePrefixPattern           = regexp.MustCompile(`^\d{4}-\d\d?-\d\d?`)
)

// cutFrontMatter splits a document into its front matter and the rest. The front matter is not
// parsed as YAML, so a colon in a title is harmless. Lines between dashes that contain no known
// setting count as ordinary text.
func cutFrontMatter(text string) (m frontMatter, rest string) {
	first, rest := cutFirstLine(text)
	if strings.HasPrefix(first, "{") {
		return cutJSONFrontMatter(text)
	}
	if !frontMatterDelimiterPattern.MatchString(first) {
		return nil, text
	}
	m = frontMatter{}
	for rest != "" && len(text)-len(rest) < MaxFrontMatterBytes {
		var line string
		if line, rest, _ = strings.Cut(rest, "\n"); closesFrontMatter(line) && m.hasKnownSetting() {
			return m, rest
		} else if closesFrontMatter(line) {
			break
		}
		if s := frontMatterSettingPattern.FindStringSubmatch(line); s != nil {
			m[strings.ToLower(s[1])] = unquote(s[2])
		}
	}
	return nil, text
}

// cutFirstLine returns the first line that is not blank, and the text after it.
func cutFirstLine(text string) (first, rest string) {
	first, rest, _ = strings.Cut(strings.TrimLeft(text, leadingSpace), "\n")
	return first, rest
}

// leadingSpace holds the characters that may precede front matter.
const leadingSpace = "\ufeff \t\n"

// closesFrontMatter reports whether a line is a delimiter or YAML's end-of-document marker.
func closesFrontMatter(line string) bool {
	return line == "..." || frontMatterDelimiterPattern.MatchString(line)
}

// cutJSONFrontMatter is cutFrontMatter for a document that starts with a JSON object, as in Hugo.
func cutJSONFrontMatter(text string) (m frontMatter, rest string) {
	rest = strings.TrimLeft(text, leadingSpace)
	decoder := json.NewDecoder(strings.NewReader(rest[:min(len(rest), MaxFrontMatterBytes)]))
	var object map[string]any
	if decoder.Decode(&object) != nil {
		return nil, text
	}
	m = frontMatter{}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		switch value := object[name].(type) {
		case string, bool, float64:
			m[strings.ToLower(name)] = fmt.Sprint(value)
		}
	}
	if !m.hasKnownSetting() {
		return nil, text
	}
	return m, strings.TrimPrefix(rest[decoder.InputOffset():], "\n")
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
	return slices.ContainsFunc([]string{m.title(), m.description(), m.lookup("site-page.set.date"), m.lookup("site-page.set.lang"),
		m.lookup("site-page.set.colour"), m.menuLabel(), m.lookup("site-page.set.draft"), m.lookup("site-page.set.published"), m["layout"], m["tags"]}, func(s string) bool { return s != "" })
}

// lookup returns the value of a front matter setting. Authors may write the name of a setting in
// any supported language. key identifies the translated message that lists the accepted names in
// each language.
func (m frontMatter) lookup(key string) string {
	name, _ := m.findName(key)
	return m[name]
}

// findName returns the name under which the setting with the given key has a value, and the
// language of that name. The name is "" if the setting has no value.
func (m frontMatter) findName(key string) (string, *i18n.Translator) {
	for _, w := range i18n.Languages() {
		for name := range strings.SplitSeq(w.Translate(key), ", ") {
			if m[name] != "" {
				return name, w
			}
		}
	}
	return "", nil
}

func (m frontMatter) title() string       { return m.lookup("site-page.set.title") }
func (m frontMatter) description() string { return m.lookup("site-page.set.description") }
func (m frontMatter) menuLabel() string   { return m.lookup("site-page.set.menu") }

// isUnlisted reports whether the page asks to be left out of all menus and lists.
func (m frontMatter) isUnlisted() bool {
	return indexInWordList("site-page.set.no", m.menuLabel()) >= 0
}

// lang returns the language tag of the page, or "" if it is missing or invalid.
func (m frontMatter) lang() string {
	if lang := strings.ReplaceAll(m.lookup("site-page.set.lang"), "_", "-"); langTagPattern.MatchString(lang) {
		return strings.ToLower(lang[:2]) + lang[2:]
	}
	return ""
}

// colourClass returns the CSS class for the colour of the page, or "" if there is none.
func (m frontMatter) colourClass() string {
	i := indexInWordList("site-page.set.colours", m.lookup("site-page.set.colour"))
	if i < 0 {
		return ""
	}
	return Colours()[i]
}

// indexInWordList returns the index of word in a comma-separated list of words. The list is the
// translated message with the given key, and each supported language is tried in turn. It returns
// -1 if no language lists the word.
func indexInWordList(key, word string) int {
	for _, w := range i18n.Languages() {
		if i := slices.Index(strings.Split(w.Translate(key), ", "), strings.ToLower(word)); i >= 0 {
			return i
		}
	}
	return -1
}

// date returns the date from the front matter, or else the date at the start of the file name in
// name, or else the zero time. A date without a time means noon UTC, when nearly the whole world
// has the same date.
func (m frontMatter) date(name string) time.Time {
	set := m.lookup("site-page.set.date")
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

// DateFromName returns the date at the start of a file or folder name, or the zero time if there is
// none.
func DateFromName(name string) time.Time { return frontMatter(nil).date(name) }

// TitleFromName derives a title from a file or folder name. It drops a leading date or ordering
// number.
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

// guessLang guesses which supported language a text is in, from the most common words of each
// language. It returns "" if these words are rare in the text.
func guessLang(text string) (lang string) {
	all := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
	most := len(all) / 20
	for _, w := range i18n.Languages() {
		common, n := strings.Fields(w.Translate("site-page.common")), 0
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

// TranslatorFor returns the translator for a page in the given language. It falls back to English
// for an unsupported language.
func TranslatorFor(lang string) *i18n.Translator {
	code, _, _ := strings.Cut(lang, "-")
	if w := i18n.ForLanguage(code); w != nil {
		return w
	}
	return i18n.English()
}
