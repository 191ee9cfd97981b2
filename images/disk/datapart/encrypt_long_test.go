//go:build long && linux

package datapart

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
)

func mustRun(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Earlier releases created file systems with and without checksums. Deleting a file puts a copy of
// the superblock into the journal, because the superblock heads the list of orphaned inodes.
func TestAllowEncryption_UpgradesFileSystemAfterPowerCut(t *testing.T) {
	for _, checksums := range []string{"metadata_csum", "^metadata_csum"} {
		t.Run(checksums, func(t *testing.T) {
			old := fscrypttest.Mount(t, 32<<20, "-O", "^encrypt,^orphan_file,"+checksums)
			mustRun(t, "sh", "-ec", `cd "$0"; echo a >deleted; rm deleted; echo hens >kept; sync kept .`, old.Dir)
			old.CutPower()
			image, dir := filepath.Join(t.TempDir(), "card"), t.TempDir()
			mustRun(t, "cp", old.Image, image)
			device := mustRun(t, "losetup", "--find", "--show", image)
			defer mustRun(t, "losetup", "--detach", device)

			if err := AllowEncryption(device, dir); err != nil {
				t.Fatal(err)
			}
			mustRun(t, "e2fsck", "-fn", device)
			mustRun(t, "mount", device, dir)
			defer mustRun(t, "umount", "--lazy", dir)
			if err := fscrypt.CheckSupport(fscrypt.Kernel{}, filepath.Join(dir, "probe")); err != nil {
				t.Error(err)
			}
			if b, err := os.ReadFile(filepath.Join(dir, "kept")); string(b) != "hens\n" {
				t.Errorf("the file has %q: %v", b, err)
			}
			if AllowEncryption(device, dir) == nil {
				t.Error("AllowEncryption accepts a mounted file system")
			}
		})
	}
}
