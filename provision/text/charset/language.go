package charset

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// languageProfile lists the letters beyond a to z that a Latin-script language uses often and
// seldom, and the letters from a to z that it hardly ever uses. A text decoded with the wrong
// encoding contains letters of several languages, or the rare letters of one.
type languageProfile struct{ commonLetters, rareLetters, unusedLetters string }

func westernLanguages() []languageProfile {
	return []languageProfile{
		{"äöüß", "é", ""},             // German
		{"éèàêçù", "âôîûëïœ", "kw"},   // French
		{"áéíóúñ", "üºª", "kw"},       // Spanish
		{"ãçáéíóêõ", "úâôàºª", "kwy"}, // Portuguese
		{"àèùòì", "é", "jkwy"},        // Italian
		{"àéèóíç", "òúïü", "kw"},      // Catalan
		{"ëé", "ïöó", ""},             // Dutch
		{"äöå", "é", "z"},             // Swedish, Finnish
		{"æøå", "é", "zcw"},           // Danish, Norwegian
		{"ðáíþæóöú", "éý", "czw"},     // Icelandic
	}
}

func centralEuropeanLanguages() []languageProfile {
	return []languageProfile{
		{"ąęłóśżćń", "ź", "vq"},         // Polish
		{"áíéěřčšžýů", "úňťďó", "wq"},   // Czech
		{"áíéčšžýúťľ", "ôäňďóĺŕ", "wq"}, // Slovak
		{"áéóöőüí", "úű", "wq"},         // Hungarian
		{"čćšžđ", "", "wqy"},            // Croatian, Slovene
		{"ăâîşţ", "", "kwqy"},           // Romanian
	}
}

func turkishLanguages() []languageProfile { return []languageProfile{{"ıiüşçğö", "â", "wqj"}} } // i is the lower case of İ

func balticLanguages() []languageProfile {
	return []languageProfile{
		{"ėšųąįžčū", "ę", "wqh"},   // Lithuanian
		{"āēīšūņļ", "žķģč", "wqy"}, // Latvian
		{"äõüö", "šž", "wqyc"},     // Estonian
	}
}

// bestLanguageScore scores the Latin letters of a text against each of the languages and returns
// the best score.
func bestLanguageScore(text string, languages []languageProfile) float64 {
	counts := map[rune]float64{}
	for _, r := range text {
		if unicode.Is(unicode.Latin, r) {
			counts[r]++
		}
	}
	best := languageProfile{}.score(counts, "")
	var neighbours string
	for _, l := range languages {
		neighbours += l.commonLetters + l.rareLetters
	}
	for _, l := range languages {
		best = max(best, l.score(counts, neighbours))
	}
	return best / 1000
}

// score rates how well the letter counts of a text fit the language. The score is in whole
// thousandths, so that the sum does not depend on the order of map iteration. The string neighbours
// holds the letters of other languages that use the same encoding. They get only a small penalty,
// because they occur in names.
func (l languageProfile) score(counts map[rune]float64, neighbours string) (sum float64) {
	for r, n := range counts {
		lower := unicode.ToLower(r)
		if r >= utf8.RuneSelf {
			sum += n * math.Round(discountUpperCase(r, scoreIfIn(lower, l.commonLetters, 900, scoreIfIn(lower, l.rareLetters, 600, scoreIfIn(lower, neighbours, -200, -1000)))))
		} else if strings.ContainsRune(l.unusedLetters, r) {
			sum -= 150 * min(n, 3)
		}
	}
	return sum
}
