package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// A replica whose log is lost does not know what it promised: for whom it voted, and which entries it
// said it had. Where the others decide without it, it gets another number. Where they
// cannot, it is one of two voters at most, and then its promises are known all the same (healer_vouch.go).

// renumber finds a place for a replica whose log was lost. What the log
// alone knew of this box's own writes is put into the journal first.
func (h *healer) renumber(ctx context.Context, rep *replica) {
	for ctx.Err() == nil {
		err := h.recovery.KeepOwn(rep.Shard)
		var p recovery.Place
		if err == nil {
			p, err = h.findPlace(ctx, rep)
		}
		if errors.Is(err, errNotNeeded) {
			p = recovery.Place{}
			if p.ID, err = h.newNumber(ctx, rep); err == nil {
				err = h.seeNewest(ctx, rep.Shard)
			}
		}
		if errors.Is(err, errOldEra) {
			if err = h.eras.leaveLost(ctx, rep); err == nil {
				return
			}
		}
		if err == nil {
			h.mail.put(func() { h.moveIn(rep, p) })
			return
		}
		h.log.Info("cannot begin anew yet", "shard", rep.Shard, "err", err)
		pause(ctx, retrySlow)
	}
}

// seeNewest asks another box for all that is decided by now. What readers here have seen before may
// be more than the state that is left: it shows nothing again before it has as much.
func (h *healer) seeNewest(ctx context.Context, shard ident.ShardID) error {
	if shard == ident.CircleShard {
		return nil
	}
	r, err := h.spaces.Space(shard).askOnce(ctx, readCall{Shard: shard, Kind: readStats})
	if err == nil && r.Applied == 0 {
		err = errBehind
	}
	return err
}

// moveIn starts a replica in its new place; on the loop.
func (h *healer) moveIn(rep *replica, p recovery.Place) {
	h.lifecycle.end(rep, exit{as: p.ID, retryAfter: restoreRetry, steps: func() error {
		err := replicadir.InOrder(h.recovery.RenumberSteps(rep.Replica, p))
		if err == nil {
			h.hasPlace(rep, p)
		}
		return err
	}})
}

func (h *healer) hasPlace(rep *replica, p recovery.Place) {
	h.log.Info("replica begins anew", "shard", rep.Shard, "replica", p.ID, "alone", p.Alone)
	m := mends{logs: 1}
	if p.Alone {
		m.salvaged = 1
	}
	h.health.mended(rep.Shard, m)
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
func (h *healer) newNumber(ctx context.Context, rep *replica) (ident.ReplicaID, error) {
	p, err := h.copies.askPlacement(ctx, rep.Shard)
	switch here := p.NumberAt(h.cfg.Box); {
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
		case r.Box != h.cfg.Box:
		case r.ID != rep.ID:
			return r.ID, nil // decided by an earlier try; if the card forgot that, its count tells (group_behind.go)
		default:
			p.Replicas[i].ID = next
		}
	}
	try, end := context.WithTimeout(ctx, offerFor)
	defer end()
	out, err := h.settler.Command(try, circlestate.Command{SetPlacement: &circlestate.SetPlacement{
		Shard: rep.Shard, If: p.Version, Replicas: slices.SortedFunc(slices.Values(p.Replicas), byNumber), Next: next + 1,
	}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("new number refused: %s", out.Code)
	}
	return next, err
}

func byNumber(a, b placement.Replica) int { return cmp.Compare(a.ID, b.ID) }
