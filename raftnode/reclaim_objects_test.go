//go:build long

package raftnode_test

import (
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

func TestObjects_OverwrittenDataStaysWithinTheQuota(t *testing.T) {
	withBucket(t, 2, func(f bucketFixture) {
		const size, quota = 600_000, 3 << 20
		a, b := f.boxes[0], f.boxes[1]
		f.must(a.CommitCommand(f.ctx, circlestate.Command{SetBucket: &circlestate.SetBucket{Space: f.bucket}}))
		var settings circlestate.BoxSettings
		f.must(b.Node.ViewCircleState(func(v circlestate.View) error { settings = v.BoxSettings(b.BoxKey.BoxID()); return nil }))
		settings.AccountQuotas = map[ident.AccountID]int64{a.KeeperAccountID: quota}
		f.must(b.CommitCommand(f.ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}}))
		time.Sleep(time.Minute) // the new quota itself starts a collection
		for i := range byte(12) {
			f.must(f.put(a, "odb", randomBytes(i, size)))
			time.Sleep(20 * time.Second)
		}
		if _, bytes := b.ChunkStore.CachedUsage(); bytes > quota {
			f.Errorf("the friend's box stores %d bytes", bytes)
		}
		f.expect(b, raftnode.LocalRead, "odb", randomBytes(11, size))
	})
}
