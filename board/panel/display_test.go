package panel

import (
	"testing"
	"testing/fstest"

	"redhen/board/boardtest"
)

// A display counts only if the kernel reports it as connected.
func TestIsDisplayConnected(t *testing.T) {
	const (
		intel = "sys/devices/pci0000:00/0000:00:02.0/drm/card0/card0-HDMI-A-1/status"
		other = "sys/devices/pci0000:00/0000:01:00.0/drm/card1/card1-DP-1/status"
		pi    = "sys/devices/platform/soc/soc:fb/drm/card0/card0-HDMI-A-1/status"
	)
	for _, name := range boardtest.BoardNames() {
		tree := boardtest.NewFS(name)
		if IsDisplayConnected(tree) {
			t.Errorf("%s: a display is seen where none is known", name)
		}
	}
	for _, c := range []struct {
		board, connector, status string
		want                     bool
	}{
		{"pc", intel, "connected\n", true},
		{"pc", intel, "disconnected\n", false},
		{"pc", intel, "unknown\n", false},
		{"pc", other, "connected\n", false}, // a display on a second graphics chip does not count: the framebuffer belongs to the first
		{"pi3", pi, "connected\n", true},    // the Pi's graphics driver is enabled
	} {
		tree := boardtest.NewFS(c.board)
		boardtest.SetFile(tree, c.connector, c.status)
		if got := IsDisplayConnected(tree); got != c.want {
			t.Errorf("%s, %s %q: %t", c.board, c.connector, c.status, got)
		}
	}
	if IsDisplayConnected(fstest.MapFS{}) {
		t.Error("a display is seen on a machine without a screen")
	}
}
