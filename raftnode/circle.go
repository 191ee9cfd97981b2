package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// circle answers questions about the circle from the directory here. It changes nothing.
type circle struct {
	*base

	mu   sync.Mutex
	news chan struct{} // closed and renewed when the directory has changed
}

// ErrNoCircle says that this box belongs to no circle yet.
var ErrNoCircle = errors.New("this box is in no circle yet")

// Directory is Node.Directory.
func (c *circle) Directory(fn func(circlestate.View) error) error {
	rep := c.replicas.get(ident.CircleShard)
	if rep == nil {
		return ErrNoCircle
	}
	return rep.records().View(func(r kv.Reader) error {
		v := c.machine.View(r)
		if err := fn(v); err != nil {
			return err
		}
		return v.Err()
	})
}

// recallEvery is the pause between two looks of Recall.
const recallEvery = 50 * time.Millisecond

// Recall is Node.Recall.
func (c *circle) Recall(ctx context.Context) error {
	rep := c.replicas.get(ident.CircleShard)
	if rep == nil || rep.standIn != nil {
		return nil
	}
	last, err := rep.Log.LastIndex()
	if err != nil {
		return err
	}
	look := time.NewTicker(recallEvery)
	defer look.Stop()
	for {
		if applied, _ := rep.State.Applied(); applied >= last {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-look.C:
		}
	}
}

// News is Node.News.
func (c *circle) News() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.news
}

// announce wakes those who wait for news.
func (c *circle) announce() {
	c.stir.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.news)
	c.news = make(chan struct{})
}

// placement returns where the replicas of a shard should be; false without a circle, too.
func (c *circle) placement(shard ident.ShardID) (p circlestate.Placement, ok bool) {
	_ = c.Directory(func(v circlestate.View) error {
		p, ok = v.Placement(shard)
		return nil
	})
	return p, ok
}

// placedEra is the era of a shard as far as the circle's records here tell.
func (c *circle) placedEra(shard ident.ShardID) uint64 {
	p, _ := c.placement(shard)
	return p.Era
}

// placedHere reports whether this box is to hold a shard.
func (c *circle) placedHere(shard ident.ShardID) bool {
	p, _ := c.placement(shard)
	return p.NumberAt(c.cfg.Box) != 0
}

// holders returns the boxes that hold a replica by the placement, this one not
// among them, sorted.
func (c *circle) holders(shard ident.ShardID) []ident.BoxID {
	var boxes []ident.BoxID
	p, _ := c.placement(shard)
	for _, r := range p.Replicas {
		if r.Box != c.cfg.Box {
			boxes = append(boxes, r.Box)
		}
	}
	slices.Sort(boxes)
	return boxes
}

// whomToAsk lists the boxes to ask about a shard; all of them about the circle's,
// which may be the one that is damaged here.
func (c *circle) whomToAsk(shard ident.ShardID) []ident.BoxID {
	if shard == ident.CircleShard {
		return c.peers.Others()
	}
	return c.holders(shard)
}

// isOut reports whether the records here say that a box is in the circle no more.
func (c *circle) isOut(box ident.BoxID) (out bool) {
	if rep := c.replicas.get(ident.CircleShard); rep == nil || rep.standIn != nil {
		return false
	}
	_ = c.Directory(func(v circlestate.View) error { // without records nobody is
		_, known := v.Roster().Box(box)
		out = known && !v.Roster().Active(box)
		return nil
	})
	return out
}

// sources lists the boxes to fetch from: those that are known to have it, then
// everybody who holds the shard.
func (c *circle) sources(shard ident.ShardID, first []ident.BoxID) []ident.BoxID {
	var from []ident.BoxID
	for _, b := range append(slices.Clone(first), c.holders(shard)...) {
		if b != c.cfg.Box && !slices.Contains(from, b) {
			from = append(from, b)
		}
	}
	return from
}

// HoldsAlone reports whether it is known that no other box of the circle holds a space, by its placement or by a membership.
func (c *circle) HoldsAlone(shard ident.ShardID, m confstate.Set) (alone bool) {
	if rep := c.replicas.get(ident.CircleShard); rep == nil || rep.standIn != nil {
		return false
	}
	boxes := slices.AppendSeq(c.holders(shard), maps.Values(m.Boxes))
	err := c.Directory(func(v circlestate.View) error {
		p, _ := v.Placement(shard)
		alone = p.NumberAt(c.cfg.Box) != 0 && !slices.ContainsFunc(boxes, func(b ident.BoxID) bool { return b != c.cfg.Box && v.Roster().Active(b) })
		return nil
	})
	return alone && err == nil
}

// mayHold reports whether a box may fetch a shard's state: to hold it, or to compare it
// with a branch that it brings home. It may read the shard from here anyway.
func (c *circle) mayHold(rep *replica, box ident.BoxID) bool {
	return rep.Shard == ident.CircleShard || slices.Contains(c.everybody(), box) || rep.Members().ReplicaOf(box) != 0
}

// everybody returns the other boxes of the circle, by all that this box knows.
func (c *circle) everybody() []ident.BoxID {
	boxes := c.peers.Others()
	_ = c.Directory(func(v circlestate.View) error { // without a circle there are none
		for _, b := range v.Roster().Members() {
			if b.ID != c.cfg.Box && !slices.Contains(boxes, b.ID) {
				boxes = append(boxes, b.ID)
			}
		}
		return nil
	})
	return boxes
}

// removed reports whether the circle has removed a space for good.
func (c *circle) removed(shard ident.ShardID) (removed bool) {
	_ = c.Directory(func(v circlestate.View) error { // without a circle none was
		removed = v.Removed(shard)
		return nil
	})
	return removed
}

// whose returns the owner of a space; for the circle's records, the keeper. Empty: nobody.
func (c *circle) whose(ctx context.Context, shard ident.ShardID) (who ident.AccountID, err error) {
	ctx, end := context.WithTimeout(ctx, offerFor) // the replica for which Recall waits may be replaced
	defer end()
	if err := c.Recall(ctx); err != nil {
		return "", err
	}
	err = c.Directory(func(v circlestate.View) error {
		space, _ := v.Space(shard)
		if who = space.Owner; shard == ident.CircleShard && v.Roster() != nil {
			box, _ := v.Roster().Box(c.cfg.Box)
			who = box.Keeper
		}
		return nil
	})
	return who, err
}

// ownSpace reports whether a space is that of the keeper of this box: it goes first.
func (c *circle) ownSpace(id ident.ShardID) (own bool) {
	_ = c.Directory(func(v circlestate.View) error { // without a directory nothing is known
		box, _ := v.Roster().Box(c.cfg.Box)
		space, ok := v.Space(id)
		own = ok && box.Keeper != "" && space.Owner == box.Keeper
		return nil
	})
	return own
}

// houseName is the name of this box's house, for the names of files kept beside others.
func (c *circle) houseName() (name string) {
	_ = c.Directory(func(v circlestate.View) error { // without a circle there is none
		r := v.Roster()
		if r == nil {
			return nil
		}
		b, _ := r.Box(c.cfg.Box)
		for _, h := range r.Houses() {
			if h.ID == b.House {
				name = h.Name
			}
		}
		return nil
	})
	return name
}

// Others is for disk.Circle.
func (c *circle) Others() []ident.BoxID { return c.peers.Others() }

// Apart is Node.Apart.
func (c *circle) Apart() bool {
	rep := c.replicas.get(ident.CircleShard)
	return rep != nil && (rep.expelled() || rep.apart() || rep.lacksLog())
}
