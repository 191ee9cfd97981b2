package snapshot

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"redhen/provision/wire"
)

const (
	// A base is due when the deltas since the last one outweigh both it and minChainBytes, or number
	// maxChainLength.
	minChainBytes  = 4 << 20
	maxChainLength = 10_000

	retention = 7 * 24 * time.Hour
	// maxTimeStep is the most that the time between two snapshots adds to the age of the history.
	maxTimeStep = 24 * time.Hour
)

// liveCopy is a stored copy of the directory that was read while the program ran. It is not
// consistent. A base is the delta from such a copy to a snapshot.
type liveCopy struct {
	object
	index listing
}

// WriteBase starts a new base if one is due. It streams a copy of the directory to the fenced store
// without pausing the program or blocking [Replica.Save], whose next call completes the base. The
// box that runs the program calls it every few minutes, from one goroutine.
func (r *Replica) WriteBase(ctx context.Context, store Store) error {
	r.mu.Lock()
	s, head, l := r.saver, r.saver.head, r.saver.index
	isReady := l != nil && s.copy == nil && len(s.uploads) == 0 &&
		!slices.ContainsFunc(l, func(e entry) bool { return e.file != nil && e.stamp.inode == 0 })
	r.mu.Unlock()
	if !isReady || head.seq == 0 {
		return nil
	}
	last, isDue, err := isBaseDue(ctx, r.store, head.seq)
	if err != nil || !isDue {
		return err
	}
	// Copies that no base uses are left from interrupted attempts.
	if err := deleteObjects(ctx, store, copyPrefix, last.ParentSeq+1, head.seq); err != nil {
		return err
	}
	c := &liveCopy{object: object{prefix: copyPrefix, seq: head.seq, metadata: metadata{ID: newID()}}}
	if err := r.storeCopy(ctx, store, c, l); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.copy = c
	return nil
}

func isBaseDue(ctx context.Context, store Store, seq uint64) (last object, isDue bool, err error) {
	if last, err = newestObject(ctx, store, basePrefix, seq); err != nil {
		return last, false, err
	}
	start, err := newestObject(ctx, store, copyPrefix, last.ParentSeq)
	if err != nil {
		return last, false, err
	}
	var count, bytes int64
	for o, err := range listAncestors(ctx, store, seq) {
		if err != nil {
			return last, true, ignoreDamage(err) // a base closes the gap
		} else if o.ID == last.ID {
			break
		} else if o.Previous == 0 {
			start = o
			break
		}
		count, bytes = count+1, bytes+o.size
	}
	return last, count >= maxChainLength || bytes > max(start.size, minChainBytes), nil
}

// storeCopy reads the files of l. Their stamps are from a pause, so they reveal every later change.
func (r *Replica) storeCopy(ctx context.Context, store Store, to *liveCopy, l listing) error {
	ctx, cancel := context.WithCancel(ctx)
	reader, writer := io.Pipe()
	done := make(chan struct{})
	defer func() { cancel(); reader.Close(); <-done }()
	go func() {
		defer close(done)
		c := newCapture(nil, "")
		c.body.stream, c.front = writer, c.body
		c.assignSlots(l)
		touched := c.writeFront(header{ID: to.ID}, l)
		err := c.readChanged(ctx, r.dir.Path, l, true)
		to.index = c.writeBack(l, touched)
		if err = cmp.Or(err, c.body.finish()); err == nil {
			err = c.body.flush()
		}
		writer.CloseWithError(err)
	}()
	return store.Put(ctx, to.name(), reader, wire.MustMarshal(to.metadata))
}

// Prune deletes the objects that no snapshot of the last seven days needs. It always keeps the
// newest snapshot. The age of a snapshot is the sum of the steps between its successors and now,
// each limited to a day, so a wrong clock shortens the history by a day at most.
func Prune(ctx context.Context, store Store, now time.Time) error {
	bases, err := listBases(ctx, store)
	if err != nil {
		return err
	}
	if err := pruneSetAside(ctx, store, now); err != nil {
		return err
	}
	var age time.Duration
	for o, err := range listObjects(ctx, store, deltaPrefix, latest) {
		if err != nil {
			return err
		}
		age += min(max(now.Sub(time.UnixMilli(o.Time)), -maxTimeStep), maxTimeStep)
		now = time.UnixMilli(o.Time)
		base, hasBase := bases[o.ID]
		if age < retention || o.ID == 0 || !hasBase && o.Previous != 0 {
			continue
		}
		oldestCopy := cmp.Or(base.ParentSeq, o.seq)
		if err := deleteObjects(ctx, store, deltaPrefix, 0, o.seq-1); err != nil {
			return err
		}
		return cmp.Or(deleteObjects(ctx, store, basePrefix, 0, o.seq-1), deleteObjects(ctx, store, copyPrefix, 0, oldestCopy-1))
	}
	return nil
}

// deleteObjects deletes the objects with the numbers from first to last. It starts with the newest,
// so an interruption leaves no snapshot without its predecessors.
func deleteObjects(ctx context.Context, store Store, prefix string, first, last uint64) error {
	var names []string
	for o, err := range listObjects(ctx, store, prefix, last) {
		if err != nil {
			return err
		} else if o.seq < first {
			break
		}
		names = append(names, o.name())
	}
	return store.Delete(ctx, names...)
}
