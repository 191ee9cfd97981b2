package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/peer"
	"redhen/raftnode/recovery"
)

// A box that was in a circle and has lost its states with the notes beside them does not know which numbers
// it has used. The others tell it under which ones they count it, and it takes all of those for used: none of
// them begins as if it had never voted (createAgain).

// useCounted takes the numbers of the placements for used, where the box has lost its own notes; on the loop.
func (n *Node) useCounted(placements map[ident.ShardID]directory.Placement) error {
	if !disk.Exists(n.folder.Path(statedir.Numberless)) || len(placements) == 0 {
		return nil
	}
	for shard, p := range placements {
		// mutant: vote again under forgotten numbers
		if n.replica(shard) != nil {
			continue
		}
		if err := n.folder.Use(shard, p.NumberAt(n.cfg.Box)); err != nil {
			return err
		}
	}
	rep := n.replica(ident.CircleShard)
	if last, err := rep.Log.LastIndex(); err != nil || rep.Applied() < last {
		return err // its log may tell of more
	}
	return onefile.Remove(n.folder.Path(statedir.Numberless))
}

// findCircle asks the others, until a box that was in a circle holds a replica of its shard again.
func (n *Node) findCircle(ctx context.Context) {
	for n.cfg.Remains == recovery.OfCircle && n.replica(ident.CircleShard) == nil {
		err := n.holdAsCounted(ctx)
		if err == nil {
			n.circleNews()
			return
		}
		n.log.Debug("records of the circle not to be had now", "err", err)
		if !pause(ctx, debtRetry) {
			return
		}
	}
}

func (n *Node) holdAsCounted(ctx context.Context) error {
	p, err := n.askPlacement(ctx, ident.CircleShard)
	if err != nil {
		return err
	}
	id := p.NumberAt(n.cfg.Box)
	if id == 0 {
		return errNotCounted
	}
	if err := n.borrowRecords(ctx, id, n.renewOffers(ctx)); err != nil {
		return err
	}
	if err := n.folder.Use(ident.CircleShard, id); err != nil {
		return err
	}
	return n.begin(ctx, ident.CircleShard, id, nil)
}

// borrowRecords gives a replica that has no log either the state of a friend. It may have to wait for all the
// others before it votes again; for the box to know its people, one is enough.
func (n *Node) borrowRecords(ctx context.Context, id ident.ReplicaID, from []ident.BoxID) error {
	if len(from) == 0 {
		return ErrApart
	}
	if last, err := n.cfg.Log.Shard(ident.CircleShard).LastIndex(); err != nil || last > 0 {
		return err
	}
	if err := n.fetchCopy(ctx, ident.CircleShard, from, id); err != nil {
		return err
	}
	return onefile.Rename(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs), n.folder.Replica(ident.CircleShard, id).Path)
}

// renewOffers has the others offer the circle's records as they have them now, and returns those who have the
// newest. A copy that was on offer before may lack numbers that this box has used since.
func (n *Node) renewOffers(ctx context.Context) (newest []ident.BoxID) {
	all, _ := n.CircleStatus(ctx) // then there is nobody
	var most uint64
	for _, st := range all {
		i := slices.IndexFunc(st.Shards, func(s ShardStatus) bool { return s.Shard == ident.CircleShard })
		if i < 0 || st.Box == n.cfg.Box {
			continue
		}
		var r stateReply
		try, end := context.WithTimeout(ctx, peer.CallFor)
		err := n.line.Call(try, st.Box, serviceState, stateCall{Shard: ident.CircleShard, AtLeast: st.Shards[i].Applied}, &r)
		end()
		switch {
		case err != nil || !r.Have:
		case r.Index > most:
			most, newest = r.Index, []ident.BoxID{st.Box}
		case r.Index == most:
			newest = append(newest, st.Box)
		}
	}
	return newest
}
