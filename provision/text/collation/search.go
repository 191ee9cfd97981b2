package collation

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Query is a parsed search query. A name matches if it contains all words of the query, in any
// order. The zero value matches no name.
type Query struct{ words []queryWord }

// queryWord is one word of a query, in folded form and with umlauts expanded to two letters, as
// Germans type them on a keyboard without umlauts.
type queryWord struct{ folded, umlautsExpanded string }

// ParseQuery parses the text that a user typed to find a name.
func ParseQuery(typed string) Query {
	var w Query
	expanded := splitQuery(expandUmlauts(typed))
	for i, word := range splitQuery(typed) {
		w.words = append(w.words, queryWord{word, expanded[i]})
	}
	return w
}

// splitQuery folds the typed text and splits it into words. Users bring asterisks and quotation
// marks from other search tools ("*.jpg"), so these are searched for only if the query has nothing
// else.
func splitQuery(typed string) []string {
	typed = FoldForSearch(typed)
	words := strings.FieldsFunc(typed, func(r rune) bool { return unicode.IsSpace(r) || r == '*' || r == '"' })
	if len(words) == 0 {
		return strings.Fields(typed)
	}
	return words
}

// IsEmpty reports whether the query has no words.
func (q Query) IsEmpty() bool { return len(q.words) == 0 }

// Matches reports whether name matches the query.
func (q Query) Matches(name string) bool {
	return q.MatchesForms(SearchForms(name))
}

// MatchesForms is like [Query.Matches] for a name whose [SearchForms] are already known.
func (q Query) MatchesForms(folded, expanded string) bool {
	for _, x := range q.words {
		if !strings.Contains(folded, x.folded) && !strings.Contains(folded, x.umlautsExpanded) && !strings.Contains(expanded, x.folded) {
			return false
		}
	}
	return !q.IsEmpty()
}

// RequiredSubstring returns bytes that every matching name contains in one of its [SearchForms]. It
// returns the longest such sequence that it can determine, which may be empty.
func (q Query) RequiredSubstring() (longest string) {
	for _, x := range q.words {
		for _, part := range x.commonAffixes() {
			if len(part) > len(longest) {
				longest = part
			}
		}
	}
	return longest
}

// commonAffixes returns the common prefix and the common suffix of the query word's two spellings:
// the one without accents, and the one with umlauts expanded to two letters.
func (w queryWord) commonAffixes() [2]string {
	a, b, head, tail := w.folded, w.umlautsExpanded, 0, 0
	for head < min(len(a), len(b)) && a[head] == b[head] {
		head++
	}
	for tail < min(len(a), len(b)) && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	return [2]string{a[:head], a[len(a)-tail:]}
}

// MayMatch is a prefilter that reports whether any name in a set of names may match the query. The
// callback named has must report whether a word may occur in the [SearchForms] of one of those
// names.
func (q Query) MayMatch(has func(word string) bool) bool {
	for _, x := range q.words {
		if !has(x.folded) && (x.umlautsExpanded == x.folded || !has(x.umlautsExpanded)) {
			return false
		}
	}
	return true
}

// SearchForms returns the strings in which [Query.Matches] looks for words: the folded name, and
// the folded name with umlauts expanded to two letters.
func SearchForms(name string) (folded, expanded string) {
	folded = FoldForSearch(name)
	if isPrintableASCII(name) {
		return folded, folded
	}
	if expanded = expandUmlauts(name); expanded == name {
		return folded, folded
	}
	return folded, FoldForSearch(expanded)
}

// SearchFormsVersion identifies the rules that [SearchForms] applies. Search forms that were stored
// under another version must be computed again.
func SearchFormsVersion() string { return "1, Unicode " + unicode.Version + " and " + norm.Version }

// FoldForSearch returns the form in which a name is searched: lower case, without accents, of normal width,
// and with ß as ss. It must not be used to compare names that have to stay distinct.
func FoldForSearch(name string) string {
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

// isDroppableAccent reports whether r is a combining mark that can be dropped from its letter.
// Marks that write vowels, as in Indic scripts and Thai, cannot be dropped (Unicode 15, chapter
// 4.3, combining classes).
func isDroppableAccent(r rune) bool {
	if !unicode.Is(unicode.Mn, r) {
		return false
	}
	c := norm.NFD.PropertiesString(string(r)).CCC()
	return c == 1 || 10 <= c && c <= 35 || c >= 200
}

// asciiEquivalent returns what people type for a character that Unicode does not decompose into a
// letter from a to z and an accent.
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

// FoldTyped returns the form in which a whole name that a user has typed is compared. It ignores
// case, extra spaces and the Unicode normalization form, but keeps accents.
func FoldTyped(name string) string {
	return norm.NFC.String(strings.ToLower(strings.Join(strings.Fields(name), " ")))
}
