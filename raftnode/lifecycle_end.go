package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// A replica ends in one way, whatever the reason: its group goes; what that gave to the log and to the applier is done; the
// applier does the last steps; and the files are opened again as a new replica, or the box holds the shard no more.

// fate is what becomes of the files of a replica that ends.
type fate int

const (
	reopened fate = iota // they are those of the next replica
	retired              // the state becomes a branch
	removed              // they go; there are no steps, and the next replica may begin at once
)

// exit says how a replica ends. The zero value opens it again as it is.
type exit struct {
	fate  fate
	steps func() error    // on its files; nil: none
	as    ident.ReplicaID // the number that the steps give them; zero: the same
	then  func(error)     // is told how it went, on the loop; nil: nobody is

	// Where a step fails, the replica is opened again after a while, and whatever ended it does so again.
	retryAfter time.Duration // zero: retrySlow
	fatal      bool          // the box stops instead, and its next start goes on
}

var errEnding = errors.New("the replica never began, or is ending already")

// errUnhealed marks the trouble of a step that is tried again: the disk may be full.
var errUnhealed = errors.New("not healed yet")

// end ends a replica; on the loop.
func (lc *lifecycle) end(rep *replica, e exit) {
	if e.then == nil {
		e.then = func(error) {}
	}
	switch phase := rep.in(); {
	case phase == opened || phase == ending || phase == ended:
		e.then(errEnding)
		return
	case phase.waits():
		lc.spawn(rep.run) // it has no applier yet
	}
	delete(lc.loop.groups, rep.Shard)
	rep.enter(ending)
	if e.fate == removed {
		lc.remove(rep)
		e.then(nil)
		return
	}
	lc.cfg.Log.Submit(raftlog.Write{Shard: rep.Shard, Done: func(error) {
		rep.work.put(func() { lc.lastSteps(rep, e) })
	}})
}

// lastSteps is the applier's part.
func (lc *lifecycle) lastSteps(rep *replica, e exit) {
	var err error
	if e.steps != nil {
		err = e.steps()
	}
	next := cmp.Or(e.as, rep.ID)
	switch {
	case err != nil && e.fatal:
		lc.mail.put(func() {
			lc.loop.stopWith(fmt.Errorf("move shard %s to replica %d: %w", rep.Shard, next, err))
			e.then(err)
		})
	case err != nil: // the disk is full, perhaps
		lc.health.trouble(rep.Shard, fmt.Errorf("%w: %w", errUnhealed, err))
		lc.mail.put(func() { e.then(err) })
		if replicadir.Exists(rep.Path) {
			next = rep.ID
		}
		if pause(rep.life, cmp.Or(e.retryAfter, retrySlow)) { // readers go on meanwhile, unless a step has closed the state
			lc.succeed(rep, next, func(error) {})
		}
	case e.fate == retired:
		lc.mail.put(func() { e.then(lc.retire(rep)) })
	default:
		lc.succeed(rep, next, e.then)
	}
}

// succeed opens the replica that follows, as often as that takes, and has the loop put it in the place of rep. It is
// the applier's last work: to restore a state may take minutes.
func (lc *lifecycle) succeed(rep *replica, id ident.ReplicaID, then func(error)) {
	if err := rep.State.Close(); err != nil {
		lc.log.Warn("close state", "shard", rep.Shard, "err", err)
	}
	for wait := time.Duration(0); pause(lc.lifetime, wait); {
		if rep.Shard != ident.CircleShard && errors.Is(lc.circle.Directory(func(circlestate.View) error { return nil }), kv.ErrClosed) {
			wait = retryMin // a space is restored with the circle's records
			continue
		}
		fresh, err := lc.open(rep.Shard, id)
		if err != nil {
			lc.health.trouble(rep.Shard, fmt.Errorf("%w: %w", errUnhealed, err))
			wait = restoreRetry
			continue
		}
		if await(lc.lifetime, lc.mail, func(done func(error)) { then(lc.replace(rep, fresh)); done(nil) }) != nil {
			fresh.State.Close() // the loop has ended
		}
		return
	}
}

// replace is on the loop.
func (lc *lifecycle) replace(rep, fresh *replica) error {
	lc.replicas.put(fresh)
	rep.enter(ended)
	if err := lc.start(fresh); err != nil {
		lc.health.trouble(rep.Shard, err)
		return err
	}
	for _, over := range []error{errUnhealed, kv.ErrDamaged, kv.ErrClosed} {
		lc.health.overcome(rep.Shard, over)
	}
	rep.changed()
	lc.on.follow() // what it said of the shard meanwhile was not done
	return nil
}

// retire makes the state a branch; on the loop. Where that fails, the box stops.
func (lc *lifecycle) retire(rep *replica) error {
	if err := rep.Retire(); err != nil {
		lc.loop.stopWith(fmt.Errorf("make a branch of shard %s: %w", rep.Shard, err))
		return err
	}
	lc.log.Info("old era put aside", "shard", rep.Shard, "replica", rep.ID)
	lc.release(rep, func() {
		if err := lc.branches.open(rep.BranchPath()); err != nil {
			lc.health.trouble(rep.Shard, err)
		}
	})
	lc.on.follow()
	return nil
}

// remove is on the loop.
func (lc *lifecycle) remove(rep *replica) {
	lc.log.Info("replica ends", "shard", rep.Shard, "replica", rep.ID)
	lc.release(rep, func() {
		if err := errors.Join(rep.State.Close(), rep.Remove(), rep.dropSieve()); err != nil {
			lc.log.Warn("remove state", "shard", rep.Shard, "err", err)
		}
	})
}

// release forgets a replica and its log, and leaves the rest to its applier.
func (lc *lifecycle) release(rep *replica, rest func()) {
	lc.replicas.remove(rep.Shard)
	lc.cfg.Log.Forget(rep.Shard)
	rep.work.put(rest)
	rep.enter(ended)
}
