package outbox

import (
	"context"
	"slices"

	"redhen/raftnode/fsm/catalog"
)

// A write is *backlogged* if it is acknowledged without waiting for the uplink, and sent in the
// background. A backlogged write of a new file is also *deferred*: it waits in a queue, where it
// has no goroutine and adds nothing to the cost of other writes. All other writes are *active*.

const (
	// Beyond these numbers of deferred and of active writes, no further upload is backlogged.
	maxDeferredWrites = 32768
	maxActiveWrites   = 1024
	// The queue is paused while this many of its files are being sent, or are parked.
	maxSendingFiles, maxParkedFiles = 16, 256
)

type earlyAckKey struct{}

// WithEarlyAck returns a context for uploads whose client should not wait for a slow uplink.
// applies reports whether that holds for a file with the given name.
func WithEarlyAck(ctx context.Context, applies func(name string) bool) context.Context {
	return context.WithValue(ctx, earlyAckKey{}, applies)
}

// EarlyAckFilter returns the function that was passed to [WithEarlyAck], or nil.
func EarlyAckFilter(ctx context.Context) func(name string) bool {
	applies, _ := ctx.Value(earlyAckKey{}).(func(string) bool)
	return applies
}

// deferredFile is the Put of a new file, followed by the writes that set its properties.
type deferredFile struct {
	writes []*PendingWrite // nil once they are active
}

// deferredQueue holds the deferred writes. They are all journaled and acknowledged.
type deferredQueue struct {
	files      []*deferredFile // oldest first; the first one is still deferred
	byKey      map[catalog.FootprintKey]*deferredFile
	writeCount int
	bytes      int64
}

// appendWrites appends all deferred writes to list.
func (d *deferredQueue) appendWrites(list []*PendingWrite) []*PendingWrite {
	for _, f := range d.files {
		list = append(list, f.writes...)
	}
	return list
}

func (d *deferredQueue) fileOf(id catalog.WriteID) *deferredFile {
	return d.byKey[catalog.NodeFootprintKey(catalog.NodeIDFor(id))]
}

// possibleDependencies returns a new list with at least those writes that must precede op.
func (d *deferredQueue) possibleDependencies(op *catalog.Op, footprint catalog.Footprint) (list []*PendingWrite) {
	if op.Kind == catalog.Move || op.Kind == catalog.Remove || len(op.PurgeRefs) > 0 {
		return d.appendWrites(nil)
	}
	for _, key := range footprint.Keys() {
		if f := d.byKey[key]; f != nil && !slices.Contains(list, f.writes[0]) {
			list = append(list, f.writes...)
		}
	}
	return list
}

// Backlogged returns a context that is done once the write is backlogged.
func (p *PendingWrite) Backlogged() context.Context { return p.backlogged }

// JoinBacklog saves the write to the journal and marks it as backlogged. It returns false if the
// backlog is full or the journal fails. Earlier writes are saved only if this one needs them,
// because readers would see them before their commit.
func (p *PendingWrite) JoinBacklog() bool {
	o := p.outbox
	o.mu.Lock()
	hasRoom := o.hasBacklogRoom()
	isAlone := !slices.ContainsFunc(o.writes, func(q *PendingWrite) bool { return !q.journaled && slices.Contains(p.DependsOn, q.ID) })
	o.mu.Unlock()
	if !hasRoom || o.persistUpTo(p, false, isAlone) != nil {
		return false
	}
	p.markBacklogged()
	return true
}

func (o *Outbox) hasBacklogRoom() bool {
	return o.deferred.writeCount < maxDeferredWrites && len(o.writes) < maxActiveWrites
}

// OldestBackloggedTime returns when the oldest backlogged file that is being sent was accepted, in
// Unix milliseconds. It returns zero if there is none.
func (o *Outbox) OldestBackloggedTime() (oldest int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.writes {
		if p.Op.Content != nil && p.backlogged.Err() != nil && !p.isResolved() && (oldest == 0 || p.Time < oldest) {
			oldest = p.Time
		}
	}
	return oldest
}

// SetsPropsOfDeferredFile reports whether the write sets the properties of a deferred file, as the
// iPhone app does for each Live Photo.
func (p *PendingWrite) SetsPropsOfDeferredFile() bool {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	return p.deferredTarget() != nil
}

func (p *PendingWrite) deferredTarget() *deferredFile {
	if f := p.outbox.deferred.byKey[catalog.NodeFootprintKey(p.Op.Node)]; p.Op.Kind == catalog.SetProps {
		return f
	}
	return nil
}

// Defer queues a backlogged write that is not being sent yet. [SpaceInfo.Send] is called when it is
// the write's turn, or immediately if the write cannot be deferred.
func (p *PendingWrite) Defer() {
	o := p.outbox
	o.mu.Lock()
	if !o.tryDefer(p) {
		o.spaceInfo.Send(p)
	}
	o.mu.Unlock()
	o.SendDeferred()
}

// tryDefer defers p if the order of p and the active writes does not matter, apart from the
// creation of its directories. The caller must hold mu.
func (o *Outbox) tryDefer(p *PendingWrite) bool {
	d, f := &o.deferred, p.deferredTarget()
	isNewFile := p.Op.Kind == catalog.Put && p.Op.Node == catalog.RootNodeID && p.Op.Precondition.MatchVersion == nil
	if f == nil && !isNewFile || !p.acked || p.FormatLevel < 2 || len(p.waiters) > 0 || !o.hasBacklogRoom() || !o.followsOnlyMkdirs(p, f) ||
		slices.ContainsFunc(o.writes, func(q *PendingWrite) bool { return q.Op.SeenSubtreeWriteCount != 0 }) {
		return false
	}
	if f == nil {
		f = &deferredFile{}
		d.files = append(d.files, f)
	}
	if d.byKey == nil {
		d.byKey = map[catalog.FootprintKey]*deferredFile{}
	}
	for _, key := range p.footprint.Keys() {
		d.byKey[key] = f
	}
	p.markBacklogged()
	f.writes, d.writeCount, d.bytes = append(f.writes, p), d.writeCount+1, d.bytes+p.contentSize()
	o.writes = slices.DeleteFunc(o.writes, func(q *PendingWrite) bool { return q == p })
	o.deferredChanges[catalog.NodeIDFor(f.writes[0].ID)], o.visibleWritesCache = f.writes, nil
	return true
}

// followsOnlyMkdirs reports whether all queued writes that p depends on, directly or not, create
// directories or belong to the file own, which may be nil. The caller must hold mu.
func (o *Outbox) followsOnlyMkdirs(p *PendingWrite, own *deferredFile) bool {
	return !slices.ContainsFunc(p.DependsOn, func(id catalog.WriteID) bool {
		if f := o.deferred.fileOf(id); f != nil {
			return f != own
		}
		q := o.findActive(id)
		return q != nil && (q.Op.Kind != catalog.Mkdir || !o.followsOnlyMkdirs(q, nil))
	})
}

// activate starts sending the writes of a deferred file. The caller must hold mu.
func (o *Outbox) activate(f *deferredFile) {
	d := &o.deferred
	o.deferredChanges[catalog.NodeIDFor(f.writes[0].ID)], o.visibleWritesCache = nil, nil
	for _, p := range f.writes {
		for _, key := range p.footprint.Keys() {
			delete(d.byKey, key)
		}
		i := len(o.writes)
		for i > 0 && p.isOlderThan(o.writes[i-1]) {
			i--
		}
		o.writes, d.writeCount, d.bytes = slices.Insert(o.writes, i, p), d.writeCount-1, d.bytes-p.contentSize()
		o.spaceInfo.Send(p)
	}
	for f.writes = nil; len(d.files) > 0 && d.files[0].writes == nil; {
		d.files = d.files[1:]
	}
	if d.writeCount == 0 {
		*d = deferredQueue{} // frees the memory
	}
}

// SendDeferred starts sending the oldest deferred files, as far as the limits allow. The outbox
// calls it whenever a write is deferred, resolved, parked or waited for.
func (o *Outbox) SendDeferred() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.deferred.writeCount == 0 || o.closed {
		return
	}
	sending, parked := 0, 0
	for _, p := range o.writes {
		if !p.hadItsTurn || p.isResolved() {
			continue
		} else if isClosed(p.parked) {
			parked++
		} else {
			sending++
		}
	}
	// A removal that waits for a file may be what makes room for the parked ones.
	isDue := func(f *deferredFile) bool {
		return f.writes != nil && (parked < maxParkedFiles || len(f.writes[0].waiters) > 0)
	}
	for ; sending < maxSendingFiles; sending++ {
		i := slices.IndexFunc(o.deferred.files, isDue)
		if i < 0 {
			return
		}
		o.deferred.files[i].writes[0].hadItsTurn = true
		o.activate(o.deferred.files[i])
	}
}

// TakeVisibleWrites is like [Outbox.VisibleWrites], but returns only the active writes. changes has
// the deferred files that have changed since the last call, each with its writes, or with none if
// it is not deferred any more.
func (o *Outbox) TakeVisibleWrites() (active []catalog.Write, changes map[catalog.NodeID][]*PendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.deferredChanges) > 0 {
		changes, o.deferredChanges = o.deferredChanges, map[catalog.NodeID][]*PendingWrite{}
	}
	return o.visibleActiveWrites(), changes
}

// ActiveWrites returns the active writes in order, and the total size of the deferred files.
func (o *Outbox) ActiveWrites() (active []*PendingWrite, deferredBytes int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.writes), o.deferred.bytes
}
