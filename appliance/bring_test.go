package appliance

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"redhen/board/disk"
	"redhen/board/usbwatch"
)

func TestAStickStaysAGuestWhileItIsLookedAt(t *testing.T) {
	for where, want := range map[string]bool{usbwatch.Dir: false, "/perm": true} {
		a := &Appliance{cfg: Config{Machine: fstest.MapFS{
			"proc/self/mountinfo": {Data: []byte("30 1 8:0 / " + where + " ro - vfat /dev/sda ro\n")},
			"sys/dev/block/8:0":   {Mode: fs.ModeSymlink, Data: []byte("../../block/sda")},
		}}}
		if got := a.noGuest(disk.Disk{Name: "sda"}); got != want {
			t.Errorf("mounted at %s: no guest is %v, want %v", where, got, want)
		}
	}
}
