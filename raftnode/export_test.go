package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
)

// ProposeRaw has the leader here propose an entry of any kind and body.
func (n *Node) ProposeRaw(shard ident.ShardID, kind uint8, body []byte) error {
	done := make(chan error, 1)
	n.mail.put(func() { done <- n.loop.propose(shard, n.cfg.Box, entry.Entry{Kind: entry.Kind(kind), Body: body}) })
	return <-done
}

// SettleAgain has a write committed as if its first answer had been lost.
func (n *Node) SettleAgain(ctx context.Context, shard ident.ShardID, w catalog.Write) (catalog.Outcome, error) {
	res, err := n.settleWrite(ctx, shard, w, nil)
	return res.Write, err
}

// SettleHeld has a write committed by the word that its bytes are at the first boxes of
// the voters, and returns in how many houses it is kept by that.
func (n *Node) SettleHeld(ctx context.Context, shard ident.ShardID, w catalog.Write, at int) (int, error) {
	res, err := n.settleWrite(ctx, shard, w, n.replicas.get(shard).Members().Voters()[:at])
	if err == nil && res.Write.Status != catalog.Done {
		err = fmt.Errorf("%v", res.Write.Status)
	}
	return res.Kept, err
}

func (n *Node) settleWrite(ctx context.Context, shard ident.ShardID, w catalog.Write, holders []ident.ReplicaID) (entry.Result, error) {
	body, err := catalog.EncodeWrite(w)
	if err != nil {
		return entry.Result{}, err
	}
	return n.settler.settle(ctx, shard, entry.WriteKey(w.ID), entry.Entry{Kind: entry.Write, Body: body, Holders: holders})
}

// Pause stops the loop for a while, as if the whole box had been put to sleep.
func (n *Node) Pause(d time.Duration) { n.mail.put(func() { time.Sleep(d) }) }

// StallApply has nothing applied to a replica's state until the returned function is called.
func (n *Node) StallApply(shard ident.ShardID) (goOn func()) {
	stalled := make(chan struct{})
	n.replicas.get(shard).work.put(func() { <-stalled })
	return func() { close(stalled) }
}

// WakeAlone wakes the replica here and tells nobody.
func (n *Node) WakeAlone(shard ident.ShardID) {
	done := make(chan struct{})
	n.mail.put(func() {
		defer close(done)
		if g := n.loop.groups[shard]; g != nil {
			g.touch()
		}
	})
	<-done
}

// OfferEra has the circle decide that a space goes on from the replica here, without
// waiting until it has had no leader for long.
func (n *Node) OfferEra(ctx context.Context, space ident.ShardID, voters []ident.BoxID) error {
	return n.eras.offer(ctx, n.replicas.get(space), voters, nil)
}

// StopReplica stops the replica here.
func (n *Node) StopReplica(shard ident.ShardID, why error) { n.replicas.get(shard).fail(why) }

// Between reports whether the members are being changed, by what the replica here has
// applied: then the old voters are needed, too.
func (n *Node) Between(shard ident.ShardID) bool {
	rep := n.replicas.get(shard)
	return rep != nil && rep.Members().Joint()
}

// Needed returns the chunks that something on this box needs and must be here. What
// an entry needs that is not applied yet may still have to come.
func (n *Node) Needed(ctx context.Context) (map[chunk.Hash]bool, error) {
	needed := map[chunk.Hash]bool{}
	tell := func(h chunk.Hash) { needed[h] = true }
	n.spaces.uploads.each(false, tell)
	err := errors.Join(n.branches.needed(ctx, tell), n.roots.neededByJournals(ctx, tell))
	for shard, rep := range n.replicas.all() {
		if shard != ident.CircleShard {
			err = errors.Join(err, rep.neededByCatalog(ctx, tell))
		}
	}
	return needed, err
}

// NeededButByJournals returns the chunks that garbage collection keeps for anything but a write that waits.
func (n *Node) NeededButByJournals(ctx context.Context) (map[chunk.Hash]bool, error) {
	uses, needed := map[chunk.Hash]int{}, map[chunk.Hash]bool{}
	err := errors.Join(n.roots.needed(ctx, func(h chunk.Hash) { uses[h]++ }), n.roots.neededByJournals(ctx, func(h chunk.Hash) { uses[h]-- }))
	for h, n := range uses {
		needed[h] = n > 0
	}
	return needed, err
}

// InterruptTakeover does so many steps of a takeover and leaves it there, as a power
// cut would. It returns how many there are.
func (n *Node) InterruptTakeover(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error), steps int) (int, error) {
	g, err := n.eras.mayTakeOver(ctx, lost)
	if err != nil {
		return 0, err
	}
	note, _, err := n.recovery.Rehearse(g.rep.Replica, sign)
	if err != nil {
		return 0, err
	}
	if err := atomicfile.Replace(n.folder.ShardPath(g.shard, statedir.DotEra), wire.MustMarshal(note)); err != nil {
		return 0, err
	}
	return n.interrupt(ctx, g.rep, n.recovery.EraSteps(g.rep.Replica, note), steps)
}

// InterruptHome does so many steps of coming home and leaves it there, as a power cut would. It returns how many there are.
func (n *Node) InterruptHome(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID, steps int) (int, error) {
	if err := n.copies.fetch(ctx, ident.CircleShard, boxes, id); err != nil {
		return 0, err
	}
	rep := n.replicas.get(ident.CircleShard)
	return n.interrupt(ctx, rep, n.recovery.RejoinSteps(rep.Replica, id), steps)
}

// StatePath is where a box keeps the state of a replica.
func StatePath(dir string, shard ident.ShardID, id ident.ReplicaID) string {
	return folderIn(dir).Replica(shard, id).Path
}

func folderIn(dir string) *replicadir.Folder {
	return &replicadir.Folder{Dir: filepath.Join(dir, statedir.Shards)}
}

// ForgetNames has the disk of a box that is down forget the last changes of names of a takeover: the state has its old
// number again, and the note stands.
func ForgetNames(dir string, shard ident.ShardID, old, now ident.ReplicaID, era uint64) error {
	note := recovery.Era{Old: old, New: now, Era: era}
	return errors.Join(os.Rename(StatePath(dir, shard, now), StatePath(dir, shard, old)), atomicfile.Replace(folderIn(dir).ShardPath(shard, statedir.DotEra), wire.MustMarshal(note)))
}

// Vouches reports whether the box vouches for a replica of another one.
func (n *Node) Vouches(ctx context.Context, shard ident.ShardID, from ident.BoxID, id ident.ReplicaID) bool {
	rep, q := n.replicas.get(shard), vouchCall{Shard: shard, Replica: id, Most: true}
	done := make(chan vouchReply, 1)
	rep.work.put(func() { done <- rep.judge(from, q) })
	r := <-done
	return r.Stand >= standPair && n.healer.vouch(ctx, rep, from, q, r).Vouched
}

// InterruptMerge does so many steps of giving way, as the box's next start would, and
// leaves it there. It returns how many there are.
func InterruptMerge(cfg Config, steps int) (int, error) {
	n, err := newNode(cfg)
	if err != nil {
		return 0, err
	}
	defer n.stop()
	if err := n.spaces.openJournals(); err != nil {
		return 0, err
	}
	all, err := n.recovery.MergeSteps()
	if err == nil {
		err = replicadir.InOrder(all[:min(steps, len(all))])
	}
	n.close()
	return len(all), err
}

// InterruptSides does so many steps of going on with the state of another box, and leaves it there. It returns how many there are.
func (n *Node) InterruptSides(ctx context.Context, shard ident.ShardID, from ident.BoxID, steps int) (int, error) {
	rep := n.replicas.get(shard)
	p := recovery.Place{ID: rep.ID, Term: later(rep.LogEnd().Term), State: n.folder.ShardPath(shard, statedir.DotTheirs)}
	if _, err := n.copies.fetchInto(ctx, from, stateCall{Shard: shard}, p.State); err != nil {
		return 0, err
	}
	return n.interrupt(ctx, rep, n.recovery.PartedSteps(rep.Replica, p), steps)
}

// interrupt ends a replica, which gets no further than so many of the steps until the box ends.
func (n *Node) interrupt(ctx context.Context, rep *replica, all []func() error, steps int) (int, error) {
	return len(all), await(ctx, n.mail, func(done func(error)) {
		n.lifecycle.end(rep, exit{steps: func() error {
			done(replicadir.InOrder(all[:min(steps, len(all))]))
			<-n.lifetime.Done()
			return nil
		}})
	})
}
