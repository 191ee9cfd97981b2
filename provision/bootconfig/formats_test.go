package bootconfig

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/testtier"
)

const testPMK = "0123456789abcdef0123456789ABCDEF0123456789abcdef0123456789abcdef"

func TestEncodeTOML_RoundTrips(t *testing.T) {
	s := testGiftSettings(t)
	s.CircleName, s.PasswordReset = "The Four", PasswordReset{Requested: true, NewPassword: "p\"\\\x7fssword"}
	got, problems := ParseRedhenTOML(EncodeTOML(s))
	if !got.Equal(s) || len(problems) != 0 {
		t.Errorf("got\n%s\n%v\nwant\n%s", EncodeTOML(got), problems, EncodeTOML(s))
	}
}

func TestSecret_IsRedactedByFmt(t *testing.T) {
	s := testGiftSettings(t)
	s.PasswordReset.NewPassword = "a new password"
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		out := fmt.Sprintf(verb, s)
		for _, secret := range []string{string(s.JoinTicket), "the first password", "correct horse", strings.Repeat("0a", 32), "a new password", "636f7272656374"} {
			if strings.Contains(out, secret) {
				t.Errorf("%s prints %q", verb, secret)
			}
		}
	}
}

// TestRoutes_SkipInvalidEntries checks that an invalid entry in the list of the inviting box's
// addresses (routes) affects neither the other entries nor the invitation ticket.
func TestRoutes_SkipInvalidEntries(t *testing.T) {
	good := testGiftSettings(t).InviterRoutes[0].String()
	for _, c := range []struct {
		list     string
		n        int
		problems int
	}{
		{`["` + good + `"]`, 1, 0},
		{`["nobody@203.0.113.7:4717", "` + good + `", "` + string(testBoxID(t)) + `", 7]`, 1, 3},
		{`["` + string(testBoxID(t)) + `@[fe80::1%eth0]:4717", "` + string(testBoxID(t)) + `@203.0.113.7:0"]`, 0, 2},
		{`"` + good + `"`, 0, 1},
		{`["` + strings.Repeat(good+`", "`, MaxInviterRoutes) + good + `"]`, MaxInviterRoutes, 1},
	} {
		s, problems := ParseRedhenTOML([]byte("house = \"Mill Lane\"\nways = " + c.list + "\n"))
		if len(s.InviterRoutes) != c.n || len(problems) != c.problems || s.HouseName == "" {
			t.Errorf("%s: %v, %v", c.list, s.InviterRoutes, problems)
		}
	}
	older := testGiftSettings(t)
	if got := (Settings{JoinTicket: "another"}).MergeOver(older); len(got.InviterRoutes) != 0 {
		t.Errorf("another ticket has the ways of the old one: %v", got.InviterRoutes)
	}
}

func TestWifi_ValidatesPassword(t *testing.T) {
	for in, want := range map[string]WifiNetwork{
		"":                      {},
		"eight888":              {Passphrase: "eight888"},
		strings.Repeat("x", 63): {Passphrase: Secret(strings.Repeat("x", 63))},
		"Füße-Füße":             {Passphrase: "Füße-Füße"},
		testPMK:                 {PMK: Secret(strings.ToLower(testPMK))},
	} {
		var w WifiNetwork
		if code := w.setPassword(in); code != "" || w != want {
			t.Errorf("%q: %v, %s", in, w == want, code)
		}
	}
	for _, in := range []string{"short", strings.Repeat("x", 64), "tab\tabcdefg", "\xff\xff\xff\xff\xff\xff\xff\xff"} {
		if code := new(WifiNetwork).setPassword(in); code == "" {
			t.Errorf("%q accepted", in)
		}
	}
}

func TestNewWifi_ValidatesFields(t *testing.T) {
	if w, invalid := NewWifiNetwork("Attic", "eight888", "gb"); invalid != "" || w != (WifiNetwork{SSID: "Attic", Passphrase: "eight888", Country: "GB"}) {
		t.Errorf("got %q %q, %s", w.SSID, w.Country, invalid)
	}
	for _, c := range [][3]string{{"", "eight888", ""}, {"Attic", "short", ""}, {"Attic", "", "Germany"}} {
		if w, invalid := NewWifiNetwork(c[0], c[1], c[2]); invalid == "" || w != (WifiNetwork{}) {
			t.Errorf("%q accepted", c)
		}
	}
}

// TestHotspot_SSIDAndPassword checks that the name of the box's own network depends only on its
// password, and that the password can be typed on every phone.
func TestHotspot_SSIDAndPassword(t *testing.T) {
	a := Settings{HotspotPassword: NewHotspotPassword()}
	if _, code := checkHotspotPassword(string(a.HotspotPassword)); code != "" || a.HotspotPassword == NewHotspotPassword() {
		t.Errorf("drawn %q: %s", string(a.HotspotPassword), code)
	}
	// The hotspot's name is printed on the card that accompanies a box given as a gift, so its
	// derivation must not change between releases.
	for password, want := range map[Secret]string{"hens23cluck": "redhen-6568", "correct horse": "redhen-45D9"} {
		if got := (Settings{HotspotPassword: password}).HotspotSSID(); got != want {
			t.Errorf("SSID for %q is %q, want %q", string(password), got, want)
		}
	}
	if a.HotspotSSID() != (Settings{HotspotPassword: a.HotspotPassword, HouseName: "x"}).HotspotSSID() {
		t.Error("the name hangs on more than the password")
	}
	for _, bad := range []string{"", "short", "ümlaut ümlaut", strings.Repeat("a", 64)} {
		s, problems := ParseRedhenTOML([]byte("version = 1\nsetup_password = \"" + bad + "\"\n"))
		if s.HotspotPassword != "" || bad != "" && len(problems) == 0 {
			t.Errorf("%q taken", bad)
		}
	}
}

func TestClaimCode_IgnoresCaseAndSeparators(t *testing.T) {
	s := Settings{ClaimCodeHash: HashClaimCode("7Q4-K2M")}
	for code, want := range map[string]bool{"7Q4-K2M": true, " 7q4k2m\n": true, "7Q4K2N": false, "": false} {
		if s.MatchesClaimCode(code) != want {
			t.Errorf("%q: got %v", code, !want)
		}
	}
	if (Settings{}).MatchesClaimCode("") || HashClaimCode(" - ") != "" {
		t.Error("settings without a code are claimed")
	}
}

func TestMergeOver_PrefersNewerSettings(t *testing.T) {
	older := Settings{HouseName: "Old", KeeperLogin: "ann", WifiCountry: "DE", JoinTicket: "T", WifiNetworks: []WifiNetwork{{SSID: "a", Passphrase: "old password"}, {SSID: "b"}}, PasswordReset: PasswordReset{Requested: true}}
	newer := Settings{HouseName: "New", WifiNetworks: []WifiNetwork{{SSID: "c"}, {SSID: "a", Passphrase: "new password"}}}
	want := Settings{HouseName: "New", KeeperLogin: "ann", WifiCountry: "DE", JoinTicket: "T", WifiNetworks: []WifiNetwork{{SSID: "c"}, {SSID: "a", Passphrase: "new password"}, {SSID: "b"}}, PasswordReset: PasswordReset{Requested: true}}
	if got := newer.MergeOver(older); !got.Equal(want) {
		t.Errorf("got\n%s", EncodeTOML(got))
	}
	if len(newer.WifiNetworks) != 2 || len(older.WifiNetworks) != 2 {
		t.Error("an argument changed")
	}
}

// networkConfigWith returns a network-config file with the given access point entry.
func networkConfigWith(ap string) string {
	return "network:\n  wifis:\n    wlan0:\n      access-points:\n        " + strings.ReplaceAll(ap, "\n", "\n        ")
}

func TestParseNetworkConfig(t *testing.T) {
	for _, c := range []struct {
		in   string
		want []WifiNetwork
		lost bool
	}{
		{networkConfigWith("\"Caf\\xC3\\xA9\":\n  password: \"passw\\\"ord\""), []WifiNetwork{{SSID: "Café", Passphrase: `passw"ord`}}, false},
		{networkConfigWith("\"\\xff\\x00\": {password: '" + testPMK + "'}"), []WifiNetwork{{SSID: "\xff\x00", PMK: Secret(strings.ToLower(testPMK))}}, false},
		{networkConfigWith("Café: {password: passwörter}"), []WifiNetwork{{SSID: "Café", Passphrase: "passwörter"}}, false},
		{networkConfigWith("yes: {password: 12345678}\n12: {hidden: Yes}"), []WifiNetwork{{SSID: "yes", Passphrase: "12345678"}, {SSID: "12", Hidden: true}}, false},
		{networkConfigWith("null:"), []WifiNetwork{{SSID: "null"}}, false},
		{networkConfigWith("a: {auth: {key-management: psk, password: password}}"), []WifiNetwork{{SSID: "a", Passphrase: "password"}}, false},
		{networkConfigWith("work: {auth: {key-management: eap, identity: me, password: password}}"), nil, true},
		{networkConfigWith("a: {password: short}\nb: {}"), []WifiNetwork{{SSID: "b"}}, true},
		{networkConfigWith(strings.Repeat("x", 33) + ": {}"), nil, true},
		{"network: {config: disabled}", nil, false},
		{"version: 1\nconfig: [{type: physical, name: eth0}]", nil, false},
		{"- a\n- b", nil, true},
		{"&a [*a]", nil, true},
		{"# nothing\n", nil, false},
	} {
		s, problems := Parse("network-config", []byte(c.in))
		if diff := cmp.Diff(c.want, s.WifiNetworks); diff != "" {
			t.Errorf("%s: %s", c.in, diff)
		}
		if lost := len(problems) > 0; lost != c.lost {
			t.Errorf("%s: problems %v", c.in, problems)
		}
	}
}

func TestParseUserDataAndMetaData(t *testing.T) {
	s, problems := Parse("user-data", []byte("#cloud-config\nfqdn: mill.example.org\nusers: [default, {name: Ann}, {name: ben}]\ntimezone: UTC\nwifi: {}\n"))
	if want := (Settings{BoxName: "mill", KeeperLogin: "ann", TimeZone: "UTC"}); !s.Equal(want) || len(problems) != 0 {
		t.Errorf("got %v, %v", s, problems)
	}
	if s, _ = Parse("meta-data", []byte("instance-id: x\nlocal-hostname: oak\n")); s.BoxName != "oak" {
		t.Errorf("got %v", s)
	}
	if s, problems = Parse("user-data", []byte("#!/bin/sh\nhostname foo\n")); !s.IsZero() || len(problems) != 1 {
		t.Errorf("a script: %v, %v", s, problems)
	}
}

func TestParsePreseed(t *testing.T) {
	for _, c := range []struct {
		in   string
		want Settings
		lost bool
	}{
		{"[wlan]\ncountry = \"gb\"", Settings{WifiCountry: "GB"}, false},
		{"[wlan]\nssid = \"o\"", Settings{WifiNetworks: []WifiNetwork{{SSID: "o"}}}, false},
		{"[wlan]\nssid_hex = \"ff41\"\nhidden = true", Settings{WifiNetworks: []WifiNetwork{{SSID: "\xffA", Hidden: true}}}, false},
		{"[wlan]\nssid_hex = \"zz\"", Settings{}, true},
		{"[wlan]\nssid = \"n\"\npassword = 12345678", Settings{WifiNetworks: []WifiNetwork{{SSID: "n", Passphrase: "12345678"}}}, false},
		{"[wlan]\nssid = \"n\"\npassword = \"" + testPMK + "\"\nkey_mgmt = \"sae\"", Settings{WifiNetworks: []WifiNetwork{{SSID: "n", PMK: Secret(strings.ToLower(testPMK))}}}, true},
		{"system = 3\nwlan = []", Settings{}, true},
		{"config_version = \"2.0\"\n[system]\nhostname = \"x\"", Settings{BoxName: "x"}, false},
	} {
		s, problems := Parse("rpi-preseed.toml", []byte(c.in))
		lost := false
		for _, p := range problems {
			lost = lost || p.IsSettingLost
		}
		if !s.Equal(c.want) || lost != c.lost {
			t.Errorf("%s: got\n%s\n%v", c.in, EncodeTOML(s), problems)
		}
	}
}

func TestParseFirstRun(t *testing.T) {
	for _, c := range []struct {
		in   string
		want Settings
		lost bool
	}{
		{`/usr/lib/raspberrypi-sys-mods/imager_custom set_wlan 'it'"'"'s' 'passw ord' 'gb'`, Settings{WifiCountry: "GB", WifiNetworks: []WifiNetwork{{SSID: "it's", Passphrase: "passw ord", Country: "GB"}}}, false},
		{`imager_custom set_wlan -h -p a\ b '' ''`, Settings{WifiNetworks: []WifiNetwork{{SSID: "a b", Hidden: true}}}, false},
		{`imager_custom set_wlan 'a`, Settings{}, true},
		{`imager_custom set_wlan a short GB`, Settings{WifiCountry: "GB"}, true},
		{`# imager_custom set_wlan a password GB`, Settings{}, false},
		{"cat >/etc/wpa_supplicant/wpa_supplicant.conf <<'WPAEOF'\ncountry=NZ\nnetwork={\n\tscan_ssid=1\n\tssid=\"a\\\"b\\\\\"\n\tpsk=\"pass=word\"\n}\nWPAEOF\nimager_custom set_hostname ash.local",
			Settings{BoxName: "ash", WifiCountry: "NZ", WifiNetworks: []WifiNetwork{{SSID: `a"b\`, Passphrase: "pass=word", Hidden: true, Country: "NZ"}}}, false},
		{"cat >f <<EOF\nimager_custom set_hostname no", Settings{}, false},
		{"imager_custom set_wlan\nimager_custom\nuserconf", Settings{}, false},
	} {
		s, problems := Parse("firstrun.sh", []byte(c.in))
		if !s.Equal(c.want) || (len(problems) > 0) != c.lost {
			t.Errorf("%s: got\n%s\n%v", c.in, EncodeTOML(s), problems)
		}
	}
}

func TestParseWifiAndResetText(t *testing.T) {
	for _, c := range []struct {
		in   string
		want []WifiNetwork
		lost bool
	}{
		{"Upstairs\npassword 1\n", []WifiNetwork{{SSID: "Upstairs", Passphrase: "password 1"}}, false},
		{"\n  Upstairs  \n", []WifiNetwork{{SSID: "Upstairs"}}, false},
		{"SSID=a\nKey='12345678'\nhidden=1", []WifiNetwork{{SSID: "a", Passphrase: "12345678", Hidden: true}}, false},
		{"password: password\nname: a", []WifiNetwork{{SSID: "a", Passphrase: "password"}}, false},
		{"password: password\nname: a\npassword: passwords\nname: b", nil, true},
		{"name: a\npassword: short\nname: b", []WifiNetwork{{SSID: "b"}}, true},
		{"name: a\ncolour: red", nil, true},
		{"name: “a”\nPasword: “it’s a hen”", []WifiNetwork{{SSID: "a", Passphrase: "it's a hen"}}, false},
		{"password: password", nil, true},
		{"# only\n", nil, true},
	} {
		s, problems := parseWifiText([]byte(c.in))
		if diff := cmp.Diff(c.want, s.WifiNetworks); diff != "" || (len(problems) > 0) != c.lost {
			t.Errorf("%q: %s %v", c.in, diff, problems)
		}
	}
	for in, want := range map[string]Secret{"": "", "please": "", "password: long enough": "long enough", "password: short": ""} {
		if s, _ := parseResetText([]byte(in)); !s.PasswordReset.Requested || s.PasswordReset.NewPassword != want {
			t.Errorf("%q: got %v", in, s.PasswordReset.NewPassword == want)
		}
	}
}

func TestParseWifiText_HandlesWindowsEncodings(t *testing.T) {
	for _, in := range []string{
		"\xef\xbb\xbfUp\r\npassword\r\n", "\xff\xfeU\x00p\x00\n\x00p\x00a\x00s\x00s\x00w\x00o\x00r\x00d\x00", "\xfe\xff\x00U\x00p\x00\n\x00p\x00a\x00s\x00s\x00w\x00o\x00r\x00d",
		"Up\npassword\n\x00\x00\x00",
	} {
		if s, problems := parseWifiText([]byte(in)); len(s.WifiNetworks) != 1 || s.WifiNetworks[0] != (WifiNetwork{SSID: "Up", Passphrase: "password"}) {
			t.Errorf("%q: %v %v", in, s, problems)
		}
	}
}

func TestParseRedhenTOML_KeepsValidSettings(t *testing.T) {
	s, problems := ParseRedhenTOML([]byte("version = 9\nhouse = 7\nbox = \"ok\"\nticket = \"half a tick\"\nwifi = [{ssid = \"a\"}, 3]\ncolour = \"red\"\nno sign\n"))
	if want := (Settings{HouseName: "7", BoxName: "ok", WifiNetworks: []WifiNetwork{{SSID: "a"}}, ClaimBlocked: true}); !s.Equal(want) {
		t.Errorf("got\n%s", EncodeTOML(s))
	}
	var reported []string
	for _, p := range problems {
		reported = append(reported, fmt.Sprintf("%d %s %t", p.LineNumber, p.Code, p.IsSettingLost))
	}
	slices.Sort(reported)
	if diff := cmp.Diff([]string{"1 newer false", "4 ticket true", "5 kind true", "6 unknown false", "7 bad-line true"}, reported); diff != "" {
		t.Error(diff)
	}
}

// TestParse_RejectsPathologicalInputQuickly checks inputs that can keep a decoder busy for seconds
// or minutes.
func TestParse_RejectsPathologicalInputQuickly(t *testing.T) { parsePathologicalInputs(t) }

func BenchmarkNonsense(b *testing.B) {
	for b.Loop() {
		parsePathologicalInputs(b)
	}
}

func parsePathologicalInputs(t testing.TB) {
	start := time.Now()
	for _, in := range []string{
		strings.Repeat("a={", MaxFileSize/3), "a=" + strings.Repeat("[", MaxFileSize-2), strings.Repeat("a.", MaxFileSize/2-2) + "a=1",
	} {
		if s, problems := ParseRedhenTOML([]byte(in)); !s.IsZero() || len(problems) != 1 || problems[0].LineNumber != 1 {
			t.Errorf("%.10s: %v, %v", in, s, problems)
		}
	}
	Parse("network-config", []byte("wifis:\n w:\n  access-points:\n"+strings.Repeat("   \"\\x41\": {}\n", MaxFileSize/16)))
	testtier.CheckLimitIfBenchmark(t, "refusal", time.Since(start), 20*time.Second)
	ruler := "# " + strings.Repeat(".", 200) + "[[[[\nhouse = \"Mill\"\n"
	if s, problems := ParseRedhenTOML([]byte(ruler)); s.HouseName != "Mill" || len(problems) != 0 {
		t.Errorf("a ruler: %v, %v", s, problems)
	}
}

// parseWifiText parses a hand-written redhen-wifi.txt.
func parseWifiText(content []byte) (Settings, []Problem) {
	return parseWith(wifiFileName, content, readWifiText)
}

// parseResetText parses a redhen-reset.txt. The existence of the file requests a password reset, so
// the file may be empty.
func parseResetText(content []byte) (Settings, []Problem) {
	return parseWith(passwordResetFileName, content, readResetText)
}
