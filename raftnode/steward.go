package raftnode

import (
	"errors"
	"sync/atomic"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// steward has this box hold the replicas that the circle wants it to hold, and no others.
type steward struct {
	*base
	loop      *loop
	settler   *settler
	spaces    *spaces
	upkeep    *upkeep
	lifecycle *lifecycle
	eras      *eras

	following atomic.Bool            // the circle will be followed soon
	dropped   map[ident.ShardID]bool // removed spaces of which nothing is left here; dropRemoved's
}

// circleNews has the circle shard followed soon, once for any number of entries.
func (sw *steward) circleNews() {
	if sw.following.Swap(true) {
		return
	}
	sw.mail.put(func() {
		sw.following.Store(false)
		sw.followCircle()
	})
}

// followCircle does what the circle shard says: who is there, and which replicas
// this box holds. On the loop.
func (sw *steward) followCircle() {
	placements := map[ident.ShardID]circlestate.Placement{}
	first := map[ident.ShardID][]placement.Replica{}
	err := sw.circle.Directory(func(v circlestate.View) error {
		sw.peers.Follow(v.Roster())
		sw.loop.setOutside(outsideOf(v))
		if self, _ := v.Roster().Box(sw.cfg.Box); self.Status.ShutOut() {
			return nil // it keeps all that it has, whatever the others plan
		}
		for shard, p := range v.Placements() {
			placements[shard] = p
			if s, ok := v.Space(shard); ok {
				first[shard] = s.First
			}
		}
		return nil
	})
	if err == nil {
		err = sw.useCounted(placements)
	}
	if err != nil {
		if !errors.Is(err, ErrNoCircle) {
			sw.health.trouble(ident.CircleShard, err)
		}
		return
	}
	if sw.replicas.get(ident.CircleShard).standIn != nil {
		clear(placements) // no replica begins or ends by records that were read in part
	}
	for shard, p := range placements {
		sw.followPlacement(shard, p, first[shard])
	}
	sw.circle.announce()
}

// followPlacement begins the replica that this box should hold, and ends one
// that neither the placement nor the shard itself counts any more.
func (sw *steward) followPlacement(shard ident.ShardID, p circlestate.Placement, first []placement.Replica) {
	if p.Loss != nil {
		sw.followLoss(shard, p.Loss)
		return
	}
	var mine *placement.Replica
	for i := range p.Replicas {
		if p.Replicas[i].Box == sw.cfg.Box {
			mine = &p.Replicas[i]
		}
	}
	g := sw.loop.groups[shard]
	if rep := sw.replicas.get(shard); g == nil && rep != nil {
		return // being healed
	}
	if g != nil {
		g.found = false
	}
	if g != nil && mine != nil && mine.ID == p.Begins && g.id != mine.ID && p.Era > g.mem.Era {
		if shard != ident.CircleShard { // that one began its era before the directory could say so
			sw.eras.begin(g, recovery.Era{Old: g.id, New: mine.ID, Era: p.Era}, func(error) {})
		}
		return
	}
	if g != nil && shard != ident.CircleShard && g.rep.isBefore(p.Era) {
		sw.eras.leave(g)
		return
	}
	// A directory that never heard of the number here is older than the replica.
	newer := g != nil && g.id >= p.Next
	if g != nil {
		g.place(newer || mine != nil && mine.ID == g.id || shard == ident.CircleShard)
		if g.standing == gone && g.unled && !g.rep.expelled() {
			sw.eras.leaveUnled(g)
		} else if g.standing == gone {
			sw.lifecycle.giveUp(g)
			g = nil
		}
	}
	if mine != nil && mine.ID == p.Begins && mine.ID > sw.folder.Used(shard) && replicadir.Exists(sw.folder.Replica(shard, mine.ID).BranchPath()) {
		return // a merge broke off, and these are the records of the side that goes: an empty replica would outlive them
	}
	if g == nil && mine != nil && shard != ident.CircleShard {
		err := sw.lifecycle.create(shard, mine.ID, sw.firstOf(shard, p, first, mine.ID))
		if err != nil || sw.loop.unbegun[shard] {
			sw.health.trouble(shard, err)
		}
		if sw.loop.unbegun[shard] = err != nil; err == nil {
			delete(sw.loop.unbegun, shard)
		}
	}
}

// useCounted takes the numbers of the placements for used, where the box has lost its own notes; on the loop.
func (sw *steward) useCounted(placements map[ident.ShardID]circlestate.Placement) error {
	if !replicadir.Exists(sw.folder.Path(statedir.Numberless)) || len(placements) == 0 {
		return nil
	}
	for shard, p := range placements {
		// mutant: vote again under forgotten numbers
		if sw.replicas.get(shard) != nil {
			continue
		}
		if err := sw.folder.Use(shard, p.NumberAt(sw.cfg.Box)); err != nil {
			return err
		}
	}
	rep := sw.replicas.get(ident.CircleShard)
	if last, err := rep.Log.LastIndex(); err != nil || rep.Applied() < last || rep.standIn != nil || rep.in() == ending {
		return err // its log, or the state that follows, may tell of more
	}
	return atomicfile.Remove(sw.folder.Path(statedir.Numberless))
}
