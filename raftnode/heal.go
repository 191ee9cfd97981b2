package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/raftlog"
	"redhen/raftnode/transport"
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

// errUnhealed marks the trouble of a step that is tried again: the disk may be full.
var errUnhealed = errors.New("not healed yet")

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
	End       logEnd              `cbor:"5,keyasint"`
	Left      []snapshotRef       `cbor:"6,keyasint,omitempty"`
}

func (n *Node) serveState(ctx context.Context, from ident.BoxID, s transport.Stream) {
	var q stateCall
	if err := readCall(s, &q); err != nil {
		n.log.Warn("call refused", "service", serviceState, "box", from.Short(), "err", err)
		return
	}
	if q.Placement {
		var r stateReply
		_ = n.Directory(func(v directory.View) error { // without a circle there is none
			if rep := n.replica(ident.CircleShard); rep != nil && rep.standIn == nil {
				r.Placement, r.Have = v.Placement(q.Shard)
			}
			return nil
		})
		n.reply(s, r)
		return
	}
	rep := n.replica(q.Shard)
	if q.Left && rep != nil && n.mayHold(rep, from) {
		n.reply(s, rep.offerLeft())
		return
	}
	if q.Log {
		switch {
		case rep == nil:
			n.reply(s, stateReply{})
		case rep.in() == logless:
			n.reply(s, stateReply{End: stateEnd(rep)})
		default:
			n.reply(s, stateReply{Have: rep.failure() == nil && !rep.behind(), End: rep.logEnd()})
		}
		return
	}
	if rep == nil || rep.failure() != nil || appliedIndex(rep.state) < max(q.AtLeast, 1) {
		n.reply(s, stateReply{})
		return
	}
	if !n.mayHold(rep, from) {
		n.log.Warn("call refused", "service", serviceState, "box", from.Short(), "shard", q.Shard, "err", "holds no replica")
		n.reply(s, stateReply{})
		return
	}
	done := make(chan stateReply, 1)
	rep.work.put(func() { done <- rep.offerState(q.AtLeast) })
	select {
	case r := <-done: // nobody waits for the network while rep.mu is held: the loop takes it
		n.reply(s, r)
	case <-ctx.Done():
	}
}

// mayHold reports whether a box may fetch a shard's state: to hold it, or to compare it
// with a branch that it brings home. It may read the shard from here anyway.
func (n *Node) mayHold(rep *replica, box ident.BoxID) bool {
	return rep.shard == ident.CircleShard || slices.Contains(n.everybody(), box) || rep.members.Load().ReplicaOf(box) != 0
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

// setAside keeps a damaged file for whoever wants to look at it.
func setAside(path string, now time.Time) (aside string, err error) {
	aside = statedir.AsideName(path, now)
	return aside, onefile.Rename(path, aside)
}

// reopen begins a replica anew whose state was found to be damaged while it ran; on the loop.
func (n *Node) reopen(rep *replica) {
	if n.groupOf(rep) == nil && rep.in() != stateless {
		return
	}
	n.endGroup(rep)
	rep.work.put(func() {
		if err := rep.state.Close(); err != nil {
			n.log.Warn("close state", "shard", rep.shard, "err", err)
		}
		// What the old group gave to the log comes before what the new one reads of it.
		n.cfg.Log.Submit(raftlog.Write{Shard: rep.shard, Done: func(error) {
			n.mail.put(func() { n.openLater(rep, rep.id, 0) })
		}})
	})
}

// openLater is replaceReplica beside the loop, for to restore a state may take minutes, and as often as it takes.
func (n *Node) openLater(rep *replica, id ident.ReplicaID, after time.Duration) {
	n.spawn(func(ctx context.Context) {
		pause(ctx, after)
		for rep.shard != ident.CircleShard && ctx.Err() == nil && errors.Is(n.Directory(func(directory.View) error { return nil }), kv.ErrClosed) {
			pause(ctx, retryMin) // a space is restored with the circle's records
		}
		if ctx.Err() != nil {
			return
		}
		fresh, err := openReplica(n, rep.shard, id)
		taken := make(chan struct{})
		n.mail.put(func() {
			n.follow(rep, id, fresh, err)
			close(taken)
		})
		select {
		case <-taken:
		case <-ctx.Done():
			if fresh != nil {
				fresh.state.Close() // the loop has ended
			}
		}
	})
}

// replaceReplica puts a freshly opened replica in the place of rep; on the loop.
func (n *Node) replaceReplica(rep *replica, id ident.ReplicaID) {
	rep.enter(ended)
	fresh, err := openReplica(n, rep.shard, id)
	n.follow(rep, id, fresh, err)
}

// follow has rep followed by what openReplica returned; on the loop.
func (n *Node) follow(rep *replica, id ident.ReplicaID, fresh *replica, err error) {
	rep.enter(ended)
	if err != nil {
		if fresh != nil {
			fresh.end()
			err = errors.Join(err, fresh.state.Close())
		}
		n.trouble(rep.shard, fmt.Errorf("%w: %w", errUnhealed, err))
		n.openLater(rep, id, restoreRetry)
		return
	}
	n.mu.Lock()
	n.replicas[rep.shard] = fresh
	n.mu.Unlock()
	if err := n.startGroup(fresh); err != nil {
		n.trouble(rep.shard, err)
		return
	}
	n.overcome(rep.shard, errUnhealed)
	n.overcome(rep.shard, kv.ErrDamaged)
	n.overcome(rep.shard, kv.ErrClosed)
	rep.changed()
	n.followCircle() // what it said of the shard meanwhile was not done
}

// rebuild fetches the state of a replica whose own was damaged. Its log and its
// votes are whole: it goes on under its number once it has a state again.
func (n *Node) rebuild(ctx context.Context, rep *replica) {
	path := rep.path + statedir.DotRebuilt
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
		n.log.Info("state not to be had now", "shard", rep.shard, "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(debtRetry):
		}
	}
}

// restoreRetry is the least time between two tries to restore a state from what this box has.
const restoreRetry = time.Minute

// mayRestore reports whether another try may end otherwise: there is room again, or the other houses are gone for good.
func (r *replica) mayRestore() bool {
	if r.unrestored != nil {
		return !errors.Is(r.unrestored, directory.ErrNoRoster) && r.n.cfg.Chunks.Lacks(0) == 0
	}
	return r.shard != ident.CircleShard && r.n.holdsAlone(r.shard, *cmp.Or(r.standIn, r).members.Load())
}

// fetchState brings a copy of the state that joins the log here.
func (n *Node) fetchState(ctx context.Context, rep *replica, path string) (uint64, error) {
	first, err := rep.log.FirstIndex()
	if err != nil {
		return 0, err
	}
	last := errors.New("no other house holds it")
	for _, box := range n.sortedByRTT(n.keepersOf(rep.shard)) {
		index, err := n.fetchStateOf(ctx, box, stateCall{Shard: rep.shard, AtLeast: first - 1}, path)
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
		return n.others()
	}
	return n.holders(shard)
}

// rebuilt goes on with a fetched state; on the loop.
func (n *Node) rebuilt(rep *replica, path string, index uint64) {
	if n.replica(rep.shard) != rep {
		return // its space was removed meanwhile
	}
	err := inOrder([]func() error{
		func() error { return n.keepLogged(rep, path) },
		func() error { return rep.beginReset(index) },
		func() error { return rep.state.Replace(path) },
	})
	if err = errors.Join(err, rep.state.Close()); err != nil {
		n.trouble(rep.shard, fmt.Errorf("%w: %w", errUnhealed, err))
		n.endGroup(rep)
		n.openLater(rep, rep.id, restoreRetry)
		return
	}
	n.log.Info("state fetched again", "shard", rep.shard, "index", index)
	n.mended(rep.shard, mends{states: 1})
	n.replaceReplica(rep, rep.id)
}

// keepLogged puts into the journal what the log here has and the state that was fetched has not decided: it is of
// another era, perhaps, and the log is about to begin anew.
func (n *Node) keepLogged(rep *replica, path string) error {
	if rep.shard == ident.CircleShard {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	if o, err := rep.over(theirs); err != nil || o.logGoesOn() {
		return err
	}
	ws, err := n.logged(rep)
	if err != nil {
		return err
	}
	err = theirs.View(func(r kv.Reader) error {
		ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return catalog.View{Reader: r}.Decided(w.ID) })
		return nil
	})
	return errors.Join(err, n.keepReadable(rep.shard, ws))
}
