//go:build long

package removable

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"redhen/board/boardtest"
	"redhen/board/disk"
)

func TestVolumesAreKnownByTheirFirstBytes(t *testing.T) {
	for _, c := range []struct {
		make     []string
		want     Format
		readable bool
	}{
		{[]string{"mkfs.vfat", "-n", "HOLIDAY"}, FAT, true},
		{[]string{"mkfs.vfat", "-F", "32", "-n", "HOLIDAY"}, FAT, true},
		{[]string{"mke2fs", "-t", "ext4", "-L", "HOLIDAY"}, Ext4, true},
		{[]string{"mkfs.exfat"}, ExFAT, false},
		{[]string{"true"}, Unknown, false},
	} {
		t.Run(c.make[0], func(t *testing.T) {
			if _, err := exec.LookPath(c.make[0]); err != nil {
				t.Fatal(err)
			}
			root := boardtest.Tree("pi4")
			boardtest.Set(root, "proc/filesystems", "\text4\n\tvfat\n")
			d := &Disks{Root: root, Dev: t.TempDir(), Dir: t.TempDir(), Own: func(d disk.Disk) bool { return d.Name != "sda" }}
			device := filepath.Join(d.Dev, "sda1")
			if err := errors.Join(os.WriteFile(device, nil, 0o600), os.Truncate(device, 40<<20), exec.Command(c.make[0], append(c.make[1:], device)...).Run()); err != nil {
				t.Fatal(err)
			}
			got := d.List()
			if len(got) != 1 || got[0].Format != c.want || got[0].Readable != c.readable || (got[0].Name == "HOLIDAY") != c.readable {
				t.Fatalf("got %+v", got)
			}
			d.Own = func(disk.Disk) bool { return true }
			if _, err := d.Open(got[0].ID); !errors.Is(err, fs.ErrNotExist) || d.List() != nil {
				t.Errorf("a disk of the box is a guest: %v", err)
			}
		})
	}
}
