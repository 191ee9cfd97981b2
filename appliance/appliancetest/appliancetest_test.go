package appliancetest_test

import (
	"fmt"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
)

// TestCircle_FormsBehindNATs checks that three houses, two of them behind port-restricted NATs,
// form a circle using only tickets. Every shard must then grow to three voters automatically.
func TestCircle_FormsBehindNATs(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		for i, box := range c.Boxes() {
			path, body := fmt.Sprintf("/from %s.txt", box.Name), []byte("hello from "+box.Name)
			big := appliancetest.RandomBytes(byte(i), 3<<20+5)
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
