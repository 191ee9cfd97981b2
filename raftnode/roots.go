package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/disk"
	"redhen/raftnode/entry"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
	"redhen/raftnode/recovery"
)

// needed tells each chunk that something on this box needs, once for each use; an error says that it is not known.
//
// The order is the rule: a content goes from an upload to a write that waits, to a log, to a catalog, and a branch goes
// into journals, so who reads in this order misses none that moves on. (A lease is looked at by package garbage itself; what
// comes to be needed later is rescued by whoever finds the chunk here.) Whatever else is to keep chunks belongs here.
func (n *Node) needed(ctx context.Context, tell func(chunk.Hash)) error {
	if disk.Exists(n.folder.Path(statedir.Numberless)) || n.cfg.Remains == recovery.OfCircle && n.replica(ident.CircleShard) == nil {
		return ErrNoCircle // nor is it known which spaces the box should have
	}
	// mutant: garbage collection ignores uploads
	n.care.uploads.each(false, tell)
	if err := n.neededByBranches(ctx, tell); err != nil {
		return fmt.Errorf("branches: %w", err)
	}
	// mutant: garbage collection ignores journals
	if err := n.neededByJournals(ctx, tell); err != nil {
		return fmt.Errorf("journals: %w", err)
	}
	reps := n.held()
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

// walk tells each chunk of a content.
func (n *Node) walk(ctx context.Context, c *manifest.Content, tell func(chunk.Hash)) error {
	if c == nil || len(c.Chunks) == 0 {
		return nil
	}
	for h, err := range manifest.Walk(ctx, *c, n.listing) {
		if err != nil {
			return err
		}
		tell(h)
	}
	return ctx.Err()
}

// listing reads a chunk that lists others. A full disk may have had no room for it: then another box has it.
func (n *Node) listing(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := n.cfg.Chunks.Get(h)
	if !errors.Is(err, chunk.ErrMissing) {
		return b, err
	}
	return n.exchange.Get(ctx, slices.DeleteFunc(n.peers.Others(), func(box ident.BoxID) bool { return !n.canAsk(box) }), h)
}

// neededByJournals tells what the unsettled writes of this box need, journaled or not.
func (n *Node) neededByJournals(ctx context.Context, tell func(chunk.Hash)) error {
	for _, s := range n.allSpaces() {
		for _, p := range s.out.Writes() {
			if err := n.walk(ctx, p.Op.Content, tell); err != nil {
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
			if err := r.n.walk(ctx, w.Op.Content, tell); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
}

// neededByCatalog tells what files, their older versions and what was removed need.
func (r *replica) neededByCatalog(ctx context.Context, tell func(chunk.Hash)) error {
	return r.n.neededByState(ctx, r.State, tell)
}

func (n *Node) neededByState(ctx context.Context, state *kv.Store, tell func(chunk.Hash)) error {
	var listed []manifest.Content // walked later: a look at the state should be short
	err := state.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if c.Depth > 0 {
				listed = append(listed, c)
				continue
			}
			for _, h := range c.Chunks {
				tell(h)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range listed {
		if err := n.walk(ctx, &c, tell); err != nil {
			return err
		}
	}
	return nil
}

// Why nothing may be removed now.
var (
	errNoReplica = errors.New("no replica is here")
	errUnsettled = errors.New("it is not settled what is needed")
)

// keepsAll says why no chunk may go now: a replica that is healed, apart, owes
// chunks or has no state yet; a snapshot that is on its way, from here or to here; a
// journal that could not be read.
func (n *Node) keepsAll(ctx context.Context) error {
	reps := n.held()
	if aside := n.Damaged(); len(aside) > 0 {
		return fmt.Errorf("shard %s: %w", aside[0].Space, ErrJournalDamaged)
	}
	if len(reps) == 0 {
		return errNoReplica
	}
	for shard, rep := range reps {
		// mutant: garbage goes while chunks are owed
		if why := rep.unsettled(); why != "" {
			return fmt.Errorf("%w: shard %s %s", errUnsettled, shard, why)
		}
	}
	return n.nothingMoves(ctx)
}

// nothingMoves asks the loop for snapshotsMove.
func (n *Node) nothingMoves(ctx context.Context) error {
	return await(ctx, n.mail, func(done func(error)) { done(n.snapshotsMove()) })
}

// unsettled says why it is not known what the replica needs, "" when it is.
func (r *replica) unsettled() string {
	r.mu.Lock()
	failed, offers := r.failed, r.snapshot != nil || r.making
	r.mu.Unlock()
	switch {
	case failed != nil:
		return "stopped"
	case r.Applied() == 0:
		return "has no state yet"
	case r.leadless() > 0 || r.seen.Load() == nil:
		return "knows no leader"
	case r.Shard != ident.CircleShard && r.debt.owes():
		return "owes chunks"
	case offers && r.Shard != ident.CircleShard:
		return "offers a snapshot"
	}
	return ""
}

// snapshotsMove reports a snapshot that is on its way, or a replica that is being
// begun anew; on the loop.
func (n *Node) snapshotsMove() error {
	for shard, g := range n.groups {
		if shard != ident.CircleShard && (g.intake != noSnapshot || len(g.sending) > 0) {
			return fmt.Errorf("%w: a snapshot of shard %s is on its way", errUnsettled, shard)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for shard, rep := range n.replicas {
		if n.groupOf(rep) == nil {
			return fmt.Errorf("%w: shard %s is between two replicas, or two eras", errUnsettled, shard)
		}
	}
	if len(n.unbegun) > 0 {
		return fmt.Errorf("%w: %d replicas could not be made", errUnsettled, len(n.unbegun))
	}
	return nil
}
