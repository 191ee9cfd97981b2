//go:build long

package appliancetest_test

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
)

// TestHeartbeat_PacketLossCausesNoElection checks that 1% packet loss causes no election, either in
// a shard that is being written to or in an idle one.
func TestHeartbeat_PacketLossCausesNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHighLatencyCircle(t, 0.01)
		oak := w.Boxes()[0]
		terms := func() map[ident.ShardID]uint64 {
			terms := map[ident.ShardID]uint64{}
			for _, sh := range oak.NodeStatus().Shards {
				terms[sh.Shard] = sh.Term
			}
			return terms
		}
		for i := range 4 { // lets leadership move to the writer first
			oak.MustWrite("ada", fmt.Sprint("first ", i), []byte("hen"))
		}
		time.Sleep(5 * time.Second)
		before := terms()
		for i := range 90 {
			oak.MustWrite("ada", fmt.Sprint("file ", i), []byte("hen"))
			time.Sleep(10 * time.Second)
		}
		if got := terms(); !maps.Equal(got, before) {
			t.Errorf("terms %v, were %v", got, before)
		}
	})
}
