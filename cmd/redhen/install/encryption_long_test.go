//go:build long && linux

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/board/disk/fscrypt/fscrypttest"
)

func TestInstall_PrintsCommandThatAllowsEncryption(t *testing.T) {
	m, volume := newFakeMachine(t, false), fscrypttest.Mount(t, 32<<20, "-O", "^encrypt")
	m.writeFile("/var/lib/other", "")
	if err := os.Symlink(volume.Dir, filepath.Join(m.InstallRootDir, StateDir)); err != nil {
		t.Fatal(err)
	}
	install := func() string {
		m.out.Reset()
		if err := Install(t.Context(), m.Config); err != nil {
			t.Fatal(err)
		}
		return m.out.String()
	}
	device, err := exec.Command("findmnt", "-no", "SOURCE", "--mountpoint", volume.Dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	command := "tune2fs -O encrypt " + string(device)
	if out := install(); !strings.Contains(out, command) {
		t.Fatalf("the output lacks %q:\n%s", command, out)
	}
	// A kernel without CONFIG_BLK_DEV_WRITE_MOUNTED does not let tune2fs write to a mounted device.
	const script = `umount "$0"; tune2fs -O encrypt "$1"; mount -o loop "$1" "$0"`
	if out, err := exec.Command("sh", "-ec", script, volume.Dir, volume.Image).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	if out := install(); strings.Contains(out, "encrypt") {
		t.Errorf("the hint is still printed after tune2fs:\n%s", out)
	}
	if entries, _ := os.ReadDir(volume.Dir); len(entries) != 1 {
		t.Errorf("the state directory has %v, want only lost+found", entries)
	}
}
