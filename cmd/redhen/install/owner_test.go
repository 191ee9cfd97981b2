package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/provision/testtier/testkit"
)

func TestRestrictToOwner_ClosesTheDirectoryAndRefusesLinksInIt(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state") // the directory itself may be a link
	testkit.Must(t, os.Symlink(t.TempDir(), dir))
	testkit.Must(t, os.Chmod(dir, 0o777))
	testkit.Must(t, os.Mkdir(filepath.Join(dir, "update"), 0o700))
	testkit.Must(t, restrictToOwner(dir))
	if mode := testkit.Value(os.Stat(dir)).Mode().Perm(); mode != 0o700 {
		t.Errorf("the directory has the mode %o", mode)
	}
	link := filepath.Join(dir, "update", "link")
	testkit.Must(t, os.Symlink(t.TempDir(), link))
	if err := restrictToOwner(dir); err == nil || !strings.Contains(err.Error(), link) {
		t.Errorf("got %v, want an error that names the link", err)
	}
}
