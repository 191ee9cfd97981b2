//go:build night

package vmtest

import (
	"testing"

	"redhen/images/layout"
)

// TestCommands_RunDrillFromOutside has the keeper of a flashed box run a fire drill from another
// computer. The circle has one other house, because the machine can dial only one box.
func TestCommands_RunDrillFromOutside(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	anna := startHostCircleOf(t, 1)
	settings, code := anna.createGift("Oak Wood", "clara")
	disk := newFlashedCard(t)
	writeGiftSettings(t, disk, settings)
	m := startMachine(t, Config{Board: layout.AMD64, DiskImagePath: disk, Dir: t.TempDir(), DirectBoot: true, HostPeerAddr: anna.p2pAddr})
	clara := newUser(t, m, "clara", "seven warm eggs")
	clara.claimGift("Oak Wood", code)
	clara.checkDrillCommand("Mill Lane")
}
