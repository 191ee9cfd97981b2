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
	n.loopQueue.put(func() { done <- n.loop.propose(shard, n.cfg.Box, entry.Entry{Kind: entry.Kind(kind), Body: body}) })
	return <-done
}

// CommitWriteDirectly has a write committed as if its first answer had been lost.
func (n *Node) CommitWriteDirectly(ctx context.Context, shard ident.ShardID, w catalog.Write) (catalog.Outcome, error) {
	res, err := n.commitWriteForTest(ctx, shard, w, nil)
	return res.Write, err
}

// CommitWriteWithHolders has a write committed by the word that its bytes are at the first boxes of
// the voters, and returns in how many houses it is kept by that.
func (n *Node) CommitWriteWithHolders(ctx context.Context, shard ident.ShardID, w catalog.Write, holderCount int) (int, error) {
	res, err := n.commitWriteForTest(ctx, shard, w, n.replicas.get(shard).Members().Voters()[:holderCount])
	if err == nil && res.Write.Status != catalog.Done {
		err = fmt.Errorf("%v", res.Write.Status)
	}
	return res.Copies, err
}

func (n *Node) commitWriteForTest(ctx context.Context, shard ident.ShardID, w catalog.Write, holders []ident.ReplicaID) (entry.Result, error) {
	body, err := catalog.EncodeWrite(w)
	if err != nil {
		return entry.Result{}, err
	}
	return n.proposer.proposeAndWait(ctx, shard, entry.WriteKey(w.ID), entry.Entry{Kind: entry.KindWrite, Body: body, ChunkHolders: holders})
}

// PauseLoop stops the loop for a while, as if the whole box had been put to sleep.
func (n *Node) PauseLoop(d time.Duration) { n.loopQueue.put(func() { time.Sleep(d) }) }

// StallApply has nothing applied to a replica's state until the returned function is called.
func (n *Node) StallApply(shard ident.ShardID) (resume func()) {
	stalled := make(chan struct{})
	n.replicas.get(shard).applyQueue.put(func() { <-stalled })
	return func() { close(stalled) }
}

// WakeReplicaSilently wakes the replica here and tells nobody.
func (n *Node) WakeReplicaSilently(shard ident.ShardID) {
	done := make(chan struct{})
	n.loopQueue.put(func() {
		defer close(done)
		if g := n.loop.groups[shard]; g != nil {
			g.wake()
		}
	})
	<-done
}

// ProposeEraNow has the circle decide that a space goes on from the replica here, without
// waiting until it has had no leader for long.
func (n *Node) ProposeEraNow(ctx context.Context, space ident.ShardID, voters []ident.BoxID) error {
	return n.eras.proposeEra(ctx, n.replicas.get(space), voters, nil)
}

// StopReplica stops the replica here.
func (n *Node) StopReplica(shard ident.ShardID, why error) { n.replicas.get(shard).fail(why) }

// IsInJointConfig reports whether the members are being changed, by what the replica here has
// applied: then the old voters are needed, too.
func (n *Node) IsInJointConfig(shard ident.ShardID) bool {
	rep := n.replicas.get(shard)
	return rep != nil && rep.Members().IsJoint()
}

// NeededChunks returns the chunks that something on this box needs and must be here. What
// an entry needs that is not applied yet may still have to come.
func (n *Node) NeededChunks(ctx context.Context) (map[chunk.Hash]bool, error) {
	needed := map[chunk.Hash]bool{}
	visit := func(h chunk.Hash) { needed[h] = true }
	n.spaces.uploads.forEachChunk(false, visit)
	err := errors.Join(n.branches.visitNeededChunks(ctx, visit), n.gcRoots.visitPendingWriteChunks(ctx, visit))
	for shard, rep := range n.replicas.all() {
		if shard != ident.CircleShard {
			err = errors.Join(err, rep.visitCatalogChunks(ctx, visit))
		}
	}
	return needed, err
}

// NeededChunksExceptJournals returns the chunks that garbage collection keeps for anything but a write that waits.
func (n *Node) NeededChunksExceptJournals(ctx context.Context) (map[chunk.Hash]bool, error) {
	uses, needed := map[chunk.Hash]int{}, map[chunk.Hash]bool{}
	err := errors.Join(n.gcRoots.visitNeededChunks(ctx, func(h chunk.Hash) { uses[h]++ }), n.gcRoots.visitPendingWriteChunks(ctx, func(h chunk.Hash) { uses[h]-- }))
	for h, n := range uses {
		needed[h] = n > 0
	}
	return needed, err
}

// InterruptTakeover does so many steps of a takeover and leaves it there, as a power
// cut would. It returns how many there are.
func (n *Node) InterruptTakeover(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error), steps int) (int, error) {
	g, err := n.eras.checkTakeover(ctx, lost)
	if err != nil {
		return 0, err
	}
	note, _, err := n.recovery.DryRunTakeover(g.rep.Replica, sign)
	if err != nil {
		return 0, err
	}
	if err := atomicfile.Replace(n.replicaDir.ShardPath(g.shard, statedir.SuffixPendingEra), wire.MustMarshal(note)); err != nil {
		return 0, err
	}
	return n.runStepsThenHang(ctx, g.rep, n.recovery.EraSteps(g.rep.Replica, note), steps)
}

// InterruptRejoin does so many steps of coming home and leaves it there, as a power cut would. It returns how many there are.
func (n *Node) InterruptRejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID, steps int) (int, error) {
	if err := n.stateTransfer.fetchPeerState(ctx, ident.CircleShard, boxes, id); err != nil {
		return 0, err
	}
	rep := n.replicas.get(ident.CircleShard)
	return n.runStepsThenHang(ctx, rep, n.recovery.RejoinSteps(rep.Replica, id), steps)
}

// StatePath is where a box keeps the state of a replica.
func StatePath(dir string, shard ident.ShardID, id ident.ReplicaID) string {
	return replicaDirIn(dir).Replica(shard, id).Path
}

func replicaDirIn(dir string) *replicadir.Folder {
	return &replicadir.Folder{Dir: filepath.Join(dir, statedir.ShardsDir)}
}

// UndoTakeoverRenames has the disk of a box that is down forget the last changes of names of a takeover: the state has its old
// number again, and the note stands.
func UndoTakeoverRenames(dir string, shard ident.ShardID, old, now ident.ReplicaID, era uint64) error {
	note := recovery.EraIntent{OldID: old, NewID: now, Era: era}
	return errors.Join(os.Rename(StatePath(dir, shard, now), StatePath(dir, shard, old)), atomicfile.Replace(replicaDirIn(dir).ShardPath(shard, statedir.SuffixPendingEra), wire.MustMarshal(note)))
}

// WouldVouchFor reports whether the box vouches for a replica of another one.
func (n *Node) WouldVouchFor(ctx context.Context, shard ident.ShardID, from ident.BoxID, id ident.ReplicaID) bool {
	rep, q := n.replicas.get(shard), vouchRequest{Shard: shard, Replica: id, WantVouch: true}
	done := make(chan vouchReply, 1)
	rep.applyQueue.put(func() { done <- rep.assessQuorum(from, q) })
	r := <-done
	return r.Verdict >= verdictResponderSawAll && n.repairer.vouch(ctx, rep, from, q, r).Vouched
}

// InterruptMerge does so many steps of giving way, as the box's next start would, and
// leaves it there. It returns how many there are.
func InterruptMerge(cfg Config, steps int) (int, error) {
	n, err := newNode(cfg)
	if err != nil {
		return 0, err
	}
	defer n.cancelLifetime()
	if err := n.spaces.openJournals(); err != nil {
		return 0, err
	}
	all, err := n.recovery.MergeSteps()
	if err == nil {
		err = replicadir.RunSteps(all[:min(steps, len(all))])
	}
	n.close()
	return len(all), err
}

// InterruptDivergenceRecovery does so many steps of going on with the state of another box, and leaves it there. It returns how many there are.
func (n *Node) InterruptDivergenceRecovery(ctx context.Context, shard ident.ShardID, from ident.BoxID, steps int) (int, error) {
	rep := n.replicas.get(shard)
	p := recovery.RestartPoint{ID: rep.ID, Term: distantTerm(rep.LastLogPosition().Term), StatePath: n.replicaDir.ShardPath(shard, statedir.SuffixPeerState)}
	if _, err := n.stateTransfer.fetchToFile(ctx, from, stateRequest{Shard: shard}, p.StatePath); err != nil {
		return 0, err
	}
	return n.runStepsThenHang(ctx, rep, n.recovery.DivergedSteps(rep.Replica, p), steps)
}

// runStepsThenHang ends a replica, which gets no further than so many of the steps until the box ends.
func (n *Node) runStepsThenHang(ctx context.Context, rep *replica, all []func() error, steps int) (int, error) {
	return len(all), callOnAndAwait(ctx, n.loopQueue, func(done func(error)) {
		n.lifecycle.endReplica(rep, endOptions{steps: func() error {
			done(replicadir.RunSteps(all[:min(steps, len(all))]))
			<-n.lifetime.Done()
			return nil
		}})
	})
}
