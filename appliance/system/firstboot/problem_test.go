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
	for name, want := range map[string][]string{
		"broken": {
			"network-config, line 2: the rest of the file can’t be read; is it indented with tabs, or is a quotation mark missing?",
			"rpi-preseed.toml, line 3: Wi-Fi “Fine”: Wi-Fi passwords must have 8 to 63 characters",
			"redhen.toml, line 3: this line can’t be read; is a quotation mark or an equals sign missing?",
			"redhen.toml, line 4: Wi-Fi “Attic”: the password can’t be read, so the box won’t connect; write “password”, an equals sign and the password",
			"redhen.toml, line 6: wifi.passwort für das: unknown setting, ignored",
			"redhen-wifi.txt, line 2: Wi-Fi passwords must have 8 to 63 characters",
			"redhen-notes.txt: unknown file name; use redhen.toml, redhen-wifi.txt or redhen-reset.txt",
		},
		"gift":                 nil,
		"imager-1-firstrun":    nil,
		"imager-2.0-cloudinit": nil,
		"imager-preseed":       nil,
		"notepad":              {"redhen.toml, line 3: time_zone: use a time zone such as Europe/Berlin", "redhen.toml, line 4: clour: unknown setting, ignored"},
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
		{"redhen-wifi.txt", "# only\n", []string{"redhen-wifi.txt: the file is empty; put the Wi-Fi name on the first line and the password on the second"}},
		{"redhen-wifi.txt", "password: password", []string{"redhen-wifi.txt: the Wi-Fi name is missing"}},
		{"redhen-wifi.txt", "password: password\nname: a\npassword: passwords\nname: b", []string{"redhen-wifi.txt, line 1: a password is listed before any Wi-Fi name; put each Wi-Fi name above its password"}},
		{"redhen-wifi.txt", "name: a\ncolour: red", []string{"redhen-wifi.txt, line 2: this line must start with name, password, country or hidden, followed by a colon", "redhen-wifi.txt, line 1: Wi-Fi “a”: the password can’t be read, so the box won’t connect; write “password”, an equals sign and the password"}},
		{"redhen-wifi.txt", "a\npassword\nmore", []string{"redhen-wifi.txt, line 3: only the first two lines (name and password) are read"}},
		{"redhen-wifi.txt", "name: a\ncountry: Germany", []string{"redhen-wifi.txt, line 2: country: use a two-letter country code, such as GB or DE"}},
		{"redhen-wifi.txt", strings.Repeat("#", bootconfig.MaxFileSize+1), []string{"redhen-wifi.txt: skipped because it’s larger than 64 KiB"}},
		{"redhen-wifi.txt", "\x7fELF\x00\x00\x01", []string{"redhen-wifi.txt: this isn’t a text file; save it again as plain text"}},
		{"network-config", wifi + "\"caf\\xE9\": {password: short}", []string{"network-config, line 5: Wi-Fi “caf\uFFFD”: Wi-Fi passwords must have 8 to 63 characters"}},
		{"network-config", wifi + "work: {auth: {key-management: eap}}", []string{"network-config, line 5: Wi-Fi “work”: this network needs a username as well as a password, which redhen doesn’t support"}},
		{"user-data", "#!/bin/sh\nhostname foo\n", []string{"user-data, line 2: no settings for redhen were found"}},
		{"redhen.toml", "version = 9\nhouse = 7\nbox = \"a\\tb\"\nticket = \"half a tick\"\nways = [3]\n[[wifi]]\nssid_hex = \"zz\"\n", []string{
			"redhen.toml, line 1: made for a newer version of redhen; unknown settings were skipped",
			"redhen.toml, line 4: ticket: the invitation is incomplete; copy all of it again",
			"redhen.toml, line 5: ways: entry 1 can’t be read",
			"redhen.toml, line 6: a hexadecimal Wi-Fi name is invalid",
			"redhen.toml, line 6: a Wi-Fi network with no name was skipped",
		}},
		{"firstrun.sh", "imager_custom set_wlan a short GB", []string{"firstrun.sh, line 1: Wi-Fi “a”: Wi-Fi passwords must have 8 to 63 characters"}},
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
		{Code: layout.FaultDiskFileSystemErrors, DiskName: "Extreme 55AE"}, {Code: layout.FaultDataMigrationFailed, DiskName: "Extreme 55AE", Detail: "no such device"}, {Code: layout.FaultSettingsUnreadable, Detail: "bad superblock"},
	}})
	if diff := cmp.Diff([]string{
		"Have a new disk ready, because “Extreme 55AE” had a file system error and may be worn out. Copies in other houses aren’t affected and will restore any damaged data.",
		"This box’s data couldn’t be moved to the disk “Extreme 55AE” (no such device). Nothing is lost. Everything is still where it was.",
		"Download your files or check that another house has them all, then replace the SD card. Its settings area can’t be read (bad superblock), so updates and settings saved on it won’t work. Nothing is lost. Don’t reinstall redhen on this SD card, as that erases its data.",
	}, s.State().TranslateProblems(nil)); diff != "" {
		t.Error(diff)
	}
}
