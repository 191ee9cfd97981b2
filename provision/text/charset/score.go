package charset

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The most frequently written letters of each script. A text decoded with the wrong encoding
// contains other letters.
const (
	commonAlphabetLetters = "оеаинтсрвлк" + "αοιετσνηυρς" + "יוהלאתרבשמ" + "اليمونترةب"
	rareAlphabetLetters   = "мдпуяыьгзбчйхжшюієїґ" + "πκμλάόίέήύώωδγθχφβ" + "נםכעדחקפטצגזסןךףץ" + "عدسفهكقحجأشطصىخذزضغئءؤإآ"
	commonThaiLetters     = "านรอกเงมยลวดทสตะปบคหแจพชขใไโ่้ีิัุู็์ืำ"
	commonHanCharacters   = "的一是不了在人有我他这个们中来上大为和国地到以说时要就出会可也你对生能而子那得于着下自之年过发后作里用道行所然家种事成方多经么去法学如都同现当没动面起看定天分还进好小部其些主样理心她本前开但因只从想实日军者意无力它与长把机十民第公此已工使情明性知全三又关点正业外将两高间由问很最重并物手应战向头文体政美相见被利什二等产或新己制身果加西斯月话合回特代内信表化老给世位次度门任常先海通教儿原东声提立及比员解水名真论处走义各入几口认条平系气题活尔更别打女变四神总何电数安少报才结反受目太量再感建务做接必场件计管期市直德资命山金指克许统区保至队形社便空决治展马科司五基眼书非则听白却界达光放强即像难且权思王象完设式色路记南品住告类求据程北边死张该交规万取拉格望觉术领共确传师观清今切院让识候带导争运" +
		"请谢您奶妈爸爱吃饭买菜单牛肉鸡蛋苹包钱码密号照片孩春夏秋冬早晚午星礼亲朋友喜欢写吗呢吧啊章节录参会议" +
		"這個們來為國說時會對著過發後裡種經麼學現當沒動還進樣實軍無與長機業間問戰體見產將兩頭應點關從開結題電數報東聲員論處義幾認條係氣變總親愛謝禮買單雞蘋麵錢話號碼讓觀傳師確領術覺張邊類據設難權達隊區統許計務場給請寫歡媽爺" +
		"京都市町村台灣港語測試猫駅様円乳曜食飲読車図写真港区県店"
	commonHangulSyllables = "이다는을가에의하고지로사어그기도리한자나아시대서은를해일인정수부보게스라면있전과들상제주구만여세요안녕감니합습선물할머토금우유빵장목록까거것던때되며없었였내말문바발방버비생성소신실심야양연영오와원위으음임입작잘저적점조중진차처천초최치카크타터트파편포품프학행현호화회후히힘겠갑"
)

// plausibilityScore scores how much a decoded text looks like natural language. Each non-ASCII
// character adds to or subtracts from the score, in proportion to the bytes that it takes in the
// encodings of its script.
func plausibilityScore(text string) (score float64) {
	before := ' '
	for i, r := range text {
		if r < utf8.RuneSelf && before < utf8.RuneSelf {
			before = r
			continue
		}
		after, _ := utf8.DecodeRuneInString(text[i+utf8.RuneLen(r):])
		if r >= utf8.RuneSelf {
			score += runeScore(r, before, after)
		}
		if unicode.IsLower(before) && unicode.IsUpper(r) || !canBeAdjacent(before, r) {
			score -= 2
		}
		before = r
	}
	return score
}

// canBeAdjacent reports whether two characters can be adjacent in a word, which requires letters to
// be of the same script.
func canBeAdjacent(a, b rune) bool {
	if !unicode.IsLetter(a) || !unicode.IsLetter(b) || a < utf8.RuneSelf && b < utf8.RuneSelf {
		return true
	}
	return unicode.Is(unicode.Latin, a) == unicode.Is(unicode.Latin, b) || isHanOrKana(a) || isHanOrKana(b)
}

func isHanOrKana(r rune) bool { return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana) }

// runeScore returns the score of the non-ASCII character r, given the characters before and after
// it.
func runeScore(r, before, after rune) float64 {
	switch {
	case r == utf8.RuneError, unicode.Is(unicode.Co, r), unicode.IsControl(r), 0x2500 <= r && r < 0x2600:
		return -6
	case r >= 0x3000 && isASCIILetter(before) && 'a' <= after && after <= 'z' && !strings.ContainsRune("，。、：；（）", r):
		return -0.5 // an accented letter and the next letter, misread as one character
	case 0xff61 <= r && r <= 0xff9f: // half-width katakana, which other encodings often yield when read as Shift-JIS
		return 0.2
	case unicode.In(r, unicode.Hiragana, unicode.Katakana):
		return 2.2
	case unicode.Is(unicode.Han, r):
		return scoreIfIn(r, commonHanCharacters, 2.4, -0.8)
	case unicode.Is(unicode.Hangul, r):
		return scoreIfIn(r, commonHangulSyllables, 2.4, -0.4)
	case 0x3000 <= r && r < 0x3040, 0xff00 < r && r < 0xff61:
		return 2
	case unicode.IsLetter(r) && (unicode.IsDigit(before) || unicode.IsDigit(after)):
		return -1
	case unicode.Is(unicode.Latin, r) && unicode.IsLetter(before) && before >= utf8.RuneSelf && !isASCIILetter(after):
		return -1.1 // adjacent accented letters are rare, except inside a word
	case unicode.Is(unicode.Latin, r):
		return 0 // scored by bestLanguageScore
	case unicode.Is(unicode.Thai, r) && (!unicode.IsMark(r) || unicode.Is(unicode.Thai, before)):
		return scoreIfIn(r, commonThaiLetters, 0.9, -1)
	case unicode.IsMark(r) && !unicode.IsLetter(before), strings.ContainsRune("םןץףך", r) && unicode.IsLetter(after):
		return -1.5 // a vowel sign without a letter, or a final form inside a word
	case unicode.IsMark(r):
		return 0.8
	case unicode.IsLetter(r):
		return discountUpperCase(r, scoreIfIn(unicode.ToLower(r), commonAlphabetLetters, 1.2, scoreIfIn(unicode.ToLower(r), rareAlphabetLetters, 0.6, -0.4)))
	case r == '’' && unicode.IsLetter(before):
		return 1
	case unicode.IsLetter(before) && unicode.IsLetter(after) && r != '·' && r != '–' && r != '-':
		return -3 // a symbol inside a word
	}
	return scoreIfIn(r, "“”„‘’–—…•€£§°²³«»¿¡©®№½×\u00a0", 0.6, -1)
}

func isASCIILetter(r rune) bool { return r < utf8.RuneSelf && unicode.IsLetter(r) }

// scoreIfIn returns in if r is one of letters, and out otherwise.
func scoreIfIn(r rune, letters string, in, out float64) float64 {
	if strings.ContainsRune(letters, r) {
		return in
	}
	return out
}

// discountUpperCase lowers the positive score of an upper-case letter. Real text has few capitals,
// and wrongly decoded text has many.
func discountUpperCase(r rune, score float64) float64 {
	if unicode.IsUpper(r) && score > 0 {
		return score * 0.85
	}
	return score
}
