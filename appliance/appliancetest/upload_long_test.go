//go:build long

package appliancetest_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/ident"
)

// termsByShard returns the term of every shard that a box holds.
func termsByShard(b *appliancetest.Box) map[ident.ShardID]uint64 {
	list := map[ident.ShardID]uint64{}
	for _, sh := range b.NodeStatus().Shards {
		list[sh.Shard] = sh.Term
	}
	return list
}

// A hundred megabytes from a house with an uplink of 1 Mbit/s. The person is answered
// 10 s after the last byte that it is kept here and on its way; it drains by itself,
// in little more than the line needs for one house; and all the while heartbeats keep
// their time: no shard changes its leader and no house falls silent.
func TestUpload_ReplicatesOverSlowUplink(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		c.hillRouter.LimitBandwidth(1e6, 20e6, 64<<10)
		time.Sleep(10 * time.Second)
		before := termsByShard(c.oak)
		log := c.oak.Log.LinesFromNow()
		body := randomBytes(7, 100_000_000)
		start := time.Now()
		s := startUpload(c.hill, "/film.mp4", body, 10e6)
		s.wait(t, 2*time.Minute)
		took := s.finishedAt.Sub(start)
		if s.err != nil || s.result.Copies != 1 || took < 19*time.Second || took > 23*time.Second {
			t.Errorf("after %v: %+v, %v; want kept in one house after 10 + 10 s", took, s.result, s.err)
		}
		c.hill.MustHaveFile("zoe", "/film.mp4", body)
		smallWriteStart := time.Now()
		a := c.hill.MustWrite("zoe", "/note.txt", []byte("while it drains"))
		t.Logf("answered after %v; a note while it drains: kept in %d after %v", took, a.Copies, time.Since(smallWriteStart))
		drained := c.WaitForReplication(3, 25*time.Minute) // the line alone needs 14
		t.Logf("in three houses %v after the answer", drained)
		c.oak.MustHaveFile("zoe", "/film.mp4", body)
		c.mill.MustHaveFile("zoe", "/film.mp4", body)
		for shard, term := range termsByShard(c.oak) {
			if before[shard] != term {
				t.Errorf("shard %s went from term %d to %d", shard, before[shard], term)
			}
		}
		if silent := log("fell silent"); len(silent) > 0 {
			t.Errorf("heartbeats did not keep their time: %q", silent)
		}
	})
}
