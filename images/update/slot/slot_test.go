package slot

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/images/layout"
)

// newFAT is a folder as a new card's FAT.
func newFAT(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{layout.EntriesDir, layout.A.Dir(), layout.B.Dir()} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	name, entry := Entry(layout.A, "0.1", 1, "root=a")
	put(t, filepath.Join(dir, layout.EntriesDir, name), string(entry))
	put(t, filepath.Join(dir, layout.EntriesDir, "debian.conf"), "title Debian\nversion 99\n")
	put(t, filepath.Join(dir, layout.ConfigTxt), string(PiConfig(layout.A))+"dtoverlay=hat\n")
	return dir
}

func put(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func get(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// names lists the entries.
func names(t *testing.T, dir string) (all []string) {
	t.Helper()
	list, err := os.ReadDir(filepath.Join(dir, layout.EntriesDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range list {
		all = append(all, e.Name())
	}
	return all
}

func trial(t *testing.T, l Loader) bool {
	t.Helper()
	on, err := l.OnTrial()
	if err != nil {
		t.Fatal(err)
	}
	return on
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestUEFITriesAndConfirms(t *testing.T) {
	dir := newFAT(t)
	a := NewUEFI(dir, layout.A)
	if trial(t, a) {
		t.Error("a new card is on trial")
	}
	must(t, a.Try("0.2", "root=b quiet"))
	if got, want := names(t, dir), []string{"debian.conf", "redhen-1-a.conf", "redhen-2-b+3.conf"}; !slices.Equal(got, want) {
		t.Fatalf("entries %q, want %q", got, want)
	}
	want := "title redhen 0.2\nsort-key redhen\nversion 2\noptions root=b quiet\nlinux /redhen/b/vmlinuz\n"
	if got := get(t, dir, layout.EntriesDir, "redhen-2-b+3.conf"); got != want {
		t.Errorf("entry %q, want %q", got, want)
	}
	if trial(t, a) {
		t.Error("the slot that works is on trial")
	}

	// The loader counts, in capitals as the case may be.
	must(t, os.Rename(filepath.Join(dir, layout.EntriesDir, "redhen-2-b+3.conf"), filepath.Join(dir, layout.EntriesDir, "REDHEN-2-B+2-1.CONF")))
	b := NewUEFI(dir, layout.B)
	if !trial(t, b) {
		t.Error("the new slot is not on trial")
	}
	must(t, b.Confirm())
	if trial(t, b) {
		t.Error("a confirmed slot is on trial")
	}
	must(t, b.Confirm()) // again
	must(t, b.Try("0.3", "root=a"))
	if got, want := names(t, dir), []string{"debian.conf", "redhen-2-b.conf", "redhen-3-a+3.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
	if got := get(t, dir, layout.EntriesDir, "redhen-3-a+3.conf"); !strings.Contains(got, "\nversion 3\n") {
		t.Errorf("it is not before the older one: %q", got)
	}
}

func TestUEFIClearsTheOtherSlotOnly(t *testing.T) {
	dir := newFAT(t)
	put(t, filepath.Join(dir, layout.EntriesDir, "redhen-b+0-3.conf"), "version 8\n") // it failed
	a := NewUEFI(dir, layout.A)
	must(t, a.Clear())
	must(t, a.Clear())
	if got, want := names(t, dir), []string{"debian.conf", "redhen-1-a.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
}

func TestUEFIGivesUpOnlyWhatIsOnTrial(t *testing.T) {
	dir := newFAT(t)
	must(t, NewUEFI(dir, layout.A).giveUp())
	put(t, filepath.Join(dir, layout.EntriesDir, "redhen-b+2-1.conf"), "version 2\nlinux /redhen/b/vmlinuz\n")
	must(t, NewUEFI(dir, layout.A).giveUp())
	if got, want := names(t, dir), []string{"debian.conf", "redhen-1-a.conf", "redhen-b+2-1.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
	must(t, NewUEFI(dir, layout.B).giveUp())
	if got, want := names(t, dir), []string{"debian.conf", "redhen-1-a.conf", "redhen-b+0-3.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
}

func TestUEFIWithoutItsFATSaysSo(t *testing.T) {
	u := NewUEFI(t.TempDir(), layout.A)
	if _, err := u.OnTrial(); err == nil {
		t.Error("OnTrial: no error")
	}
	for name, do := range map[string]func() error{"Clear": u.Clear, "Confirm": u.Confirm, "Try": func() error { return u.Try("x", "y") }} {
		if err := do(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestPiTriesAndConfirms(t *testing.T) {
	dir := newFAT(t)
	a := NewPi(dir, layout.A)
	if trial(t, a) {
		t.Error("a new card is on trial")
	}
	must(t, a.Clear())
	before := get(t, dir, layout.ConfigTxt)
	must(t, a.Try("0.2", "root=b"))
	if got := get(t, dir, layout.ConfigTxt); got != before {
		t.Errorf("config.txt was changed: %q", got)
	}
	want := strings.Replace(before, "os_prefix=redhen/a/", "os_prefix=redhen/b/", 1)
	if got := get(t, dir, layout.TrybootTxt); got != want || got == before {
		t.Errorf("tryboot.txt %q, want %q", got, want)
	}
	if got := get(t, dir, layout.B.Dir(), layout.CmdlineTxt); got != "root=b\n" {
		t.Errorf("command line %q", got)
	}

	b := NewPi(dir, layout.B)
	if !trial(t, b) {
		t.Error("the new slot is not on trial")
	}
	if err := b.Clear(); err == nil {
		t.Error("the only slot that is known to work was cleared")
	}
	must(t, a.Try("0.2", "root=b")) // Clear took the file away
	must(t, b.Confirm())
	if got := get(t, dir, layout.ConfigTxt); got != want {
		t.Errorf("config.txt %q, want %q", got, want)
	}
	if _, err := os.Stat(filepath.Join(dir, layout.TrybootTxt)); err == nil {
		t.Error("tryboot.txt is still there")
	}
	if trial(t, b) {
		t.Error("a confirmed slot is on trial")
	}
	must(t, b.Confirm())
}

func TestPiConfigWithoutSlotIsNotGuessed(t *testing.T) {
	dir := newFAT(t)
	put(t, filepath.Join(dir, layout.ConfigTxt), "kernel=somebody-elses\n")
	if err := NewPi(dir, layout.A).Try("0.2", "root=b"); err == nil {
		t.Error("a card that is not as ours was changed")
	}
}

func TestLineOfAnEntryIsWhatWasAsked(t *testing.T) {
	line := layout.Cmdline(layout.AMD64, layout.B, "ttyS0")
	_, b := Entry(layout.B, "1", 5, line)
	if !strings.Contains(string(b), "\noptions "+line+"\n") || generationOf(b) != 5 {
		t.Errorf("got %q", b)
	}
	if generationOf([]byte("version many\n")) != 0 || generationOf(nil) != 0 {
		t.Error("a broken entry has a generation")
	}
}

func TestOtherComputersHaveNoSlots(t *testing.T) {
	if _, err := Open(); err == nil {
		t.Skip("this is a redhen box")
	} else if !strings.Contains(err.Error(), ErrNoSlots.Error()) {
		t.Errorf("got %v, want ErrNoSlots", err)
	}
}

// Rule: what a cut left beside a file on a FAT may share its place, and is never written to.
func TestReplaceLeavesWhatACutLeft(t *testing.T) {
	dir := t.TempDir()
	put(t, filepath.Join(dir, "config.txt"), "old")
	must(t, os.Link(filepath.Join(dir, "config.txt"), filepath.Join(dir, "config.txt.0")))
	must(t, fat(dir).replace("config.txt", []byte("new")))
	if got, left := get(t, dir, "config.txt"), get(t, dir, "config.txt.0"); got != "new" || left != "old" {
		t.Errorf("got %q, and %q was left", got, left)
	}
}

// Rule: a Raspberry Pi 4 whose own firmware starts no slot on trial is seen, and no other board.
func TestFirmwareThatCannotTry(t *testing.T) {
	built := func(at time.Time) []byte { return binary.BigEndian.AppendUint32(nil, uint32(at.Unix())) }
	recent, old := built(time.Date(2021, 4, 29, 16, 11, 25, 0, time.UTC)), built(time.Date(2020, 9, 3, 12, 11, 43, 0, time.UTC))
	for _, c := range []struct {
		name, compatible string
		built            []byte
		can              bool
	}{
		{"Pi 4", "raspberrypi,4-model-b\x00brcm,bcm2711\x00", recent, true},
		{"Pi 4 of 2020", "raspberrypi,4-model-b\x00brcm,bcm2711\x00", old, false},
		{"Pi 400 that does not say", "raspberrypi,400\x00brcm,bcm2711\x00", nil, false},
		{"Pi 4 that says half", "raspberrypi,4-model-b\x00brcm,bcm2711\x00", recent[:3], false},
		{"Pi 3", "raspberrypi,3-model-b\x00brcm,bcm2837\x00", nil, true},
		{"Pi 5", "raspberrypi,5-model-b\x00brcm,bcm2712\x00", recent, true},
	} {
		p := NewPi(t.TempDir(), layout.A)
		tree := fstest.MapFS{"compatible": {Data: []byte(c.compatible)}}
		if c.built != nil {
			tree["chosen/bootloader/build-timestamp"] = &fstest.MapFile{Data: c.built}
		}
		p.tree = tree
		if err := p.CanTry(); (err == nil) != c.can || !c.can && !errors.Is(err, ErrFirmware) {
			t.Errorf("%s: %v, want %t", c.name, err, c.can)
		}
	}
}

// Rule: the watchdog comes to cards that lack it, above what people added, and stays off where they said so.
func TestPiWatchdogComesAlong(t *testing.T) {
	for config, want := range map[string]string{
		"os_prefix=redhen/a/\n[pi4]\nx=1\n":                  "os_prefix=redhen/b/\ndtparam=watchdog=on\nkernel_watchdog_timeout=300\n[pi4]\nx=1\n",
		"os_prefix=redhen/a/\nkernel_watchdog_timeout=0\n":   "os_prefix=redhen/b/\ndtparam=watchdog=on\nkernel_watchdog_timeout=0\n",
		"dtparam=watchdog=off\r\nos_prefix=redhen/a/\r\ny=2": "dtparam=watchdog=off\r\nos_prefix=redhen/b/\nkernel_watchdog_timeout=300\ny=2",
	} {
		dir := t.TempDir()
		put(t, filepath.Join(dir, layout.ConfigTxt), config)
		if got, err := NewPi(dir, layout.A).config(layout.B); err != nil || string(got) != want {
			t.Errorf("%q became %q, %v; want %q", config, got, err, want)
		}
	}
}

// Rule: what a person had start by hand, and does well, starts from then on.
func TestUEFIConfirmsWhatAPersonChose(t *testing.T) {
	dir := newFAT(t)
	failed, newer := newEntry(layout.B, "0.2", 2, "root=b"), newEntry(layout.A, "0.3", 5, "root=a")
	failed.count = "+0-3"
	put(t, filepath.Join(dir, failed.path()), string(failed.content))
	put(t, filepath.Join(dir, newer.path()), string(newer.content))
	must(t, NewUEFI(dir, layout.B).Confirm())
	if got, want := names(t, dir), []string{"debian.conf", "redhen-1-a.conf", "redhen-5-a.conf", "redhen-6-b.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
	if got := get(t, dir, layout.EntriesDir, "redhen-6-b.conf"); !strings.Contains(got, "\nversion 6\n") {
		t.Errorf("entry %q", got)
	}
}
