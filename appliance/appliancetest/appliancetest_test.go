//go:build !race || long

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

// randomBytes returns n bytes that follow from the seed.
func randomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// threeHouseEnv are three houses: oak has a public address, mill and hill are behind NATs.
type threeHouseEnv struct {
	*appliancetest.Env
	oak, mill, hill        *appliancetest.Box
	millRouter, hillRouter *p2ptest.Router
}

// withThreeHouses runs a test in simulated time with three houses that are a circle, and
// an account without a box, zoe.
func withThreeHouses(t *testing.T, fn func(t *testing.T, c threeHouseEnv)) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}})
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

// Three houses, two of them behind port-restricted NATs, become one circle by
// tickets alone, and grow to three voters without anybody's doing.
func TestCircle_FormsBehindNATs(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		for i, box := range c.Boxes() {
			path, body := fmt.Sprintf("/from %s.txt", box.Name), []byte("hello from "+box.Name)
			big := randomBytes(byte(i), 3<<20+5)
			for name, body := range map[string][]byte{path: body, path + ".jpg": big} {
				start := time.Now()
				if a := box.MustWrite("zoe", name, body); a.Copies < 2 || a.IsConflictCopy {
					t.Errorf("%s: kept in %d houses, beside %v", name, a.Copies, a.IsConflictCopy)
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
