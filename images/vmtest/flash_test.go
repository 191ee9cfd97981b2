//go:build night

package vmtest

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/pair/qr"
)

// TestFlash_CardBootsWithSettings writes an SD card with "redhen flash" and boots from it. The
// configured names appear on the web page, the QR code on the screen leads to that page, and the
// secrets are erased from the card. The box cannot tell whether anybody sees its screen, so anyone
// on the home network can become its keeper without entering what the screen shows.
func TestFlash_CardBootsWithSettings(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	dir := t.TempDir()
	disk := filepath.Join(dir, "card.img")
	flash := exec.Command(filepath.Join(rootTreePath(t, layout.AMD64), "user/redhen"), "flash", "--image", imagePath(t, layout.AMD64),
		"--circle", "Hens", "--house", "Mill Lane", "--box", "mill", "--keeper", "anna", "--wifi", "hens", "--country", "GB", disk)
	flash.Stdin = strings.NewReader("cluck cluck\n")
	out, err := flash.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "The data was verified") || !strings.Contains(string(out), "reading back: 100 %") {
		t.Fatalf("flash: %v\n%s", err, out)
	}
	if s := readCardSettings(t, disk); s.HouseName != "Mill Lane" || len(s.WifiNetworks) != 1 || s.WifiNetworks[0].Passphrase != "cluck cluck" {
		t.Errorf("settings on the card: %+v", s)
	}
	if !bootPartitionContains(t, disk, "cluck cluck") {
		t.Error("the card has no Wi-Fi password to begin with")
	}
	if err := os.Truncate(disk, cardSize); err != nil {
		t.Fatal(err)
	}
	m := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: disk, Dir: dir, ExtraQEMUArgs: []string{"-device", "VGA"}})
	waitForPage(t, m, "/", "The SD card’s settings don’t include a password")
	waitForPage(t, m, "/claim", "Mill Lane")
	waitForAddressOnScreen(t, m)
	claimBox(t, m)
	m.CutPower()
	if bootPartitionContains(t, disk, "cluck cluck") {
		t.Error("the Wi-Fi's password is still on the card")
	}
}

// TestDisplay_MakesSetupCodeRequired boots a PC whose graphics chip reports a connected display.
func TestDisplay_MakesSetupCodeRequired(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	m := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: newFlashedCard(t), Dir: t.TempDir(), ExtraQEMUArgs: []string{"-device", "virtio-vga"}})
	waitForPage(t, m, "/", "Hello")
	page, _ := m.GetPage(t.Context(), "/claim")
	requireContains(t, "the page", page, "Setup code")
	waitForAddressOnScreen(t, m)
}

// waitForAddressOnScreen waits until the QR code on the screen leads to the box.
func waitForAddressOnScreen(t *testing.T, m *Machine) {
	t.Helper()
	waitUntil(t, m, "the code on its screen leads to it", func() bool {
		picture, err := m.Screenshot()
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := qr.Decode(bytes.NewReader(picture))
		return err == nil && decoded == "http://10.0.2.15/" // the address that QEMU's router assigns
	})
}

// bootPartitionContains reports whether text occurs anywhere in the raw bytes of the card's boot
// partition.
func bootPartitionContains(t *testing.T, disk, text string) bool {
	t.Helper()
	f, err := os.Open(disk)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	x := layout.PartitionExtent(layout.BootPartitionNumber)
	b, err := io.ReadAll(io.NewSectionReader(f, x.Start, x.Size))
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(b, []byte(text))
}

// readCardSettings parses the settings file on a card.
func readCardSettings(t *testing.T, disk string) bootconfig.Settings {
	t.Helper()
	f, err := os.Open(disk)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		t.Fatal(err)
	}
	b, err := fat.ReadFile(layout.SettingsFile)
	if err != nil {
		t.Fatal(err)
	}
	s, problems := bootconfig.ParseRedhenTOML(b)
	if len(problems) > 0 {
		t.Errorf("settings: %v", problems)
	}
	return s
}
