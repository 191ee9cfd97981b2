package appliancetest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// randomBytes returns n pseudo-random bytes that depend only on the seed.
func randomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// threeHouseEnv is a circle of three houses. The box oak has a public address, and mill and hill
// are behind NATs.
type threeHouseEnv struct {
	*appliancetest.Env
	oak, mill, hill        *appliancetest.Box
	millRouter, hillRouter *p2ptest.Router
}

// withThreeHouses runs fn in simulated time with a circle of three houses. The user zoe has an
// account but no box.
func withThreeHouses(t *testing.T, fn func(t *testing.T, c threeHouseEnv)) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := newSimulation(t, appliancetest.Config{NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}})
		c := threeHouseEnv{Env: w, millRouter: w.Net.AddRouter(p2ptest.PortRestricted), hillRouter: w.Net.AddRouter(p2ptest.PortRestricted)}
		c.oak = w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		c.oak.CreateCircle("Henhouse", "ada")
		c.mill = w.StartBox("mill", "Mill Lane", c.millRouter.AddMachine())
		c.mill.Join(c.oak, "bert")
		c.hill = w.StartBox("hill", "Hill Top", c.hillRouter.AddMachine())
		c.hill.Join(c.mill, "carl")
		c.hill.AddAccount("zoe")
		t.Logf("paired after %v; three voters everywhere %v later", time.Since(start), w.WaitForReplication(3, 5*time.Minute))
		fn(t, c)
	})
}

// TestCircle_FormsBehindNATs checks that three houses, two of them behind port-restricted NATs,
// form a circle using only tickets. Every shard must then grow to three voters automatically.
func TestCircle_FormsBehindNATs(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		for i, box := range c.Boxes() {
			path, body := fmt.Sprintf("/from %s.txt", box.Name), []byte("hello from "+box.Name)
			big := randomBytes(byte(i), 3<<20+5)
			for name, body := range map[string][]byte{path: body, path + ".jpg": big} {
				start := time.Now()
				if a := box.MustWrite("zoe", name, body); a.DurableCopyCount < 2 || a.IsConflictCopy {
					t.Errorf("%s: kept in %d houses, beside %v", name, a.DurableCopyCount, a.IsConflictCopy)
				}
				t.Logf("%s: %d bytes kept after %v", box.Name, len(body), time.Since(start))
				for _, other := range c.Boxes() {
					other.WaitForFile("zoe", name, body, 10*time.Second)
				}
			}
		}
		c.WaitForReplication(3, time.Minute)
	})
}
