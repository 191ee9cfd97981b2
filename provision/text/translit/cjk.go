package translit

import (
	_ "embed"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/mozillazg/go-unidecode"
)

//go:embed readings.txt
var pronunciationsText string

// pronunciations holds the pronunciation of words whose spelling does not reveal it. The key is the
// language code, a space and the word.
var pronunciations = sync.OnceValue(func() map[string]string {
	known := map[string]string{}
	for line := range strings.Lines(pronunciationsText) {
		lang, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		list := strings.Fields(rest)
		for i := 0; i+1 < len(list) && lang != "#"; i += 2 {
			known[lang+" "+list[i]] = list[i+1]
		}
	}
	return known
})

func lookupPronunciation(lang, word string) string { return pronunciations()[lang+" "+word] }

// longestKnownPrefix returns the longest dictionary word that text starts with, and its
// pronunciation.
func longestKnownPrefix(lang, text string) (word, romanized string) {
	const maxWordLen = 4 // in characters
	end := 0
	for n := 0; n < maxWordLen && end < len(text); n++ {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
		if r := lookupPronunciation(lang, text[:end]); r != "" {
			word, romanized = text[:end], r
		}
	}
	return word, romanized
}

func isKana(r rune) bool {
	return r >= 0x3040 && unicode.In(r, unicode.Hiragana, unicode.Katakana) || r == 'ー'
}

// isJapanese reports whether name contains kana, or a known Japanese name of two or more Han
// characters.
func isJapanese(name string) bool {
	for i, r := range name {
		if isKana(r) {
			return true
		}
		if !unicode.Is(unicode.Han, r) {
			continue
		}
		if word, _ := longestKnownPrefix("ja", name[i:]); utf8.RuneCountInString(word) > 1 {
			return true
		}
	}
	return false
}

// romanizeChinese romanizes text by its Mandarin pronunciation, as a single word.
func romanizeChinese(text string) string {
	var b strings.Builder
	for text != "" {
		word, romanized := longestKnownPrefix("zh", text)
		if word == "" {
			_, size := utf8.DecodeRuneInString(text)
			word = text[:size]
			romanized = strings.ToLower(strings.TrimSpace(unidecode.Unidecode(word)))
		}
		b.WriteString(romanized)
		text = text[len(word):]
	}
	return b.String()
}

const (
	minHiraganaWordLen = 3 // a shorter run of hiragana may be only the ending of the preceding word
	minKatakanaWordLen = 2
)

// romanizeJapanese romanizes kana and the Han words that are in the dictionary. Han characters with
// an unknown pronunciation are dropped. In that case, a run of kana is kept only if it is long
// enough to be a word of its own.
func romanizeJapanese(text string) string {
	var words []string
	allKnown := true
	for text != "" {
		if end := strings.IndexFunc(text, func(r rune) bool { return !isKana(r) }); end != 0 {
			if end < 0 {
				end = len(text)
			}
			kana := text[:end]
			words, text = append(words, kana), text[end:]
			continue
		}
		word, romanized := longestKnownPrefix("ja", text)
		if word == "" {
			_, size := utf8.DecodeRuneInString(text)
			word, allKnown = text[:size], false
		}
		words, text = append(words, romanized), text[len(word):]
	}
	for i, w := range words {
		first, _ := utf8.DecodeRuneInString(w)
		minLen := minHiraganaWordLen
		if unicode.Is(unicode.Katakana, first) {
			minLen = minKatakanaWordLen
		}
		if isKana(first) && !allKnown && utf8.RuneCountInString(w) < minLen {
			w = ""
		}
		words[i] = romanizeKana(w)
	}
	return strings.Join(words, " ")
}

// kanaTable implements Hepburn romanization as used in passports.
var kanaTable = func() *strings.Replacer {
	var pairs strings.Builder
	for _, row := range strings.Fields("きky ぎgy しsh じj ちch ぢj にny ひhy びby ぴpy みmy りry") {
		kana, sound := row[:len("き")], row[len("き"):]
		pairs.WriteString(kana + "ゃ " + sound + "a " + kana + "ゅ " + sound + "u " + kana + "ょ " + sound + "o " + kana + "ぇ " + sound + "e ")
	}
	return parseTable(pairs.String() + `ふぁ fa ふぃ fi ふぇ fe ふぉ fo てぃ ti でぃ di でゅ dyu うぃ wi うぇ we うぉ wo ゔぁ va ゔぃ vi ゔぇ ve ゔぉ vo ゔ vu
		あ a い i う u え e お o か ka き ki く ku け ke こ ko が ga ぎ gi ぐ gu げ ge ご go さ sa し shi す su せ se そ so ざ za じ ji ず zu ぜ ze ぞ zo
		た ta ち chi つ tsu て te と to だ da ぢ ji づ zu で de ど do な na に ni ぬ nu ね ne の no は ha ひ hi ふ fu へ he ほ ho ば ba び bi ぶ bu べ be ぼ bo
		ぱ pa ぴ pi ぷ pu ぺ pe ぽ po ま ma み mi む mu め me も mo や ya ゆ yu よ yo ら ra り ri る ru れ re ろ ro わ wa ゐ i ゑ e を o ん n
		ぁ a ぃ i ぅ u ぇ e ぉ o ゃ ya ゅ yu ょ yo ゎ wa ヶ ga ー - `)
}()

// kanaFixupTable shortens long vowels to one letter and doubles the consonant after a small tsu.
var kanaFixupTable = parseTable(`oue oue ou o oo o uu u っch tch っsh ssh っts tts っk kk っs ss っt tt っp pp っc cc っb bb っd dd っg gg っj jj っz zz っf ff っh hh っr rr っ -`)

func romanizeKana(text string) string {
	text = strings.Map(func(r rune) rune {
		if r >= 'ァ' && r <= 'ヴ' { // katakana and hiragana are encoded in the same order
			return r - 'ァ' + 'ぁ'
		}
		return r
	}, text)
	return kanaFixupTable.Replace(kanaTable.Replace(text))
}
