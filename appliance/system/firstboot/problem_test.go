package firstboot

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
)

// TestProblem_DescribesSampleCards checks the exact problem messages for the sample SD cards of
// package bootconfig.
func TestProblem_DescribesSampleCards(t *testing.T) {
	const unused = "the password set while writing the card is not used; set one on the box’s own page"
	for name, want := range map[string][]string{
		"broken": {
			"network-config, line 2: the file cannot be read from here on; is it indented with tabs, or a quotation mark missing?",
			"rpi-preseed.toml, line 3: Wi-Fi “Fine”: a Wi-Fi password has 8 to 63 characters",
			"redhen.toml, line 3: this line cannot be read; is a quotation mark or an equals sign missing?",
			"redhen.toml, line 4: Wi-Fi “Attic”: it has no password that can be read, so the box does not join it; write the word “password”, an equals sign and the password",
			"redhen.toml, line 6: wifi.passwort für das: this is not known here and means nothing",
			"redhen-wifi.txt, line 2: a Wi-Fi password has 8 to 63 characters",
			"redhen-notes.txt: a file of this name is not read; known names are redhen.toml, redhen-wifi.txt and redhen-reset.txt",
		},
		"gift":                 nil,
		"imager-1-firstrun":    {"firstrun.sh, line 15: " + unused},
		"imager-2.0-cloudinit": {"user-data, line 23: " + unused},
		"imager-preseed":       {"rpi-preseed.toml, line 8: " + unused},
		"notepad":              {"redhen.toml, line 4: clour: this is not known here and means nothing"},
	} {
		card := t.TempDir()
		if err := os.CopyFS(card, os.DirFS(filepath.Join("../../../provision/bootconfig/testdata/cards", name))); err != nil {
			t.Fatal(err)
		}
		s := Open(Config{BootPartition: bootconfig.DirVolume(card), ImportedSettingsStore: bootconfig.FileStore(filepath.Join(t.TempDir(), "seed.toml"))})
		if diff := cmp.Diff(want, s.State().TranslateProblems(nil)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// TestDescribeSettingsProblem_IncludesDetails checks that the message for each kind of problem includes
// its details.
func TestDescribeSettingsProblem_IncludesDetails(t *testing.T) {
	wifi := "network:\n  wifis:\n    wlan0:\n      access-points:\n        "
	for _, c := range []struct {
		file, in string
		want     []string
	}{
		{"redhen-wifi.txt", "# only\n", []string{"redhen-wifi.txt: the file is empty; write the name of the Wi-Fi on the first line and its password on the second"}},
		{"redhen-wifi.txt", "password: password", []string{"redhen-wifi.txt: there is no line with the name of a Wi-Fi"}},
		{"redhen-wifi.txt", "password: password\nname: a\npassword: passwords\nname: b", []string{"redhen-wifi.txt, line 1: a password stands above the first name; write the name of each Wi-Fi above its password"}},
		{"redhen-wifi.txt", "name: a\ncolour: red", []string{"redhen-wifi.txt, line 2: this line is not understood; it begins with name, password, country or hidden, then a colon", "redhen-wifi.txt, line 1: Wi-Fi “a”: it has no password that can be read, so the box does not join it; write the word “password”, an equals sign and the password"}},
		{"redhen-wifi.txt", "a\npassword\nmore", []string{"redhen-wifi.txt, line 3: only the first two lines are read: name and password"}},
		{"redhen-wifi.txt", "name: a\ncountry: Germany", []string{"redhen-wifi.txt, line 2: country: a country is two letters, such as GB or DE"}},
		{"redhen-wifi.txt", strings.Repeat("#", bootconfig.MaxFileSize+1), []string{"redhen-wifi.txt: larger than 64 KiB, so it is not read"}},
		{"redhen-wifi.txt", "\x7fELF\x00\x00\x01", []string{"redhen-wifi.txt: this is not a plain text; save it again as “plain text”, not as a document"}},
		{"network-config", wifi + "\"caf\\xE9\": {password: short}", []string{"network-config, line 5: Wi-Fi “caf\uFFFD”: a Wi-Fi password has 8 to 63 characters"}},
		{"network-config", wifi + "work: {auth: {key-management: eap}}", []string{"network-config, line 5: Wi-Fi “work”: this network asks who somebody is as well as for a password; redhen cannot join such networks"}},
		{"user-data", "#!/bin/sh\nhostname foo\n", []string{"user-data, line 2: there is nothing here that redhen understands"}},
		{"redhen.toml", "version = 9\nhouse = 7\nbox = \"a\\tb\"\nticket = \"half a tick\"\nways = [3]\n[[wifi]]\nssid_hex = \"zz\"\n", []string{
			"redhen.toml, line 1: this file was made for a newer redhen; what is not understood is left out",
			"redhen.toml, line 4: ticket: the ticket is not complete; copy it again as a whole",
			"redhen.toml, line 5: ways: number 1 cannot be read",
			"redhen.toml, line 6: a Wi-Fi name in hex digits cannot be read",
			"redhen.toml, line 6: a Wi-Fi network without a name is left out",
		}},
		{"firstrun.sh", "imager_custom set_wlan a short GB", []string{"firstrun.sh, line 1: Wi-Fi “a”: a Wi-Fi password has 8 to 63 characters"}},
	} {
		var got []string
		_, problems := bootconfig.Parse(c.file, []byte(c.in))
		for _, p := range problems {
			got = append(got, DescribeSettingsProblem(i18n.English(), p))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%.60q: %s", c.in, diff)
		}
	}
}

// TestProblem_IsTranslated checks that a problem is described in the language of the page rather
// than in English.
func TestProblem_IsTranslated(t *testing.T) {
	german, err := i18n.Parse("de", "card.wrong.key = ein Passwort hat 8 bis 63 Zeichen\ncard.in-line = {file}, Zeile {line}: {problem}\ncard.stick = Auf einem Stick: {problem}\n")
	if err != nil {
		t.Fatal(err)
	}
	p := Problem{OnUSBStick: true, SettingsProblem: bootconfig.Problem{FileName: "redhen-wifi.txt", LineNumber: 2, Code: bootconfig.CodeInvalidWifiPassword}}
	if got, want := p.Translate(german), "Auf einem Stick: redhen-wifi.txt, Zeile 2: ein Passwort hat 8 bis 63 Zeichen"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestProblem_DescribesBootFaults checks the messages for faults that were found while the system
// booted.
func TestProblem_DescribesBootFaults(t *testing.T) {
	s := Open(Config{ImportedSettingsStore: bootconfig.FileStore(filepath.Join(t.TempDir(), "seed.toml")), BootFaults: []layout.BootFault{
		{Code: layout.FaultDiskErrors, DiskName: "Extreme 55AE"}, {Code: layout.FaultDataMigrationFailed, DiskName: "Extreme 55AE", Detail: "no such device"}, {Code: layout.FaultSettingsUnreadable, Detail: "bad superblock"},
	}})
	if diff := cmp.Diff([]string{
		"Something was wrong with the file system of the disk “Extreme 55AE”. What friends keep is not affected, and what is damaged here is fetched from them. The disk may be worn out: have a new one ready.",
		"What this box keeps was to move to the disk “Extreme 55AE”, but that does not work (no such device). Nothing is lost: all is on the card as before.",
		"The part of the card that holds settings cannot be read (bad superblock). Nothing is lost, but settings on the card and updates do not work. The box needs another card. Before that, see that a second house has a copy of every file, or download them. Do not write this card anew: that erases what the box keeps on it.",
	}, s.State().TranslateProblems(nil)); diff != "" {
		t.Error(diff)
	}
}
