package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/placement"
	"redhen/raftnode/recovery"
)

// A replica whose log is lost does not know what it promised: for whom it voted, and which entries it
// said it had. Where the others decide without it, it begins anew under another number. Where they
// cannot, it is one of two voters at most, and then its promises are known all the same (vouch.go).

// beginAnew finds a place for a replica whose log was lost. What the log
// alone knew of this box's own writes is put into the journal first.
func (n *Node) beginAnew(ctx context.Context, rep *replica) {
	for ctx.Err() == nil {
		err := n.recovery.KeepOwn(rep.Shard)
		var p recovery.Place
		if err == nil {
			p, err = n.findPlace(ctx, rep)
		}
		if errors.Is(err, errNotNeeded) {
			p = recovery.Place{}
			if p.ID, err = n.newNumber(ctx, rep); err == nil {
				err = n.seeNewest(ctx, rep.Shard)
			}
		}
		if errors.Is(err, errOldEra) {
			if err = n.leaveLost(ctx, rep); err == nil {
				return
			}
		}
		if err == nil {
			n.mail.put(func() { n.begunAnew(rep, p) })
			return
		}
		n.log.Info("cannot begin anew yet", "shard", rep.Shard, "err", err)
		pause(ctx, debtRetry)
	}
}

// seeNewest asks another box for all that is decided by now. What readers here have seen before may
// be more than the state that is left: it shows nothing again before it has as much.
func (n *Node) seeNewest(ctx context.Context, shard ident.ShardID) error {
	if shard == ident.CircleShard {
		return nil
	}
	r, err := n.Space(shard).askOnce(ctx, readCallOf{Shard: shard, Kind: readStats})
	if err == nil && r.Applied == 0 {
		err = errBehind
	}
	return err
}

// logGone is told of a replica whose log is found, while raft runs, to end before what
// it promised: the disk said that it had flushed, and had not. The rest is as if that had
// been found at a start; on the loop.
func (n *Node) logGone(g *group) {
	rep := g.rep
	rep.fail(ErrLogLost)
	if err := rep.NoteLost(); err != nil {
		n.trouble(g.shard, err)
	}
	n.reopen(rep)
}

// begunAnew starts a replica in its new place; on the loop.
func (n *Node) begunAnew(rep *replica, p recovery.Place) {
	n.endReplica(rep, exit{as: p.ID, steps: func() error {
		err := disk.InOrder(n.recovery.RenumberSteps(rep.Replica, p))
		if err == nil {
			n.hasPlace(rep, p)
		}
		return err
	}})
}

func (n *Node) hasPlace(rep *replica, p recovery.Place) {
	n.log.Info("replica begins anew", "shard", rep.Shard, "replica", p.ID, "alone", p.Alone)
	m := mends{logs: 1}
	if p.Alone {
		m.salvaged = 1
	}
	n.mended(rep.Shard, m)
}

// later returns a term that nobody can have reached who has heard of none above the given one.
func later(term uint64) uint64 { return term + 1<<10 + rand.Uint64N(1<<10) }

// Why a replica whose log is lost gets no new number.
var (
	errOldEra     = errors.New("the shard goes on in a later era")
	errNotCounted = errors.New("the others do not count this box")
)

// newNumber has the circle count this box's replica under a new number. A state of an old era gets none in a later
// one: it may have what nobody else has, and would be taken for theirs. That of the circle's shard waits until it is let in (Rejoin).
func (n *Node) newNumber(ctx context.Context, rep *replica) (ident.ReplicaID, error) {
	p, err := n.askPlacement(ctx, rep.Shard)
	switch here := p.NumberAt(n.cfg.Box); {
	case err != nil:
		return 0, err
	case rep.Shard != ident.CircleShard && rep.isBefore(p.Era):
		return 0, errOldEra
	case rep.Shard == ident.CircleShard && (here == 0 || rep.isBefore(p.Era)):
		return 0, errNotCounted
	}
	next := max(p.Next, rep.ID+1)
	for i, r := range p.Replicas {
		switch {
		case r.Box != n.cfg.Box:
		case r.ID != rep.ID:
			return r.ID, nil // decided by an earlier try; if the card forgot that, its count tells (behind.go)
		default:
			p.Replicas[i].ID = next
		}
	}
	try, end := context.WithTimeout(ctx, offerFor)
	defer end()
	out, err := n.Command(try, directory.Command{SetPlacement: &directory.SetPlacement{
		Shard: rep.Shard, If: p.Version, Replicas: slices.SortedFunc(slices.Values(p.Replicas), byNumber), Next: next + 1,
	}})
	if err == nil && out.Code != directory.Done {
		err = fmt.Errorf("new number refused: %s", out.Code)
	}
	return next, err
}

func byNumber(a, b placement.Replica) int { return cmp.Compare(a.ID, b.ID) }

// askPlacement asks the others: what this box knows may be old.
func (n *Node) askPlacement(ctx context.Context, shard ident.ShardID) (directory.Placement, error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	best, found := directory.Placement{}, false
	for _, box := range n.peers.Others() {
		var r stateReply
		if n.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Placement: true}, &r) == nil && r.Have &&
			(!found || r.Placement.Version > best.Version) {
			best, found = r.Placement, true
		}
	}
	if !found {
		return best, ErrApart
	}
	return best, nil
}
