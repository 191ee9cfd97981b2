package raftnode_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// lossFixture is a circle at the format level of loss records. Its space has the file "lost", which is
// one chunk, and the file "kept".
type lossFixture struct {
	spaceFixture
	lost, kept []byte
}

func withLossFixture(t *testing.T, boxes string, copies int, fn func(lossFixture)) {
	withLossFixtureAt(t, circlestate.LostChunksMinFormatLevel, boxes, copies, fn)
}

func withLossFixtureAt(t *testing.T, level uint64, boxes string, copies int, fn func(lossFixture)) {
	withSpaceFixture(t, boxes, copies, func(s spaceFixture) {
		ctx, cancel := context.WithTimeout(s.Context(), 24*time.Hour)
		defer cancel()
		s.ctx = ctx
		f := lossFixture{s, randomBytes(1, 40_000), randomBytes(2, 40_000)}
		f.must(f.circle.RaiseFormatLevel(f.ctx, level))
		mustPut(f.T, f.ctx, f.circle.Box("a"), f.space, "lost", f.lost)
		mustPut(f.T, f.ctx, f.circle.Box("a"), f.space, "kept", f.kept)
		f.waitUntilComplete()
		fn(f)
	})
}

func (f spaceFixture) waitUntilComplete() {
	f.Helper()
	waitUntilOK(f.T, f.ctx, "complete replicas", func() (bool, error) { return f.circle.AllReplicasComplete(f.ctx, f.space) })
}

// deleteChunkEverywhere removes a chunk from all disks without telling the boxes.
func (f spaceFixture) deleteChunkEverywhere(data []byte) {
	f.Helper()
	for _, b := range f.circle.AllBoxes() {
		for _, name := range b.ChunkFiles() {
			if filepath.Base(name) == chunk.Sum(data).String() {
				f.must(b.Disk.Remove(name))
			}
		}
	}
}

func (f spaceFixture) restart(b *raftnodetest.Box) {
	f.Helper()
	b.Stop()
	f.must(b.Start())
}

// loseChunk deletes a chunk everywhere, lets a box with a replica notice that, and waits for the record.
func (f spaceFixture) loseChunk(data []byte) {
	f.Helper()
	f.deleteChunkEverywhere(data)
	holders, _ := f.holdersAndNonHolder()
	f.restart(f.circle.Box(holders[len(holders)-1]))
	f.waitForRecord(data)
	f.waitUntilComplete()
}

// hasRecord reports whether the loss record at a box names exactly the chunks with the given data.
func (f spaceFixture) hasRecord(b *raftnodetest.Box, data ...[]byte) bool {
	recorded := circlestate.Read(b.Node, func(v circlestate.View) [][32]byte { return v.LostChunks(f.space) })
	isAbsent := func(d []byte) bool { return !slices.Contains(recorded, [32]byte(chunk.Sum(d))) }
	return len(recorded) == len(data) && !slices.ContainsFunc(data, isAbsent)
}

func (f spaceFixture) waitForRecord(data ...[]byte) {
	f.Helper()
	for _, b := range f.circle.RunningBoxes() {
		waitUntil(f.T, f.ctx, "the loss record at "+b.Name, func() bool { return f.hasRecord(b, data...) })
	}
}

func (f spaceFixture) lostPathsAt(b *raftnodetest.Box) (paths []string) {
	for _, file := range b.Node.FilesWithMissingChunks()[f.space] {
		paths = append(paths, file.Path)
	}
	slices.Sort(paths)
	return paths
}

func (f spaceFixture) waitForLostPaths(want ...string) {
	f.Helper()
	for _, b := range f.circle.RunningBoxes() {
		what := "the lost files " + strings.Join(want, ", ") + " at " + b.Name
		waitUntil(f.T, f.ctx, what, func() bool { return slices.Equal(f.lostPathsAt(b), want) })
	}
}

// addBoxAtLevel adds a house whose box supports a format level.
func (f spaceFixture) addBoxAtLevel(name string, level uint64) *raftnodetest.Box {
	f.Helper()
	b, err := f.circle.AddBox(f.ctx, name, name+" house")
	f.must(err)
	f.must(b.AnnounceSupportedFormatLevel(f.ctx, level))
	return b
}

// followerAndOthers returns a box that leads neither the space nor the circle, and the other boxes.
func (f spaceFixture) followerAndOthers() (*raftnodetest.Box, []*raftnodetest.Box) {
	all := f.circle.RunningBoxes()
	i := slices.IndexFunc(all, func(b *raftnodetest.Box) bool {
		return !shardStatusAt(f.T, f.ctx, b, f.space).IsLeader && !shardStatusAt(f.T, f.ctx, b, ident.CircleShard).IsLeader
	})
	return all[i], slices.Concat(all[:i], all[i+1:])
}

func TestLoss_NewHousesVoteAndTheFirstBoxRetires(t *testing.T) {
	withLossFixture(t, "a", 1, func(f lossFixture) {
		t, a := f.T, f.circle.Box("a")
		f.loseChunk(f.lost)
		setCopyCount(t, f.ctx, a, f.space, 3)
		b, c := f.addBoxAtLevel("b", 6), f.addBoxAtLevel("c", 6)
		waitForVoterCount(t, f.ctx, f.circle, f.space, 3)
		f.waitForLostPaths("lost")
		if copies := mustPut(t, f.ctx, b, f.space, "new", randomBytes(3, 40_000)); copies < 2 {
			t.Errorf("a new file is in %d houses", copies)
		}

		a.Stop()
		f.restart(c)
		f.waitForLostPaths("lost")
		if _, err := c.ReadFile(f.ctx, f.space, "lost"); !errors.Is(err, chunk.ErrNoOtherCopy) {
			t.Errorf("while a house is offline, reading the lost file fails with %v", err)
		}
		mustPut(t, f.ctx, c, f.space, "letter", []byte("written without a"))
		mustGet(t, f.ctx, b, f.space, "letter", []byte("written without a"))

		f.must(a.Start())
		ctx, cancel := context.WithTimeout(f.ctx, 10*time.Minute)
		defer cancel()
		f.must(a.Retire(ctx))
		a.Stop()
		mustGet(t, f.ctx, b, f.space, "kept", f.kept)
	})
}

func TestLoss_IsNotRecordedAtLevel5(t *testing.T) {
	testtier.LongOnly(t)
	withLossFixtureAt(t, 5, "a", 1, func(f lossFixture) {
		a := f.circle.Box("a")
		f.deleteChunkEverywhere(f.lost)
		f.restart(a)
		f.waitForLostPaths("lost")
		setCopyCount(f.T, f.ctx, a, f.space, 3)
		f.addBoxAtLevel("b", 5)
		f.addBoxAtLevel("c", 5)
		time.Sleep(5 * time.Minute)
		if isAlone, err := f.circle.HasVotersExactlyOn(f.ctx, f.space, "a"); !isAlone || !f.hasRecord(a) {
			f.Errorf("at level 5, the voters have changed or the loss is recorded (%v)", err)
		}
		f.must(f.circle.RaiseFormatLevel(f.ctx, 6))
		waitForVoterCount(f.T, f.ctx, f.circle, f.space, 3)
	})
}

func TestLoss_WaitsForEverySource(t *testing.T) {
	withLossFixture(t, "a b c", 2, func(f lossFixture) {
		holders, name := f.holdersAndNonHolder()
		holder, other := f.circle.Box(holders[0]), f.circle.Box(name)
		archive := newFakeArchive()
		holder.Archive = archive
		for _, b := range []string{holders[1], name} {
			f.circle.Box(b).Archive = &fakeArchive{err: raftnode.ErrArchiveElsewhere}
			f.restart(f.circle.Box(b))
		}
		expectNoRecord := func(when string) {
			f.Helper()
			time.Sleep(3 * time.Minute)
			if !f.hasRecord(holder) || len(f.lostPathsAt(holder)) > 0 {
				f.Fatalf("the loss was recorded while %s", when)
			}
		}
		other.Stop()
		f.deleteChunkEverywhere(f.lost)
		f.deleteChunkEverywhere(f.kept)
		f.restart(holder)
		expectNoRecord("a box without a replica was offline")

		archive.change(func() { archive.err = errUnplugged })
		f.must(other.Start())
		_, err := other.ChunkStore.Put(f.kept)
		f.must(err)
		expectNoRecord("the backup was unplugged")

		archive.change(func() { archive.err = nil })
		time.Sleep(5 * time.Minute)
		f.waitForRecord(f.lost)
		f.waitForLostPaths("lost")
		mustGet(f.T, f.ctx, holder, f.space, "kept", f.kept)
	})
}

// Neither a restart, a scrub nor a loss record tells the replica of its loss.
func TestLoss_ReplicaThatDeniesAChunkStopsCountingAsACopy(t *testing.T) {
	for _, finder := range []string{"another replica", "a reader without a replica"} {
		t.Run(finder, func(t *testing.T) {
			withLossFixture(t, "a b c", 2, func(f lossFixture) {
				holders, other := f.holdersAndNonHolder()
				restarted, unaware := f.circle.Box(holders[0]), f.circle.Box(holders[1])
				if finder == "another replica" {
					restarted.Archive = &fakeArchive{err: errUnplugged}
				}
				f.deleteChunkEverywhere(f.lost)
				if finder == "another replica" {
					f.restart(restarted)
				} else if _, err := f.circle.Box(other).ReadFile(f.ctx, f.space, "lost"); err == nil {
					f.Fatal("the file can be read")
				}
				time.Sleep(30 * time.Second)
				if st := shardStatusAt(f.T, f.ctx, unaware, f.space); !st.HasMissingChunks && !st.HasLostChunks {
					f.Error("a replica has not noticed that it lacks a chunk")
				}
			})
		})
	}
}

// The archive denies a chunk while a box is offline, and is away itself when that box returns.
func TestLoss_AwaitsTheArchiveThatTheSurveyCannotReach(t *testing.T) {
	withLossFixture(t, "a b c", 2, func(f lossFixture) {
		holders, name := f.holdersAndNonHolder()
		holder, other := f.circle.Box(holders[0]), f.circle.Box(name)
		archive := newFakeArchive()
		holder.Archive = archive
		f.circle.Box(holders[1]).Archive = &fakeArchive{err: raftnode.ErrArchiveElsewhere}
		f.restart(f.circle.Box(holders[1]))
		other.Stop()
		f.deleteChunkEverywhere(f.lost)
		f.restart(holder)
		waitUntil(f.T, f.ctx, "the denial", func() bool { return holder.Node.ArchiveBacklog().DeniedFiles == 1 })

		archive.change(func() { archive.err = errUnplugged })
		f.must(other.Start())
		time.Sleep(3 * time.Minute)
		if backlog := holder.Node.ArchiveBacklog(); !backlog.IsUnreachable() || !f.hasRecord(holder) {
			f.Errorf("the loss is recorded, or the backlog does not wait for the archive: %+v", backlog)
		}
	})
}

// Replicas count as copies in spite of a loss record, but no box may skip the upload of a lost file.
func TestLoss_ContentIsUnavailableUntilAnUploadRepairsIt(t *testing.T) {
	withLossFixture(t, "a b c", 2, func(f lossFixture) {
		contentOf := func(data []byte) manifest.Content {
			return manifest.Content{Size: int64(len(data)), Chunks: []chunk.Hash{chunk.Sum(data)}}
		}
		holders, other := f.holdersAndNonHolder()
		for _, name := range []string{holders[0], other} {
			f.loseChunk(f.lost)
			b := f.circle.Box(name)
			space := b.Node.Space(f.space)
			if space.HasAllContents(f.ctx) || space.IsContentAvailable(f.ctx, contentOf(f.lost)) {
				f.Fatalf("%s takes a lost content for available", name)
			}
			if !space.IsContentAvailable(f.ctx, contentOf(f.kept)) {
				f.Errorf("%s takes another content for lost", name)
			}

			_, err := b.ChunkStore.Put(f.lost)
			f.must(err)
			f.must(space.RepairContent(f.ctx, contentOf(f.lost)))
			f.waitForRecord()
			f.waitForLostPaths()
			waitUntil(f.T, f.ctx, "all contents", func() bool { return space.HasAllContents(f.ctx) })
			f.waitUntilComplete()
		}
	})
}

func TestLoss_EndsWhenABackupHasTheChunk(t *testing.T) {
	testtier.LongOnly(t)
	withLossFixture(t, "a b c", 3, func(f lossFixture) {
		a, archive := f.circle.Box("a"), newFakeArchive()
		f.loseChunk(f.lost)
		a.Archive = archive
		archive.err = errUnplugged
		f.restart(a)
		f.waitForLostPaths("lost")
		f.waitUntilComplete()

		archive.change(func() { archive.err = nil })
		a.Node.RetryArchive()
		if pass, err := a.Node.Scrub(f.ctx, nil); err != nil || pass.UnrepairedChunkCount != 1 {
			f.Errorf("scrub: %+v, %v", pass, err)
		}
		time.Sleep(time.Minute)
		archive.change(func() { archive.calls = 0 })
		time.Sleep(20 * time.Minute)
		archive.change(func() {
			if archive.calls > 0 {
				f.Errorf("an idle box asked %d times for a chunk that the archive has denied", archive.calls)
			}
			archive.chunks[chunk.Sum(f.lost)] = f.lost
		})
		a.Node.RetryArchive()
		f.waitForRecord()
		f.waitForLostPaths()
		f.waitUntilComplete()
		a.Stop()
		mustGet(f.T, f.ctx, f.circle.Box("b"), f.space, "lost", f.lost)
	})
}

func TestLoss_EndsWhenTheFileIsPurged(t *testing.T) {
	testtier.LongOnly(t)
	withLossFixture(t, "a b c", 2, func(f lossFixture) {
		a := f.circle.Box("a")
		f.loseChunk(f.lost)
		_, _, err := a.Remove(f.ctx, f.space, "lost")
		f.must(err)
		f.waitForLostPaths()
		time.Sleep(10 * time.Minute)
		for _, b := range f.circle.RunningBoxes() {
			if _, isKnown := b.Node.FilesWithMissingChunks()[f.space]; !isKnown {
				f.Errorf("%s does not know that no current file is lost", b.Name)
			}
		}
		if !f.hasRecord(a, f.lost) {
			f.Error("the record has ended although the file is in the trash")
		}
		f.writeOp("a", catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{f.trashAt("a")[0].Ref()}})
		f.waitForRecord()
		f.waitUntilComplete()
	})
}

// Users must see an estimate before they can purge anything, and only a purge lets garbage collection go on.
func TestLoss_LostHashListDoesNotPreventAPurgeEstimate(t *testing.T) {
	testtier.LongOnly(t)
	withLossFixture(t, "a", 1, func(f lossFixture) {
		a, pieces := f.circle.Box("a"), manifest.MaxHashesInContent+1
		mustPut(f.T, f.ctx, a, f.space, "film", make([]byte, pieces*chunk.MaxSize))
		piece := chunk.Sum(make([]byte, chunk.MaxSize))
		f.loseChunk(bytes.Repeat(piece[:], pieces))
		for _, name := range []string{"kept", "film"} {
			_, _, err := a.Remove(f.ctx, f.space, name)
			f.must(err)
		}
		for _, item := range f.trashAt("a") {
			contents, _, err := a.Node.Space(f.space).EstimatePurge(f.ctx, []catalog.NodeID{item.Entry.Node})
			if err != nil || len(contents) != 1 {
				f.Errorf("the estimate for %s has %d contents: %v", item.Entry.Name, len(contents), err)
			}
		}
	})
}

// A file with a hash list loses its first chunk. Every other chunk must reach a new replica before that
// counts as complete.
func TestLoss_ExcusesNoOtherChunk(t *testing.T) {
	testtier.LongOnly(t)
	withLossFixture(t, "a", 1, func(f lossFixture) {
		t, a := f.T, f.circle.Box("a")
		film := randomBytes(3, (manifest.MaxHashesInContent+2)*chunk.MaxSize)
		first, last := film[:chunk.MaxSize], film[len(film)-chunk.MaxSize:]
		mustPut(t, f.ctx, a, f.space, "film", film)
		f.loseChunk(first)
		setCopyCount(t, f.ctx, a, f.space, 3)
		b, c := f.addBoxAtLevel("b", 6), f.addBoxAtLevel("c", 6)
		waitForVoterCount(t, f.ctx, f.circle, f.space, 3)
		f.waitForLostPaths("film")
		if got, want := len(b.ChunkFiles()), len(a.ChunkFiles()); got != want {
			t.Errorf("the new voter has %d of %d chunks", got, want)
		}

		c.Stop() // it cannot deny the last chunk
		f.deleteChunkEverywhere(last)
		f.restart(b)
		time.Sleep(3 * time.Minute)
		if !shardStatusAt(t, f.ctx, b, f.space).HasMissingChunks {
			t.Error("a replica counts as complete although it lacks a chunk that is not recorded")
		}
	})
}

func TestLoss_ExcusesNoChunkThatWasUploadedAgain(t *testing.T) {
	withLossFixture(t, "a b c", 3, func(f lossFixture) {
		f.loseChunk(f.lost)
		stale, others := f.followerAndOthers()
		resume := stale.Node.StallApply(ident.CircleShard)
		stale.SetFreeSpace(0)
		mustPut(f.T, f.ctx, others[0], f.space, "again", f.lost)
		time.Sleep(20 * time.Second)
		if !shardStatusAt(f.T, f.ctx, stale, f.space).HasMissingChunks {
			f.Error("a replica counts as complete although it lacks the chunk of an acknowledged write")
		}
		stale.SetFreeSpace(1 << 30)
		resume()
		f.waitForRecord()
		f.waitForLostPaths()
		mustGet(f.T, f.ctx, stale, f.space, "lost", f.lost)
	})
}

func TestLoss_OutdatedRecordRemovesNoVoter(t *testing.T) {
	withLossFixture(t, "a b c", 3, func(f lossFixture) {
		t := f.T
		f.loseChunk(f.lost)
		stale, others := f.followerAndOthers()
		resume := stale.Node.StallApply(ident.CircleShard)
		f.isolate(stale.Name)
		_, err := others[0].ChunkStore.Put(f.lost)
		f.must(err)
		waitUntil(t, f.ctx, "the end of the record", func() bool { return f.hasRecord(others[0]) })
		f.circle.Network.Heal()
		markLeaving(t, f.ctx, others[0])
		time.Sleep(3 * time.Minute)
		if ok, err := f.circle.HasVotersExactlyOn(f.ctx, f.space, "a", "b", "c"); !ok {
			t.Errorf("a voter has left, and with it one of two copies (%v)", err)
		}
		resume()
		waitForVoterCount(t, f.ctx, f.circle, f.space, 2)
		if !hasChunkOnDisk(stale, chunk.Sum(f.lost)) {
			t.Error("a remaining voter lacks the chunk")
		}
	})
}

func TestLoss_RetiringBoxHandsOverWhatHasTurnedUp(t *testing.T) {
	testtier.LongOnly(t)
	for name, copies := range map[string]int{"voter": 3, "box without a replica": 2} {
		t.Run(name, func(t *testing.T) {
			withLossFixture(t, "a b c", copies, func(f lossFixture) {
				f.loseChunk(f.lost)
				_, name := f.holdersAndNonHolder()
				leaving := f.circle.Box(cmp.Or(name, "c"))
				staying := slices.DeleteFunc(f.circle.RunningBoxes(), func(b *raftnodetest.Box) bool { return b == leaving })
				retire := func() error {
					ctx, cancel := context.WithTimeout(f.ctx, 5*time.Minute)
					defer cancel()
					return leaving.Retire(ctx)
				}
				for _, b := range staying {
					b.SetFreeSpace(0)
				}
				_, err := leaving.ChunkStore.Put(f.lost)
				f.must(err)
				if retire() == nil {
					f.Fatal("the box has retired with the only copy of a chunk")
				}
				for _, b := range staying {
					b.SetFreeSpace(1 << 30)
				}
				f.must(retire())
				leaving.Stop()
				mustGet(f.T, f.ctx, staying[0], f.space, "lost", f.lost)
				f.waitForRecord()
			})
		})
	}
}

// TestLoss_UnsentFileCommitsAsLost damages the only copy of a write that one box has acknowledged alone. The
// writes that depend on it must still reach the other houses, and all boxes must name the file as lost.
func TestLoss_UnsentFileCommitsAsLost(t *testing.T) {
	for name, c := range map[string]struct {
		size     int
		restarts bool
	}{
		"after a restart":       {40_000, true},
		"while the box runs":    {40_000, false},
		"one of several chunks": {chunk.MaxSize + 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			withLossFixture(t, "a b c", 3, func(f lossFixture) {
				a := f.circle.Box("a")
				f.isolate("a")
				mustPut(f.T, f.ctx, a, f.space, "unsent", randomBytes(3, c.size))
				_, _, err := a.Move(f.ctx, f.space, "unsent", "renamed")
				f.must(err)
				file, err := a.Stat(f.ctx, f.space, "renamed")
				f.must(err)
				damaged, err := a.ChunkStore.Get(file.Content.Chunks[0])
				f.must(err)
				f.deleteChunkEverywhere(damaged)
				if c.restarts {
					f.restart(a)
				}
				f.circle.Box("c").Stop()
				f.circle.Network.Heal()
				time.Sleep(2 * time.Minute)
				if got := shardStatusAt(f.T, f.ctx, a, f.space).PendingWriteCount; got != 2 {
					f.Fatalf("%d writes are pending while a box that may have the chunk is offline, want 2", got)
				}

				f.must(f.circle.Box("c").Start())
				time.Sleep(2 * time.Minute)
				if got := shardStatusAt(f.T, f.ctx, a, f.space).PendingWriteCount; got != 0 {
					f.Fatalf("%d writes are still pending", got)
				}
				f.waitForRecord(damaged)
				f.waitForLostPaths("renamed")
				f.waitUntilComplete()
			})
		})
	}
}

// TestLoss_UnsentFileWaitsForAnUploadAtLevel5 covers a circle with an older box, which has no loss records.
func TestLoss_UnsentFileWaitsForAnUploadAtLevel5(t *testing.T) {
	withLossFixtureAt(t, circlestate.LostChunksMinFormatLevel-1, "a b c", 3, func(f lossFixture) {
		a, unsent := f.circle.Box("a"), randomBytes(3, 40_000)
		f.isolate("a")
		mustPut(f.T, f.ctx, a, f.space, "unsent", unsent)
		f.deleteChunkEverywhere(unsent)
		f.circle.Network.Heal()
		time.Sleep(2 * time.Minute)
		if got := shardStatusAt(f.T, f.ctx, a, f.space).PendingWriteCount; got != 1 {
			f.Fatalf("%d writes are pending, want 1", got)
		}

		mustPut(f.T, f.ctx, a, f.space, "unsent", unsent)
		waitUntilOK(f.T, f.ctx, "no pending write", func() (bool, error) { return f.circle.AllWritesResolved(f.ctx, f.space) })
		mustGet(f.T, f.ctx, f.circle.Box("b"), f.space, "unsent", unsent)
	})
}
