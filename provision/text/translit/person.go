package translit

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// PersonWords are the words of a person's name. The family name of 王小明 and 김민준, which stands
// before the other without a space, is a word of its own; what a hyphen joins stays together,
// with it.
func PersonWords(name string) (words []string) {
	name = normalize(name)
	t := newRomanizer(name)
	for i, field := range strings.Fields(name) {
		var parts []string
		for _, part := range splitWords(field) {
			if i == 0 {
				family, romanized := t.splitFamilyName(part)
				parts, part = append(parts, romanized...), part[len(family):]
			}
			parts = append(parts, t.romanizeWord(part)...)
		}
		if strings.ContainsAny(field, "-‐‑–") && len(parts) > 0 {
			parts = []string{strings.Join(parts, "-")}
		}
		words = append(words, parts...)
	}
	return words
}

// maxLoginBytes is how long a login name may be, in bytes.
const maxLoginBytes = 32

// LoginName makes a login name of the name of a person: "Zoë Müller" gives zoe.muller. A name that
// nobody here can write out gets a short one, always the same; an empty name gets "".
func LoginName(person string) string {
	if len(OriginalWords(person)) == 0 {
		return ""
	}
	words := PersonWords(strings.NewReplacer(".", " ", ",", " ").Replace(person))
	if len(words) == 0 {
		words = FallbackWords(person)
	}
	if n := len(words); n > 2 && len(strings.Join(words, ".")) > maxLoginBytes {
		words = []string{words[0], words[n-1]}
	}
	name := strings.Join(words, ".")
	return strings.Trim(name[:min(len(name), maxLoginBytes)], ".-_")
}

// splitFamilyName finds a family name that begins a word, and says how it is written out.
func (t romanizer) splitFamilyName(word string) (family string, romanized []string) {
	switch {
	case isAllInScript(unicode.Hangul, word):
		if family = koreanFamilyName(word); lookupPronunciation("ko", family) != "" {
			return family, []string{lookupPronunciation("ko", family)}
		}
	case isAllInScript(unicode.Han, word) && !t.hanIsJapanese:
		family = chineseFamilyName(word)
	}
	return family, t.romanizeWord(family)
}

func isAllInScript(script *unicode.RangeTable, word string) bool {
	return !strings.ContainsFunc(word, func(r rune) bool { return !unicode.Is(script, r) })
}

// koreanFamilyName is the first syllable of a name.
func koreanFamilyName(word string) string {
	if utf8.RuneCountInString(word) > 4 {
		return ""
	}
	_, size := utf8.DecodeRuneInString(word)
	return word[:size]
}

// chineseFamilyName is the first sign, or the first two of some old names.
func chineseFamilyName(word string) string {
	const charBytes = len("王")
	switch n := utf8.RuneCountInString(word); {
	case n < 2 || n > 4 || len(word) != n*charBytes:
		return ""
	case n > 2 && strings.Contains("欧阳 歐陽 司马 司馬 诸葛 諸葛 上官 东方 東方 慕容 尉迟 夏侯 皇甫 公孙 令狐", word[:2*charBytes]):
		return word[:2*charBytes]
	}
	return word[:charBytes]
}

// umlautReplacer are letters that some write with a second one where others leave the dots out.
var umlautReplacer = strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "ø", "oe", "å", "aa")

// ExpandedUmlautWords is Words in the other usual way: Müller is mueller.
func ExpandedUmlautWords(name string) []string {
	return ASCIIWords(umlautReplacer.Replace(normalize(name)))
}

// OriginalWords are the words of a name as they are written, in lower case, whatever their script;
// of one without letters, what stands there.
func OriginalWords(name string) []string {
	name = normalize(name)
	if words := splitWords(name); len(words) > 0 {
		return words
	}
	return strings.Fields(name)
}
