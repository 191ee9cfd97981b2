package raftnode

import (
	"context"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/disk"
	"redhen/raftnode/entry"
	"redhen/raftnode/recovery"
)

// A replica whose state has parted from its leader's makes it a branch (branch.go), and goes on with the
// leader's. It keeps its number, so that nobody has to decide anything: all others may have parted, too. It goes on in a
// later term, in which nothing counts that it said before. Which side leads is all one, as each brings home what it has.

// part has the group take part in nothing, until it has a state of a box that has applied at least an index.
func (g *group) part(from ident.BoxID, term, atLeast uint64) {
	if g.standing != placed && g.standing != unplaced {
		return
	}
	n, rep := g.n, g.rep
	n.log.Warn("states have parted", "shard", g.shard, "box", from.Short(), "index", rep.Applied())
	move(&g.standing, parted)
	rep.publish(g)
	p := recovery.Place{ID: g.id, Term: later(max(term, g.rn.BasicStatus().GetTerm())), State: n.folder.ShardPath(g.shard, statedir.DotTheirs)}
	n.spawn(func(context.Context) {
		var err error
		for range 3 { // a count is told only once
			if _, err = n.fetchStateOf(rep.life, from, stateCall{Shard: rep.Shard, AtLeast: atLeast}, p.State); err == nil {
				break
			}
			n.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
			pause(rep.life, retryMax)
		}
		n.mail.put(func() {
			switch {
			case n.groupOf(rep) == nil:
			case err == nil:
				n.changeSides(rep, p)
			default: // it is noticed again, or another one leads by now
				move(&g.standing, placed)
				g.touch()
				n.circleNews()
			}
		})
	})
}

// changeSides puts the state that was fetched in the place of the one here; on the loop.
func (n *Node) changeSides(rep *replica, p recovery.Place) {
	n.endReplica(rep, exit{steps: func() error {
		err := disk.InOrder(n.recovery.SideSteps(rep.Replica, p))
		if err == nil {
			n.log.Info("goes on with the state of the others", "shard", rep.Shard)
			n.trouble(rep.Shard, nil)
			n.mended(rep.Shard, mends{partings: 1})
		}
		return err
	}})
}

// parted reports whether the state here is about to become a branch.
func (r *replica) parted() bool {
	v := r.seen.Load()
	return v != nil && v.parted
}

// offerDropped offers the writes again that raft is about to take out of the log here. It believes that
// nobody was answered; but their leader may have been, by this box, and have forgotten. They count once.
func (g *group) offerDropped(m *pb.Message) {
	from := g.rep.Applied() + 1
	if entries := m.GetEntries(); m.GetSnapshot().GetMetadata().GetIndex() == 0 {
		if len(entries) == 0 {
			return
		}
		from = entries[0].GetIndex()
	}
	var ws []catalog.Write
	_ = g.rep.Entries(from, func(e *pb.Entry) error { // what cannot be read, its author may have
		if w, ok := entry.WriteOf(e); ok && w.Op.Kind != catalog.Tidy {
			ws = append(ws, w)
		}
		return nil
	})
	// mutant: drop what raft takes back
	if len(ws) > 0 {
		g.n.spawn(func(context.Context) { g.n.Space(g.shard).offerFound(ws) })
	}
}

// offerFound offers writes that nobody here has seen or waits for, as far as their bytes are here.
func (s *Space) offerFound(ws []catalog.Write) {
	ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return !s.n.hasBytes(w.Op.Content) })
	s.dispatch(s.out.Adopt(ws, false)...)
}
