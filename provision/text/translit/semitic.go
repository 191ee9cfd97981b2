package translit

import (
	"strings"

	"golang.org/x/text/unicode/norm"
)

// semiticTable transliterates Hebrew and Arabic letters. Both scripts omit most vowels. Common
// names and some words used in addresses therefore come from the dictionary. In all remaining
// words, an a is inserted after a consonant that could not be pronounced otherwise.
var semiticTable = parseTable(`^ال al ^וו v ^ב b ^ו v ^י y ^א a ^ע a ^ה h ^و w ^ي y ^ی y ^ع a ה$ a ית$ it
		א a ב v ג g ד d ה h ו o ז z ח h ט t י i כ k ך kh ל l מ m ם m נ n ן n ס s ע a פ p ף f צ ts ץ ts ק k ר r ש sh ת t
		ا a أ a إ i آ a ٱ a ء - ب b ت t ث th ج j ح h خ kh د d ذ dh ر r ز z س s ش sh ص s ض d ط t ظ z ع a غ gh ف f ق q
		ك k ل l م m ن n ه h و u ي i ى a ة a ئ i ؤ u پ p چ ch ژ zh گ g ک k ی i ٹ t ڈ d ڑ r ں n ے e ہ h ھ h ۀ a
		َ a ُ u ِ i`)

func romanizeSemitic(word string) string {
	unmarked := stripMarks(word)
	if known := lookupPronunciation("he", unmarked) + lookupPronunciation("ar", unmarked); known != "" {
		return known
	}
	if rest, ok := strings.CutPrefix(unmarked, "ال"); ok && lookupPronunciation("ar", rest) != "" {
		return "al" + lookupPronunciation("ar", rest)
	}
	return insertVowels(semiticTable.Replace("^" + word + "$"))
}

// stripMarks removes vowel signs and other combining marks, and replaces Persian letters with their
// Arabic equivalents.
func stripMarks(word string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case norm.NFD.PropertiesString(string(r)).CCC() != 0:
			return -1
		case r == 'ی':
			return 'ي'
		case r == 'ک':
			return 'ك'
		}
		return r
	}, word)
}

// insertVowels inserts an a between two consonants, unless the first one ends a syllable.
func insertVowels(s string) string {
	var b strings.Builder
	startsSyllable := false // the previous sound starts a syllable
	for _, c := range splitSounds(s) {
		vowel := strings.Contains("aeiou", c)
		if startsSyllable && !vowel {
			b.WriteByte('a')
		}
		startsSyllable = !vowel && !endsInVowel(b.String())
		b.WriteString(c)
	}
	return b.String()
}

func endsInVowel(s string) bool { return s != "" && strings.ContainsAny(s[len(s)-1:], "aeiou") }

// splitSounds splits s into sounds. Each of sh, th, kh, gh, ch, zh, dh and ts is a single sound.
func splitSounds(s string) (list []string) {
	for _, r := range s {
		c, last := string(r), ""
		if r < 'a' || r > 'z' {
			continue
		}
		if len(list) > 0 {
			last = list[len(list)-1]
		}
		if pair := last + c; len(last) == 1 && strings.Contains("sh th kh gh ch zh dh ts", pair) {
			list[len(list)-1] = pair
			continue
		}
		list = append(list, c)
	}
	return list
}
