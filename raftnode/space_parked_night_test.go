//go:build night

package raftnode_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// TestParkedWrites_IdleTrafficOfTenThousand measures all traffic of each minute, including the
// first minutes after a restart.
func TestParkedWrites_IdleTrafficOfTenThousand(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.ctx = w.Context() // the fixture's context ends after ten minutes
		w.fillFriends()
		data := make([]byte, manifest.MaxInlineSize+1)
		var ops []catalog.Op
		for i := range 10_000 {
			binary.BigEndian.PutUint64(data, uint64(i))
			op, err := w.ownerBox.PreparePutFile(w.ctx, w.space, fmt.Sprint(i), data)
			w.must(err)
			ops = append(ops, op)
		}
		for batch := range slices.Chunk(ops, 1000) { // concurrent writes share the work of the journal
			var writers sync.WaitGroup
			for _, op := range batch {
				writers.Go(func() {
					if _, _, err := w.ownerBox.Node.Space(w.space).Write(w.ctx, w.ownerBox.KeeperAccountID, op, 0); err != nil {
						w.Error(err)
					}
				})
			}
			writers.Wait()
		}
		total := func() int64 {
			n := streamBytes(w.circle)
			for _, from := range w.circle.AllBoxes() {
				for _, to := range w.circle.AllBoxes() {
					n += w.circle.Network.Traffic(from.BoxKey.BoxID(), to.BoxKey.BoxID()).FrameBytes
				}
			}
			return n
		}
		for _, phase := range []string{"after the uploads", "after a restart"} {
			var perMinute []int64
			for range 5 {
				before := total()
				time.Sleep(time.Minute)
				if perMinute = append(perMinute, total()-before); total()-before >= 1e6 {
					w.Errorf("%s: %d bytes in a minute", phase, total()-before)
				}
			}
			w.Logf("%s: %v bytes a minute", phase, perMinute)
			w.checkWaiting(10_000)
			w.ownerBox.Stop()
			w.must(w.ownerBox.Start())
		}
		w.circle.Box("b").SetFreeSpace(1 << 30)
		time.Sleep(3 * time.Minute)
		w.checkWaiting(0)
	})
}
