package build

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"redhen/images/layout"
)

func TestEncodeInitramfs_AddsEachDirectoryOnce(t *testing.T) {
	b := EncodeInitramfs(map[string][]byte{"usr/sbin/x": []byte("abc"), "usr/y": nil})
	if len(b)%4 != 0 || bytes.Count(b, []byte("070701")) != 5 || !bytes.Contains(b, []byte("usr/sbin/x\x00\x00\x00\x00abc\x00070701")) {
		t.Errorf("%q", b)
	}
}

func TestKernelCmdlines_EnableMemoryCgroupOnPi(t *testing.T) {
	lines := kernelCmdlines(&Config{Board: layout.ARM64})
	for _, line := range []string{lines.PiSlotA, lines.PiSlotB, layout.CmdlineWithSlot(lines.PiSlotB, layout.SlotA)} {
		if !slices.Contains(strings.Fields(line), "cgroup_enable=memory") {
			t.Errorf("the command line is %q", line)
		}
	}
}
