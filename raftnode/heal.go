package raftnode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/directory"
	"redhen/raftnode/entry"
)

// Why a replica does not take part, while it is being healed.
var (
	// ErrStateDamaged says that the state file of a replica was damaged. It is kept
	// aside; this box could not restore it, and waits for another house's.
	ErrStateDamaged = errors.New("the state file is damaged")
	// ErrLogLost says that the raft log of the box was damaged, and with it what its
	// replicas promised. They begin anew with what other houses know (anew.go).
	ErrLogLost = errors.New("the raft log is damaged")
)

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
	Have      bool                `cbor:"1,keyasint,omitempty"`
	Ref       snapshotRef         `cbor:"2,keyasint"`
	Index     uint64              `cbor:"3,keyasint,omitempty"`
	Placement directory.Placement `cbor:"4,keyasint"`
	End       entry.Position      `cbor:"5,keyasint"`
	Left      []snapshotRef       `cbor:"6,keyasint,omitempty"`
}

func (n *Node) serveState(ctx context.Context, from ident.BoxID, q stateCall) (r stateReply, _ error) {
	switch rep := n.replica(q.Shard); {
	case q.Placement:
		if records := n.replica(ident.CircleShard); records != nil && records.standIn == nil {
			r.Placement, r.Have = n.placement(q.Shard)
		}
	case rep == nil:
	case q.Left && n.mayHold(rep, from):
		r = rep.offerLeft()
	case q.Log && rep.in() == logless:
		r.End = rep.StateEnd()
	case q.Log:
		r.Have, r.End = rep.failure() == nil && !rep.behind(), rep.LogEnd()
	case rep.failure() != nil || rep.Applied() < max(q.AtLeast, 1):
	case !n.mayHold(rep, from):
		n.log.Warn("call refused", "service", serviceState, "box", from.Short(), "shard", q.Shard, "err", "holds no replica")
	default:
		return ask(ctx, rep.work, func() (stateReply, error) { return rep.offerState(q.AtLeast), nil })
	}
	return r, nil
}

// mayHold reports whether a box may fetch a shard's state: to hold it, or to compare it
// with a branch that it brings home. It may read the shard from here anyway.
func (n *Node) mayHold(rep *replica, box ident.BoxID) bool {
	return rep.Shard == ident.CircleShard || slices.Contains(n.everybody(), box) || rep.Members().ReplicaOf(box) != 0
}

// offerState offers a copy of the state that has at least an index: the last one
// when it is fresh, for somebody may be in the middle of it. By the applier.
func (r *replica) offerState(atLeast uint64) stateReply {
	fresh := func() (stateReply, bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		own := r.snapshot
		if own == nil || own.meta.GetIndex() < atLeast || r.n.now().Sub(own.made) >= snapshotHold {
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

// reopen has a replica opened again whose state or log was found to be damaged, or may be restored by now; on the loop.
func (n *Node) reopen(rep *replica) {
	if rep.in() != logless { // that one waits for a number, whatever else is wrong
		n.endReplica(rep, exit{})
	}
}

// rebuild fetches the state of a replica whose own was damaged. Its log and its
// votes are whole: it goes on under its number once it has a state again.
func (n *Node) rebuild(ctx context.Context, rep *replica) {
	path := rep.Path + statedir.DotRebuilt
	pool := time.Now().Add(rep.poolAfter())
	for began := time.Now(); ctx.Err() == nil; {
		index, err := n.fetchState(ctx, rep, path)
		if err == nil {
			n.mail.put(func() { n.rebuilt(rep, path, index) })
			return
		}
		if time.Since(began) > restoreRetry && rep.mayRestore() {
			n.mail.put(func() { n.reopen(rep) })
			return
		}
		if time.Now().After(pool) {
			if n.pool(ctx, rep) {
				return
			}
			pool = time.Now().Add(rep.poolAfter())
		}
		n.log.Info("state not to be had now", "shard", rep.Shard, "err", err)
		pause(ctx, debtRetry)
	}
}

// restoreRetry is the least time between two tries to restore a state from what this box has.
const restoreRetry = time.Minute

// mayRestore reports whether another try may end otherwise: there is room again, or the other houses are gone for good.
func (r *replica) mayRestore() bool {
	if r.unrestored != nil {
		return !errors.Is(r.unrestored, directory.ErrNoRoster) && r.n.cfg.Chunks.Lacks(0) == 0
	}
	return r.Shard != ident.CircleShard && r.n.holdsAlone(r.Shard, *cmp.Or(r.standIn, r).Members())
}

// fetchState brings a copy of the state that joins the log here.
func (n *Node) fetchState(ctx context.Context, rep *replica, path string) (uint64, error) {
	first, err := rep.Log.FirstIndex()
	if err != nil {
		return 0, err
	}
	last := errors.New("no other house holds it")
	for _, box := range n.peers.Nearest(n.keepersOf(rep.Shard)) {
		index, err := n.fetchStateOf(ctx, box, stateCall{Shard: rep.Shard, AtLeast: first - 1}, path)
		if err == nil {
			return index, nil
		}
		last = err
	}
	return 0, last
}

// keepersOf lists the boxes to ask about a shard; all of them about the circle's,
// which may be the one that is damaged here.
func (n *Node) keepersOf(shard ident.ShardID) []ident.BoxID {
	if shard == ident.CircleShard {
		return n.peers.Others()
	}
	return n.holders(shard)
}

// rebuilt goes on with a fetched state; on the loop.
func (n *Node) rebuilt(rep *replica, path string, index uint64) {
	n.endReplica(rep, exit{retryAfter: restoreRetry, steps: func() error {
		err := n.recovery.KeepLogged(rep.Replica, path)
		if err == nil {
			err = rep.Install(path, index)
		}
		if err == nil {
			n.log.Info("state fetched again", "shard", rep.Shard, "index", index)
			n.mended(rep.Shard, mends{states: 1})
		}
		return err
	}})
}
