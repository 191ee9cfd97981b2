package firstboot

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"redhen/provision/bootconfig"
)

// TestAddWifi_TakesPriorityAndPersists checks that a network that a user adds gets the highest
// priority, and that the Wi-Fi settings survive a restart.
func TestAddWifi_TakesPriorityAndPersists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, map[string]string{"redhen-wifi.txt": "name: Attic\npassword: correct horse\n"})
		s, stop := b.start()
		change := s.Changed()
		s.AddWifi(bootconfig.WifiNetwork{SSID: "Cellar"})
		select {
		case <-change:
		default:
			t.Error("nobody is told")
		}
		s.AddWifi(bootconfig.WifiNetwork{SSID: "Attic", Passphrase: "battery staple"})
		password := s.HotspotPassword()
		if len(password) < 8 || s.HotspotPassword() != password {
			t.Errorf("password %q", password)
		}
		s.SetCountry("GB")
		stop()
		s, stop = b.start()
		if got := s.ImportedSettings().WifiCountry; got != "GB" {
			t.Errorf("the box is in %q", got)
		}
		if got := s.ImportedSettings().WifiNetworks; len(got) != 2 || got[0] != (bootconfig.WifiNetwork{SSID: "Attic", Passphrase: "battery staple"}) || got[1].SSID != "Cellar" || s.HotspotPassword() != password {
			t.Errorf("kept %d networks, password %t", len(got), s.HotspotPassword() == password)
		}
		if !s.ForgetWifi("Attic") || s.ForgetWifi("Attic") {
			t.Error("a network is forgotten once")
		}
		if got := s.ImportedSettings().WifiNetworks; len(got) != 1 || got[0].SSID != "Cellar" {
			t.Errorf("left: %d", len(got))
		}
		stop()
	})
}

// TestImportUSBStick_ImportsOnlyWifi checks that a USB stick can change only the Wi-Fi settings,
// and that each problem on it is reported once.
func TestImportUSBStick_ImportsOnlyWifi(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, nil)
		b.circle.claimed = true
		s, stop := b.start()
		defer stop()
		dir := t.TempDir()
		put := func(name, text string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		put("redhen-reset.txt", "password: three brown hens\n")
		put("redhen.toml", "house = \"Elsewhere\"\n")
		if s.ImportUSBStick(bootconfig.DirVolume(dir)) {
			t.Error("taken, without a file about Wi-Fi")
		}
		put("redhen-wifi.txt", "name: Attic\npassword: short\n")
		for range 2 {
			s.ImportUSBStick(bootconfig.DirVolume(dir))
		}
		if got := s.State().TranslateProblems(nil); len(got) != 1 || !strings.Contains(got[0], "On a USB stick: redhen-wifi.txt, line 2") {
			t.Errorf("problems %q", got)
		}
		put("redhen-wifi.txt", "name: Attic\npassword: correct horse\n")
		if !s.ImportUSBStick(bootconfig.DirVolume(dir)) || len(s.ImportedSettings().WifiNetworks) != 1 || s.ImportedSettings().HouseName != "" || s.ImportedSettings().PasswordReset.Requested {
			t.Errorf("%d networks, house %q, reset %t", len(s.ImportedSettings().WifiNetworks), s.ImportedSettings().HouseName, s.ImportedSettings().PasswordReset.Requested)
		}
		if b, err := os.ReadFile(filepath.Join(dir, "redhen-wifi.txt")); err != nil || !strings.Contains(string(b), "correct horse") {
			t.Errorf("the stick was written to: %s, %v", b, err)
		}
	})
}
