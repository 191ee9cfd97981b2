package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
)

// lifecycle begins replicas, and ends them (lifecycle_end.go). When, the parts above it say.
type lifecycle struct {
	*base
	loop     *loop
	diary    *diary
	branches *branches
}

// begin creates a replica here; with a first membership when it is one of those
// that begin the shard.
func (lc *lifecycle) begin(ctx context.Context, shard ident.ShardID, id ident.ReplicaID, first *confstate.Set) error {
	return await(ctx, lc.mail, func(done func(error)) { done(lc.create(shard, id, first)) })
}

// create makes and starts a replica; on the loop.
func (lc *lifecycle) create(shard ident.ShardID, id ident.ReplicaID, first *confstate.Set) error {
	if lc.replicas.get(shard) != nil {
		return fmt.Errorf("shard %s: this box holds a replica already", shard)
	}
	if lc.cfg.Log.Full() { // to begin is to wait for the log, and the loop must not
		return fmt.Errorf("shard %s: %w", shard, chunk.ErrFull)
	}
	if id <= lc.folder.Used(shard) {
		return lc.createAgain(shard, id)
	}
	if err := lc.folder.ForgetLog(shard); err != nil { // what a replica given up earlier may have left
		return err
	}
	if err := atomicfile.Remove(lc.folder.Replica(shard, id).Path + statedir.DotSecond); err != nil {
		return err
	}
	rep, err := lc.open(shard, id)
	if err != nil {
		return err
	}
	if first != nil {
		err = rep.Begin(*first)
	}
	if err == nil {
		err = lc.folder.Use(shard, id)
	}
	if err != nil {
		return errors.Join(err, rep.State.Close())
	}
	return lc.hold(rep)
}

// createAgain is create for a number that was used here: what the replica had is
// gone, the state at least. With its log it has its votes, and goes on under its
// number with a state that is restored or fetched; without, it never votes under it again.
func (lc *lifecycle) createAgain(shard ident.ShardID, id ident.ReplicaID) error {
	rep, err := lc.open(shard, id)
	if err != nil {
		return err
	}
	if !rep.in().waits() && rep.Applied() == 0 {
		rep.enter(logless)
		if err := rep.NoteLost(); err != nil {
			return errors.Join(err, rep.State.Close())
		}
	}
	return lc.hold(rep)
}

// open opens a replica, with the files that the one before it has gathered.
func (lc *lifecycle) open(shard ident.ShardID, id ident.ReplicaID) (*replica, error) {
	var pooled []string
	if before := lc.replicas.get(shard); before != nil {
		pooled, before.gathered = before.gathered, nil
		defer removeFiles(pooled)
	}
	files, found, err := lc.folder.Open(shard, id, pooled)
	if err != nil {
		return nil, err
	}
	r := lc.takeUp(files, found)
	r.pooled = pooled != nil
	return r, nil
}

// takeUp makes a replica of files that were opened.
func (lc *lifecycle) takeUp(files *replicadir.Replica, found replicadir.Condition) *replica {
	r := lc.newReplica(files)
	r.life, r.end = context.WithCancel(lc.lifetime)
	r.unrestored, r.Applier.OnWrite = found.Unrestored, r.wrote
	r.State.OnDamage(r.fail)
	r.reckon()
	r.Log.SetSnapshotter(r.ownSnapshot)
	if found.StandIn != nil {
		r.standIn = lc.newReplica(found.StandIn)
		r.standIn.reckon()
		context.AfterFunc(r.life, func() { found.StandIn.State.Close() })
	}
	if found.Restored {
		lc.health.mended(r.Shard, mends{states: 1})
	}
	switch {
	case found.Logless:
		r.enter(logless)
	case found.Stateless:
		r.enter(stateless)
	default:
		return r
	}
	lc.log.Error("shard stops", "shard", r.Shard, "replica", r.ID, "err", r.failure())
	return r
}

// newReplica returns one that can be read once it has reckoned.
func (lc *lifecycle) newReplica(files *replicadir.Replica) *replica {
	r := &replica{Replica: files, base: lc.base, loop: lc.loop, work: newMail(), change: make(chan struct{})}
	r.missing = newMissing(r)
	return r
}

// hold counts a replica among those of this box, and drives it.
func (lc *lifecycle) hold(rep *replica) error {
	lc.replicas.put(rep)
	lc.log.Info("replica begins", "shard", rep.Shard, "replica", rep.ID)
	return lc.start(rep)
}

// start begins to drive a replica. On the loop, or before it runs.
func (lc *lifecycle) start(rep *replica) error {
	if rep.in().waits() {
		lc.on.waits(rep)
		return nil
	}
	g, err := lc.loop.newGroup(rep)
	if err != nil {
		return err
	}
	lc.loop.groups[rep.Shard] = g
	rep.enter(running)
	lc.diary.heedLoss(rep)
	if voters := g.mem.Voters(); len(voters) == 1 && voters[0] == g.id {
		if err := g.rn.Campaign(); err != nil { // nobody else could win
			return fmt.Errorf("start raft of shard %s: %w", rep.Shard, err)
		}
	} else if len(voters) > 0 && voters[0] == g.id && rep.Applied() == 1 {
		g.eager = electionTicks
	}
	lc.spawn(rep.run)
	if rep.Shard != ident.CircleShard {
		lc.spawn(func(context.Context) { rep.missing.run(rep.life) })
		rep.missing.kick()
	}
	g.touch()
	return nil
}

// reopen has a replica opened again whose state or log was found to be damaged, or may be restored by now; on the loop.
func (lc *lifecycle) reopen(rep *replica) {
	if rep.in() != logless { // that one waits for a number, whatever else is wrong
		lc.end(rep, exit{})
	}
}

// logGone is told of a replica whose log is found, while raft runs, to end before what
// it promised: the disk said that it had flushed, and had not. The rest is as if that had
// been found at a start; on the loop.
func (lc *lifecycle) logGone(g *group) {
	rep := g.rep
	rep.fail(ErrLogLost)
	if err := rep.NoteLost(); err != nil {
		lc.health.trouble(g.shard, err)
	}
	lc.reopen(rep)
}

// giveUp ends a replica that the shard no longer counts. What was written here
// stands in the journal, which stays.
func (lc *lifecycle) giveUp(g *group) {
	if err := lc.folder.Use(g.shard, g.id); err != nil {
		lc.health.trouble(g.shard, err)
		return
	}
	if err := lc.recovery.KeepOwn(g.shard); err != nil {
		lc.health.trouble(g.shard, err)
		return
	}
	lc.end(g.rep, exit{fate: removed})
}

// dropUnborn gives up a replica that never got a state, because the circle now
// counts this box under another number.
func (lc *lifecycle) dropUnborn(shard ident.ShardID, id ident.ReplicaID) {
	if g := lc.loop.groups[shard]; g != nil && g.id < id && g.rep.Applied() == 0 {
		lc.giveUp(g)
	}
}
