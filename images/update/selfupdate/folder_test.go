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

// install does with an update file what a box does.
func install(f selfupdate.Folder, file []byte) error {
	d, err := bundle.Open(bytes.NewReader(file), updatetest.Stamp(0).Keys...)
	if err != nil {
		return err
	}
	if err := f.Fill(d); err != nil {
		return err
	}
	return f.Try(d.Header)
}

// names is all that a folder holds.
func names(f selfupdate.Folder) string {
	var all []string
	files, _ := os.ReadDir(f.Dir)
	for _, file := range files {
		all = append(all, file.Name())
	}
	return strings.Join(all, " ")
}

// A squashfs has blocks that are compressed, that are not, that are left out, and a tail.
func TestTheProgramComesOutAsItWentIn(t *testing.T) {
	noise := make([]byte, 300_000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	want := updatetest.Stamped(t, 2, slices.Concat(noise, make([]byte, 600_000), bytes.Repeat([]byte("hen"), 100_000)))
	f := selfupdate.FolderOf(t.TempDir(), 1)
	if err := install(f, updatetest.Update(t, 2, want)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(f.Dir, "redhen-2+3")); err != nil || !bytes.Equal(got, want) || names(f) != "redhen-2+3" {
		t.Errorf("%d of %d bytes, %v, in a folder with %q", len(got), len(want), err, names(f))
	}
}

func TestWhatIsNotWholeLeavesNothing(t *testing.T) {
	good := updatetest.Update(t, 2, updatetest.Stamped(t, 2, []byte("good")))
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"cut":             {good[:len(good)-40], bundle.ErrDamaged},
		"without a stamp": {updatetest.Update(t, 2, []byte("good")), selfupdate.ErrNoStamp},
		"another release": {updatetest.Update(t, 2, updatetest.Stamped(t, 3, []byte("good"))), bundle.ErrDamaged},
	} {
		f := selfupdate.FolderOf(t.TempDir(), 1)
		if err := install(f, c.file); !errors.Is(err, c.want) || names(f) != "" {
			t.Errorf("%s: %v, want %v; it left %q", name, err, c.want, names(f))
		}
	}
}

func TestDisksThatTakeNoProgram(t *testing.T) {
	state := t.TempDir()
	f := selfupdate.FolderOf(state, 1)
	if err := f.CanTry(); err != nil {
		t.Errorf("an ordinary disk: %v", err)
	}
	if err := syscall.Mount("tmpfs", state, "tmpfs", syscall.MS_NOEXEC, "size=64k"); err != nil {
		t.Fatal("only root has a disk of its own:", err)
	}
	defer syscall.Unmount(state, syscall.MNT_DETACH)
	if err := f.CanTry(); !errors.Is(err, selfupdate.ErrNoExec) {
		t.Errorf("noexec: %v", err)
	}
	large := updatetest.Update(t, 2, updatetest.Stamped(t, 2, bytes.Repeat([]byte("hen"), 50_000)))
	if err := install(f, large); !errors.Is(err, syscall.ENOSPC) || names(f) != "" {
		t.Errorf("full: %v, and it left %q", err, names(f))
	}
}
