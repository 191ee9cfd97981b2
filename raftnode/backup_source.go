package raftnode

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// ErrNoState means that a space has no state on any box, because it is new or lost.
var ErrNoState = errors.New("the space has no state")

// copyBarrierTimeout is how long a copy of a state waits for the latest writes of other houses.
const copyBarrierTimeout = 5 * time.Second

// viewState implements [Node.ViewState].
func (sr *spaceRegistry) viewState(ctx context.Context, transfer *stateTransfer, shard ident.ShardID, fn func(kv.Reader) error) error {
	rep := sr.intactReplica(transfer.core, shard)
	if rep == nil {
		return sr.viewStateCopy(ctx, transfer, shard, fn)
	}
	pending := sr.awaitLatestWrites(ctx, rep)
	return rep.StateStore.ViewVerified(withPendingWrites(pending, fn))
}

// viewStateCopy implements [Node.ViewStateCopy].
func (sr *spaceRegistry) viewStateCopy(ctx context.Context, transfer *stateTransfer, shard ident.ShardID, fn func(kv.Reader) error) error {
	core := transfer.core
	path := core.replicaDir.ShardPath(shard, statedir.SuffixDB+statedir.SuffixSnapshot+rand.Text()) // a startup removes such files
	defer os.Remove(path)
	var pending []catalog.Write
	var err error
	if rep := sr.intactReplica(core, shard); rep != nil {
		pending = sr.awaitLatestWrites(ctx, rep)
		_, err = rep.StateStore.WriteSnapshot(path)
	} else {
		if shard != ident.CircleShard {
			pending = sr.Space(shard).outbox.VisibleWrites()
		}
		err = transfer.fetchNewestState(ctx, shard, path)
	}
	if err != nil {
		return fmt.Errorf("copy state of shard %s: %w", shard, err)
	}
	state, err := kv.OpenLazy(path)
	if err != nil {
		return err
	}
	defer state.Close()
	return state.ViewWithPosition(withPendingWrites(pending, fn))
}

// intactReplica returns the local replica of a shard, or nil if there is none that a backup can use.
func (sr *spaceRegistry) intactReplica(core *nodeCore, shard ident.ShardID) *replica {
	rep := core.replicas.get(shard)
	if shard != ident.CircleShard {
		rep = sr.Space(shard).localReplica()
	}
	if rep == nil || rep.failure() != nil || rep.salvagedState != nil {
		return nil
	}
	return rep
}

// awaitLatestWrites lets a local replica catch up, and returns the writes that local readers see on
// top of its state.
func (sr *spaceRegistry) awaitLatestWrites(ctx context.Context, rep *replica) (pending []catalog.Write) {
	if !rep.isPartitioned() {
		ctx, cancel := context.WithTimeout(ctx, copyBarrierTimeout)
		defer cancel()
		_ = sr.loop.readBarrier(ctx, rep.Shard) // a state that lags is better than none
	}
	if rep.Shard == ident.CircleShard {
		return nil
	}
	return rep.pendingLayersWith(sr.Space(rep.Shard).outbox.VisibleWrites()).writes()
}

// withPendingWrites returns a function that adds the pending writes and a [confstate.CopyPosition] to
// a state, and passes the result to fn.
func withPendingWrites(pending []catalog.Write, fn func(kv.Reader) error) func(r kv.Reader, index, term uint64) error {
	return func(r kv.Reader, index, term uint64) error {
		layer := kv.NewLayer(r)
		if _, err := applyToLayer(layer, nil, index, pending); err != nil {
			return err
		}
		confstate.CopyPosition{Index: index, Term: term, PendingWrites: uint64(len(pending))}.Write(layer)
		return fn(layer)
	}
}

// fetchNewestState downloads the current state of a shard from the nearest box that offers it.
func (t *stateTransfer) fetchNewestState(ctx context.Context, shard ident.ShardID, path string) error {
	holders := t.core.circleReader.otherReplicaHolders(shard)
	if rep := t.core.replicas.get(shard); len(holders) == 0 && rep != nil && rep.failure() != nil {
		return fmt.Errorf("%w: %w", ErrPartitioned, rep.failure())
	} else if len(holders) == 0 {
		return ErrNoState
	}
	for _, box := range t.core.peerTracker.SortByRTT(holders) {
		if !t.core.peerTracker.IsOnline(box) {
			continue
		}
		err := t.fetchStateAtLogEnd(ctx, box, shard, path)
		if err == nil || ctx.Err() != nil {
			return err
		}
		t.core.log.Info("cannot fetch state for a backup", "shard", shard, "box", box.Short(), "err", err)
	}
	return ErrPartitioned
}

// fetchStateAtLogEnd downloads a state from a box once that box has applied its whole log. The end
// of a log may never be committed, so any state will do after copyBarrierTimeout.
func (t *stateTransfer) fetchStateAtLogEnd(ctx context.Context, box ident.BoxID, shard ident.ShardID, path string) error {
	end, _ := t.requestLogEnd(ctx, box, shard)
	deadline := time.Now().Add(copyBarrierTimeout)
	for q := (stateRequest{Shard: shard, MinIndex: end.LogEnd.Index}); ; {
		_, err := t.fetchToFile(ctx, box, q, path)
		if err == nil || q.MinIndex == 0 || sleep.For(ctx, copyBarrierTimeout/20) != nil {
			return err
		} else if time.Now().After(deadline) {
			q.MinIndex = 0
		}
	}
}

// readChunk implements [Node.ReadChunk].
func (s *Space) readChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := s.core.cfg.ChunkStore.Get(h)
	if !errors.Is(err, chunk.ErrMissing) && !errors.Is(err, chunk.ErrDamaged) {
		return b, err
	}
	online := s.onlineReplicaBoxes()
	if len(online) == 0 {
		return nil, chunk.ErrMissing
	}
	return s.core.chunkSync.TryGet(ctx, online, h)
}
