package charset

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// languageProfile is what one with Latin letters has beyond a to z, and which of those it hardly
// writes. In the wrong coding a text has letters of several, or the rare ones of one.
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

func turkishLanguages() []languageProfile { return []languageProfile{{"ıiüşçğö", "â", "wqj"}} } // i is the small İ

func balticLanguages() []languageProfile {
	return []languageProfile{
		{"ėšųąįžčū", "ę", "wqh"},   // Lithuanian
		{"āēīšūņļ", "žķģč", "wqy"}, // Latvian
		{"äõüö", "šž", "wqyc"},     // Estonian
	}
}

// bestLanguageScore tells how much the Latin letters of a text speak for it, in the language that they suit best.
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

// score is in whole thousandths, so that its sum is the same in any order. The letters of
// neighbours count little against it: names have them.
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
