package raftnode_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// streamBytes returns the bytes that all boxes have sent over streams, which carry all content.
func streamBytes(c *raftnodetest.Circle) (n int64) {
	for _, from := range c.AllBoxes() {
		for _, to := range c.AllBoxes() {
			if from != to {
				n += c.Network.Traffic(from.BoxKey.BoxID(), to.BoxKey.BoxID()).StreamBytes
			}
		}
	}
	return n
}

// checkSendsLessThan checks the stream traffic that do causes.
func (f freeSpaceFixture) checkSendsLessThan(limit int64, what string, do func()) {
	f.Helper()
	before := streamBytes(f.circle)
	if do(); streamBytes(f.circle)-before >= limit {
		f.Errorf("%s: %d bytes were sent, want less than %d", what, streamBytes(f.circle)-before, limit)
	}
}

func (f freeSpaceFixture) fillFriends() {
	for _, b := range f.circle.RunningBoxes()[1:] {
		b.SetFreeSpace(0)
	}
}

// park writes a file at box a, and checks that the box alone acknowledges it without delay.
func (f freeSpaceFixture) park(name string, data []byte) {
	f.Helper()
	began := time.Now()
	if copies := mustPut(f.T, f.ctx, f.ownerBox, f.space, name, data); copies != 1 || time.Since(began) > time.Second {
		f.Errorf("%s: kept in %d houses after %v, want 1 at once", name, copies, time.Since(began))
	}
}

// done checks the result of a write, and returns the number of houses that have it.
func (f freeSpaceFixture) done(out catalog.Outcome, copies int, err error) int {
	f.Helper()
	if err != nil || out.Status != catalog.Done {
		f.Fatalf("write: %v, %v", out.Status, err)
	}
	return copies
}

// checkWaiting checks the number of writes that box a reports as waiting.
func (f freeSpaceFixture) checkWaiting(want int) {
	f.Helper()
	st, err := f.ownerBox.Node.Status(f.ctx)
	f.must(err)
	pending, inBacklog := 0, 0
	for _, sh := range st.Shards {
		pending += sh.PendingWriteCount
	}
	for _, r := range st.Backlogs {
		inBacklog += r.Entries[0].WriteCount
	}
	if pending != want || inBacklog != want {
		f.Errorf("%d writes are pending and %d in the backlog, want %d", pending, inBacklog, want)
	}
}

// checkRoot checks the names in the root directory at a box.
func (f freeSpaceFixture) checkRoot(box, want string) {
	f.Helper()
	entries, err := f.circle.Box(box).Node.Space(f.space).List(f.ctx, "", "", 100)
	f.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name)
	}
	if got := strings.Join(names, " "); got != want {
		f.Errorf("%s lists %q, want %q", box, got, want)
	}
}

func TestParkedWrites_WaitSilentlyUntilRoomAppears(t *testing.T) {
	for _, size := range []int{smallFileSize, 300_000} { // sent in batches, and one by one
		withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
			w.fillFriends()
			w.park("0", randomBytes(0, size))
			w.checkSendsLessThan(smallFileSize, "after the first refusal", func() {
				for i := 1; i < 5; i++ {
					w.park(fmt.Sprint(i), randomBytes(byte(i), size))
				}
				time.Sleep(time.Minute)
				w.ownerBox.Stop()
				w.must(w.ownerBox.Start())
				time.Sleep(time.Minute)
			})
			w.checkWaiting(5)
			w.circle.Box("b").SetFreeSpace(int64(size) * 5 / 2)
			w.checkSendsLessThan(int64(size)*3, "with room for two", func() { time.Sleep(40 * time.Second) })
			w.checkRoot("b", "0 1")
			w.circle.Box("b").SetFreeSpace(1 << 30)
			time.Sleep(40 * time.Second)
			w.checkWaiting(0)
			mustGet(w.T, w.ctx, w.circle.Box("b"), w.space, "4", randomBytes(4, size))
		})
	}
}

// TestParkedWrites_ProbeABoxThatCannotBeAsked covers a friend at format level 1.
func TestParkedWrites_ProbeABoxThatCannotBeAsked(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		w := freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, 2)}
		w.fillFriends()
		for i := range 5 {
			w.park(fmt.Sprint(i), randomBytes(byte(i), smallFileSize))
		}
		time.Sleep(2 * time.Minute)
		w.checkSendsLessThan(3*smallFileSize, "in the next two minutes", func() { time.Sleep(2 * time.Minute) })
		c.Box("b").SetFreeSpace(1 << 30)
		time.Sleep(5 * time.Minute)
		w.checkWaiting(0)
	})
}

func TestParkedWrites_LargeUploadLeavesRoomForOthers(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		mustPut(w.T, w.ctx, w.ownerBox, w.space, "known", randomBytes(1, chunk.MaxSize))
		w.circle.Box("b").SetFreeSpace(chunk.MaxSize * 3 / 2)
		data := append(bytes.Repeat(randomBytes(2, chunk.MaxSize), 15), randomBytes(3, chunk.MaxSize)...)
		w.checkSendsLessThan(smallFileSize, "a file that does not fit", func() {
			if copies, err := w.uploadAndWrite("large", data, int64(len(data))); copies != 1 || err != nil {
				w.Errorf("kept in %d houses, %v", copies, err)
			}
		})
		w.checkWriteFits(randomBytes(4, chunk.MaxSize), chunk.MaxSize)
		if copies := mustPut(w.T, w.ctx, w.ownerBox, w.space, "copy", randomBytes(1, chunk.MaxSize)); copies != 2 {
			w.Errorf("content that the full box has: kept in %d houses", copies)
		}
	})
}

func TestParkedWrites_FullThirdBoxGetsNoContent(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		c := w.circle.Box("c")
		c.SetFreeSpace(0)
		w.checkSendsLessThan(13*smallFileSize, "ten files for one box", func() {
			for i := range 10 {
				mustPut(w.T, w.ctx, w.ownerBox, w.space, fmt.Sprint(i), randomBytes(byte(i), smallFileSize))
				time.Sleep(time.Second)
			}
			c.Stop()
			w.must(c.Start())
			time.Sleep(20 * time.Second)
		})
		c.Stop()
		time.Sleep(10 * time.Second)
		w.circle.Box("b").SetFreeSpace(0)
		w.park("one is full and one is offline", randomBytes(11, smallFileSize))
	})
}

func TestParkedWrites_DeletionsOvertake(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		a := w.ownerBox
		w.done(a.Mkdir(w.ctx, w.space, "old"))
		mustPut(w.T, w.ctx, a, w.space, "old/file", randomBytes(1, smallFileSize))
		w.fillFriends()
		w.park("new.part", randomBytes(2, smallFileSize))
		w.done(a.Move(w.ctx, w.space, "new.part", "new"))
		if copies := w.done(a.Remove(w.ctx, w.space, "old")); copies != 2 {
			w.Errorf("the removal is in %d houses", copies)
		}
		w.emptyTrash()
		time.Sleep(10 * time.Second)
		w.checkWaiting(0)
		w.checkRoot("b", "new")
	})
}

// restoreContent restores the trash at a box item by item, and reports whether it had data. It
// deletes other files of the same size again, so that a later call finds them.
func restoreContent(ctx context.Context, b *raftnodetest.Box, space ident.ShardID, data []byte) bool {
	s := b.Node.Space(space)
	trash, _ := s.ListTrash(ctx, "", 1000)
	for _, item := range trash {
		if item.Entry.IsDir || item.Entry.Size != int64(len(data)) {
			continue
		}
		out, _, _ := s.Write(ctx, b.KeeperAccountID, catalog.Op{Kind: catalog.Restore, Node: item.Entry.Node, ToName: "restored"}, 0)
		e, _ := s.Stat(ctx, out.Name)
		if got, err := io.ReadAll(s.Open(ctx, e.Content)); err == nil && bytes.Equal(got, data) {
			return true
		}
		if _, _, err := b.Remove(ctx, space, out.Name); err != nil {
			return false
		}
	}
	return false
}

func TestParkedWrites_OfDeletedFiles(t *testing.T) {
	testtier.LongOnly(t)
	data := randomBytes(9, smallFileSize+1)
	remove := func(w freeSpaceFixture, name string) { w.done(w.ownerBox.Remove(w.ctx, w.space, name)) }
	for _, tc := range []struct {
		name, wantRoot string
		do             func(freeSpaceFixture)
	}{
		{"a new file", "dir old", func(w freeSpaceFixture) {
			w.park("new", data)
			remove(w, "new")
		}},
		{"its name is used again", "dir new old", func(w freeSpaceFixture) {
			w.park("new", data)
			remove(w, "new")
			time.Sleep(5 * time.Second)
			mustPut(w.T, w.ctx, w.ownerBox, w.space, "new", []byte("small"))
		}},
		{"a new version", "dir", func(w freeSpaceFixture) {
			w.park("old", data)
			remove(w, "old")
		}},
		{"saved through a temporary file", "dir", func(w freeSpaceFixture) {
			w.park("tmp", data)
			e, err := w.ownerBox.Stat(w.ctx, w.space, "tmp")
			w.must(err)
			w.done(w.ownerBox.Node.Space(w.space).Write(w.ctx, w.ownerBox.KeeperAccountID, catalog.Op{Kind: catalog.Move, Node: e.Node, Name: "tmp", ToName: "old", Overwrite: true}, 0))
			remove(w, "old")
		}},
		{"deep in a folder", "old", func(w freeSpaceFixture) {
			w.done(w.ownerBox.Mkdir(w.ctx, w.space, "dir/sub"))
			w.park("dir/sub/new", data)
			remove(w, "dir")
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
				w.done(w.ownerBox.Mkdir(w.ctx, w.space, "dir"))
				mustPut(w.T, w.ctx, w.ownerBox, w.space, "old", randomBytes(1, smallFileSize))
				w.fillFriends()
				tc.do(w)
				for range 2 {
					time.Sleep(15 * time.Second)
					w.checkWaiting(0)
					w.checkRoot("a", tc.wantRoot)
					w.checkRoot("b", tc.wantRoot)
					w.ownerBox.CutPower()
					w.must(w.ownerBox.Start())
				}
				w.circle.Box("b").SetFreeSpace(1 << 30)
				time.Sleep(40 * time.Second)
				w.checkRoot("b", tc.wantRoot)
				if !restoreContent(w.ctx, w.circle.Box("b"), w.space, data) {
					w.Error("the deleted content is not in the trash")
				}
			})
		})
	}
}

func TestParkedWrites_RestoredWaitAgainAndErasedAreDropped(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		restored, erased := randomBytes(1, smallFileSize), randomBytes(2, smallFileSize+1)
		w.fillFriends()
		for name, data := range map[string][]byte{"1": restored, "2": erased} {
			w.park(name, data)
			w.done(w.ownerBox.Remove(w.ctx, w.space, name))
		}
		time.Sleep(5 * time.Second)
		st, err := w.ownerBox.Node.Status(w.ctx)
		if w.must(err); st.Shards[1].PendingWriteCount != 0 || st.Shards[1].DeletedFileWriteCount == 0 {
			w.Errorf("the status does not count the writes of deleted files separately: %+v", st.Shards[1])
		}
		if !restoreContent(w.ctx, w.ownerBox, w.space, restored) {
			w.Error("the deleted content is not in the trash")
		}
		time.Sleep(5 * time.Second)
		w.checkWaiting(3)
		w.circle.Box("b").SetFreeSpace(smallFileSize)
		time.Sleep(40 * time.Second)
		w.emptyTrash()
		time.Sleep(5 * time.Second)
		w.circle.Box("b").SetFreeSpace(1 << 30)
		time.Sleep(40 * time.Second)
		w.checkWaiting(0)
		w.checkTrash("")
		w.checkChunkHolders(restored, "a b")
		if w.circle.Box("b").ChunkStore.Has(chunk.Sum(erased)) {
			w.Error("the erased content was sent")
		}
	})
}

func TestParkedWrites_MoveTheSpaceToABoxWithRoom(t *testing.T) {
	withKeeperReserve(t, "a b c d", 2, func(w freeSpaceFixture) {
		w.circle.Box("b").SetFreeSpace(smallFileSize)
		w.circle.Box("c").SetFreeSpace(smallFileSize)
		w.park("large", randomBytes(1, 2*smallFileSize))
		time.Sleep(2 * time.Minute)
		w.checkWaiting(0)
		w.checkChunkHolders(randomBytes(1, 2*smallFileSize), "a d")
	})
}

func TestParkedWrites_WaitForATrafficCap(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.must(w.circle.RaiseFormatLevel(w.ctx, circlestate.TrafficCapMinFormatLevel))
		setHold := func(hold circlestate.TrafficHold) {
			w.must(w.circle.Box("b").UpdateSettings(w.ctx, func(s *circlestate.BoxSettings) {
				s.TrafficCap = circlestate.TrafficCap{MonthlyBytes: 1, ResetDay: 1, Hold: hold}
			}))
			time.Sleep(5 * time.Second)
		}
		setHold(circlestate.HoldNewContent)
		w.park("new", randomBytes(1, smallFileSize))
		time.Sleep(5 * time.Second)
		w.checkBacklog("b", "traffic-cap 1 20000")
		setHold(circlestate.HoldNothing)
		w.checkRoot("b", "new")
	})
}
