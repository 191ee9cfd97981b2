package vfs_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"redhen/raftnode/storage/vfs"
)

func TestIsDiskFull(t *testing.T) {
	for err, want := range map[error]bool{
		nil: false, syscall.EIO: false, syscall.ENOSPC: true, syscall.EDQUOT: true,
		fmt.Errorf("write x: %w", &fs.PathError{Op: "write", Err: syscall.ENOSPC}): true,
	} {
		if got := vfs.IsDiskFull(err); got != want {
			t.Errorf("%v: %v, want %v", err, got, want)
		}
	}
}

// TestOS_CreatesOwnerOnlyFiles checks that other users of the machine cannot read the stored files
// and directories.
func TestOS_CreatesOwnerOnlyFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	var d vfs.OS
	for range 2 { // creating an existing directory is not an error
		if err := d.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	f, err := d.OpenFile(filepath.Join(dir, "f"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), d.SyncDir(dir), f.Close()); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]fs.FileMode{dir: 0o700, filepath.Join(dir, "f"): 0o600} {
		if fi, err := os.Stat(name); err != nil || fi.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", name, fi.Mode(), err)
		}
	}
	if err := d.MkdirAll(filepath.Join(dir, "f", "g")); err == nil {
		t.Error("a directory in a file")
	}
}
