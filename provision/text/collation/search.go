package collation

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Query is what somebody looks for: words, in any order, each of which is somewhere in
// the name. The zero value is in no name.
type Query struct{ words []queryWord }

// queryWord is one word, and as a German without umlauts on the keys writes it.
type queryWord struct{ folded, expanded string }

// ParseQuery reads what somebody typed to find a name.
func ParseQuery(typed string) Query {
	var w Query
	expanded := splitQuery(expandUmlauts(typed))
	for i, word := range splitQuery(typed) {
		w.words = append(w.words, queryWord{word, expanded[i]})
	}
	return w
}

// splitQuery folds what was typed, and parts it. Stars and quotation marks, which people bring
// from other searches ("*.jpg"), are looked for only when there is nothing else.
func splitQuery(typed string) []string {
	typed = Fold(typed)
	words := strings.FieldsFunc(typed, func(r rune) bool { return unicode.IsSpace(r) || r == '*' || r == '"' })
	if len(words) == 0 {
		return strings.Fields(typed)
	}
	return words
}

// IsEmpty reports whether nothing is looked for.
func (w Query) IsEmpty() bool { return len(w.words) == 0 }

// Matches reports whether a name has it.
func (w Query) Matches(name string) bool {
	return w.MatchesForms(SearchForms(name))
}

// MatchesForms is In for a name whose Forms are known.
func (w Query) MatchesForms(folded, expanded string) bool {
	for _, x := range w.words {
		if !strings.Contains(folded, x.folded) && !strings.Contains(folded, x.expanded) && !strings.Contains(expanded, x.folded) {
			return false
		}
	}
	return !w.IsEmpty()
}

// RequiredSubstring returns bytes that every name which has it has in one of its Forms: as many as it knows, perhaps none.
func (w Query) RequiredSubstring() (longest string) {
	for _, x := range w.words {
		for _, part := range x.commonAffixes() {
			if len(part) > len(longest) {
				longest = part
			}
		}
	}
	return longest
}

// commonAffixes returns how both spellings begin, and how they end.
func (x queryWord) commonAffixes() [2]string {
	a, b, head, tail := x.folded, x.expanded, 0, 0
	for head < min(len(a), len(b)) && a[head] == b[head] {
		head++
	}
	for tail < min(len(a), len(b)) && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	return [2]string{a[:head], a[len(a)-tail:]}
}

// MayMatch reports whether some names may have it, given whether a word may be in one of their Forms.
func (w Query) MayMatch(has func(word string) bool) bool {
	for _, x := range w.words {
		if !has(x.folded) && (x.expanded == x.folded || !has(x.expanded)) {
			return false
		}
	}
	return true
}

// SearchForms returns the texts in which In looks for words: the name folded, and that with umlauts as two letters.
func SearchForms(name string) (folded, expanded string) {
	folded = Fold(name)
	if isPrintableASCII(name) {
		return folded, folded
	}
	if expanded = expandUmlauts(name); expanded == name {
		return folded, folded
	}
	return folded, Fold(expanded)
}

// FormsVersion names the rules of Forms: what was stored under others must be made again.
func FormsVersion() string { return "1, Unicode " + unicode.Version + " and " + norm.Version }

// Fold returns the form in which a name is searched: small letters without accents, of
// one width, ß as ss. It is not for comparing names that must be different.
func Fold(name string) string {
	if isPrintableASCII(name) {
		return strings.ToLower(name)
	}
	var b strings.Builder
	for _, r := range norm.NFKD.String(strings.ToValidUTF8(name, "")) {
		switch r = unicode.ToLower(unicode.ToUpper(r)); {
		case isDroppableAccent(r), unicode.Is(unicode.Cf, r), unicode.Is(unicode.Variation_Selector, r):
		case 'ァ' <= r && r <= 'ヶ':
			b.WriteRune(r - 'ァ' + 'ぁ')
		default:
			if ascii, ok := asciiEquivalent(r); ok {
				b.WriteString(ascii)
			} else {
				b.WriteRune(r)
			}
		}
	}
	return b.String()
}

// isDroppableAccent reports whether a mark can be left out of a letter. Those that write vowels of
// their own, as in India and Thailand, cannot (Unicode 15, chapter 4.3, combining classes).
func isDroppableAccent(r rune) bool {
	if !unicode.Is(unicode.Mn, r) {
		return false
	}
	c := norm.NFD.PropertiesString(string(r)).CCC()
	return c == 1 || 10 <= c && c <= 35 || c >= 200
}

// asciiEquivalent returns how letters are typed that Unicode does not divide into one of a to z
// and its accent.
func asciiEquivalent(r rune) (string, bool) {
	switch r {
	case 'ß':
		return "ss", true
	case 'æ':
		return "ae", true
	case 'œ':
		return "oe", true
	case 'ø':
		return "o", true
	case 'ł':
		return "l", true
	case 'đ', 'ð':
		return "d", true
	case 'þ':
		return "th", true
	case 'ı':
		return "i", true
	case 'ħ':
		return "h", true
	case 'ŋ':
		return "n", true
	case '’', '‘', 'ʼ', '′':
		return "'", true
	case '“', '”', '„', '«', '»':
		return `"`, true
	case '‐', '‑', '–', '—', '−':
		return "-", true
	}
	return "", false
}

// expandUmlauts writes umlauts as two letters.
func expandUmlauts(name string) string { return umlautReplacer().Replace(norm.NFC.String(name)) }

var umlautReplacer = sync.OnceValue(func() *strings.Replacer {
	return strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "Ä", "ae", "Ö", "oe", "Ü", "ue", "å", "aa", "Å", "aa", "ø", "oe", "Ø", "oe")
})
