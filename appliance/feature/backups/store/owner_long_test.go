//go:build long && linux

package store

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"redhen/provision/testtier/testkit"
)

func TestDir_ActsAsItsOwner(t *testing.T) {
	owner, parent := &Owner{UID: 991, GID: 992}, t.TempDir()
	testkit.Must(t, os.Chmod(filepath.Dir(parent), 0o755))
	testkit.Must(t, os.Chmod(parent, 0o755))
	dir := filepath.Join(parent, "backups")
	_, err := Open(Config{Dir: dir, Owner: owner})
	wantError(t, err, fs.ErrPermission) // the parent belongs to root

	testkit.Must(t, os.Chown(parent, owner.UID, owner.GID))
	f := newFixture(t, Config{Dir: dir, Owner: owner})
	f.backUp(span{0, 300})
	f.reopen()
	f.backUp(span{200, 400})
	files := 0
	testkit.Must(t, filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if st := info.Sys().(*syscall.Stat_t); st.Uid != 991 || st.Gid != 992 {
			t.Fatalf("%s belongs to %d:%d", name, st.Uid, st.Gid)
		}
		files++
		return err
	}))
	if files < 400 {
		t.Errorf("the store has only %d files", files)
	}
	_, err = OpenReadOnlyAs(dir, &Owner{UID: 993, GID: 993})
	wantError(t, err, fs.ErrPermission)
}
