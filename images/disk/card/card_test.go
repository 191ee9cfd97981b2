package card

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/testtier"
)

// testModTime is the timestamp of the files in tests.
var testModTime = time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC)

// newTestImage returns an image file with redhen's partition table and a FAT partition that holds
// the given files.
func newTestImage(t *testing.T, files map[string][]byte) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "image"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := f.Truncate(layout.ImageSize); err != nil {
		t.Fatal(err)
	}
	if err := layout.WritePartitionTable(f, layout.ARM64, layout.ImageSize); err != nil {
		t.Fatal(err)
	}
	if err := MakeFAT(f, layout.PartitionExtent(layout.BootPartitionNumber), files, testModTime); err != nil {
		t.Fatal(err)
	}
	return f
}

func mustOpenFAT(t *testing.T, f *os.File) *FATPartition {
	t.Helper()
	fat, err := OpenFAT(f)
	if err != nil {
		t.Fatal(err)
	}
	return fat
}

// sampleFiles returns files of all kinds for a FAT partition.
func sampleFiles() map[string][]byte {
	files := map[string][]byte{
		"redhen/a/vmlinuz":             bytes.Repeat([]byte("kernel"), 1<<20),
		"loader/entries/redhen-a.conf": []byte("title redhen\n"),
		"EFI/BOOT/BOOTX64.EFI":         []byte("boot loader"),
		"bootcode.bin":                 []byte("boot code"),
		"empty.txt":                    {},
		"a name of 13c":                []byte("a long name that fills its entry"),
		"größe.txt":                    []byte("letters"),
	}
	for i := range 60 { // more than one cluster of entries, with colliding 8.3 names
		files[fmt.Sprintf("redhen/a/overlays/some-longer-overlay-name-%02d.dtbo", i)] = fmt.Appendf(nil, "overlay %d", i)
	}
	return files
}

func TestMakeFAT_FilesReadBack(t *testing.T) {
	f := newTestImage(t, sampleFiles())
	fat := mustOpenFAT(t, f)
	for name, b := range sampleFiles() {
		if got, err := fat.ReadFile(name); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%s: %d bytes, %v; want %d", name, len(got), err, len(b))
		}
	}
	checkFAT(t, f)
}

func TestFileNode_GeneratesShortNames(t *testing.T) {
	d := &fileNode{}
	for _, c := range []struct{ name, want string }{
		{"bootcode.bin", "BOOTCODEBIN"}, {"start4.elf", "START4  ELF"}, {"vmlinuz", "VMLINUZ    "},
		{"bcm2710-rpi-3-b.dtb", "BCM271~1DTB"}, {"bcm2710-rpi-3-b-plus.dtb", "BCM271~2DTB"}, {"größe.txt", "GRE~1   TXT"},
	} {
		if err := d.addFile(c.name, []byte("x")); err != nil {
			t.Fatal(err)
		}
		if got := string(d.children[len(d.children)-1].shortName[:]); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestMakeFAT_RejectsInvalidTrees(t *testing.T) {
	for _, files := range []map[string][]byte{
		{"": nil}, {"/etc/passwd": nil}, {"../x": nil}, {"a//b": nil},
		{"A": []byte("1"), "a": []byte("2")}, {"a": []byte("1"), "a/b": []byte("2")},
		{"large": make([]byte, MaxFATFileSize+1)},
		{"1": make([]byte, MaxFATFileSize), "2": make([]byte, MaxFATFileSize)}, // more than the partition holds
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "fat"))
		if err != nil {
			t.Fatal(err)
		}
		if err := MakeFAT(f, layout.PartitionExtent(layout.BootPartitionNumber), files, testModTime); err == nil {
			t.Errorf("%d files of a bad tree were put on a FAT", len(files))
		}
		f.Close()
	}
}

// checkFAT checks the FAT partition with the standard tool, fsck.fat.
func checkFAT(t *testing.T, f *os.File) {
	t.Helper()
	if !testtier.Long {
		return // only long tests may depend on external programs
	}
	fsck := testtier.RequireTool(t, "fsck.fat")
	x := layout.PartitionExtent(layout.BootPartitionNumber)
	part := filepath.Join(t.TempDir(), "fat")
	w, err := os.Create(part)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := io.Copy(w, io.NewSectionReader(f, x.Start, x.Size)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(fsck, "-n", part).CombinedOutput(); err != nil {
		t.Errorf("fsck.fat: %v\n%s", err, out)
	}
}

func TestWriteFile_ReplacesContent(t *testing.T) {
	f := newTestImage(t, sampleFiles())
	fat := mustOpenFAT(t, f)
	for _, text := range []string{"a longer text than the next one", "short"} {
		if err := fat.WriteFile("redhen.toml", []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got, err := fat.ReadFile("redhen.toml"); err != nil || string(got) != text {
			t.Errorf("got %q, %v; want %q", got, err, text)
		}
	}
	checkFAT(t, f)
}

// Settings of every length are read back unchanged, even if they overwrite longer settings.
func TestWriteSettingsFile_HandlesEveryLength(t *testing.T) {
	f := newTestImage(t, map[string][]byte{layout.SettingsFile: bytes.Repeat([]byte("old settings\n"), 1000)})
	text := bytes.Repeat([]byte("house = \"Hill Farm\"\n"), 205)
	step := 1
	if !testtier.Night {
		step = 61
	}
	for n := 1; n <= 4096; n += step {
		if err := writeSettingsFile(f, text[:n]); err != nil {
			t.Fatalf("settings of %d bytes: %v", n, err)
		}
	}
	checkFAT(t, f)
}

func TestReadFile_ReportsMissingFile(t *testing.T) {
	fat := mustOpenFAT(t, newTestImage(t, nil))
	for _, name := range []string{"nothing.txt", "no/folder/nothing.txt"} {
		if _, err := fat.ReadFile(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v, want fs.ErrNotExist", name, err)
		}
	}
}

func TestWriteFile_RejectsInvalidNames(t *testing.T) {
	fat := mustOpenFAT(t, newTestImage(t, nil))
	for _, name := range []string{"", ".", "/etc/passwd", "../x", "a//b"} {
		if err := fat.WriteFile(name, []byte("x")); !errors.Is(err, fs.ErrInvalid) {
			t.Errorf("%q: %v, want fs.ErrInvalid", name, err)
		}
	}
}

func TestMakeFAT_IsReproducible(t *testing.T) {
	testtier.LongOnly(t)
	var sums [2][32]byte
	for i := range sums {
		x := layout.PartitionExtent(layout.BootPartitionNumber)
		h := sha256.New()
		if _, err := io.Copy(h, io.NewSectionReader(newTestImage(t, sampleFiles()), x.Start, x.Size)); err != nil {
			t.Fatal(err)
		}
		copy(sums[i][:], h.Sum(nil))
	}
	if sums[0] != sums[1] {
		t.Error("two FATs with the same files differ")
	}
}

func TestBootConfig_RoundTrips(t *testing.T) {
	f := newTestImage(t, sampleFiles())
	want := bootconfig.Settings{HouseName: "Mill Lane", BoxName: "mill", KeeperLogin: "anna", WifiNetworks: []bootconfig.WifiNetwork{{SSID: "hens", Passphrase: "cluck cluck"}}}
	if err := WriteSettings(f, want); err != nil {
		t.Fatal(err)
	}
	b, err := mustOpenFAT(t, f).ReadFile(layout.SettingsFile)
	if err != nil {
		t.Fatal(err)
	}
	if got, problems := bootconfig.ParseRedhenTOML(b); !got.Equal(want) || len(problems) > 0 {
		t.Errorf("got %+v with %v, want %+v", got, problems, want)
	}
	checkFAT(t, f)
}

func TestBootConfig_WrittenOnlyToRedhenCards(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "holiday"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(layout.ImageSize); err != nil {
		t.Fatal(err)
	}
	if err := WriteSettings(f, bootconfig.Settings{HouseName: "Mill Lane"}); !errors.Is(err, layout.ErrNotRedhenCard) {
		t.Errorf("somebody's card: %v, want ErrNotOurs", err)
	}
}

// patternImage returns an image whose content varies with the offset.
func patternImage(size int) *bytes.Reader {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i>>16) ^ byte(i*7)
	}
	return bytes.NewReader(b)
}

func TestWriteImage_WritesFileAndReportsProgress(t *testing.T) {
	target, err := os.Create(filepath.Join(t.TempDir(), "card"))
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	if _, err := target.Write(bytes.Repeat([]byte("old"), 9<<20)); err != nil {
		t.Fatal(err)
	}
	const size = 2*ioBlockSize + 12345
	img := patternImage(size)
	last := map[WriteStage]int64{}
	err = WriteImage(t.Context(), target, img, size, func(s WriteStage, done, all int64) {
		if done <= last[s] || all != size {
			t.Errorf("%s: %d of %d after %d", s, done, all, last[s])
		}
		last[s] = done
	})
	if err != nil {
		t.Fatal(err)
	}
	if last[StageWriting] != size || last[StageVerifying] != size {
		t.Errorf("told %v, want %d of both", last, size)
	}
	got, err := os.ReadFile(target.Name())
	if err != nil {
		t.Fatal(err)
	}
	want, _ := io.ReadAll(img)
	if !bytes.Equal(got, want) {
		t.Error("the file is not the image")
	}
}

func TestWriteImage_StopsOnCancel(t *testing.T) {
	target, err := os.Create(filepath.Join(t.TempDir(), "card"))
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	ctx, cancel := context.WithCancel(t.Context())
	const size = 4 * ioBlockSize
	err = WriteImage(ctx, target, patternImage(size), size, func(WriteStage, int64, int64) { cancel() })
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	head := make([]byte, ioBlockSize)
	if _, err := target.ReadAt(head, 0); err != nil || !bytes.Equal(head, make([]byte, ioBlockSize)) {
		t.Error("a card that was written in part starts")
	}
}

func TestWriteImage_RejectsTruncatedImage(t *testing.T) {
	target, err := os.Create(filepath.Join(t.TempDir(), "card"))
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	if err := WriteImage(t.Context(), target, patternImage(ioBlockSize), 2*ioBlockSize, nil); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v, want io.ErrUnexpectedEOF", err)
	}
}

// changingImage is an image that returns different bytes on every read.
type changingImage struct{ reads int }

func (c *changingImage) ReadAt(b []byte, _ int64) (int, error) {
	c.reads++
	for i := range b {
		b[i] = byte(c.reads)
	}
	return len(b), nil
}

func TestWriteImage_DetectsReadBackMismatch(t *testing.T) {
	target, err := os.Create(filepath.Join(t.TempDir(), "card"))
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	if err := WriteImage(t.Context(), target, &changingImage{}, ioBlockSize, nil); !errors.Is(err, ErrReadBackMismatch) {
		t.Errorf("got %v, want ErrDiffers", err)
	}
}
