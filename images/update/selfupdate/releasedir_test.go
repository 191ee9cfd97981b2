//go:build long

package selfupdate_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
	"redhen/images/update/selfupdate/updatetest"
)

// installUpdate verifies an update file, unpacks it, and schedules the new release to be started on
// trial (subject to rollback), as a box does.
func installUpdate(f selfupdate.ReleaseDir, file []byte) error {
	d, err := bundle.Open(bytes.NewReader(file), updatetest.NewStamp(0).TrustedKeys...)
	if err != nil {
		return err
	}
	if err := f.WriteRelease(d); err != nil {
		return err
	}
	return f.ScheduleTrial(d.Header)
}

// fileNames returns the names of all files in the release directory, separated by spaces.
func fileNames(f selfupdate.ReleaseDir) string {
	var all []string
	files, _ := os.ReadDir(f.Path)
	for _, file := range files {
		all = append(all, file.Name())
	}
	return strings.Join(all, " ")
}

// The test data covers all kinds of squashfs blocks: compressed, uncompressed, sparse, and a tail
// fragment.
func TestWriteRelease_ExtractsExecutableUnchanged(t *testing.T) {
	noise := make([]byte, 300_000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	want := updatetest.StampedExecutable(t, 2, slices.Concat(noise, make([]byte, 600_000), bytes.Repeat([]byte("hen"), 100_000)))
	f := selfupdate.NewReleaseDir(t.TempDir(), 1)
	if err := installUpdate(f, updatetest.BuildUpdate(t, 2, want)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(f.Path, "redhen-2+3")); err != nil || !bytes.Equal(got, want) || fileNames(f) != "redhen-2+3" {
		t.Errorf("%d of %d bytes, %v, in a folder with %q", len(got), len(want), err, fileNames(f))
	}
}

func TestWriteRelease_BadUpdateLeavesNoFiles(t *testing.T) {
	good := updatetest.BuildUpdate(t, 2, updatetest.StampedExecutable(t, 2, []byte("good")))
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"cut":             {good[:len(good)-40], bundle.ErrCorrupt},
		"without a stamp": {updatetest.BuildUpdate(t, 2, []byte("good")), selfupdate.ErrNoStamp},
		"another release": {updatetest.BuildUpdate(t, 2, updatetest.StampedExecutable(t, 3, []byte("good"))), bundle.ErrCorrupt},
	} {
		f := selfupdate.NewReleaseDir(t.TempDir(), 1)
		if err := installUpdate(f, c.file); !errors.Is(err, c.want) || fileNames(f) != "" {
			t.Errorf("%s: %v, want %v; it left %q", name, err, c.want, fileNames(f))
		}
	}
}

func TestReleaseDir_NoexecOrFullDisk(t *testing.T) {
	state := t.TempDir()
	f := selfupdate.NewReleaseDir(state, 1)
	if err := f.CheckTrialSupport(); err != nil {
		t.Errorf("an ordinary disk: %v", err)
	}
	if err := syscall.Mount("tmpfs", state, "tmpfs", syscall.MS_NOEXEC, "size=64k"); err != nil {
		t.Fatal("only root has a disk of its own:", err)
	}
	defer syscall.Unmount(state, syscall.MNT_DETACH)
	if err := f.CheckTrialSupport(); !errors.Is(err, selfupdate.ErrNoExec) {
		t.Errorf("noexec: %v", err)
	}
	large := updatetest.BuildUpdate(t, 2, updatetest.StampedExecutable(t, 2, bytes.Repeat([]byte("hen"), 50_000)))
	if err := installUpdate(f, large); !errors.Is(err, syscall.ENOSPC) || fileNames(f) != "" {
		t.Errorf("full: %v, and it left %q", err, fileNames(f))
	}
}
