package collation

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Wanted is what somebody looks for: words, in any order, each of which is somewhere in
// the name. The zero value is in no name.
type Wanted struct{ words []wanted }

// wanted is one word, and as a German without umlauts on the keys writes it.
type wanted struct{ word, spelled string }

// Look reads what somebody typed to find a name.
func Look(typed string) Wanted {
	var w Wanted
	spelled := wordsOf(spell(typed))
	for i, word := range wordsOf(typed) {
		w.words = append(w.words, wanted{word, spelled[i]})
	}
	return w
}

// wordsOf folds what was typed, and parts it. Stars and quotation marks, which people bring
// from other searches ("*.jpg"), are looked for only when there is nothing else.
func wordsOf(typed string) []string {
	typed = Fold(typed)
	words := strings.FieldsFunc(typed, func(r rune) bool { return unicode.IsSpace(r) || r == '*' || r == '"' })
	if len(words) == 0 {
		return strings.Fields(typed)
	}
	return words
}

// None reports whether nothing is looked for.
func (w Wanted) None() bool { return len(w.words) == 0 }

// In reports whether a name has it.
func (w Wanted) In(name string) bool {
	return w.InForms(Forms(name))
}

// InForms is In for a name whose Forms are known.
func (w Wanted) InForms(folded, spelled string) bool {
	for _, x := range w.words {
		if !strings.Contains(folded, x.word) && !strings.Contains(folded, x.spelled) && !strings.Contains(spelled, x.word) {
			return false
		}
	}
	return !w.None()
}

// Clue returns bytes that every name which has it has in one of its Forms: as many as it knows, perhaps none.
func (w Wanted) Clue() (clue string) {
	for _, x := range w.words {
		for _, part := range x.common() {
			if len(part) > len(clue) {
				clue = part
			}
		}
	}
	return clue
}

// common returns how both spellings begin, and how they end.
func (x wanted) common() [2]string {
	a, b, head, tail := x.word, x.spelled, 0, 0
	for head < min(len(a), len(b)) && a[head] == b[head] {
		head++
	}
	for tail < min(len(a), len(b)) && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	return [2]string{a[:head], a[len(a)-tail:]}
}

// Maybe reports whether some names may have it, given whether a word may be in one of their Forms.
func (w Wanted) Maybe(has func(word string) bool) bool {
	for _, x := range w.words {
		if !has(x.word) && (x.spelled == x.word || !has(x.spelled)) {
			return false
		}
	}
	return true
}

// Forms returns the texts in which In looks for words: the name folded, and that with umlauts as two letters.
func Forms(name string) (folded, spelled string) {
	folded = Fold(name)
	if isPlain(name) {
		return folded, folded
	}
	if spelled = spell(name); spelled == name {
		return folded, folded
	}
	return folded, Fold(spelled)
}

// Rules names the rules of Forms: what was stored under others must be made again.
func Rules() string { return "1, Unicode " + unicode.Version + " and " + norm.Version }

// Fold returns the form in which a name is searched: small letters without accents, of
// one width, ß as ss. It is not for comparing names that must be different.
func Fold(name string) string {
	if isPlain(name) {
		return strings.ToLower(name)
	}
	var b strings.Builder
	for _, r := range norm.NFKD.String(strings.ToValidUTF8(name, "")) {
		switch r = unicode.ToLower(unicode.ToUpper(r)); {
		case accent(r), unicode.Is(unicode.Cf, r), unicode.Is(unicode.Variation_Selector, r):
		case 'ァ' <= r && r <= 'ヶ':
			b.WriteRune(r - 'ァ' + 'ぁ')
		default:
			if plain, ok := undivided(r); ok {
				b.WriteString(plain)
			} else {
				b.WriteRune(r)
			}
		}
	}
	return b.String()
}

// accent reports whether a mark can be left out of a letter. Those that write vowels of
// their own, as in India and Thailand, cannot (Unicode 15, chapter 4.3, combining classes).
func accent(r rune) bool {
	if !unicode.Is(unicode.Mn, r) {
		return false
	}
	c := norm.NFD.PropertiesString(string(r)).CCC()
	return c == 1 || 10 <= c && c <= 35 || c >= 200
}

// undivided returns how letters are typed that Unicode does not divide into one of a to z
// and its accent.
func undivided(r rune) (string, bool) {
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

// spell writes umlauts as two letters.
func spell(name string) string { return umlauts().Replace(norm.NFC.String(name)) }

var umlauts = sync.OnceValue(func() *strings.Replacer {
	return strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "Ä", "ae", "Ö", "oe", "Ü", "ue", "å", "aa", "Å", "aa", "ø", "oe", "Ø", "oe")
})
