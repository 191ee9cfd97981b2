package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
)

// roots knows which chunks something at this box needs, and when that cannot be known. All others are garbage.
type roots struct {
	*base
	loop     *loop
	spaces   *spaces
	branches *branches

	missed atomic.Bool                       // the last survey had no answer of a box that could give one
	bygone map[ident.ShardID]ident.ReplicaID // replicas that were given up, and of which no chunk is left; see unconfirmed
}

// needed tells each chunk that something on this box needs, once for each use; an error says that it is not known.
//
// The order is the rule: a content goes from an upload to a write that waits, to a log, to a catalog, and a branch goes
// into journals, so who reads in this order misses none that moves on. (A lease is looked at by package garbage itself; what
// comes to be needed later is rescued by whoever finds the chunk here.) Whatever else is to keep chunks belongs here.
func (rs *roots) needed(ctx context.Context, tell func(chunk.Hash)) error {
	if replicadir.Exists(rs.folder.Path(statedir.Numberless)) || rs.cfg.Remains == recovery.OfCircle && rs.replicas.get(ident.CircleShard) == nil {
		return ErrNoCircle // nor is it known which spaces the box should have
	}
	// mutant: garbage collection ignores uploads
	rs.spaces.uploads.each(false, tell)
	if err := rs.branches.needed(ctx, tell); err != nil {
		return fmt.Errorf("branches: %w", err)
	}
	// mutant: garbage collection ignores journals
	if err := rs.neededByJournals(ctx, tell); err != nil {
		return fmt.Errorf("journals: %w", err)
	}
	reps := rs.replicas.all()
	delete(reps, ident.CircleShard) // it names none
	for shard, rep := range reps {
		// mutant: garbage collection ignores logs
		if err := rep.neededByLog(ctx, tell); err != nil {
			return fmt.Errorf("logs: shard %s: %w", shard, err)
		}
		// mutant: garbage collection ignores catalogs
		if err := rep.neededByCatalog(ctx, tell); err != nil {
			return fmt.Errorf("catalogs: shard %s: %w", shard, err)
		}
	}
	return nil
}

// neededByJournals tells what the unsettled writes of this box need, journaled or not.
func (rs *roots) neededByJournals(ctx context.Context, tell func(chunk.Hash)) error {
	for _, s := range rs.spaces.all() {
		for _, p := range s.out.Writes() {
			if err := rs.contents.walk(ctx, p.Op.Content, tell); err != nil {
				return err
			}
		}
	}
	return nil
}

// neededByLog tells what the entries need that are not applied yet, committed or not.
func (r *replica) neededByLog(ctx context.Context, tell func(chunk.Hash)) error {
	for next := r.Applied() + 1; ; {
		last, err := r.Log.LastIndex()
		if err != nil || next > last {
			return err
		}
		entries, err := r.Log.Entries(next, last+1, entry.Max)
		if err != nil {
			if applied := r.Applied(); applied >= next { // applied and cut meanwhile
				next = applied + 1
				continue
			}
			return err
		}
		for _, e := range entries {
			w, _ := entry.WriteOf(e) // any other entry needs nothing
			if err := r.contents.walk(ctx, w.Op.Content, tell); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
}

// neededByCatalog tells what files, their older versions and what was removed need.
// Only the sum of all records shows that none is missing.
func (r *replica) neededByCatalog(ctx context.Context, tell func(chunk.Hash)) error {
	if !r.State.Checked() {
		if err := r.State.Check(ctx); err != nil {
			return err
		}
	}
	return r.contents.walkState(ctx, r.State, tell)
}

// Why nothing may be removed now.
var (
	errNoReplica = errors.New("no replica is here")
	errUnsettled = errors.New("it is not settled what is needed")
)

// keepsAll says why no chunk may go now: a replica that is healed, apart, misses
// chunks or has no state yet; a snapshot that is on its way, from here or to here; a
// journal that could not be read.
func (rs *roots) keepsAll(ctx context.Context) error {
	reps := rs.replicas.all()
	if aside := rs.health.Damaged(); len(aside) > 0 {
		return fmt.Errorf("shard %s: %w", aside[0].Space, ErrJournalDamaged)
	}
	if len(reps) == 0 {
		return errNoReplica
	}
	for shard, rep := range reps {
		// mutant: garbage goes while chunks are missing
		if why := rep.whyUnsure(); why != "" {
			return fmt.Errorf("%w: shard %s %s", errUnsettled, shard, why)
		}
	}
	return rs.loop.nothingMoves(ctx)
}

// nothingMoves asks the loop for snapshotsMove.
func (l *loop) nothingMoves(ctx context.Context) error {
	return await(ctx, l.mail, func(done func(error)) { done(l.snapshotsMove()) })
}

// whyUnsure says why it is not known what the replica needs, "" when it is.
func (r *replica) whyUnsure() string {
	r.mu.Lock()
	failed, offers := r.failed, r.snapshot != nil || r.making
	r.mu.Unlock()
	switch {
	case failed != nil:
		return "stopped"
	case r.Applied() == 0:
		return "has no state yet"
	case r.withoutLeader() > 0 || r.seen.Load() == nil:
		return "knows no leader"
	case r.Shard != ident.CircleShard && r.missing.any():
		return "owes chunks"
	case offers && r.Shard != ident.CircleShard:
		return "offers a snapshot"
	}
	return ""
}

// snapshotsMove reports a snapshot that is on its way, or a replica that is
// ending; on the loop.
func (l *loop) snapshotsMove() error {
	for shard, g := range l.groups {
		if shard != ident.CircleShard && (g.intake != noSnapshot || len(g.sending) > 0) {
			return fmt.Errorf("%w: a snapshot of shard %s is on its way", errUnsettled, shard)
		}
	}
	for shard, rep := range l.replicas.all() {
		if l.groupOf(rep) == nil {
			return fmt.Errorf("%w: shard %s is between two replicas, or two eras", errUnsettled, shard)
		}
	}
	if len(l.unbegun) > 0 {
		return fmt.Errorf("%w: %d replicas could not be made", errUnsettled, len(l.unbegun))
	}
	return nil
}
