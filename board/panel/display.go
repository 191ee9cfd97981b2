package panel

import (
	"io/fs"
	"strings"
)

// IsDisplayConnected reports whether a display is known to be connected to the screen that OpenFramebuffer
// opens. It reads /sys from a file system rooted at /.
//
// A framebuffer alone says nothing of a display: where none is connected, the firmware of a
// Raspberry Pi makes one for the analogue output, and that of many PCs makes one for
// nothing. Only the kernel's own driver of a graphics chip knows what is plugged in. The
// images have such drivers for Intel's chips and virtual ones; a Raspberry Pi's is in the
// kernel too, but asleep unless config.txt wakes it.
func IsDisplayConnected(root fs.FS) bool {
	connectors, err := fs.Glob(root, "sys/class/graphics/fb0/device/drm/card*/card*-*/status")
	if err != nil {
		return false
	}
	for _, name := range connectors {
		if b, err := fs.ReadFile(root, name); err == nil && strings.TrimSpace(string(b)) == "connected" {
			return true
		}
	}
	return false
}
