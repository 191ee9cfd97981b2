package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// smallFileSize is the size in bytes of a test file that is stored as one chunk.
const smallFileSize = 20_000

// shortProtection lets a full disk purge a file as soon as [freeSpaceFixture.writeAndDelete] returns.
var shortProtection = raftnodetest.Config{ProtectionPeriod: 500 * time.Millisecond}

// freeSpaceFixture is a circle for tests of full disks and quotas. It has one space, which belongs
// to the keeper of box a. [withFreeSpaceFixture] creates it at format level 2 with a replica at
// every box.
type freeSpaceFixture struct {
	*testing.T
	ctx      context.Context
	circle   *raftnodetest.Circle
	ownerBox *raftnodetest.Box
	space    ident.ShardID
}

func withFreeSpaceFixture(t *testing.T, boxes string, fn func(w freeSpaceFixture)) {
	withCircleConfig(t, shortProtection, strings.Fields(boxes), func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, len(c.AllBoxes()))
		w := freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, len(c.AllBoxes()))}
		waitUntilAllVote(t, ctx, c.AllBoxes(), w.space) // while a is the only outgoing voter, the others are no majority
		w.must(c.RaiseFormatLevel(ctx, 2))
		fn(w)
	})
}

func (f freeSpaceFixture) must(err error) { f.Helper(); testkit.Must(f, err) }

// writeAndDelete writes the given versions of a file and then moves the file to the trash.
func (f freeSpaceFixture) writeAndDelete(name string, versions ...[]byte) {
	f.Helper()
	for _, data := range versions {
		mustPut(f.T, f.ctx, f.ownerBox, f.space, name, data)
	}
	_, _, err := f.ownerBox.Remove(f.ctx, f.space, name)
	f.must(err)
	time.Sleep(time.Second)
}

func (f freeSpaceFixture) fillAllDisks() {
	for _, b := range f.circle.RunningBoxes() {
		b.SetFreeSpace(0)
	}
}

// uploadAndWrite writes a file at box a as that box's keeper, announcing size as its length. It
// returns the number of houses in which the write is durable.
func (f freeSpaceFixture) uploadAndWrite(name string, data []byte, size int64) (copies int, err error) {
	s := f.ownerBox.Node.Space(f.space)
	c, err := s.UploadAsAuthor(f.ctx, f.ownerBox.KeeperAccountID, bytes.NewReader(data), size)
	if err == nil {
		_, copies, err = s.Write(f.ctx, f.ownerBox.KeeperAccountID, catalog.Op{Kind: catalog.Put, Name: name, Content: &c}, 0)
	}
	return copies, err
}

func (f freeSpaceFixture) checkWriteFits(data []byte, size int64) {
	f.Helper()
	if copies, err := f.uploadAndWrite("new", data, size); err != nil || copies < min(2, len(f.circle.AllBoxes())) {
		f.Fatalf("kept in %d houses, %v", copies, err)
	}
	mustGet(f.T, f.ctx, f.ownerBox, f.space, "new", data)
}

func (f freeSpaceFixture) listTrash() []catalog.TrashEntry {
	rows, err := f.ownerBox.Node.Space(f.space).ListTrash(f.ctx, "", 100)
	f.must(err)
	return rows
}

// checkTrash checks the names in the trash. The parameter want lists them oldest first, separated
// by spaces.
func (f freeSpaceFixture) checkTrash(want string) {
	f.Helper()
	var names []string
	for _, r := range slices.Backward(f.listTrash()) {
		names = append(names, r.Entry.Name)
	}
	if got := strings.Join(names, " "); got != want {
		f.Errorf("removed files: %q, want %q", got, want)
	}
}

func (f freeSpaceFixture) emptyTrash() {
	op := catalog.Op{Kind: catalog.Purge}
	for _, r := range f.listTrash() {
		op.PurgeRefs = append(op.PurgeRefs, r.Ref())
	}
	if len(op.PurgeRefs) > 0 {
		_, _, err := f.ownerBox.Node.Space(f.space).Write(f.ctx, f.ownerBox.KeeperAccountID, op, 0)
		f.must(err)
	}
	time.Sleep(2 * time.Second)
}

// checkChunkHolders checks which running boxes store data as a chunk. The parameter want lists
// their names, separated by spaces.
func (f freeSpaceFixture) checkChunkHolders(data []byte, want string) {
	f.Helper()
	var names []string
	for _, b := range f.circle.RunningBoxes() {
		if b.ChunkStore.SizeOf(chunk.Sum(data)) > 0 {
			names = append(names, b.Name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		f.Errorf("the chunk is at %q, want %q", got, want)
	}
}

func (f freeSpaceFixture) waitForCompleteReplicas() {
	f.Helper()
	ctx, end := context.WithTimeout(f.ctx, time.Minute)
	defer end()
	for _, b := range f.circle.RunningBoxes() {
		waitUntil(f.T, ctx, b.Name+" owes nothing", func() bool { return isCompleteVoter(f.T, ctx, f.circle, f.space, b) })
	}
}

func TestReclaim_PurgesOldestTrashThatFreesSpace(t *testing.T) {
	for _, boxes := range []string{"a", "a b c"} {
		withFreeSpaceFixture(t, boxes, func(w freeSpaceFixture) {
			other, err := w.ownerBox.CreateSpace(w.ctx, "other")
			w.must(err)
			waitForVoterCount(w.T, w.ctx, w.circle, other, len(w.circle.AllBoxes()))
			mustPut(w.T, w.ctx, w.ownerBox, other, "same", randomBytes(1, smallFileSize))
			w.writeAndDelete("shared", randomBytes(1, smallFileSize))
			w.writeAndDelete("note", []byte("small"))
			w.writeAndDelete("twin1", randomBytes(2, smallFileSize))
			w.writeAndDelete("versions", randomBytes(3, smallFileSize), randomBytes(4, smallFileSize))
			w.writeAndDelete("twin2", randomBytes(2, smallFileSize))
			w.writeAndDelete("young", randomBytes(5, smallFileSize))
			w.fillAllDisks()
			for _, b := range w.circle.AllBoxes() {
				b.CutPower()
				w.must(b.Start())
			}
			w.waitForCompleteReplicas()
			if _, err := w.uploadAndWrite("huge", randomBytes(6, 5*smallFileSize), 5*smallFileSize); !errors.Is(err, chunk.ErrDiskFull) {
				w.Errorf("what cannot fit: %v", err)
			}
			if _, err := w.ownerBox.Node.Space(w.space).UploadAsAuthor(w.ctx, "00000000000000ee", bytes.NewReader(randomBytes(6, smallFileSize)), smallFileSize); !errors.Is(err, chunk.ErrDiskFull) {
				w.Errorf("of somebody else: %v", err)
			}
			w.checkTrash("shared note twin1 versions twin2 young")
			w.checkWriteFits(randomBytes(7, 3*smallFileSize), 3*smallFileSize)
			w.checkTrash("shared note young")
			time.Sleep(2 * time.Second)
			w.waitForCompleteReplicas()
			w.checkChunkHolders(randomBytes(3, smallFileSize), "")
			w.checkChunkHolders(randomBytes(1, smallFileSize), boxes)
			w.must(w.ownerBox.Node.ViewCircleState(func(v circlestate.View) error {
				if r, _ := v.Events(1)[0].AsFileEvent(); r.OwnerID != w.ownerBox.KeeperAccountID || strings.Join(r.FileNames, " ") != "twin1 versions twin2" {
					w.Errorf("the diary: %+v", r)
				}
				return nil
			}))
		})
	}
}

func TestReclaim_PurgesFolderFileByFile(t *testing.T) {
	for _, boxes := range []string{"a", "a b c"} {
		withFreeSpaceFixture(t, boxes, func(w freeSpaceFixture) {
			_, _, err := w.ownerBox.Node.Space(w.space).Write(w.ctx, w.ownerBox.KeeperAccountID, catalog.Op{Kind: catalog.Mkdir, Name: "films"}, 0)
			w.must(err)
			for i := range 5 {
				mustPut(w.T, w.ctx, w.ownerBox, w.space, "films/"+strconv.Itoa(i), randomBytes(byte(i), smallFileSize))
			}
			w.writeAndDelete("films")
			w.writeAndDelete("young", randomBytes(5, smallFileSize))
			w.fillAllDisks()
			w.checkWriteFits(randomBytes(6, 2*smallFileSize), 2*smallFileSize)
			w.checkTrash("films young")
			time.Sleep(2 * time.Second)
			w.waitForCompleteReplicas()
			w.checkChunkHolders(randomBytes(2, smallFileSize), boxes)
			w.must(w.ownerBox.Node.ViewCircleState(func(v circlestate.View) error {
				if r, _ := v.Events(1)[0].AsFileEvent(); !slices.Equal(r.FileNames, []string{"films/0", "films/1"}) {
					w.Errorf("the diary: %+v", r)
				}
				return nil
			}))
			_, err = w.uploadAndWrite("more", randomBytes(7, 3*smallFileSize), 3*smallFileSize)
			w.must(err)
			w.checkTrash("young")
		})
	}
}

func TestReclaim_ForUploadOfUnknownLength(t *testing.T) {
	withFreeSpaceFixture(t, "a", func(w freeSpaceFixture) {
		for i, name := range strings.Fields("1 2 3 4") {
			w.writeAndDelete(name, randomBytes(byte(i), chunk.MaxSize))
		}
		w.fillAllDisks()
		w.checkWriteFits(randomBytes(9, 3*chunk.MaxSize), 0)
		w.checkTrash("4")
		if _, err := w.uploadAndWrite("long", randomBytes(8, 2*chunk.MaxSize), 0); !errors.Is(err, raftnode.ErrReclaimedTooLittle) {
			w.Errorf("too long: %v", err)
		}
	})
}

func TestReclaim_CollectsGarbageBeforeTrash(t *testing.T) {
	withFreeSpaceFixture(t, "a", func(w freeSpaceFixture) {
		w.writeAndDelete("old", randomBytes(1, smallFileSize))
		_, err := w.ownerBox.ChunkStore.Put(randomBytes(2, smallFileSize)) // no file refers to it
		w.must(err)
		w.fillAllDisks()
		w.checkWriteFits(randomBytes(3, smallFileSize), smallFileSize)
		w.checkTrash("old")
	})
}

func TestReclaim_OnlyForAMajority(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		for i, name := range strings.Fields("1 2 3") {
			w.writeAndDelete(name, randomBytes(byte(i), smallFileSize))
		}
		w.circle.Box("b").SetFreeSpace(-smallFileSize)
		_, err := w.uploadAndWrite("c has room", randomBytes(7, smallFileSize), smallFileSize)
		w.must(err)
		w.circle.Box("c").SetFreeSpace(0)
		if copies, err := w.uploadAndWrite("huge", randomBytes(8, 9*smallFileSize), 0); err != nil || copies != 1 {
			w.Errorf("what fits here alone: kept in %d houses, %v", copies, err)
		}
		w.checkTrash("1 2 3")
		w.checkWriteFits(randomBytes(9, smallFileSize), smallFileSize)
		w.checkTrash("2 3")
	})
}

func TestReclaim_WhileHousesAreOffline(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		c := w.circle.Box("c")
		mustPut(w.T, w.ctx, c, w.space, "leased", randomBytes(1, smallFileSize))
		time.Sleep(time.Second)
		_, err := w.ownerBox.ChunkStore.LeaseToHolder(chunk.LeaseHolderSetOf(string(c.BoxKey.BoxID())), []chunk.Hash{chunk.Sum(randomBytes(1, smallFileSize))}, time.Now().Add(time.Hour).UnixMilli())
		w.must(err) // explicit lease: c's push to a may have been canceled when b answered
		w.writeAndDelete("leased")
		w.writeAndDelete("free", randomBytes(2, smallFileSize))
		w.writeAndDelete("last", randomBytes(3, smallFileSize))
		w.fillAllDisks()
		c.Stop()
		time.Sleep(10 * time.Second)
		w.checkWriteFits(randomBytes(4, smallFileSize), smallFileSize)
		w.checkTrash("leased last")
		w.circle.Box("b").Stop()
		time.Sleep(10 * time.Second)
		if _, err := w.uploadAndWrite("apart", randomBytes(5, smallFileSize), smallFileSize); !errors.Is(err, raftnode.ErrCannotReclaimNow) {
			w.Errorf("apart: %v", err)
		}
		w.checkTrash("leased last")
	})
}

func TestReclaim_RequiresLevel2(t *testing.T) {
	withCircleConfig(t, shortProtection, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, 1)}
		w.writeAndDelete("old", randomBytes(1, smallFileSize))
		w.fillAllDisks()
		if _, err := w.uploadAndWrite("new", randomBytes(2, smallFileSize), smallFileSize); !errors.Is(err, chunk.ErrDiskFull) || !errors.Is(err, raftnode.ErrOutdatedBox) {
			t.Errorf("at level 1: %v", err)
		}
		w.must(c.RaiseFormatLevel(ctx, 2))
		w.checkWriteFits(randomBytes(2, smallFileSize), smallFileSize)
	})
}

func TestImmediateGC_KeepsChunksOfActiveUploads(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		inActiveUpload, inPendingWrite, inOfflineUpload, unreferenced := randomBytes(1, chunk.MaxSize), randomBytes(2, smallFileSize), randomBytes(3, chunk.MaxSize), randomBytes(4, smallFileSize)
		w.writeAndDelete("old", inActiveUpload, inPendingWrite, inOfflineUpload, unreferenced)
		for box, data := range map[string][]byte{"b": inActiveUpload, "c": inOfflineUpload} {
			r, pipe := io.Pipe()
			defer pipe.CloseWithError(io.ErrClosedPipe)
			go w.circle.Box(box).Node.Space(w.space).Upload(w.ctx, r)
			pipe.Write(data)
		}
		_, err := w.ownerBox.PreparePutFile(w.ctx, w.space, "waits", inPendingWrite)
		w.must(err)
		time.Sleep(time.Second)
		c, second := w.circle.Box("c").BoxKey.BoxID(), "b c" // c's upload goes to only one other house
		if w.ownerBox.ChunkStore.LeaseHolders(chunk.Sum(inOfflineUpload))&chunk.LeaseHolderSetOf(string(c)) != 0 {
			second = "a c"
		}
		w.circle.Network.Partition([]ident.BoxID{c})
		time.Sleep(20 * time.Second)
		w.fillAllDisks()
		w.emptyTrash()
		w.checkChunkHolders(unreferenced, "c")
		w.checkChunkHolders(inActiveUpload, "a b c")
		w.checkChunkHolders(inPendingWrite, "a b c")
		w.checkChunkHolders(inOfflineUpload, second)
		w.circle.Box("c").Crash()
		w.must(w.circle.Box("c").Start())
		w.circle.Network.Heal()
		time.Sleep(time.Minute)
		w.checkChunkHolders(inOfflineUpload, "")
		w.checkChunkHolders(unreferenced, "")
	})
}

// TestImmediateGC_KeepsPushedChunks covers a box that is one of the two holders of a write's chunk
// but has not received the write's log entry. This can happen because chunks travel over streams
// and entries travel in frames.
func TestImmediateGC_KeepsPushedChunks(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		a := waitForLeader(w.T, w.ctx, w.circle, w.space)
		others := slices.DeleteFunc(w.circle.AllBoxes(), func(o *raftnodetest.Box) bool { return o == a })
		b, data := others[0], randomBytes(1, smallFileSize)
		others[1].SetFreeSpace(0)
		w.circle.Network.SetFrameFilter(func(_, to ident.BoxID, frame []byte) bool {
			return to != b.BoxKey.BoxID() || !bytes.Contains(frame, []byte("unheard"))
		})
		mustPut(w.T, w.ctx, a, w.space, "unheard", data)
		time.Sleep(time.Second)
		b.SetFreeSpace(0)
		if _, err := b.PreparePutFile(w.ctx, w.space, "more", randomBytes(2, smallFileSize)); !errors.Is(err, chunk.ErrDiskFull) || !hasChunkOnDisk(b, chunk.Sum(data)) {
			w.Errorf("a holder gave the chunk up: %v", err)
		}
	})
}

// TestImmediateGC_KeepsChunksOfPendingWrite covers a write that waits for a space whose only holder
// is offline.
func TestImmediateGC_KeepsChunksOfPendingWrite(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		b, c, data := w.circle.Box("b"), w.circle.Box("c"), randomBytes(1, smallFileSize)
		solo, err := c.CreateSpaceWithCopies(w.ctx, "solo", 1)
		w.must(err)
		waitForVoterCount(w.T, w.ctx, w.circle, solo, 1)
		w.writeAndDelete("old", data, randomBytes(2, smallFileSize))
		op, err := b.PreparePutFile(w.ctx, solo, "waits", data)
		w.must(err)
		c.Stop()
		_, _, err = b.Node.Space(solo).Write(w.ctx, b.KeeperAccountID, op, 0)
		w.must(err)
		w.fillAllDisks()
		w.emptyTrash()
		w.checkChunkHolders(data, "a b")
		w.checkChunkHolders(randomBytes(2, smallFileSize), "")
	})
}

// TestImmediateGC_ConcurrentWithWrites has each box write the same content repeatedly, while the
// other boxes purge their files and collect the garbage.
func TestImmediateGC_ConcurrentWithWrites(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond})
		data := randomBytes(1, smallFileSize)
		var all sync.WaitGroup
		for i, b := range w.circle.AllBoxes() {
			b.SetFreeSpace(9 * smallFileSize)
			all.Go(func() {
				for round := range 12 {
					time.Sleep(time.Duration(i*round) * 23 * time.Millisecond)
					copies := mustPut(w.T, w.ctx, b, w.space, b.Name, data)
					time.Sleep(30 * time.Millisecond)
					lack := slices.DeleteFunc(w.circle.AllBoxes(), func(o *raftnodetest.Box) bool { return o.ChunkStore.SizeOf(chunk.Sum(data)) > 0 })
					if copies < 2 || len(lack) > 1 {
						w.Errorf("kept in %d houses, and %d lack it", copies, len(lack))
					}
					_, _, err := b.Remove(w.ctx, w.space, b.Name)
					w.must(err)
					time.Sleep(30 * time.Millisecond)
					w.emptyTrash()
				}
			})
		}
		all.Wait()
		w.checkChunkHolders(data, "")
	})
}

func TestReclaim_ForConcurrentUploads(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		for i := range 9 {
			w.writeAndDelete(strconv.Itoa(i), randomBytes(byte(i), smallFileSize))
		}
		w.fillAllDisks()
		var all sync.WaitGroup
		for i := range 8 {
			all.Go(func() {
				if copies, err := w.uploadAndWrite(strconv.Itoa(i), randomBytes(byte(20+i), smallFileSize), smallFileSize); err != nil || copies < 2 {
					w.Errorf("kept in %d houses, %v", copies, err)
				}
			})
		}
		all.Wait()
		// The eight uploads need two copies each, which is sixteen chunks. Purging a file frees one
		// chunk at each of the three boxes, so six purged files can be enough. The number of files
		// that stay in the trash therefore varies, depending on how many uploads bypass box a.
		stay := min(max(len(w.listTrash()), 1), 3)
		w.checkTrash(strings.Join([]string{"6", "7", "8"}[3-stay:], " "))
		for i := range 8 {
			data := randomBytes(byte(20+i), smallFileSize)
			mustGet(w.T, w.ctx, w.ownerBox, w.space, strconv.Itoa(i), data)
			without := slices.DeleteFunc(w.circle.RunningBoxes(), func(b *raftnodetest.Box) bool { return b.ChunkStore.Has(chunk.Sum(data)) })
			if len(without) > 1 {
				w.Errorf("%d boxes lack file %d", len(without), i)
			}
		}
	})
}

func TestPurge_ClearsMissingChunks(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.circle.Box("c").SetFreeSpace(0)
		w.writeAndDelete("old", randomBytes(1, smallFileSize))
		time.Sleep(10 * time.Second)
		w.fillAllDisks()
		w.emptyTrash()
		w.checkChunkHolders(randomBytes(1, smallFileSize), "")
		w.waitForCompleteReplicas()
	})
}

func TestReclaimEstimate_IsEqualAtEveryBox(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		var err error
		w.space, err = w.ownerBox.CreateSpaceWithCopies(w.ctx, "solo", 1)
		w.must(err)
		waitForVoterCount(w.T, w.ctx, w.circle, w.space, 1)
		mustPut(w.T, w.ctx, w.ownerBox, w.space, "stays", randomBytes(1, smallFileSize))
		w.writeAndDelete("old", randomBytes(1, smallFileSize), randomBytes(2, smallFileSize), []byte("small"))
		for _, b := range w.circle.AllBoxes() {
			contents, frees, err := b.Node.Space(w.space).EstimatePurge(w.ctx, []catalog.NodeID{w.listTrash()[0].Entry.Node})
			if err != nil || len(contents) != 3 || frees != smallFileSize+5 {
				w.Errorf("at %s: %d contents, %d bytes, %v", b.Name, len(contents), frees, err)
			}
		}
	})
}
