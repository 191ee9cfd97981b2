package translit

import (
	"strconv"
	"strings"
	"unicode"
)

// The scripts of India follow one plan: each has a block of 128 letters in the same order,
// Devanagari first and Malayalam last.
const (
	firstIndic  = 0x0900
	endIndic    = 0x0d80
	endsWithout = 0x0b00 // up to here the last a of a word is not said
	virama      = 0x4d
	nukta       = 0x3c
)

// Places in a block: vowels that stand alone, consonants, and signs of vowels.
var (
	indicAlone     = places(`05 a 06 a 07 i 08 i 09 u 0a u 0b ri 0d e 0e e 0f e 10 ai 11 o 12 o 13 o 14 au 60 ri`)
	indicConsonant = places(`15 k 16 kh 17 g 18 gh 19 ng 1a ch 1b chh 1c j 1d jh 1e n 1f t 20 th 21 d 22 dh 23 n 24 t 25 th 26 d 27 dh 28 n 29 n
			2a p 2b ph 2c b 2d bh 2e m 2f y 30 r 31 r 32 l 33 l 34 zh 35 v 36 sh 37 sh 38 s 39 h`)
	indicSign = places(`3e a 3f i 40 i 41 u 42 u 43 ri 45 e 46 e 47 e 48 ai 49 o 4a o 4b o 4c au 57 -`)
)

func places(pairs string) map[rune]string {
	list := strings.Fields(pairs)
	m := map[rune]string{}
	for i := 0; i+1 < len(list); i += 2 {
		n, _ := strconv.ParseUint(list[i], 16, 8)
		m[rune(n)] = strings.Trim(list[i+1], "-")
	}
	return m
}

// sound is a consonant or a vowel; the inherent a of a consonant may go unsaid.
type sound struct {
	text            string
	vowel, inherent bool
}

func readIndic(word string) string {
	var list []sound
	say := func(s sound) { list = append(list, s) }
	last := func() *sound { return &list[len(list)-1] }
	for _, r := range word {
		place := r & 0x7f
		inherent := len(list) > 0 && last().inherent
		switch {
		case indicAlone[place] != "":
			say(sound{indicAlone[place], true, false})
		case indicConsonant[place] != "":
			say(sound{indicConsonant[place], false, false})
			say(sound{"a", true, true})
		case place == virama && inherent:
			list = list[:len(list)-1]
		case place == nukta && inherent:
			list[len(list)-2].text = dotted(list[len(list)-2].text)
		case indicSign[place] != "" && inherent:
			*last() = sound{indicSign[place], true, false}
		case len(list) > 0 && last().vowel && (place == 0x01 || place == 0x02 || place == 0x70):
			*last() = sound{last().text + nasal(r), true, false}
		case place >= 0x7a && r >= 0x0d00: // the ends of words in Malayalam
			say(sound{[]string{"n", "n", "r", "l", "l", "k"}[place-0x7a], false, false})
		}
	}
	return said(list, unicode.Is(unicode.Tamil, firstRune(word)) || firstRune(word) >= endsWithout)
}

// nasal is how a vowel ends that goes through the nose.
func nasal(r rune) string {
	if unicode.Is(unicode.Bengali, r) && r&0x7f == 0x02 {
		return "ng"
	}
	return "n"
}

func firstRune(s string) rune {
	for _, r := range s {
		return r
	}
	return 0
}

// dotted is a consonant with a dot below it.
func dotted(c string) string {
	return strings.NewReplacer("jh", "zh", "j", "z", "ph", "f", "dh", "rh", "d", "r", "y", "y", "k", "q").Replace(c)
}

// said joins sounds without the inherent a that nobody says, from the end on: the last one,
// and one between two syllables; unless two consonants would be left that stand together.
func said(list []sound, all bool) string {
	for i := len(list) - 1; i >= 2 && !all; i-- {
		before := list[i-2].vowel && !list[i-1].vowel
		after := i == len(list)-1 || i+2 < len(list) && !list[i+1].vowel && list[i+2].vowel
		if list[i].inherent && before && after {
			list[i] = sound{}
		}
	}
	var b strings.Builder
	for _, s := range list {
		b.WriteString(s.text)
	}
	return strings.NewReplacer("nb", "mb", "np", "mp").Replace(b.String())
}
