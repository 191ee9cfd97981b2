//go:build night

package vmtest

import (
	"bytes"
	"encoding/json"
	"image/color"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/board/panel"
	"redhen/images/disk/card"
	"redhen/images/layout"
)

// TestBoot_GarbageSettingsFiles boots a fresh box whose settings files contain garbage in every
// supported format. The box reports that on its page. Nobody can claim the box (become its keeper)
// until redhen.toml is corrected, because that file may have reserved the box as a gift for a
// particular person. Garbage in the other files does not prevent a claim.
func TestBoot_GarbageSettingsFiles(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	disk := newFlashedCard(t)
	garbage := "house = \"Mill Lane\nthis is = = no settings \x00\xff\n"
	for _, name := range []string{layout.SettingsFile, "user-data", "network-config", "rpi-preseed.toml", "firstrun.sh"} {
		editBootPartition(t, disk, func(f *card.FATPartition) error { return f.WriteFile(name, []byte(garbage)) })
	}
	m := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: disk, Dir: t.TempDir(), DirectBoot: true})
	waitForPage(t, m, "/", "some settings on the SD card can’t be used")
	waitForPage(t, m, "/claim", "can’t find their box or be set up")
	m.CutPower()
	editBootPartition(t, disk, func(f *card.FATPartition) error {
		return f.WriteFile(layout.SettingsFile, []byte("house = \"Mill Lane\"\n"))
	})
	m = startMachine(t, m.Config)
	waitForPage(t, m, "/", "Hello")
	claimBox(t, m)
	putFile(t, m, "kept.txt", "kept by a box with a bad card")
}

// TestBoot_CorruptFAT boots a box whose FAT partition was corrupted after its kernel had been read.
// The box keeps its files and reports what does not work. A card whose kernel is unreadable is not
// tested, because it boots nothing that could report the problem.
func TestBoot_CorruptFAT(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c, m := startClaimedBox(t, Config{DirectBoot: true})
	putFile(t, m, "kept.txt", "kept before the FAT broke")
	m.CutPower()
	f, err := os.OpenFile(c.DiskImagePath, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(strings.Repeat("broken by a bad reader of cards\n", 1<<15)), layout.PartitionExtent(layout.BootPartitionNumber).Start); err != nil {
		t.Fatal(err)
	}
	m = startMachine(t, c)
	waitForPage(t, m, "/healthz", "ok")
	checkFile(t, m, "kept.txt", "kept before the FAT broke")
	waitForFault(t, m, "Its settings area can’t be read")
}

// TestBoot_WriteProtectedCard boots a box from a write-protected card. The box reports the problem
// once, on its screen too, and waits without rebooting. The card is left unchanged.
func TestBoot_WriteProtectedCard(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c := Config{Board: layout.AMD64, DiskImagePath: newFlashedCard(t), Dir: t.TempDir(), ReadOnlyDisk: true, ExtraQEMUArgs: []string{"-device", "VGA"}}
	m := startMachine(t, c)
	lockedMessage := regexp.MustCompile(`redhen init: (.* Nothing was erased. The card may be write-protected .*\.)`)
	waitUntil(t, m, "it says that the card is locked", func() bool { return lockedMessage.MatchString(m.ConsoleOutput()) })
	sentence := lockedMessage.FindStringSubmatch(m.ConsoleOutput())[1]
	waitUntil(t, m, "its screen says so", func() bool {
		return screenShows(t, m, panel.ScreenContent{Title: "This box cannot start", StatusText: sentence})
	})
	time.Sleep(20 * time.Second)
	if n := bootCount(m, layout.SlotA); n > 1 {
		t.Errorf("it started %d times", n)
	}
	m.CutPower()
	c.ReadOnlyDisk, c.DirectBoot, c.ExtraQEMUArgs = false, true, nil
	waitForPage(t, startMachine(t, c), "/", "Hello")
}

// screenShows reports whether the machine's screen shows exactly the given content.
func screenShows(t *testing.T, m *Machine, what panel.ScreenContent) bool {
	t.Helper()
	picture, err := m.Screenshot()
	if err != nil {
		t.Fatal(err)
	}
	got, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		return false // the screen was being redrawn
	}
	p, err := panel.NewPainter()
	if err != nil {
		t.Fatal(err)
	}
	size := got.Bounds()
	want, err := p.Draw(what, size.Dx(), size.Dy())
	if err != nil {
		t.Fatal(err)
	}
	for y := range size.Dy() {
		for x := range size.Dx() {
			if color.RGBAModel.Convert(got.At(x, y)) != want.At(x, y) {
				return false
			}
		}
	}
	return true
}

// TestFullDisk_RejectsWritesAndSurvivesPowerCut fills the data partition until writes are rejected
// with a readable message. After a power cut the box boots, still has all files, and reports that
// it is full.
func TestFullDisk_RejectsWritesAndSurvivesPowerCut(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	disk := filepath.Join(t.TempDir(), "card")
	if err := WriteCardImage(imagePath(t, layout.AMD64), disk, 720<<20); err != nil {
		t.Fatal(err)
	}
	c, m := startClaimedBox(t, Config{DiskImagePath: disk, DirectBoot: true})
	acked := 0
	for ; ; acked++ {
		code, answer := mustDAVRequest(t, m, http.MethodPut, testFileName(acked), largeFileContent(acked))
		if code/100 == 2 && acked < 100 {
			continue
		}
		if code != http.StatusInsufficientStorage || !strings.Contains(answer, "There isn’t enough space.") {
			t.Fatalf("file %d: %d %.300s", acked, code, answer)
		}
		break
	}
	t.Logf("full after %d files of 4 MiB", acked)
	waitForFault(t, m, "is full")
	m.CutPower()
	m = startMachine(t, c)
	waitForPage(t, m, "/healthz", "ok")
	for i := range acked {
		checkFile(t, m, testFileName(i), largeFileContent(i))
	}
	waitForFault(t, m, "is full")
}

// largeFileContent returns 4 MiB of content that is unique to test file i.
func largeFileContent(i int) string {
	return strings.Repeat(testFileName(i), 1+4<<20/len(testFileName(i)))
}

// TestBoot_WithoutNetwork boots a fresh box without a network cable and with a clock that is years
// behind. Once the cable is plugged in, the box works normally, which shows that no component gave
// up in the meantime.
func TestBoot_WithoutNetwork(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c := Config{Board: layout.AMD64, DiskImagePath: newFlashedCard(t), Dir: t.TempDir(), DirectBoot: true, ExtraQEMUArgs: []string{"-rtc", "base=1999-12-31T23:00:00"}}
	m := startMachine(t, c)
	if err := m.SetCableUnplugged(true); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, m, "the system is up", func() bool { return bootCount(m, layout.SlotA) == 1 })
	if output := m.ConsoleOutput(); !strings.Contains(output, "it shows the last known time, 2001-09-09") {
		t.Error("the clock does not go on from the time of the release")
	}
	time.Sleep(time.Minute)
	if err := m.SetCableUnplugged(false); err != nil {
		t.Fatal(err)
	}
	waitForPage(t, m, "/", "Hello")
	claimBox(t, m)
	putFile(t, m, "kept.txt", "kept without the time")
	m.CutPower()
	m = startMachine(t, c)
	if err := m.SetCableUnplugged(true); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, m, "the system is up", func() bool { return bootCount(m, layout.SlotA) == 1 })
	time.Sleep(30 * time.Second)
	if err := m.SetCableUnplugged(false); err != nil {
		t.Fatal(err)
	}
	waitForPage(t, m, "/healthz", "ok")
	checkFile(t, m, "kept.txt", "kept without the time")
	waitForFault(t, m, "The date on mill is wrong")
}

// waitForFault waits until the status of Anna's box lists a fault that contains wantText.
func waitForFault(t *testing.T, m *Machine, wantText string) {
	t.Helper()
	anna := newUser(t, m, "anna", testPassword)
	var text []byte
	for deadline := time.Now().Add(defaultTimeout); !strings.Contains(string(text), wantText); time.Sleep(2 * time.Second) {
		if time.Now().After(deadline) {
			t.Fatalf("the status does not say %q: %s", wantText, text)
		}
		var r struct{ Faults []struct{ What string } }
		anna.callAPI(http.MethodGet, "/v1/status", nil, &r)
		var err error
		if text, err = json.Marshal(r); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("the status says: %s", text)
}
