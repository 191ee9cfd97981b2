package raftnode_test

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// checkStateCopy checks that the copy of the space at a box has exactly the given one-chunk files.
func (f spaceFixture) checkStateCopy(box string, want ...[]byte) {
	f.Helper()
	node, count := f.circle.Box(box).Node, 0
	var inPlace [32]byte
	f.must(node.ViewState(f.ctx, f.space, func(r kv.Reader) error {
		inPlace = kv.HashState(r)
		return nil
	}))
	f.must(node.ViewStateCopy(f.ctx, f.space, func(r kv.Reader) error {
		if kv.HashState(r) != inPlace {
			f.Errorf("ViewState and ViewStateCopy differ at %s", box)
		}
		for c := range (catalog.View{Reader: r}).RetainedContents() {
			got, err := node.ReadChunk(f.ctx, f.space, c.Chunks[0])
			if count++; err != nil || !slices.ContainsFunc(want, func(b []byte) bool { return bytes.Equal(b, got) }) {
				f.Errorf("%s reads an unexpected chunk: %v", box, err)
			}
		}
		at, err := confstate.TakeCopyPosition(kv.NewLayer(r))
		if at.Index == 0 || at.Term == 0 || count != len(want) {
			f.Errorf("the copy at %s has position %+v and %d files; want %d files", box, at, count, len(want))
		}
		return err
	}))
}

func TestViewStateCopy_IsCurrentWithAndWithoutReplicaOrMajority(t *testing.T) {
	withSpaceFixture(t, "a b c", 2, func(f spaceFixture) {
		a, b, c := f.circle.Box("a"), f.circle.Box("b"), f.circle.Box("c")
		if _, _, err := c.Node.StateHash(f.space); err == nil {
			b, c = c, b
		}
		first, second, alone := randomBytes(1, 20_000), randomBytes(2, 20_000), randomBytes(3, 20_000)
		// A box without a replica may ask the follower, which applies a write only after the leader.
		mustPut(t, f.ctx, a, f.space, "first", first)
		f.checkStateCopy(c.Name, first)
		mustPut(t, f.ctx, a, f.space, "second", second)
		f.checkStateCopy(c.Name, first, second) // not from the snapshot that the holder has cached
		f.checkStateCopy(b.Name, first, second)
		if hasChunkOnDisk(c, chunk.Sum(first)) {
			t.Error("a box without a replica stored a chunk")
		}

		b.Stop()
		time.Sleep(10 * time.Second)
		mustPut(t, f.ctx, a, f.space, "alone", alone)
		f.checkStateCopy(a.Name, first, second, alone)
		if left, _ := filepath.Glob(filepath.Join(a.Dir(), "shards", f.space.String()+".db.snapshot-*")); len(left) > 0 {
			t.Errorf("copies are left: %q", left)
		}

		a.Stop()
		time.Sleep(10 * time.Second)
		ignore := func(kv.Reader) error { return nil }
		_, chunkErr := c.Node.ReadChunk(f.ctx, f.space, chunk.Sum(first))
		offline, unknown := c.Node.ViewStateCopy(f.ctx, f.space, ignore), c.Node.ViewStateCopy(f.ctx, 77, ignore)
		if !errors.Is(chunkErr, chunk.ErrMissing) || !errors.Is(offline, raftnode.ErrPartitioned) || !errors.Is(unknown, raftnode.ErrNoState) {
			t.Errorf("chunk: %v; space of offline boxes: %v; unknown space: %v", chunkErr, offline, unknown)
		}
		f.must(c.Node.ViewStateCopy(f.ctx, ident.CircleShard, ignore))
	})
}

func TestViewStateCopy_IncludesDeferredPhotos(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		const photos = 20 // more than the outbox sends at a time
		w.circle.Box("b").Stop()
		time.Sleep(10 * time.Second)
		for i := range uint64(photos) {
			_, _, err := w.ownerBox.PutFile(fromPhone(w.ctx), w.space, fmt.Sprint(i), photoBytes(i, 20_000))
			w.must(err)
		}
		count := 0
		w.must(w.ownerBox.Node.ViewStateCopy(w.ctx, w.space, func(r kv.Reader) error {
			for range (catalog.View{Reader: r}).RetainedContents() {
				count++
			}
			return nil
		}))
		if count != photos {
			w.Errorf("the copy has %d of %d photos", count, photos)
		}
	})
}

func TestViewState_WritesNoCopyOfLocalReplica(t *testing.T) {
	withSpaceFixture(t, "a", 1, func(f spaceFixture) {
		a := f.circle.Box("a")
		mustPut(t, f.ctx, a, f.space, "first", randomBytes(1, 20_000))
		for _, shard := range []ident.ShardID{f.space, ident.CircleShard} {
			f.must(a.Node.ViewState(f.ctx, shard, func(kv.Reader) error {
				copies, err := filepath.Glob(filepath.Join(a.Dir(), "shards", "*.db.snapshot-*"))
				if len(copies) > 0 {
					t.Errorf("shard %s was copied: %q", shard, copies)
				}
				return err
			}))
		}
	})
}
