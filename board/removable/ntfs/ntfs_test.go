//go:build long

package ntfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// makeTestImage creates a disk image with the NTFS-3G tools. It returns the image's path and the
// files in it.
func makeTestImage(t testing.TB) (image string, files map[string][]byte) {
	if _, err := exec.LookPath("ntfscp"); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	image, sourceFile := filepath.Join(dir, "disk"), filepath.Join(dir, "file")
	err := errors.Join(os.WriteFile(image, make([]byte, 4<<20), 0o600), exec.Command("mkntfs", "-FQq", image).Run())
	files = map[string][]byte{"Grüße 🥚.jpg": make([]byte, 700_001), "empty": {}}
	for i := range 30 { // more than fit into the directory's own MFT record
		files[fmt.Sprintf("a photo with a long name %d.jpg", i)] = make([]byte, 1+i*300)
	}
	noise := rand.NewChaCha8([32]byte{})
	for name, b := range files {
		noise.Read(b)
		cp := exec.Command("ntfscp", image, sourceFile, name)
		cp.Env = []string{"LC_ALL=C.UTF-8"}
		err = errors.Join(err, os.WriteFile(sourceFile, b, 0o600), cp.Run())
	}
	if err != nil {
		t.Fatal(err)
	}
	return image, files
}

func readAllFiles(image string) (map[string][]byte, error) {
	v, err := Open(image)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	all := map[string][]byte{}
	entries, err := v.ReadDir(".")
	for _, e := range entries {
		f, fileErr := v.Open(e.Name())
		if fileErr == nil {
			all[e.Name()], fileErr = io.ReadAll(io.LimitReader(f, 1<<20))
		}
		err = errors.Join(err, fileErr)
	}
	return all, err
}

func TestVolume_ReadsFilesAndDetectsTruncation(t *testing.T) {
	image, want := makeTestImage(t)
	got, err := readAllFiles(image)
	if err != nil || len(got) != len(want) {
		t.Fatalf("%d files of %d: %v", len(got), len(want), err)
	}
	for name := range want {
		if !bytes.Equal(got[name], want[name]) {
			t.Errorf("%s has other bytes", name)
		}
	}
	imageBytes, _ := os.ReadFile(image)
	if err := os.Truncate(image, int64(bytes.Index(imageBytes, want["Grüße 🥚.jpg"][600_000:600_100]))); err != nil {
		t.Fatal(err)
	}
	if _, err := readAllFiles(image); err == nil {
		t.Error("what the disk does not give was read")
	}
}

// FuzzRecords corrupts the boot sector and the file records, and checks that reading terminates
// without a panic.
func FuzzRecords(f *testing.F) {
	image, _ := makeTestImage(f)
	imageBytes, _ := os.ReadFile(image)
	f.Add(uint32(13), []byte{0})
	f.Add(uint32(16384+5*1024+56), []byte{255, 255, 255, 255, 1})
	f.Fuzz(func(t *testing.T, at uint32, b []byte) {
		changed := bytes.Clone(imageBytes)
		copy(changed[at%(120<<10):], b)
		name := filepath.Join(t.TempDir(), "disk")
		if err := os.WriteFile(name, changed, 0o600); err != nil {
			t.Fatal(err)
		}
		readAllFiles(name)
	})
}
