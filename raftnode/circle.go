package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode/chunk"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
	"redhen/raftnode/placement"
	"redhen/raftnode/recovery"
)

// ErrNoCircle says that this box belongs to no circle yet.
var ErrNoCircle = errors.New("this box is in no circle yet")

// Directory calls fn with what this box knows of the circle. It returns
// ErrNoCircle on a box that has not joined.
func (n *Node) Directory(fn func(directory.View) error) error {
	rep := n.replica(ident.CircleShard)
	if rep == nil {
		return ErrNoCircle
	}
	return rep.records().View(func(r kv.Reader) error {
		v := n.machine.View(r)
		if err := fn(v); err != nil {
			return err
		}
		return v.Err()
	})
}

// recallEvery is the pause between two looks of Recall.
const recallEvery = 50 * time.Millisecond

// Recall waits until this box knows again of the circle all that its log has when it is
// called. After a power cut the state is seconds behind the log, and comes back once the
// log is known to be committed; until then an account may be unknown that was made before.
// It returns ctx's error, as for a box whose friends alone know what is committed; a box in
// no circle recalls nothing.
func (n *Node) Recall(ctx context.Context) error {
	rep := n.replica(ident.CircleShard)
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

// News returns a channel that is closed when the circle shard changes next.
func (n *Node) News() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.news
}

// Found begins a circle of this one box with the founding command, whose ID, By
// and Time are set here. It fails when the box is in a circle already.
func (n *Node) Found(ctx context.Context, found directory.Found) error {
	first := member.Only(recovery.Founder, n.cfg.Box, 0)
	if err := n.begin(ctx, ident.CircleShard, recovery.Founder, &first); err != nil && !n.isFounding() {
		return err
	}
	out, err := n.Command(ctx, directory.Command{Found: &found})
	if err == nil && out.Code != directory.Done {
		err = fmt.Errorf("found circle: %s", out.Code)
	}
	return err
}

// Join makes this box a replica of the circle shard under the ID that its
// admission gave it. The state comes from the others.
func (n *Node) Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	n.peers.Add(boxes)
	n.mail.put(func() { n.dropUnborn(ident.CircleShard, id) })
	return n.begin(ctx, ident.CircleShard, id, nil)
}

// dropUnborn gives up a replica that never got a state, because the circle now
// counts this box under another number.
func (n *Node) dropUnborn(shard ident.ShardID, id ident.ReplicaID) {
	if g := n.groups[shard]; g != nil && g.id < id && g.rep.Applied() == 0 {
		n.giveUp(g)
	}
}

// begin creates a replica here; with a first membership when it is one of those
// that begin the shard.
func (n *Node) begin(ctx context.Context, shard ident.ShardID, id ident.ReplicaID, first *member.Set) error {
	return await(ctx, n.mail, func(done func(error)) { done(n.create(shard, id, first)) })
}

// create makes and starts a replica; on the loop.
func (n *Node) create(shard ident.ShardID, id ident.ReplicaID, first *member.Set) error {
	if n.replica(shard) != nil {
		return fmt.Errorf("shard %s: this box holds a replica already", shard)
	}
	if n.cfg.Log.Full() { // to begin is to wait for the log, and the loop must not
		return fmt.Errorf("shard %s: %w", shard, chunk.ErrFull)
	}
	if id <= n.folder.Used(shard) {
		return n.createAgain(shard, id)
	}
	if err := n.folder.ForgetLog(shard); err != nil { // what a replica given up earlier may have left
		return err
	}
	if err := onefile.Remove(n.folder.Replica(shard, id).Path + statedir.DotSecond); err != nil {
		return err
	}
	rep, err := openReplica(n, shard, id)
	if err != nil {
		return err
	}
	if first != nil {
		err = rep.Begin(*first)
	}
	if err == nil {
		err = n.folder.Use(shard, id)
	}
	if err != nil {
		return errors.Join(err, rep.State.Close())
	}
	return n.hold(rep)
}

// createAgain is create for a number that was used here: what the replica had is
// gone, the state at least. With its log it has its votes, and goes on under its
// number with a state that is restored or fetched; without, it never votes under it again.
func (n *Node) createAgain(shard ident.ShardID, id ident.ReplicaID) error {
	rep, err := openReplica(n, shard, id)
	if err != nil {
		return err
	}
	if !rep.in().waits() && rep.Applied() == 0 {
		rep.enter(logless)
		if err := rep.NoteLost(); err != nil {
			return errors.Join(err, rep.State.Close())
		}
	}
	return n.hold(rep)
}

// hold counts a replica among those of this box, and drives it.
func (n *Node) hold(rep *replica) error {
	n.mu.Lock()
	n.replicas[rep.Shard] = rep
	n.mu.Unlock()
	n.log.Info("replica begins", "shard", rep.Shard, "replica", rep.ID)
	return n.startGroup(rep)
}

// giveUp ends a replica that the shard no longer counts. What was written here
// stands in the journal, which stays.
func (n *Node) giveUp(g *group) {
	if err := n.folder.Use(g.shard, g.id); err != nil {
		n.trouble(g.shard, err)
		return
	}
	if err := n.recovery.KeepOwn(g.shard); err != nil {
		n.trouble(g.shard, err)
		return
	}
	n.endReplica(g.rep, exit{fate: removed})
}

func (n *Node) replica(shard ident.ShardID) *replica {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.replicas[shard]
}

// circleNews has the circle shard followed soon, once for any number of entries.
func (n *Node) circleNews() {
	if n.following.Swap(true) {
		return
	}
	n.mail.put(func() {
		n.following.Store(false)
		n.followCircle()
	})
}

// followCircle does what the circle shard says: who is there, and which replicas
// this box holds. On the loop.
func (n *Node) followCircle() {
	placements := map[ident.ShardID]directory.Placement{}
	first := map[ident.ShardID][]placement.Replica{}
	err := n.Directory(func(v directory.View) error {
		n.peers.Follow(v.Roster())
		n.outside = outsideOf(v)
		for shard, p := range v.Placements() {
			placements[shard] = p
			if s, ok := v.Space(shard); ok {
				first[shard] = s.First
			}
		}
		return nil
	})
	if err == nil {
		err = n.useCounted(placements)
	}
	if err != nil {
		if !errors.Is(err, ErrNoCircle) {
			n.trouble(ident.CircleShard, err)
		}
		return
	}
	if n.replica(ident.CircleShard).standIn != nil {
		clear(placements) // no replica begins or ends by records that were read in part
	}
	for shard, p := range placements {
		n.followPlacement(shard, p, first[shard])
	}
	n.mu.Lock()
	close(n.news)
	n.news = make(chan struct{})
	n.mu.Unlock()
}

// Meet has this box talk with the members of a roster that goes on from its own, until its own has heard of them.
func (n *Node) Meet(ahead *roster.State) {
	n.peers.Meet(ahead)
	n.circleNews()
}

// followPlacement begins the replica that this box should hold, and ends one
// that neither the placement nor the shard itself counts any more.
func (n *Node) followPlacement(shard ident.ShardID, p directory.Placement, first []placement.Replica) {
	var mine *placement.Replica
	for i := range p.Replicas {
		if p.Replicas[i].Box == n.cfg.Box {
			mine = &p.Replicas[i]
		}
	}
	g := n.groups[shard]
	if rep := n.replica(shard); g == nil && rep != nil {
		return // being healed
	}
	if g != nil && mine != nil && mine.ID == p.Begins && g.id != mine.ID && p.Era > g.mem.Era {
		if shard != ident.CircleShard { // that one began its era before the directory could say so
			n.beginEra(g, recovery.Era{Old: g.id, New: mine.ID, Era: p.Era}, func(error) {})
		}
		return
	}
	if g != nil && shard != ident.CircleShard && g.rep.isBefore(p.Era) {
		n.leaveEra(g)
		return
	}
	// A directory that never heard of the number here is older than the replica.
	newer := g != nil && g.id >= p.Next
	if g != nil {
		g.place(newer || mine != nil && mine.ID == g.id || shard == ident.CircleShard)
		if g.standing == gone && g.unled && !g.rep.expelled() {
			n.leaveUnled(g)
		} else if g.standing == gone {
			n.giveUp(g)
			g = nil
		}
	}
	if mine != nil && mine.ID == p.Begins && mine.ID > n.folder.Used(shard) && disk.Exists(n.folder.Replica(shard, mine.ID).BranchPath()) {
		return // a merge broke off, and these are the records of the side that goes: an empty replica would outlive them
	}
	if g == nil && mine != nil && shard != ident.CircleShard {
		err := n.create(shard, mine.ID, member.First(first, mine.ID))
		if err != nil || n.unbegun[shard] {
			n.trouble(shard, err)
		}
		if n.unbegun[shard] = err != nil; err == nil {
			delete(n.unbegun, shard)
		}
	}
}

// plan has the leader of the circle shard decide where replicas should be.
func (n *Node) plan(ctx context.Context) error {
	var changes []placement.Change
	versions := map[ident.ShardID]uint64{}
	err := n.Directory(func(v directory.View) error {
		boxes, spaces := planInput(v, versions)
		changes = placement.Plan(boxes, spaces)
		return nil
	})
	if err != nil {
		return err
	}
	var refused error
	for _, c := range changes {
		out, err := n.Command(ctx, directory.Command{SetPlacement: &directory.SetPlacement{
			Shard: c.Shard, If: versions[c.Shard], Replicas: c.Replicas, Next: c.Next,
		}})
		if err != nil {
			return err
		}
		n.log.Info("placement", "shard", c.Shard, "why", c.Why, "outcome", string(out.Code))
		if out.Code != directory.Done {
			refused = fmt.Errorf("placement of shard %s: %s", c.Shard, out.Code)
		}
	}
	return refused
}

// First returns the replicas that a new space should begin with.
func (n *Node) First(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	var first []placement.Replica
	err := n.Directory(func(v directory.View) error {
		boxes, _ := planInput(v, map[ident.ShardID]uint64{})
		n.leaveOutSilent(boxes)
		fresh := placement.Space{ID: space, Owner: owner, Copies: copies, Next: 1}
		for _, c := range placement.Plan(boxes, []placement.Space{fresh}) {
			first = c.Replicas
		}
		return nil
	})
	if err == nil && len(first) == 0 {
		err = errors.New("no box may hold the new space")
	}
	return first, err
}

// leaveOutSilent keeps a new space from beginning at a box that is away, while
// another one is there. The plan brings it there later.
func (n *Node) leaveOutSilent(boxes []placement.Box) {
	for i := range boxes {
		if !n.peers.There(boxes[i].ID) {
			boxes[i].Active = false
		}
	}
}

func planInput(v directory.View, versions map[ident.ShardID]uint64) ([]placement.Box, []placement.Space) {
	var boxes []placement.Box
	r := v.Roster()
	for _, b := range r.Boxes() {
		s := v.BoxSettings(b.ID)
		boxes = append(boxes, placement.Box{
			ID: b.ID, House: b.House, Keeper: b.Keeper, Active: r.Active(b.ID), Given: s.Given, Refuses: s.Refuses,
			Replacement: b.Replacement, Leaving: s.Leaving,
		})
	}
	var spaces []placement.Space
	for shard, p := range v.Placements() {
		s, _ := v.Space(shard)
		versions[shard] = p.Version
		spaces = append(spaces, placement.Space{
			ID: shard, Owner: s.Owner, Copies: s.Copies, Replicas: p.Replicas, Next: p.Next,
		})
	}
	return boxes, spaces
}

// keepPlanning plans every few seconds while this box leads the circle shard, and
// at its news; not at the news that its own plan was refused.
func (n *Node) keepPlanning(ctx context.Context) {
	tick := time.NewTicker(planEvery)
	defer tick.Stop()
	refused := false
	for {
		news := n.News()
		if refused {
			news = nil
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-news:
		}
		refused = false
		if rep := n.replica(ident.CircleShard); rep == nil || !rep.leads() {
			continue
		}
		try, end := context.WithTimeout(ctx, attemptFor)
		if err := n.plan(try); err != nil && ctx.Err() == nil {
			refused = true
			n.log.Debug("plan", "err", err)
		}
		end()
	}
}

// holdsAlone reports whether it is known that no other box of the circle holds a space, by its placement or by a membership.
func (n *Node) holdsAlone(shard ident.ShardID, m member.Set) (alone bool) {
	if rep := n.replica(ident.CircleShard); rep == nil || rep.standIn != nil {
		return false
	}
	boxes := slices.AppendSeq(n.holders(shard), maps.Values(m.Boxes))
	err := n.Directory(func(v directory.View) error {
		p, _ := v.Placement(shard)
		alone = p.NumberAt(n.cfg.Box) != 0 && !slices.ContainsFunc(boxes, func(b ident.BoxID) bool { return b != n.cfg.Box && v.Roster().Active(b) })
		return nil
	})
	return alone && err == nil
}

// knownCircle is a disk.Circle.
type knownCircle struct{ *Node }

func (c knownCircle) Others() []ident.BoxID { return c.peers.Others() }

func (c knownCircle) HoldsAlone(shard ident.ShardID, m member.Set) bool {
	return c.holdsAlone(shard, m)
}

// placement returns where the replicas of a shard should be; false without a circle, too.
func (n *Node) placement(shard ident.ShardID) (p directory.Placement, ok bool) {
	_ = n.Directory(func(v directory.View) error {
		p, ok = v.Placement(shard)
		return nil
	})
	return p, ok
}

// isFounding reports whether the founder's replica runs here and has no circle yet: whoever began it went away.
func (n *Node) isFounding() (is bool) {
	rep := n.replica(ident.CircleShard)
	if n.cfg.Remains == recovery.OfCircle || rep == nil || rep.ID != recovery.Founder || !rep.VotesAlone() {
		return false
	}
	err := n.Directory(func(v directory.View) error {
		is = v.Roster() == nil
		return nil
	})
	return is && err == nil
}
