package panel

import (
	"io/fs"
	"strings"
)

// IsDisplayConnected reports whether a display is known to be connected to the screen that
// OpenFramebuffer opens. It reads /sys from a file system rooted at /.
//
// A framebuffer does not prove that there is a display. Without a display, the firmware of a
// Raspberry Pi creates a framebuffer for the analogue output, and the firmware of many PCs creates
// one that leads nowhere. Only the kernel's driver for the graphics chip knows what is plugged in.
// The system images have such drivers for Intel chips and virtual ones. The Raspberry Pi's driver
// is in the kernel too, but it is inactive unless config.txt enables it.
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
