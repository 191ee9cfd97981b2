package raftnode

import (
	"context"
	"errors"
	"os"

	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// A space may go on in a new era while a replica of the old one goes on, too: it voted alone, and was only cut
// off. When its box hears of the era, what it decided last may be known to nobody else. So its state becomes a
// branch (branches.go), and what only that has goes into the journal first, so that readers here never miss it.

// isBefore reports whether the state here is of an earlier era. A replica that waits for its first state is of none.
func (r *replica) isBefore(era uint64) bool {
	m := r.Members()
	return len(m.Boxes) > 0 && m.Era < era
}

// leave retires the replica here as soon as a state of the new era is there to compare with; on the loop.
func (e *eras) leave(g *group) {
	if g.standing == outgoing || g.standing == parted {
		return
	}
	move(&g.standing, outgoing)
	e.spawn(func(context.Context) {
		life := g.rep.life // another replica in its place does as it must
		for e.fetchLater(life, g.rep) != nil {
			if !pause(life, retrySlow) {
				return
			}
		}
		e.mail.put(func() { e.retire(g.rep) })
	})
}

// leaveLost does the same with a replica whose log is lost: nobody of its era can give it a place any more. Its state
// has all that is left of what it decided; it serves readers until a state of the new era is here.
func (e *eras) leaveLost(ctx context.Context, rep *replica) error {
	if !rep.isBefore(e.circle.placedEra(rep.Shard)) {
		return errors.New("the circle's news is not here yet") // by what is here, the replica would be begun again
	}
	if err := e.fetchLater(ctx, rep); err != nil {
		return err
	}
	e.mail.put(func() { e.retire(rep) })
	return nil
}

// fetchLater brings a copy of a state that is in a later era than the replica here.
func (e *eras) fetchLater(ctx context.Context, rep *replica) error {
	err := e.copies.fetch(ctx, rep.Shard, e.circle.holders(rep.Shard), 0)
	if err == nil {
		err = e.recovery.WithPeerCopy(rep.Shard, func(theirs *kv.Store) error {
			return theirs.View(func(r kv.Reader) error {
				m, err := confstate.Read(r)
				if err == nil && m.Era <= rep.Members().Era {
					err = errors.New("it has not heard of the new era")
				}
				return err
			})
		})
	}
	if err != nil {
		e.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
	}
	return err
}

// retire brings the replica to its end. Up to the last step nothing is changed on disk that the next start
// would not do again; on the loop.
func (e *eras) retire(rep *replica) {
	e.lifecycle.end(rep, exit{fate: retired, steps: func() error { return e.recovery.Finish(rep.Replica, rep.ID) }})
}

// leaveUnled gives a replica up when the others have all that it has, and makes it a branch otherwise; on the loop.
func (e *eras) leaveUnled(g *group) {
	move(&g.standing, outgoing)
	rep := g.rep
	e.spawn(func(context.Context) {
		for e.copies.fetch(rep.life, rep.Shard, e.circle.holders(rep.Shard), 0) != nil {
			if !pause(rep.life, retrySlow) {
				return
			}
		}
		err := rep.followedBy(e.folder.ShardPath(rep.Shard, statedir.DotTheirs))
		e.mail.put(func() {
			if err != nil || rep.LogEnd() != rep.StateEnd() {
				e.retire(rep)
			} else if e.loop.groupOf(rep) != nil {
				g.unled = false
				move(&g.standing, gone)
				_ = os.Remove(e.folder.ShardPath(rep.Shard, statedir.DotTheirs)) // else the next start does
				e.on.follow()
			}
		})
	})
}
