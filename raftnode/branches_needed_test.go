package raftnode

import (
	"errors"
	"path/filepath"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// TestBranch_InterruptedChunkWalkReturnsError checks that listing the chunks of a branch (a
// diverged replica state that awaits merging) fails if a shutdown interrupts it. The branch must
// not be mistaken for one that needs no chunks.
func TestBranch_InterruptedChunkWalkReturnsError(t *testing.T) {
	state, err := kv.Open(filepath.Join(t.TempDir(), "branch"))
	if err != nil {
		t.Fatal(err)
	}
	if err := state.Close(); err != nil {
		t.Fatal(err)
	}
	bs := &branchMerger{core: &nodeCore{contentStore: &contentStore{}}, pendingBranches: []*divergedBranch{{shard: ident.CircleShard + 1, stateStore: state}}}
	if err := bs.visitNeededChunks(t.Context(), func(chunk.Hash) {}); !errors.Is(err, kv.ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}
