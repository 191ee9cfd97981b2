package boot

import (
	"testing"

	"redhen/board/boardtest"
)

// A running box counts a voltage drop, and still reports it after a restart with a good supply.
func TestHardware_RemembersVoltageDrop(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"pi3", "pi4"} { // the fixture pi3 has a weak power supply
		b := startBox(t, dir, func(cfg *Config) { cfg.MachineFS = boardtest.NewFS(name) })
		b.doRequest(t, "GET", "/healthz", "", nil) // waits until the services run
		b.stop(t)
		if got := b.readHardware().VoltageDrops; !got.IsWatched || got.Total != 1 {
			t.Errorf("%s: got %+v, want one drop", name, got)
		}
	}
}
