package raftnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// testProtectionPeriod stands in for the 14 days.
const testProtectionPeriod = 90 * time.Second

func withProtectionFixture(t *testing.T, boxes []string, level uint64, fn func(freeSpaceFixture)) {
	withCircleConfig(t, raftnodetest.Config{ProtectionPeriod: testProtectionPeriod}, boxes, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, len(boxes))
		f := freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, len(boxes))}
		f.must(c.RaiseFormatLevel(ctx, level))
		fn(f)
	})
}

func TestReclaim_SparesProtectedContentWhateverTheClockShows(t *testing.T) {
	withProtectionFixture(t, []string{"a"}, 4, func(f freeSpaceFixture) {
		f.writeAndDelete("deleted", randomBytes(1, smallFileSize))
		mustPut(f.T, f.ctx, f.ownerBox, f.space, "edited", randomBytes(2, smallFileSize))
		mustPut(f.T, f.ctx, f.ownerBox, f.space, "edited", randomBytes(3, smallFileSize))
		f.fillAllDisks()
		f.ownerBox.SetClockOffset(20 * 24 * 3600)
		mustPut(f.T, f.ctx, f.ownerBox, f.space, "dated", []byte("written with the wrong clock"))
		if _, err := f.uploadAndWrite("new", randomBytes(4, smallFileSize), smallFileSize); !errors.Is(err, chunk.ErrDiskFull) {
			f.Errorf("while everything is protected: %v", err)
		}
		f.checkTrash("deleted")

		time.Sleep(testProtectionPeriod)
		f.checkWriteFits(randomBytes(4, 2*smallFileSize), 2*smallFileSize)
		f.checkTrash("")
		f.checkChunkHolders(randomBytes(2, smallFileSize), "")
		mustGet(f.T, f.ctx, f.ownerBox, f.space, "edited", randomBytes(3, smallFileSize))
	})
}

// A box of format level 3 offers the whole trash when its disk is full.
func TestReclaim_IgnoresOlderBoxThatOffersProtectedFiles(t *testing.T) {
	withProtectionFixture(t, []string{"a", "b"}, 3, func(f freeSpaceFixture) {
		older := f.circle.Box("b")
		older.Stop()
		older.ProtectionPeriod = time.Nanosecond
		f.must(older.Start())
		f.waitForCompleteReplicas()
		time.Sleep(10 * time.Second)
		f.writeAndDelete("deleted", randomBytes(1, smallFileSize))
		older.SetFreeSpace(0)
		if copies, err := f.uploadAndWrite("new", randomBytes(2, smallFileSize), smallFileSize); err != nil || copies != 1 {
			f.Errorf("kept in %d houses, %v", copies, err)
		}
		f.checkTrash("deleted")
		time.Sleep(2 * testProtectionPeriod) // a parked write asks for room at growing intervals
		waitUntil(f.T, f.ctx, "the purge after the protection has ended", func() bool { return len(f.listTrash()) == 0 })
	})
}

func TestQueryRetained_WorksWithoutReplica(t *testing.T) {
	withSpaceFixture(t, "a b", 1, func(f spaceFixture) {
		f.must(f.circle.RaiseFormatLevel(f.ctx, 4))
		f.put("a", "/f", "old")
		f.put("a", "/f", "current")
		page, err := f.spaceAt("b").QueryRetained(f.ctx, catalog.RetainedQuery{Kind: catalog.RetainedVersions})
		f.must(err)
		if got := f.circle.Box("a").Node.RetainedBytesByOwner()[f.circle.Box("a").KeeperAccountID]; got != 3 || len(page.Refs) != 1 {
			f.Fatalf("%d bytes in %d versions", got, len(page.Refs))
		}
		f.writeOp("b", catalog.Op{Kind: catalog.Purge, PurgeRefs: page.Refs})
		if page, err = f.spaceAt("b").QueryRetained(f.ctx, catalog.RetainedQuery{Kind: catalog.RetainedTotals}); err != nil || page.Usage.TotalBytes() != 0 {
			f.Errorf("after the purge: %+v, %v", page.Usage, err)
		}
	})
}
