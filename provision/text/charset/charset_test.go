package charset

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// TestDetect_LegacyEncodings checks that short everyday texts in legacy encodings are detected and
// decoded.
func TestDetect_LegacyEncodings(t *testing.T) {
	codes := map[string]Encoding{}
	for _, c := range candidateEncodings() {
		codes[c.Name] = c
	}
	for name, texts := range map[string][]string{
		"windows-1252": {"Grüße aus Köln, 5 €", "Grüße aus Köln", "Müller", "Café", "Gruß", "Hyvää päivää, äiti", "Þakka þér fyrir gjöfina, við komum á laugardaginn", "Äpfel\r\nÖl\r\nZwiebeln\r\n3 Eier\r\n", "Lieber Jürgen,\r\n\r\nwir kommen am Samstag um drei. Bringst du bitte die große Schüssel mit? Für den Kuchen brauchen wir noch Äpfel.\r\n\r\nViele Grüße\r\nKäthe\r\n", "Café crème et gâteau à la fraise, s'il vous plaît. Où êtes-vous ? Ça va très bien.", "El niño pequeño comió piñas mañana por la mañana. ¿Qué tal está señor Núñez?", "Não sei se amanhã vou à praia com a minha irmã. São João é uma festa.", "Smörgåsbord på lördag, vi ses på ön. Rødgrød med fløde, blåbær", "“Quoted” text – with a dash… and it’s fine", "It’s 5 o’clock", "Price: £20 or 25 €", "ÜBERWEISUNG FÜR MÄRZ", "Temperatur: 20 °C, 3 m²", "perché è più bello così", "Straße", "naïve café", "© 2019 Müller GmbH", "Överenskommelse för år 2003", "coração, pão, avó", "Schlüssel für Oma: unter der Fußmatte", "Où est la clé ?", "Tschüß!", "señor", "Blåbærsyltetøy", "À bientôt, ma chère mère"},
		"windows-1250": {"Zażółć gęślą jaźń", "Kochana Babciu, dziękuję za życzenia i prezent. Łukasz już śpi, a ja piszę list. Do zobaczenia w święta!", "Příliš žluťoučký kůň úpěl ďábelské ódy", "Árvíztűrő tükörfúrógép. Kedves Nagymama, köszönöm szépen az ajándékot, nagyon örültem neki.", "Lista zakupów: mleko, chleb, masło, jabłka, śliwki", "Dobrý den, přijedeme v sobotu ve tři hodiny. Děkuji za dárek", "Łódź", "Mulţumesc, bunică! Venim sâmbătă şi aducem prăjituri.", "Hvala, bako! Doći ćemo u subotu, Đuro će voziti. Veselimo se kolačima i tvojoj juhi, puno pozdrava šalje Željka.", "żółw", "Čeština je krásný jazyk", "Köszönöm szépen, a fiúk és a lányok jól vannak", "Ďakujem, prídeme v sobotu. Šťastný nový rok"},
		"iso-8859-2":   {"Zażółć gęślą jaźń", "Dziękuję za życzenia, śliczne zdjęcia z wakacji nad morzem. Łąka była pełna kwiatów."},
		"windows-1251": {"Привет, бабушка!", "Привет", "Дорогая бабушка, спасибо за подарок. Мы приедем в субботу в три часа.\r\nЦелую, Маша", "Список покупок: молоко, хлеб, яблоки, 3 яйца", "ПРИВЕТ ИЗ МОСКВЫ", "Доброго дня! Їжак їсть яблука, а ґава сидить на дереві. Ще не вмерла Україна", "Бабушка", "Здравствуйте! Отправляю вам рецепт пирога с яблоками.", "пароль: qwerty", "Благодаря ти, бабо! Ще дойдем в събота."},
		"koi8-u":       {"Привет, бабушка!", "Дорогая бабушка, спасибо за подарок. Мы приедем в субботу в три часа.\nЦелую, Маша", "Список покупок: молоко, хлеб, яблоки, 3 яйца", "Привет", "Здравствуйте! Отправляю вам рецепт пирога с яблоками."},
		"ibm866":       {"Привет, бабушка! Мы приедем в субботу в три часа."},
		"windows-1253": {"Καλημέρα, πώς είσαι;", "Αγαπητή γιαγιά, σε ευχαριστώ για το δώρο. Θα έρθουμε το Σάββατο στις τρεις.", "Γεια σου γιαγιά"},
		"windows-1254": {"Sevgili anneanne, hediyen için çok teşekkür ederim. Cumartesi günü saat üçte geleceğiz. Öpüyorum, Ayşe", "Şişli'de ılık bir gün, güneş doğdu", "İstanbul'da yağmur yağıyor", "Teşekkürler", "İzmir'den selamlar, ışık", "Doğum günün kutlu olsun", "Türkçe karakterler: ığüşöç"},
		"windows-1255": {"שלום סבתא, תודה על המתנה. נבוא ביום שבת בשעה שלוש.", "שלום"},
		"windows-1256": {"مرحبا جدتي، شكرا على الهدية. سنأتي يوم السبت في الساعة الثالثة."},
		"windows-1257": {"Labas rytas, močiute! Ačiū už dovaną, atvažiuosime šeštadienį.", "Sveika, vecmāmiņ! Paldies par dāvanu, mēs brauksim sestdien."},
		"ibm850":       {"Grüße aus Köln, schöne Äpfel für Oma"},
		"iso-8859-15":  {"Grüße, 5 €"},
		"windows-874":  {"สวัสดีครับคุณยาย ขอบคุณสำหรับของขวัญ"},
		"macintosh":    {"Grüße aus Köln, schöne Äpfel für Oma"},
		"gb18030":      {"你好", "你好，世界", "买菜清单：牛奶、面包、苹果", "亲爱的奶奶，谢谢您的礼物。我们星期六下午三点来。", "2024年5月1日 会议记录\r\n参加者：张伟、王芳\r\n", "第一章 那是一个很冷的冬天，他一个人走在路上，心里想着家里的孩子。", "密码: abc123", "WiFi password 密码 is abc123, phone number 555-1234", "说明", "中文", "中国", "测试文件", "这是一个测试", "手机照片备份说明\n请不要删除", "奶奶的菜谱：红烧肉，酱油两勺", "床前明月光，疑是地上霜。举头望明月，低头思故乡。"},
		"big5":         {"你好", "你好，世界", "買菜清單：牛奶、麵包、蘋果", "親愛的奶奶，謝謝您的禮物。我們星期六下午三點來。", "第一章 那是一個很冷的冬天，他一個人走在路上，心裡想著家裡的孩子。", "說明", "中文測試", "台灣", "床前明月光，疑是地上霜。舉頭望明月，低頭思故鄉。"},
		"shift_jis":    {"こんにちは", "こんにちは、世界", "おばあちゃん、プレゼントをありがとう。土曜日の三時に行きます。", "買い物リスト：牛乳、パン、りんご", "東京都港区", "ﾃｽﾄ ﾃﾞｰﾀ", "日本語", "テスト", "日本語のテキスト", "お元気ですか", "吾輩は猫である。名前はまだ無い。"},
		"euc-jp":       {"こんにちは", "こんにちは、世界", "おばあちゃん、プレゼントをありがとう。土曜日の三時に行きます。", "買い物リスト：牛乳、パン、りんご", "日本語", "日本語のテキスト", "吾輩は猫である。名前はまだ無い。", "テスト"},
		"euc-kr":       {"안녕하세요", "할머니, 선물 감사합니다. 토요일 세 시에 가겠습니다.", "장보기 목록: 우유, 빵, 사과", "안녕", "한국어", "한글 텍스트", "사랑해요 할머니", "동해물과 백두산이 마르고 닳도록 하느님이 보우하사 우리나라 만세"},
	} {
		for _, text := range texts {
			b, err := codes[name].codec.NewEncoder().String(text)
			if err != nil {
				t.Fatal(err)
			}
			if got := Detect([]byte(b)); got.Decode([]byte(b)) != text {
				t.Errorf("%s in %s: %s, %q", text, name, got.Name, got.Decode([]byte(b)))
			}
		}
	}
}

// TestDetect_ByteOrderMarksAndTruncation checks that a byte order mark determines the encoding and
// is not part of the decoded text. It also covers unmarked UTF-16 and truncated input.
func TestDetect_ByteOrderMarksAndTruncation(t *testing.T) {
	const text = "Grüße, 5 €\n"
	for name, code := range map[string]func() (string, error){
		"utf-8":  func() (string, error) { return text, nil },
		"marked": func() (string, error) { return "\ufeff" + text, nil },
		"utf-16le": func() (string, error) {
			return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		},
		"utf-16be": func() (string, error) {
			return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
		},
		"unmarked": func() (string, error) {
			return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(text)
		},
	} {
		b, err := code()
		if err != nil {
			t.Fatal(err)
		}
		if c := Detect([]byte(b)); c.Decode([]byte(b)) != text {
			t.Errorf("%s: %+v, %q", name, c, c.Decode([]byte(b)))
		}
	}
	if cut := "\xc4\xcc\xc4\xcc\xb5\xc4\xb2\xcb\xc6"; Detect([]byte(cut)).Decode([]byte(cut)) != "奶奶的菜" {
		t.Errorf("Chinese, cut within a letter: %q", Detect([]byte(cut)).Decode([]byte(cut)))
	}
	long := strings.Repeat("K", maxDetectBytes)
	for text, want := range map[string]string{
		"Süßer Kä"[:10]: "Süßer K", long[1:] + "ä"[:1]: long[1:], // truncated inside a character
		"Grüße aus Köln\x00\x00":            "Grüße aus Köln\x00\x00", // padded with zeros
		"\x1f\x04@\x048\x042\x045\x04B\x04": "Привет",                 // UTF-16 with no byte order mark and no zero byte
		"\xff\xfe\x00\x00\xe4\x00\x00\x00":  "ä",                      // UTF-32
	} {
		if c := Detect([]byte(text)); c.Decode([]byte(text)) != want {
			t.Errorf("%.20q: %s, %.20q", text, c.Name, c.Decode([]byte(text)))
		}
	}
}

// BenchmarkOf measures detection on a long windows-1252 text.
func BenchmarkOf(b *testing.B) {
	text := []byte(strings.Repeat("Viele Gr\xfc\xdfe aus K\xf6ln, und bis bald\r\n", 1000))
	for b.Loop() {
		if c := Detect(text); c.Name != "windows-1252" {
			b.Fatal(c.Name)
		}
	}
}

func FuzzOf(f *testing.F) {
	f.Add([]byte("Gr\xfc\xdfe"))
	f.Add([]byte("\xff\xfea"))
	f.Add([]byte("\x1b$B"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c := Detect(b); c.Name == "" || !strings.Contains(c.Decode(b)+"x", "x") {
			t.Errorf("%q: %+v", b, c)
		}
	})
}

func TestDetect_UsesMacLineEndingsAsHint(t *testing.T) {
	for text, want := range map[string]string{
		"Vorname;Nachname\rJ\x9arg;M\x9fller\r": "Vorname;Nachname\rJörg;Müller\r",
		"Vorname;Nachname\rHans;M\x9fller\r":    "Vorname;Nachname\rHans;Müller\r",
		"Vorname;Nachname\rJ\xf6rg;M\xfcller\r": "Vorname;Nachname\rJörg;Müller\r", // Windows-1252 after all
	} {
		if got := Detect([]byte(text)).Decode([]byte(text)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
