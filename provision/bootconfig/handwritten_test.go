package bootconfig

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/charmap"
)

// atticSettings returns the settings that every input in TestParseRedhenTOML_AcceptsHandwrittenVariants
// describes.
func atticSettings() Settings {
	return Settings{HouseName: "Mühle", KeeperLogin: "ann", WifiNetworks: []WifiNetwork{{SSID: "Attic", Passphrase: "correct horse"}}}
}

// TestParseRedhenTOML_AcceptsHandwrittenVariants checks that the parser understands every input
// that has only one possible meaning.
func TestParseRedhenTOML_AcceptsHandwrittenVariants(t *testing.T) {
	const plain = "house = \"Mühle\"\nkeeper = \"ann\"\n[[wifi]]\nssid = \"Attic\"\npassphrase = \"correct horse\"\n"
	encodeAs := func(c *charmap.Charmap) string { s, _ := c.NewEncoder().String(plain); return s }
	var utf16Bytes []byte
	for _, u := range utf16.Encode([]rune(plain)) {
		utf16Bytes = binary.LittleEndian.AppendUint16(utf16Bytes, u)
	}
	change := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plain) }
	for name, in := range map[string]string{
		"plain":               plain,
		"old Windows":         encodeAs(charmap.Windows1252),
		"old Windows, Prague": encodeAs(charmap.Windows1250),
		"UTF-16":              "\xff\xfe" + string(utf16Bytes),
		"UTF-16, no mark":     string(utf16Bytes),
		"a mark":              "\xef\xbb\xbf" + plain,
		"Windows":             change("\n", "\r\n"),
		"an old Mac":          change("\n", "\r"),
		"a word processor":    change(`"A`, "“A", `c"`, "c”", `"c`, "„c", `e"`, "e“"),
		"French":              change(`= "`, "= « ", "\"\n", " »\n"),
		"colons":              change(" =", ":"),
		"no quotes":           change(`"`, ""),
		"single quotes":       change(`"`, "'"),
		"a lone quote":        change(`"Mühle"`, `"Mühle`),
		"tabs":                change(" = ", "\t=\t", "\nssid", "\n\tssid"),
		"another word":        change("passphrase", "password"),
		"German":              change("house", "Haus", "passphrase", "WLAN-Passwort", "ssid", "Name", "[[wifi]]", "[WLAN]"),
		"capitals, a slip":    change("house", "HOUSE", "passphrase", "Pasphrase", "keeper", "Keper"),
		"no header":           change("[[wifi]]\n", ""),
		"no header, password": change("[[wifi]]\n", "", "passphrase", "password"),
		"house at the end":    change("house = \"Mühle\"\n", "") + "house = \"Mühle\"\n",
		"one line":            "house = \"Mühle\"\nkeeper = \"Ann\" # my aunt\nwifi = { name = \"Attic\", password = \"correct horse\" }",
		"JSON":                change("house", `"house"`, "keeper", `"keeper"`, " = ", ": ", "\"\n", "\",\n"),
		"a chat":              "```toml\n" + plain + "```",
		"a mail's answer":     "> " + change("\n", "\n> "),
		"a mail's breaks":     change(" = ", " =\n"),
		"an INI file":         "; ours\n[redhen]\n" + change(`"Mühle"`, "Mühle # by the brook"),
		"flat":                change("[[wifi]]\n", "", "ssid", "wifi_ssid", "passphrase", "wifi_password"),
		"pasted":              change("horse", "horse\u200b"),
		"empty values":        plain + "country = \nbox = \"\"\n",
	} {
		got, problems := ParseRedhenTOML([]byte(in))
		if !got.Equal(atticSettings()) || len(problems) != 0 {
			t.Errorf("%s: got\n%s%v", name, EncodeTOML(got), problems)
		}
	}
}

// TestParseRedhenTOML_RejectsAmbiguousSecrets checks that an ambiguous line is dropped without
// affecting the other lines. A network whose password is not understood must never be joined as an
// open network.
func TestParseRedhenTOML_RejectsAmbiguousSecrets(t *testing.T) {
	for _, c := range []struct {
		in   string
		code ProblemCode
		line int
	}{
		{"[[wifi]]\nssid = \"Attic\"\nsesame = \"correct horse\"", CodePasswordMayBeInBadLine, 1},
		{"[[wifi]]\nssid = \"Attic\"\ncorrect horse", CodePasswordMayBeInBadLine, 1},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase =", CodeMissingPassword, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = correct #1 horse", CodeAmbiguousValue, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = \"correct horse", CodeAmbiguousValue, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = \"correct – horse\"", CodeTypographicCharacter, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = \"corre\xe8t horse\"", CodeAmbiguousValue, 3}, // è in Windows-1252, č in Windows-1250
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = 12345678#9", CodeAmbiguousValue, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = \"\"correct horse\"\"", CodeAmbiguousValue, 3},
		{"[[wifi]]\nssid = \"Attic\"\npassphrase = \"“correct horse”\"", CodeAmbiguousValue, 3},
		{"[[wifi]]\nssid = Attic, key = 12345678", CodeAmbiguousValue, 2},
		{"[[wifi]] ssid = \"Attic\" passphrase = \"correct horse\"", CodeInvalidTOMLLine, 1},
		{"[[wifi]]\nssid = \"Attic\"\n[wifi.security]\npsk = \"correct horse\"", CodePasswordMayBeInBadLine, 1},
		{"[[wifi]]\nssid = \"Attic\"\nkeeper = \"ann\"\nsesame = \"correct horse\"", CodePasswordMayBeInBadLine, 1},
		{"circle = \"Hens\"\nssid = \"Attic\"\npassphrase = short\npassword = \"correct horse\"", CodeInvalidWifiPassword, 3},
		{"circle = \"Hens\"\npassword = \"correct horse\"\nssid = \"Attic\"", CodeAmbiguousPasswordOwner, 2},
	} {
		got, problems := ParseRedhenTOML([]byte("house = \"Mill\"\n" + c.in + "\nbox = \"mill\"\n"))
		if len(got.WifiNetworks) != 0 || got.HouseName != "Mill" || got.BoxName != "mill" {
			t.Errorf("%q: got\n%s", c.in, EncodeTOML(got))
		}
		if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Code == c.code && p.LineNumber == c.line+1 && p.IsSettingLost }) {
			t.Errorf("%q: %v", c.in, problems)
		}
	}
}

// TestParseWifiText_HandlesHandwrittenVariants checks that the parser of the hand-written
// redhen-wifi.txt accepts unambiguous input and rejects ambiguous input, as the parser of
// redhen.toml does.
func TestParseWifiText_HandlesHandwrittenVariants(t *testing.T) {
	for _, in := range []string{
		"“Attic”\n\"correct horse\"", "Attic\nPassword: correct horse", "Name：Attic\nPassword：correct horse",
		"WLAN-Name (SSID): Attic\nWLAN-Schlüssel: correct horse", "[[wifi]]\nssid = \"Attic\"\npassword = \"correct horse\"",
	} {
		if got, problems := parseWifiText([]byte(in)); !slices.Equal(got.WifiNetworks, atticSettings().WifiNetworks) || len(problems) > 0 {
			t.Errorf("%q: got\n%s%v", in, EncodeTOML(got), problems)
		}
	}
	for _, in := range []string{
		"Attic\n#correct horse", "#1 Attic\ncorrect horse", "Attic\tcorrect horse", "SSID Attic\nPassword correct horse",
		"Nom: Attic\nMot de passe: correct horse", "name: Attic, key: 12345678", "password: short\nname: Attic",
		"WIFI:T:WPA;S:Attic;P:12345678;;", "name: Attic\npassword: correct horse # new", "Attic\ncorre\xe8t horse",
	} {
		if got, problems := parseWifiText([]byte(in)); len(got.WifiNetworks) > 0 || len(problems) == 0 {
			t.Errorf("%q is guessed at:\n%s", in, EncodeTOML(got))
		}
	}
	if got, _ := parseWifiText([]byte("name: Attic\npassword: \"#1 # horse\"\ncountry: uk")); !slices.Equal(got.WifiNetworks, []WifiNetwork{{SSID: "Attic", Passphrase: "#1 # horse", Country: "GB"}}) {
		t.Errorf("got\n%s", EncodeTOML(got))
	}
}

func TestParseRedhenTOML_AssignsLonePasswordToWifi(t *testing.T) {
	if got, _ := ParseRedhenTOML([]byte("password = \"correct horse\"\n[[wifi]]\nssid = \"Attic\"")); !got.Equal(Settings{WifiNetworks: atticSettings().WifiNetworks}) {
		t.Errorf("got\n%s", EncodeTOML(got))
	}
}

func TestParseRedhenTOML_DerivesLoginFromFullName(t *testing.T) {
	for in, want := range map[string]string{"Clara Finch": "clara.finch", "Jörg Müller": "jorg.muller", "ANN": "ann", "ann.b": "ann.b", "Юлия": "yulia"} {
		if got, _ := ParseRedhenTOML([]byte("keeper = \"" + in + "\"")); got.KeeperLogin != want {
			t.Errorf("%s: got %q, want %q", in, got.KeeperLogin, want)
		}
	}
}

// TestImport_RecognizesRenamedFiles checks that settings are found under other file names. Editors,
// browsers and file managers rename files, and users rename the settings files that they prepare
// for their friends' boxes.
func TestImport_RecognizesRenamedFiles(t *testing.T) {
	const house = "house = \"Mill\"\n"
	for name, want := range map[string]bool{
		"redhen.toml": true, "Redhen.TOML": true, "redhen.toml.txt": true, "redhen.txt": true, "redhen": true, "redhen (1).toml": true,
		"redhen - Copy.toml": true, "redhen - Kopie (2).toml": true, "Copy of redhen.toml": true, "oak street.toml": true,
		"config.txt": false, "._redhen.toml": false, "rpi-preseed.toml": false, "redhen.img": false,
	} {
		m := newFakeDevice(map[string]string{name: house})
		if r := mustImportAndWipe(t, m); (r.Settings.HouseName == "Mill") != want {
			t.Errorf("%s: read %t", name, !want)
		}
	}
	m := newFakeDevice(map[string]string{"clara": string(EncodeTOML(testGiftSettings(t))), "Redhen WLAN.txt": "Attic\ncorrect horse"})
	if r := mustImportAndWipe(t, m); r.Settings.HouseName != "Mill Lane" || r.Settings.WifiNetworks[0].SSID != "Attic" {
		t.Errorf("got\n%s", EncodeTOML(r.Settings))
	}
	assertNoSecrets(t, m)
}

// TestImport_BlocksClaimOfUnreadableGift checks that nobody can become the keeper of a box that was
// preconfigured as a gift if the invitation ticket or the claim code in its settings file is
// unreadable. The block lasts until the file is corrected.
func TestImport_BlocksClaimOfUnreadableGift(t *testing.T) {
	intact := string(EncodeTOML(testGiftSettings(t)))
	for name, in := range map[string]string{
		"ticket": strings.Replace(intact, "AE5WUJ54", "AE5WUJ5", 1), "code": strings.Replace(intact, "claim_hash = \"", "claim_hash = \"x", 1),
		"one line": strings.ReplaceAll(intact, "\n", " "),
		"word":     strings.Replace(intact, "claim_hash", "paper", 1), "document": "{\\rtf1 " + intact, "binary": "\x00\x01" + intact,
	} {
		m := newFakeDevice(map[string]string{"redhen.toml": in})
		for range 2 {
			if r := mustImportAndWipe(t, m); !r.Settings.ClaimBlocked && r.Settings.ClaimCodeHash == "" {
				t.Errorf("%s: anybody may claim it: %v", name, r.Problems)
			}
		}
		m.files["redhen.toml"].current = []byte(intact)
		if r := mustImportAndWipe(t, m); r.Settings.ClaimBlocked || r.Settings.ClaimCodeHash == "" {
			t.Errorf("%s: a corrected file is not taken", name)
		}
	}
	for _, nonGift := range []string{"house = \"Mill\"\nclour = red\n", "[[wifi]]\nssid = Attic\npassphrase = short"} {
		if s, _ := ParseRedhenTOML([]byte(nonGift)); s.ClaimBlocked {
			t.Errorf("%q is no gift", nonGift)
		}
	}
}

// TestRecordUptimeDay_WipesAfterMaxDays checks that the settings files keep their secrets on the SD
// card until the box is in a circle or has run for a month.
func TestRecordUptimeDay_WipesAfterMaxDays(t *testing.T) {
	card := map[string]string{"redhen.toml": string(EncodeTOML(testGiftSettings(t))), "redhen-wifi.txt": "name: a\npassword: correct horse\ncolour: red"}
	m := newFakeDevice(card)
	if _, err := Import(m, m); err != nil {
		t.Fatal(err)
	}
	for range MaxDaysBeforeWipe - 1 {
		if problems := RecordUptimeDay(m, m); len(problems) != 0 {
			t.Fatal(problems)
		}
		if r, err := Import(m, m); err != nil || len(r.NewlyImportedFiles) != 0 {
			t.Fatalf("read again: %v, %v", r.NewlyImportedFiles, err)
		}
	}
	if diff := cmp.Diff(card, m.snapshot()); diff != "" {
		t.Fatalf("wiped too early: %s", diff)
	}
	RecordUptimeDay(m, m)
	assertNoSecrets(t, m)
	if s, err := Load(m); err != nil || s.JoinTicket == "" {
		t.Errorf("the box forgot its settings: %v", err)
	}
}

// TestParseUserData_ReadsSingleUserKey checks the single "user" key that Imager 2.0.10 and later
// write instead of a list.
func TestParseUserData_ReadsSingleUserKey(t *testing.T) {
	s, problems := Parse("user-data", []byte("#cloud-config\nhostname: oak\nuser:\n  name: bob\n  lock_passwd: false\n  passwd: \"$y$j9T$x\"\n  sudo: null\n"))
	if s.KeeperLogin != "bob" || len(problems) != 1 || problems[0].Code != CodePasswordHashIgnored {
		t.Errorf("got %v, %v", s, problems)
	}
}
