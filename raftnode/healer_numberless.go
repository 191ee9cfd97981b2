package raftnode

import (
	"context"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/replica/recovery"
)

// A box that was in a circle and has lost its states with the notes beside them does not know which numbers
// it has used. The others tell it under which ones they count it, and it takes all of those for used: none of
// them begins as if it had never voted (createAgain).

// findCircle asks the others, until a box that was in a circle holds a replica of its shard again.
func (h *healer) findCircle(ctx context.Context) {
	for h.cfg.Remains == recovery.OfCircle && h.replicas.get(ident.CircleShard) == nil {
		err := h.holdAsCounted(ctx)
		if err == nil {
			h.on.circleNews()
			return
		}
		h.log.Debug("records of the circle not to be had now", "err", err)
		if !pause(ctx, retrySlow) {
			return
		}
	}
}

func (h *healer) holdAsCounted(ctx context.Context) error {
	p, err := h.copies.askPlacement(ctx, ident.CircleShard)
	if err != nil {
		return err
	}
	id := p.NumberAt(h.cfg.Box)
	if id == 0 {
		return errNotCounted
	}
	if err := h.borrowRecords(ctx, id, h.renewOffers(ctx)); err != nil {
		return err
	}
	if err := h.folder.Use(ident.CircleShard, id); err != nil {
		return err
	}
	return h.lifecycle.begin(ctx, ident.CircleShard, id, nil)
}

// borrowRecords gives a replica that has no log either the state of a friend. It may have to wait for all the
// others before it votes again; for the box to know its people, one is enough.
func (h *healer) borrowRecords(ctx context.Context, id ident.ReplicaID, from []ident.BoxID) error {
	if len(from) == 0 {
		return ErrApart
	}
	if last, err := h.cfg.Log.Shard(ident.CircleShard).LastIndex(); err != nil || last > 0 {
		return err
	}
	if err := h.copies.fetch(ctx, ident.CircleShard, from, id); err != nil {
		return err
	}
	return atomicfile.Rename(h.folder.ShardPath(ident.CircleShard, statedir.DotTheirs), h.folder.Replica(ident.CircleShard, id).Path)
}

// renewOffers has the others offer the circle's records as they have them now, and returns those who have the
// newest. A copy that was on offer before may lack numbers that this box has used since.
func (h *healer) renewOffers(ctx context.Context) (newest []ident.BoxID) {
	all, _ := h.reporter.CircleStatus(ctx) // then there is nobody
	var most uint64
	for _, st := range all {
		i := slices.IndexFunc(st.Shards, func(s ShardStatus) bool { return s.Shard == ident.CircleShard })
		if i < 0 || st.Box == h.cfg.Box {
			continue
		}
		var r stateReply
		try, end := context.WithTimeout(ctx, peer.CallFor)
		err := h.line.Call(try, st.Box, serviceState, stateCall{Shard: ident.CircleShard, AtLeast: st.Shards[i].Applied}, &r)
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
