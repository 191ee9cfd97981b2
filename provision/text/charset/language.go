package charset

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// language is what one with Latin letters has beyond a to z, and which of those it hardly
// writes. In the wrong coding a text has letters of several, or the rare ones of one.
type language struct{ often, seldom, never string }

func western() []language {
	return []language{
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

func central() []language {
	return []language{
		{"ąęłóśżćń", "ź", "vq"},         // Polish
		{"áíéěřčšžýů", "úňťďó", "wq"},   // Czech
		{"áíéčšžýúťľ", "ôäňďóĺŕ", "wq"}, // Slovak
		{"áéóöőüí", "úű", "wq"},         // Hungarian
		{"čćšžđ", "", "wqy"},            // Croatian, Slovene
		{"ăâîşţ", "", "kwqy"},           // Romanian
	}
}

func turkish() []language { return []language{{"ıiüşçğö", "â", "wqj"}} } // i is the small İ

func baltic() []language {
	return []language{
		{"ėšųąįžčū", "ę", "wqh"},   // Lithuanian
		{"āēīšūņļ", "žķģč", "wqy"}, // Latvian
		{"äõüö", "šž", "wqyc"},     // Estonian
	}
}

// fit tells how much the Latin letters of a text speak for it, in the language that they suit best.
func fit(text string, languages []language) float64 {
	counts := map[rune]float64{}
	for _, r := range text {
		if unicode.Is(unicode.Latin, r) {
			counts[r]++
		}
	}
	best := language{}.fit(counts, "")
	var neighbours string
	for _, l := range languages {
		neighbours += l.often + l.seldom
	}
	for _, l := range languages {
		best = max(best, l.fit(counts, neighbours))
	}
	return best / 1000
}

// fit is in whole thousandths, so that its sum is the same in any order. The letters of
// neighbours count little against it: names have them.
func (l language) fit(counts map[rune]float64, neighbours string) (sum float64) {
	for r, n := range counts {
		small := unicode.ToLower(r)
		if r >= utf8.RuneSelf {
			sum += n * math.Round(capital(r, among(small, l.often, 900, among(small, l.seldom, 600, among(small, neighbours, -200, -1000)))))
		} else if strings.ContainsRune(l.never, r) {
			sum -= 150 * min(n, 3)
		}
	}
	return sum
}
