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

// copies gives other boxes the states here, and fetches theirs: a peer copy is compared with the own state, or takes its place.
type copies struct {
	*base
}

// serviceState is the service by which a box asks another for a shard's state.
const serviceState = "redhen/state/1"

// stateCall asks for the state of a shard that has applied at least an index;
// with Placement alone, for where its replicas should be; with Log, for where the log
// of the replica there ends; with Left, from level 2 on, for what is left where there is no state either.
type stateCall struct {
	Shard     ident.ShardID `cbor:"1,keyasint"`
	AtLeast   uint64        `cbor:"2,keyasint,omitempty"`
	Placement bool          `cbor:"3,keyasint,omitempty"`
	Log       bool          `cbor:"4,keyasint,omitempty"`
	Left      bool          `cbor:"5,keyasint,omitempty"`
}

// stateReply offers a copy of the state as a file, or tells the placement.
type stateReply struct {
	Have      bool                  `cbor:"1,keyasint,omitempty"`
	Ref       snapshotRef           `cbor:"2,keyasint"`
	Index     uint64                `cbor:"3,keyasint,omitempty"`
	Placement circlestate.Placement `cbor:"4,keyasint"`
	End       entry.Position        `cbor:"5,keyasint"`
	Left      []snapshotRef         `cbor:"6,keyasint,omitempty"`
	Branch    entry.Position        `cbor:"7,keyasint,omitzero"` // with Log, from level 2 on: how far a branch there goes, or went
}

func (c *copies) serve(ctx context.Context, from ident.BoxID, q stateCall) (r stateReply, _ error) {
	if q.Log && c.tallies.On() {
		r.Branch = c.health.branchEnd(q.Shard)
	}
	switch rep := c.replicas.get(q.Shard); {
	case q.Placement:
		if records := c.replicas.get(ident.CircleShard); records != nil && records.standIn == nil {
			r.Placement, r.Have = c.circle.placement(q.Shard)
		}
	case rep == nil:
	case q.Left && c.circle.mayHold(rep, from):
		r = rep.offerLeft()
	case q.Log && rep.lacksLog():
		r.End = rep.StateEnd()
	case q.Log:
		r.Have, r.End = rep.failure() == nil && !rep.behind(), rep.LogEnd()
	case rep.failure() != nil || rep.in() == ending || rep.Applied() < max(q.AtLeast, 1):
	case !c.circle.mayHold(rep, from):
		c.log.Warn("call refused", "service", serviceState, "box", from.Short(), "shard", q.Shard, "err", "holds no replica")
	default:
		return ask(ctx, rep.work, func() (stateReply, error) { return rep.offerState(q.AtLeast), nil })
	}
	return r, nil
}

// offerState offers a copy of the state that has at least an index: the last one
// when it is fresh, for somebody may be in the middle of it. By the applier.
func (r *replica) offerState(atLeast uint64) stateReply {
	fresh := func() (stateReply, bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		own := r.snapshot
		if own == nil || own.meta.GetIndex() < atLeast || r.now().Sub(own.made) >= snapshotHold {
			return stateReply{}, false
		}
		return stateReply{Have: true, Ref: own.ref, Index: own.meta.GetIndex()}, true
	}
	if reply, ok := fresh(); ok {
		return reply
	}
	r.makeSnapshot()
	reply, _ := fresh()
	return reply
}

// askLog asks a box where its log ends. It has none while it is lost, or behind its count.
func (c *copies) askLog(ctx context.Context, box ident.BoxID, shard ident.ShardID) (r stateReply, err error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	err = c.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Log: true}, &r)
	return r, err
}

// askPlacement asks the others: what this box knows may be old.
func (c *copies) askPlacement(ctx context.Context, shard ident.ShardID) (circlestate.Placement, error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	best, found := circlestate.Placement{}, false
	for _, box := range c.peers.Others() {
		var r stateReply
		if c.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Placement: true}, &r) == nil && r.Have &&
			(!found || r.Placement.Version > best.Version) {
			best, found = r.Placement, true
		}
	}
	if !found {
		return best, ErrApart
	}
	return best, nil
}

// fetch brings a copy of a shard's state from one of the boxes; of the circle's, one
// that counts this box under a number.
func (c *copies) fetch(ctx context.Context, shard ident.ShardID, boxes []ident.BoxID, counts ident.ReplicaID) error {
	last := errors.New("nobody has it")
	for _, box := range c.peers.Nearest(boxes) {
		if box == c.cfg.Box {
			continue
		}
		if err := c.fetchFrom(ctx, shard, box, counts); err == nil {
			return nil
		} else {
			last = err
		}
	}
	return fmt.Errorf("state of shard %s: %w", shard, last)
}

func (c *copies) fetchFrom(ctx context.Context, shard ident.ShardID, box ident.BoxID, counts ident.ReplicaID) error {
	ctx, end := context.WithTimeout(ctx, peer.CallFor)
	defer end()
	atLeast := uint64(1)
	if counts != 0 { // an older copy may be on offer
		var r stateReply
		if err := c.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Placement: true}, &r); err != nil {
			return err
		}
		if r.Placement.NumberAt(c.cfg.Box) != counts {
			return fmt.Errorf("%s does not count this box yet", box.Short())
		}
		atLeast = r.Placement.Version
	}
	_, err := c.fetchInto(ctx, box, stateCall{Shard: shard, AtLeast: atLeast}, c.folder.ShardPath(shard, statedir.DotTheirs))
	return err
}

// fetchInto brings a state from one box, for as long as ctx allows, and returns its index.
func (c *copies) fetchInto(ctx context.Context, box ident.BoxID, q stateCall, path string) (uint64, error) {
	var r stateReply
	try, end := context.WithTimeout(ctx, peer.CallFor)
	defer end()
	if err := c.line.Call(try, box, serviceState, q, &r); err != nil {
		return 0, err
	}
	if !r.Have {
		return 0, fmt.Errorf("not at %s", box.Short())
	}
	return r.Index, c.exchange.FetchFile(ctx, box, r.Ref.Name, path, r.Ref.Size, r.Ref.Hash)
}

// fetchForMerge brings the states of those who go on: the circle's, which must count this
// box, and those of the spaces that both have, to compare with. A space that is not to
// be had now is compared later.
func (c *copies) fetchForMerge(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	if err := c.fetch(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	theirs, err := kv.Open(c.folder.ShardPath(ident.CircleShard, statedir.DotTheirs))
	if err != nil {
		return err
	}
	defer theirs.Close()
	holders := map[ident.ShardID][]ident.BoxID{}
	err = theirs.View(func(r kv.Reader) error {
		v := c.machine.View(r)
		if p, _ := v.Placement(ident.CircleShard); !v.Roster().Active(c.cfg.Box) || p.NumberAt(c.cfg.Box) != id {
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
		if err := c.fetch(ctx, shard, at, 0); err != nil {
			c.log.Info("to be compared later", "shard", shard, "err", err)
		}
	}
	return nil
}
