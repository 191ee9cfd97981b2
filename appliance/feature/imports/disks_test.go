package imports

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"redhen/board/disk"
	"redhen/board/usbwatch"
)

func TestImport_AllowsUSBStickMountedForSettingsScan(t *testing.T) {
	for mountPoint, want := range map[string]bool{usbwatch.MountDir: false, "/perm": true} {
		machine := fstest.MapFS{
			"proc/self/mountinfo": {Data: []byte("30 1 8:0 / " + mountPoint + " ro - vfat /dev/sda ro\n")},
			"sys/dev/block/8:0":   {Mode: fs.ModeSymlink, Data: []byte("../../block/sda")},
		}
		if got := isExcluded(machine, disk.Disk{Name: "sda"}); got != want {
			t.Errorf("mounted at %s: no guest is %v, want %v", mountPoint, got, want)
		}
	}
}
