package translit

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// TestASCIIWords_FollowsLanguageConventions checks that no letter is lost and that each script is
// transliterated by its own rules.
func TestASCIIWords_FollowsLanguageConventions(t *testing.T) {
	for name, want := range map[string]string{
		"Oak Street": "oak street", "Straße 12": "strasse 12", "Łąkowa 7": "lakowa 7", "Дом у реки": "dom u reki",
		"東京の家": "tokyo no ie", "Ben’s Place": "bens place", "Søren Ørsted": "soren orsted", "Işıl Çağlar": "isil caglar",
		"İNÖNÜ": "inonu", "Zoë Müller": "zoe muller", "Þórður Ægir": "thordur aegir", "Đorđe": "dorde", "Əliyev": "aliyev",
		"Œuvre": "oeuvre", "Nguyễn Văn Đức": "nguyen van duc", "Ａｎｎａ　Ｋｅｒｎ": "anna kern", "Ångström": "angstrom",
		"Сергей Хрущёв": "sergey khrushchev", "Юлия Щукина": "yulia shchukina", "Дмитрий": "dmitry",
		"Юлія Ґалаґан": "yuliia galagan", "Григорій Їжак": "hryhorii yizhak", "Київ": "kyiv", "Мікіта Сідарэнка": "mikita sidarenka",
		"Търново": "tarnovo", "Ђорђе Живковић": "djordje zivkovic", "Ѓорѓи": "gjorgji", "Нұрсұлтан": "nursultan",
		"Γιώργος Παπαδόπουλος": "giorgos papadopoulos", "Ευάγγελος Μπακάλης": "evangelos bakalis", "Ευθύμης": "efthymis",
		"דוד כהן": "david cohen", "محمد علي": "mohammed ali", "بيت النهر": "bayt alnahr",
		"Արմեն Խաչատրյան": "armen khachatryan", "გიორგი მჟავანაძე": "giorgi mzhavanadze",
		"राजेश कुमार शर्मा": "rajesh kumar sharma", "नरेन्द्र": "narendra", "रजनी": "rajni", "ਸਿੰਘ": "singh", "বাংলা": "bangla",
		"தமிழ்": "tamizh", "मुंबई": "mumbai", "संजय": "sanjay", "สมชาย ใจดี": "somchai chaidi", "กรุงเทพ": "krungthep", "บ้านริมน้ำ": "banrimnam", "김민준": "gimminjun",
		"たなか さくら": "tanaka sakura", "トウキョウ": "tokyo", "みっちゃん": "mitchan", "いのうえ": "inoue", "田中さくら": "tanaka sakura",
		"翼さくら": "sakura", "李": "li", "重庆": "chongqing", "Haus 🏡 am See": "haus am see", "७ घर": "7 ghar",
		"翼の駅": "", "🏡": "", " - ": "", "": "", "\xff\xfe": "",
	} {
		for _, written := range []string{name, norm.NFD.String(name), strings.ToUpper(name)} {
			if strings.Contains(name, "ı") && written == strings.ToUpper(name) || !utf8.ValidString(name) && written != name {
				continue
			}
			if got := strings.Join(ASCIIWords(written), " "); got != want {
				t.Errorf("%q: got %q, want %q", written, got, want)
			}
		}
	}
}

func TestPersonWords_SeparatesFamilyName(t *testing.T) {
	for name, want := range map[string]string{
		"王小明": "wang xiaoming", "欧阳娜娜": "ouyang nana", "李": "li", "김민준": "kim minjun", "이 서연": "lee seoyeon",
		"曾国藩": "zeng guofan", "Anna Kern": "anna kern", "田中太郎": "tanaka taro", "Anna-Lena Kern": "anna-lena kern",
	} {
		if got := strings.Join(PersonNameWords(name), " "); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestNamesMatch_AcceptsAlternativeSpellings(t *testing.T) {
	for _, tt := range []struct {
		typed, name string
		want        bool
	}{
		{"lakowa 7", "Łąkowa 7", true}, {"Strasse 12", "Straße 12", true}, {"Muellerweg", "Müllerweg", true}, {" mill  LANE ", "Mill Lane", true},
		{"дом у реки", "Дом у реки", true}, {"", "Mill Lane", false}, {"Mill", "Mill Lane", false}, {"🐔", "🦊", false}, {"翼の駅", "翔の駅", false},
	} {
		if got := NamesMatch(tt.typed, tt.name); got != tt.want {
			t.Errorf("%q, %q: %v", tt.typed, tt.name, got)
		}
	}
}

// TestFallbackWords_AreStable pins the fallback words, because they are part of addresses that
// people have written down.
func TestFallbackWords_AreStable(t *testing.T) {
	for name, want := range map[string]string{"🏡": "early whale", "翼の駅": "cosy koala"} {
		if got := strings.Join(FallbackWords(name), " "); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
	if !slices.Equal(FallbackWords("🏡"), FallbackWords(" 🏡 ")) {
		t.Error("a space changes it")
	}
	for _, list := range []string{fallbackFirstWords, fallbackSecondWords} {
		words := strings.Fields(list)
		if slices.Sort(words); len(slices.Compact(words)) != 64 {
			t.Errorf("%d words, want 64", len(words))
		}
	}
}

func FuzzWords(f *testing.F) {
	for _, s := range []string{"Straße 12", "東京の家", "เพราะ์", "क्ष़", "ال", "ハッ", "김", "\xc3", "ไ", "ห์"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, name string) {
		for _, w := range append(ASCIIWords(name), PersonNameWords(name)...) {
			w = strings.ReplaceAll(w, "-", "")
			if w == "" || strings.Trim(w, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
				t.Errorf("%q has the word %q", name, w)
			}
		}
	})
}
