package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// objectRetryTimeout is how long an object write is retried after its first attempt has failed.
const objectRetryTimeout = 10 * time.Second

// ErrNoHistory means that the history of a bucket does not reach back to the requested time.
var ErrNoHistory = catalog.ErrNoHistory

// ObjectWrite is an atomic change to the objects of a space.
type ObjectWrite struct {
	// Conditions are checked in order when the write is applied.
	Conditions []catalog.ObjectCondition
	// Put, if not nil, gives the Name, ETag, Metadata and Content of an object to store.
	Put *catalog.Object
	// Delete lists names to delete. They need not exist.
	Delete []string
	// KeepHistory keeps the S3 objects that the write replaces or deletes, as in a protected bucket.
	KeepHistory bool
}

// ConditionError means that an [ObjectWrite] changed nothing because a condition did not hold.
type ConditionError struct {
	Index  int  // position of the first such condition
	Exists bool // the condition's name existed
}

// Error names the condition by its position.
func (e *ConditionError) Error() string {
	return fmt.Sprintf("condition %d of the object write does not hold", e.Index)
}

// WriteObjects commits w and returns the object that it stored, if any. Unlike [Space.Write], it
// never journals the write and never acknowledges it before commit. It waits for as long as the
// chunks make progress, and fails with [ErrPartitioned] as soon as there is no majority.
//
// After [ErrPartitioned], [ErrCommitTimeout], [ErrShuttingDown] or the end of ctx, a proposal that
// was already sent may still be committed. The box sends no further one.
func (s *Space) WriteObjects(ctx context.Context, author ident.AccountID, w ObjectWrite) (catalog.Object, error) {
	op := catalog.ObjectOp{Conditions: w.Conditions, Delete: w.Delete, KeepHistory: w.KeepHistory}
	var content *manifest.Content
	if w.Put != nil {
		op.PutName, op.ETag, op.Metadata, content = w.Put.Name, w.Put.ETag, w.Put.Metadata, new(w.Put.Content)
		defer s.uploads.markWritten(content)
	}
	write, out, err := s.commitObjectOp(ctx, author, op, content)
	switch {
	case err != nil:
		return catalog.Object{}, err
	case out.Status == catalog.PreconditionFailed:
		return catalog.Object{}, &ConditionError{Index: out.FailedCondition, Exists: !out.VersionID.IsZero()}
	case out.Status != catalog.Done: // for example, the write was recovered from a branch and set aside
		return catalog.Object{}, fmt.Errorf("%w: the object write ended as %q", ErrPartitioned, out.Status)
	}
	return write.Object(), nil
}

// RestoreObjects returns the S3 objects of a protected bucket to their state at the given time, and
// reports how many keys changed. The objects that it replaces enter the history. It works in
// several writes, and can be repeated after an error. It needs no space for chunks. It returns a
// [ConditionError] while a service holds the lease.
func (s *Space) RestoreObjects(ctx context.Context, author ident.AccountID, at time.Time) (changed int, _ error) {
	for cursor := ""; ; {
		step := &catalog.ObjectRestore{Time: max(at.UnixMilli(), 0), Cursor: cursor}
		_, out, err := s.commitObjectOp(ctx, author, catalog.ObjectOp{Restore: step, Conditions: []catalog.ObjectCondition{{Name: catalog.LeaseName, Absent: true}}}, nil)
		if out.Status == catalog.PreconditionFailed {
			return changed, &ConditionError{Exists: true}
		}
		if err != nil || out.Status != catalog.Done {
			return changed, cmp.Or(err, ErrNoHistory)
		}
		if changed, cursor = changed+out.ChangedCount, out.Name; cursor == "" {
			return changed, nil
		}
	}
}

// PurgeObjectHistory permanently deletes the replaced and deleted objects of a protected bucket.
func (s *Space) PurgeObjectHistory(ctx context.Context, author ident.AccountID) error {
	for {
		_, out, err := s.commitObjectOp(ctx, author, catalog.ObjectOp{PurgeHistory: true}, nil)
		if err != nil || out.ChangedCount == 0 {
			return err
		}
	}
}

// checkObjectsSupported returns [ErrOutdatedBox] if a box of the circle may not know objects.
func (s *Space) checkObjectsSupported() error {
	if s.core.circleReader.CircleFormatLevel() < catalog.Objects.MinLevel() {
		return ErrOutdatedBox
	}
	return nil
}

// checkObjectsWritable returns an error if an object write is certain to fail now.
func (s *Space) checkObjectsWritable() error {
	switch err := cmp.Or(s.checkObjectsSupported(), s.errIfLost()); {
	case err != nil:
		return err
	case s.core.cfg.RaftLog.IsDiskFull():
		return fmt.Errorf("write object: %w", chunk.ErrDiskFull)
	case s.Partitioned():
		return ErrPartitioned
	}
	return nil
}

func (s *Space) isProtectedBucket() (protected bool, err error) {
	err = s.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		space, ok := v.Space(s.id)
		if !ok || space.DeletedAt != 0 {
			return ErrSpaceNotFound
		}
		protected = space.IsProtectedBucket()
		return nil
	})
	return protected, err
}

// commitObjectOp commits an operation and waits until local reads show it. The outbox assigns the
// write's ID and protects its chunks from garbage collection.
func (s *Space) commitObjectOp(ctx context.Context, author ident.AccountID, op catalog.ObjectOp, c *manifest.Content) (w catalog.Write, out catalog.Outcome, err error) {
	isProtected, err := s.isProtectedBucket()
	op.KeepHistory = op.KeepHistory || isProtected
	if err = cmp.Or(err, s.checkObjectsWritable(), ctx.Err()); err != nil {
		return w, out, err
	}
	w = catalog.Write{Author: author, HouseName: s.core.circleReader.ownHouseName()}
	w.Op = catalog.Op{Kind: catalog.Objects, Objects: &op, Content: c, ModTime: max(s.core.agreedTime().UnixMilli(), 0)}
	if w.Op.MinLevel() > s.core.circleReader.CircleFormatLevel() {
		return w, out, ErrOutdatedBox
	}
	p, err := s.outbox.EnqueueNewWrite(w, s.formatLevel(), s.currentEra(), true)
	if err != nil {
		return w, out, err
	}
	ctx, cancel := s.untilPartitioned(ctx)
	defer cancel()
	res, err := s.proposeObjectWrite(ctx, p.Write)
	if err != nil {
		s.core.spawn(func(nodeCtx context.Context) { s.cancelObjectWrite(nodeCtx, p) })
		return w, out, cmp.Or(context.Cause(ctx), err)
	}
	err = s.waitUntilReadable(ctx, res.WriteOutcome.LogIndex)
	p.Resolve(res, false)
	s.notifyChanged()
	return p.Write, res.WriteOutcome, err
}

// proposeObjectWrite replicates and proposes w until it is committed or retrying is pointless.
func (s *Space) proposeObjectWrite(ctx context.Context, w catalog.Write) (res entry.Result, err error) {
	if w.Op.Objects.PutName != catalog.LeaseName { // a lease would expire while it waits behind large objects
		if !s.spaceWriteWindow.acquire(ctx) {
			return res, ctx.Err()
		}
		defer func() { s.spaceWriteWindow.release(err == nil) }()
	}
	var firstFailure time.Time
	for wait, reclaimed := minRetryDelay, false; ; wait = min(2*wait, maxRetryDelay) {
		res, err = s.proposeWrite(ctx, w)
		switch isFull := errors.Is(err, chunksync.ErrPeerDiskFull); {
		case err == nil && !res.NeedsRetry():
			return res, nil
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, ErrCommitTimeout):
			return res, err
		case isFull && reclaimed:
			return res, fmt.Errorf("store object in another house: %w", chunk.ErrDiskFull)
		case isFull:
			s.reclaimOnVoters(ctx, catalog.Write{Op: w.Op}) // without an author, so that nobody's trash is purged
			reclaimed = true
		}
		firstFailure = cmp.Or(firstFailure, time.Now())
		if time.Since(firstFailure) > objectRetryTimeout || !sleepCtx(ctx, wait) {
			return res, cmp.Or(err, ErrPartitioned)
		}
	}
}

// cancelObjectWrite commits a no-op under the ID of a write whose caller got an error. A delayed
// proposal of the write is then a duplicate. The no-op also closes the gap in this box's sequence
// numbers, which would keep the catalog from forgetting the outcomes of later writes.
func (s *Space) cancelObjectWrite(nodeCtx context.Context, p *outbox.PendingWrite) {
	w := p.Write
	// mutant: keep proposing an object write after its caller got an error
	w.Op = catalog.Op{Kind: catalog.Objects, Objects: &catalog.ObjectOp{}}
	for {
		w.Time = max(s.core.now().UnixMilli(), 0)
		if res, err := s.proposeWrite(nodeCtx, w); err == nil {
			p.Resolve(res, false)
			s.notifyChanged()
			return
		}
		if !sleepCtx(nodeCtx, maxRetryDelay) {
			return
		}
	}
}

// waitUntilReadable waits until reads at this box include the committed entry at index.
func (s *Space) waitUntilReadable(ctx context.Context, index uint64) error {
	if rep := s.localReplica(); rep != nil {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		return rep.waitForIndex(ctx, index)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seenLogIndex = max(s.seenLogIndex, index)
	return nil
}

// untilPartitioned returns a context that ends with the cause [ErrPartitioned] when the space loses
// its majority, and with [ErrShuttingDown] when the Node stops.
func (s *Space) untilPartitioned(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(s.core.lifetimeCtx, func() { cancel(ErrShuttingDown) })
	go func() { // ends with ctx
		defer stop()
		for sleepCtx(ctx, s.core.cfg.TickInterval) && !s.Partitioned() {
		}
		cancel(ErrPartitioned)
	}()
	return ctx, func() { cancel(nil) }
}

// reportToManagers tells the owner of the space, and the members who manage it, what a merge did
// with the file or object at the given path.
func (s *Space) reportToManagers(kind circlestate.FileEventKind, name string) {
	var space circlestate.Space
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) {
		space, _ = v.Space(s.id)
	})
	owner := circlestate.SpaceMember{Account: space.OwnerID, Permission: circlestate.PermissionManage}
	for _, m := range append([]circlestate.SpaceMember{owner}, space.Members...) {
		if m.Account != "" && m.Permission == circlestate.PermissionManage {
			s.eventLog.pendingFileEvents.add(fileEventKey{kind, m.Account}, path.Clean(cmp.Or(space.Title, space.Name)+"/"+name))
		}
	}
}
