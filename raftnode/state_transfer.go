package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/storage/kv"
)

// stateTransfer gives other boxes the states here, and fetches theirs: a peer copy is compared with the own state, or takes its place.
type stateTransfer struct {
	*nodeCore
}

// serviceState is the service by which a box asks another for a shard's state.
const serviceState = "redhen/state/1"

// stateRequest asks for the state of a shard that has applied at least an index;
// with Placement alone, for where its replicas should be; with Log, for where the log
// of the replica there ends; with Left, from level 2 on, for what is left where there is no state either.
type stateRequest struct {
	Shard         ident.ShardID `cbor:"1,keyasint"`
	MinIndex      uint64        `cbor:"2,keyasint,omitempty"`
	WantPlacement bool          `cbor:"3,keyasint,omitempty"`
	WantLogEnd    bool          `cbor:"4,keyasint,omitempty"`
	WantRemnants  bool          `cbor:"5,keyasint,omitempty"`
}

// stateReply offers a copy of the state as a file, or tells the placement.
type stateReply struct {
	Available bool                  `cbor:"1,keyasint,omitempty"`
	Snapshot  snapshotRef           `cbor:"2,keyasint"`
	Index     uint64                `cbor:"3,keyasint,omitempty"`
	Placement circlestate.Placement `cbor:"4,keyasint"`
	LogEnd    entry.Position        `cbor:"5,keyasint"`
	Remnants  []snapshotRef         `cbor:"6,keyasint,omitempty"`
	BranchEnd entry.Position        `cbor:"7,keyasint,omitzero"` // with Log, from level 2 on: how far a branch there goes, or went
}

func (c *stateTransfer) serve(ctx context.Context, from ident.BoxID, q stateRequest) (r stateReply, _ error) {
	if q.WantLogEnd && c.watermarks.IsEnabled() {
		r.BranchEnd = c.health.branchEnd(q.Shard)
	}
	switch rep := c.replicas.get(q.Shard); {
	case q.WantPlacement:
		if circleRep := c.replicas.get(ident.CircleShard); circleRep != nil && circleRep.salvagedState == nil {
			r.Placement, r.Available = c.circle.placement(q.Shard)
		}
	case rep == nil:
	case q.WantRemnants && c.circle.mayFetchState(rep, from):
		r = rep.offerRemnants()
	case q.WantLogEnd && rep.isLogLost():
		r.LogEnd = rep.AppliedPosition()
	case q.WantLogEnd:
		r.Available, r.LogEnd = rep.failure() == nil && !rep.isBehindWatermark(), rep.LastLogPosition()
	case rep.failure() != nil || rep.currentPhase() == phaseEnding || rep.AppliedIndex() < max(q.MinIndex, 1):
	case !c.circle.mayFetchState(rep, from):
		c.log.Warn("call refused", "service", serviceState, "box", from.Short(), "shard", q.Shard, "err", "holds no replica")
	default:
		return callOn(ctx, rep.applyQueue, func() (stateReply, error) { return rep.offerState(q.MinIndex), nil })
	}
	return r, nil
}

// offerState offers a copy of the state that has at least an index: the last one
// when it is fresh, for somebody may be in the middle of it. By the applier.
func (r *replica) offerState(minIndex uint64) stateReply {
	fresh := func() (stateReply, bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		own := r.snapshot
		if own == nil || own.meta.GetIndex() < minIndex || r.now().Sub(own.createdAt) >= snapshotMaxAge {
			return stateReply{}, false
		}
		return stateReply{Available: true, Snapshot: own.ref, Index: own.meta.GetIndex()}, true
	}
	if reply, ok := fresh(); ok {
		return reply
	}
	r.makeSnapshot()
	reply, _ := fresh()
	return reply
}

// requestLogEnd asks a box where its log ends. It has none while it is lost, or behind its count.
func (c *stateTransfer) requestLogEnd(ctx context.Context, box ident.BoxID, shard ident.ShardID) (r stateReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	err = c.rpc.Call(ctx, box, serviceState, stateRequest{Shard: shard, WantLogEnd: true}, &r)
	return r, err
}

// requestPlacement asks the others: what this box knows may be old.
func (c *stateTransfer) requestPlacement(ctx context.Context, shard ident.ShardID) (circlestate.Placement, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	best, found := circlestate.Placement{}, false
	for _, box := range c.peers.OtherMembers() {
		var r stateReply
		if c.rpc.Call(ctx, box, serviceState, stateRequest{Shard: shard, WantPlacement: true}, &r) == nil && r.Available &&
			(!found || r.Placement.Version > best.Version) {
			best, found = r.Placement, true
		}
	}
	if !found {
		return best, ErrPartitioned
	}
	return best, nil
}

// fetchPeerState brings a copy of a shard's state from one of the boxes; of the circle's, one
// that counts this box under a number.
func (c *stateTransfer) fetchPeerState(ctx context.Context, shard ident.ShardID, boxes []ident.BoxID, wantID ident.ReplicaID) error {
	last := errors.New("nobody has it")
	for _, box := range c.peers.SortByRTT(boxes) {
		if box == c.cfg.Box {
			continue
		}
		if err := c.fetchFromBox(ctx, shard, box, wantID); err == nil {
			return nil
		} else {
			last = err
		}
	}
	return fmt.Errorf("state of shard %s: %w", shard, last)
}

func (c *stateTransfer) fetchFromBox(ctx context.Context, shard ident.ShardID, box ident.BoxID, wantID ident.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, peer.CallTimeout)
	defer cancel()
	minIndex := uint64(1)
	if wantID != 0 { // an older copy may be on offer
		var r stateReply
		if err := c.rpc.Call(ctx, box, serviceState, stateRequest{Shard: shard, WantPlacement: true}, &r); err != nil {
			return err
		}
		if r.Placement.ReplicaIDAt(c.cfg.Box) != wantID {
			return fmt.Errorf("%s does not count this box yet", box.Short())
		}
		minIndex = r.Placement.Version
	}
	_, err := c.fetchToFile(ctx, box, stateRequest{Shard: shard, MinIndex: minIndex}, c.replicaDir.ShardPath(shard, statedir.SuffixPeerState))
	return err
}

// fetchToFile brings a state from one box, for as long as ctx allows, and returns its index.
func (c *stateTransfer) fetchToFile(ctx context.Context, box ident.BoxID, q stateRequest, path string) (uint64, error) {
	var r stateReply
	callCtx, cancel := context.WithTimeout(ctx, peer.CallTimeout)
	defer cancel()
	if err := c.rpc.Call(callCtx, box, serviceState, q, &r); err != nil {
		return 0, err
	}
	if !r.Available {
		return 0, fmt.Errorf("not at %s", box.Short())
	}
	return r.Index, c.chunkSync.FetchFile(ctx, box, r.Snapshot.Name, path, r.Snapshot.Size, r.Snapshot.Hash)
}

// fetchForMerge brings the states of those who go on: the circle's, which must count this
// box, and those of the spaces that both have, to compare with. A space that is not to
// be had now is compared later.
func (c *stateTransfer) fetchForMerge(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	if err := c.fetchPeerState(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	theirs, err := kv.Open(c.replicaDir.ShardPath(ident.CircleShard, statedir.SuffixPeerState))
	if err != nil {
		return err
	}
	defer theirs.Close()
	holders := map[ident.ShardID][]ident.BoxID{}
	err = theirs.View(func(r kv.Reader) error {
		v := c.circleFSM.View(r)
		if p, _ := v.Placement(ident.CircleShard); !v.Roster().IsActive(c.cfg.Box) || p.ReplicaIDAt(c.cfg.Box) != id {
			return errors.New("they do not count this box yet")
		}
		for shard, p := range v.Placements() {
			for _, r := range p.Replicas {
				holders[shard] = append(holders[shard], r.Box)
			}
		}
		return v.Err()
	})
	if err != nil {
		return err
	}
	for shard, at := range holders {
		if c.replicas.get(shard) == nil || shard == ident.CircleShard {
			continue
		}
		if err := c.fetchPeerState(ctx, shard, at, 0); err != nil {
			c.log.Info("to be compared later", "shard", shard, "err", err)
		}
	}
	return nil
}
