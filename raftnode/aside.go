package raftnode

import (
	"context"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
)

// A space may go on in a new era while a replica of the old one goes on, too: it voted alone, and was only cut
// off. When its box hears of the era, what it decided last may be known to nobody else. So its state is put aside as a
// branch (branch.go), and what only that has goes into the journal first, so that readers here never miss it.

// isBefore reports whether the state here is of an earlier era. A replica that waits for its first state is of none.
func (r *replica) isBefore(era uint64) bool {
	m := r.Members()
	return len(m.Boxes) > 0 && m.Era < era
}

// leaveEra puts the replica here aside as soon as a state of the new era is there to compare with; on the loop.
func (n *Node) leaveEra(g *group) {
	if g.standing == outgoing || g.standing == parted {
		return
	}
	move(&g.standing, outgoing)
	n.spawn(func(context.Context) {
		life := g.rep.life // another replica in its place does as it must
		for n.fetchEra(life, g.rep) != nil {
			if !pause(life, debtRetry) {
				return
			}
		}
		n.mail.put(func() { n.finishEra(g.rep) })
	})
}

// leaveLost does the same with a replica whose log is lost: nobody of its era can give it a place any more. Its state
// has all that is left of what it decided; it serves readers until a state of the new era is here.
func (n *Node) leaveLost(ctx context.Context, rep *replica) error {
	if !rep.isBefore(n.placedEra(rep.Shard)) {
		return errors.New("the circle's news is not here yet") // by what is here, the replica would be begun again
	}
	if err := n.fetchEra(ctx, rep); err != nil {
		return err
	}
	n.mail.put(func() { n.finishEra(rep) })
	return nil
}

// placedEra is the era of a shard as far as the circle's records here tell.
func (n *Node) placedEra(shard ident.ShardID) uint64 {
	p, _ := n.placement(shard)
	return p.Era
}

// fetchEra brings a copy of a state that is in a later era than the replica here.
func (n *Node) fetchEra(ctx context.Context, rep *replica) error {
	err := n.fetchCopy(ctx, rep.Shard, n.holders(rep.Shard), 0)
	if err == nil {
		err = n.recovery.WithPeerCopy(rep.Shard, func(theirs *kv.Store) error {
			return theirs.View(func(r kv.Reader) error {
				m, err := member.Read(r)
				if err == nil && m.Era <= rep.Members().Era {
					err = errors.New("it has not heard of the new era")
				}
				return err
			})
		})
	}
	if err != nil {
		n.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
	}
	return err
}

// finishEra brings the replica to its end. Up to the last step nothing is changed on disk that the next start
// would not do again; on the loop.
func (n *Node) finishEra(rep *replica) {
	n.endReplica(rep, exit{fate: retired, steps: func() error { return n.recovery.Finish(rep.Replica, rep.ID) }})
}
