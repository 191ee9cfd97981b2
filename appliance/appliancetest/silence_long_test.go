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

// Rule: a line that loses one packet of a hundred causes no election, neither where people write nor where all sleeps.
func TestALineThatLosesPacketsCausesNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := farHouses(t, 0.01)
		oak := w.Boxes()[0]
		terms := func() map[ident.ShardID]uint64 {
			terms := map[ident.ShardID]uint64{}
			for _, sh := range oak.Status().Shards {
				terms[sh.Shard] = sh.Term
			}
			return terms
		}
		for i := range 4 { // leadership follows the writer
			oak.Write("ada", fmt.Sprint("first ", i), []byte("hen"))
		}
		time.Sleep(5 * time.Second)
		before := terms()
		for i := range 90 {
			oak.Write("ada", fmt.Sprint("file ", i), []byte("hen"))
			time.Sleep(10 * time.Second)
		}
		if got := terms(); !maps.Equal(got, before) {
			t.Errorf("terms %v, were %v", got, before)
		}
	})
}
