package translit

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Person are the words of a person's name. The family name of 王小明 and 김민준, which stands
// before the other without a space, is a word of its own; what a hyphen joins stays together,
// with it.
func Person(name string) (words []string) {
	name = clean(name)
	t := tongueOf(name)
	for i, whole := range strings.Fields(name) {
		var parts []string
		for _, part := range split(whole) {
			if i == 0 {
				family, said := t.family(part)
				parts, part = append(parts, said...), part[len(family):]
			}
			parts = append(parts, t.spell(part)...)
		}
		if strings.ContainsAny(whole, "-‐‑–") && len(parts) > 0 {
			parts = []string{strings.Join(parts, "-")}
		}
		words = append(words, parts...)
	}
	return words
}

// maxLogin is how long a login name may be, in bytes.
const maxLogin = 32

// Login makes a login name of the name of a person: "Zoë Müller" gives zoe.muller. A name that
// nobody here can write out gets a short one, always the same; an empty name gets "".
func Login(person string) string {
	if len(Plain(person)) == 0 {
		return ""
	}
	words := Person(strings.NewReplacer(".", " ", ",", " ").Replace(person))
	if len(words) == 0 {
		words = Short(person)
	}
	if n := len(words); n > 2 && len(strings.Join(words, ".")) > maxLogin {
		words = []string{words[0], words[n-1]}
	}
	name := strings.Join(words, ".")
	return strings.Trim(name[:min(len(name), maxLogin)], ".-_")
}

// family finds a family name that begins a word, and says how it is written out.
func (t tongue) family(word string) (family string, said []string) {
	switch {
	case only(unicode.Hangul, word):
		if family = koreanFamily(word); reading("ko", family) != "" {
			return family, []string{reading("ko", family)}
		}
	case only(unicode.Han, word) && !t.japanese:
		family = chineseFamily(word)
	}
	return family, t.spell(family)
}

func only(script *unicode.RangeTable, word string) bool {
	return !strings.ContainsFunc(word, func(r rune) bool { return !unicode.Is(script, r) })
}

// koreanFamily is the first syllable of a name.
func koreanFamily(word string) string {
	if utf8.RuneCountInString(word) > 4 {
		return ""
	}
	_, size := utf8.DecodeRuneInString(word)
	return word[:size]
}

// chineseFamily is the first sign, or the first two of some old names.
func chineseFamily(word string) string {
	const signs = len("王")
	switch n := utf8.RuneCountInString(word); {
	case n < 2 || n > 4 || len(word) != n*signs:
		return ""
	case n > 2 && strings.Contains("欧阳 歐陽 司马 司馬 诸葛 諸葛 上官 东方 東方 慕容 尉迟 夏侯 皇甫 公孙 令狐", word[:2*signs]):
		return word[:2*signs]
	}
	return word[:signs]
}

// umlauts are letters that some write with a second one where others leave the dots out.
var umlauts = strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "ø", "oe", "å", "aa")

// WithUmlauts is Words in the other usual way: Müller is mueller.
func WithUmlauts(name string) []string { return Words(umlauts.Replace(clean(name))) }

// Plain are the words of a name as they are written, in lower case, whatever their script;
// of one without letters, what stands there.
func Plain(name string) []string {
	name = clean(name)
	if words := split(name); len(words) > 0 {
		return words
	}
	return strings.Fields(name)
}
