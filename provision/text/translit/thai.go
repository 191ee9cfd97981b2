package translit

import "strings"

// Thai is written out by the royal system (RTGS, 1999). Without a dictionary some syllables
// come out otherwise than they are said.

const (
	thaiSigns = "ะัาำิีึืุู็" // vowels above, below and behind a consonant
	thaiFirst = "เแโใไ"       // those in front of it
	thaiTones = "่้๊๋"
)

func isThaiConsonant(r rune) bool { return r >= 'ก' && r <= 'ฮ' && r != 'ฤ' && r != 'ฦ' }

// thaiSounds are a consonant at the beginning of a syllable, and at its end.
func thaiSounds(r rune) (begin, end string) {
	for _, of := range strings.Fields(`กkk ขฃคฅฆkhk งngng จcht ฉชฌcht ซst ญyn ฎดdt ฏตtt ฐฑฒถทธtht ณนnn บbp ปpp ผphp ฝfp พภphp ฟfp มmm
		ยyi รrn ลฬln วwo ศษสst หhh ฮhh อ`) {
		thai := strings.TrimRight(of, "abcdefghijklmnopqrstuvwxyz")
		if !strings.ContainsRune(thai, r) {
			continue
		}
		latin := of[len(thai):]
		if strings.HasSuffix(latin, "ng") {
			return "ng", "ng"
		}
		if latin == "" {
			return "", ""
		}
		return latin[:len(latin)-1], latin[len(latin)-1:]
	}
	return "", ""
}

// thaiWord is a word that is read from its beginning on.
type thaiWord struct {
	rest []rune
	out  strings.Builder
}

func readThai(word string) string {
	w := &thaiWord{}
	word = strings.Map(func(r rune) rune {
		if strings.ContainsRune(thaiTones, r) {
			return -1
		}
		return r
	}, word)
	word = strings.ReplaceAll(word, "\u0e4d\u0e32", "\u0e33") // am, which clean has taken apart
	for _, r := range word {
		if r == '์' { // silences what stands below it
			for n := len(w.rest); n > 0; n = len(w.rest) {
				last := w.rest[n-1]
				if w.rest = w.rest[:n-1]; isThaiConsonant(last) {
					break
				}
			}
			continue
		}
		w.rest = append(w.rest, r)
	}
	for len(w.rest) > 0 {
		w.syllable()
	}
	return w.out.String()
}

func (w *thaiWord) at(i int) rune {
	if i < len(w.rest) {
		return w.rest[i]
	}
	return 0
}

func (w *thaiWord) has(i int, of string) bool {
	return w.at(i) != 0 && strings.ContainsRune(of, w.at(i))
}

// take goes on when these letters come next.
func (w *thaiWord) take(letters string) bool {
	for i, r := range []rune(letters) {
		if w.at(i) != r {
			return false
		}
	}
	w.rest = w.rest[len([]rune(letters)):]
	return true
}

// ends reports whether the next letter is a consonant that ends a syllable.
func (w *thaiWord) ends() bool {
	return isThaiConsonant(w.at(0)) && w.at(0) != 'อ' && !w.has(1, thaiSigns) && !(w.at(1) == 'อ' && !w.has(2, thaiSigns))
}

func (w *thaiWord) syllable() {
	var first rune
	if w.has(0, thaiFirst) {
		first = w.at(0)
		w.rest = w.rest[1:]
	}
	if !isThaiConsonant(w.at(0)) {
		if len(w.rest) > 0 {
			w.rest = w.rest[1:]
		}
		return
	}
	w.begin(first != 0)
	vowel, open := w.vowel(first)
	if vowel == "" {
		vowel = "a"
		if w.ends() {
			vowel = "o"
		}
	}
	w.out.WriteString(vowel)
	if open && w.ends() {
		_, end := thaiSounds(w.at(0))
		w.out.WriteString(end)
		w.rest = w.rest[1:]
	}
}

// begin reads the one or two consonants before the vowel.
func (w *thaiWord) begin(early bool) {
	r := w.at(0)
	w.rest = w.rest[1:]
	begin, _ := thaiSounds(r)
	vowelNext := w.has(1, thaiSigns)
	switch {
	case r == 'ห' && w.has(0, "งญนมยรลว") && (early || vowelNext):
		begin = "" // it only changes the tone
	case strings.ContainsRune("กขคตปผพ", r) && (w.has(0, "รล") && (early || vowelNext) || w.at(0) == 'ว' && vowelNext):
		w.out.WriteString(begin)
	default:
		w.out.WriteString(begin)
		return
	}
	second, _ := thaiSounds(w.at(0))
	w.rest = w.rest[1:]
	w.out.WriteString(second)
}

// vowel reads what is written around the consonant; open: a consonant may follow.
func (w *thaiWord) vowel(first rune) (said string, open bool) {
	spellings := map[rune]string{
		'เ': "ียะ=ia ีย=ia ือ=uea อะ=oe อ=oe ิ=oe ย=oei าะ=o า=ao ็=e ะ=e =e",
		'แ': "ะ=ae ็=ae =ae", 'โ': "ะ=o =o", 'ใ': "=ai", 'ไ': "ย=ai =ai",
		0: "ัวะ=ua ัว=ua ั=a รร=a ำ=am า=a ะ=a ิ=i ี=i ึ=ue ือ=ue ื=ue ุ=u ู=u",
	}[first]
	for _, s := range strings.Split(spellings, " ") {
		signs, sound, _ := strings.Cut(s, "=")
		if signs == "ย" && w.has(1, thaiSigns) {
			continue
		}
		if w.take(signs) {
			return sound, !strings.HasSuffix(sound, "ai") && sound != "am" && sound != "ao"
		}
	}
	switch {
	case w.at(0) == 'ว' && isThaiConsonant(w.at(1)) && !w.has(2, thaiSigns):
		w.rest = w.rest[1:]
		return "ua", true
	case w.at(0) == 'อ' && !w.has(1, thaiSigns):
		w.rest = w.rest[1:]
		return "o", true
	}
	return "", true
}
