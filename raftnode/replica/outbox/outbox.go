// Package outbox holds the writes that this box has accepted and raft has not yet committed. Each
// space (a replicated tree of files) has its own outbox.
//
// While raft commits quickly, a write exists only in memory and its caller has not yet received a
// response. Before a caller is told that a write is stored at this box, the write is saved in the
// journal, which is a write-ahead log on disk. The package sends nothing over the network. The code
// that receives a [PendingWrite] must deliver it to the other boxes.
//
// Two invariants hold:
//
//   - A write in the journal never depends on a write that exists only in memory.
//   - A write is acknowledged before commit only if the journal has recorded it as acknowledged.
package outbox

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/journal"
	"redhen/raftnode/storage/vfs"
)

// ErrClosed means that the box is shutting down and the write was not stored.
var ErrClosed = errors.New("outbox is closed")

// Config holds the dependencies that all outboxes of a box share. All fields are required.
type Config struct {
	Box    ident.BoxID
	Dir    string // the box's state directory
	FS     vfs.FS
	Logger *slog.Logger
	Now    func() time.Time
}

// SpaceInfo provides the information that an outbox needs about its space.
type SpaceInfo struct {
	ID ident.ShardID
	// FormatLevel returns the version of the data formats in which writes are stored and sent. It
	// must not call the outbox.
	FormatLevel func() uint64
	// PredictStatuses returns the status that each write would get if the writes were applied to
	// the space as readers at this box currently see it. A status is zero if it is unknown.
	PredictStatuses func([]catalog.Write) []catalog.Status
	// Send starts sending a write that was passed to [PendingWrite.Defer] or found in the journal.
	// It must not block or call the outbox.
	Send func(...*PendingWrite)
}

// Outbox holds the uncommitted writes of one space. Its methods and those of [PendingWrite] are
// safe for concurrent use.
type Outbox struct {
	cfg       Config
	spaceInfo SpaceInfo

	// journalMu is held while writes are appended to the journal, and while the journal is opened
	// or closed. It is acquired before mu. mu is not held during an append, so readers and other
	// writers do not wait for the disk.
	journalMu sync.Mutex

	mu                      sync.Mutex // guards the fields below and the mutable fields of each PendingWrite
	incarnation             uint64     // random part of the IDs of new writes; 0 before the first write
	incarnationEra          uint64     // the space's era (number of forced restarts without some of its boxes) when incarnation was chosen
	lastSeq                 uint64
	sentBytes               int64           // see Backlog.TotalSentBytes
	writes                  []*PendingWrite // the active writes, in queue order
	deferred                deferredQueue
	deferredChanges         map[catalog.NodeID][]*PendingWrite // see TakeVisibleWrites
	journal                 *journal.Journal                   // nil until needed; changed only with both locks held
	closed                  bool
	visibleWritesCache      []catalog.Write // last result of visibleActiveWrites, or nil; replaced, never modified
	visibleWritesCacheLevel uint64          // data format version of the writes in visibleWritesCache
}

// New returns an empty outbox. [LoadJournals] adds the writes left by earlier runs.
func New(cfg Config, space SpaceInfo) *Outbox {
	return &Outbox{cfg: cfg, spaceInfo: space, deferredChanges: map[catalog.NodeID][]*PendingWrite{}}
}

// EnqueueNewWrite queues a new write. It assigns the write's ID and timestamp, and records which queued
// writes it depends on.
//
// level is the version of the data formats to use. era is the space's current era, which increases
// whenever some boxes continue without the others; each era starts a new sequence of write IDs.
// noEarlyAck is true if a copy in one house is not enough for the caller. Such a write is never
// acknowledged before commit.
func (o *Outbox) EnqueueNewWrite(w catalog.Write, level, era uint64, noEarlyAck bool) (*PendingWrite, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, ErrClosed
	}
	if o.incarnation == 0 || o.incarnationEra != era {
		o.incarnation, o.incarnationEra, o.lastSeq = entry.NewIncarnation(era), era, 0
	}
	w.ID = catalog.WriteID{Box: o.cfg.Box, Incarnation: o.incarnation, Seq: o.lastSeq + 1}
	w.Time, w.DedupFloor = o.cfg.Now().UnixMilli(), w.ID.Seq
	footprint := footprintOf(&w)
	if o.deferred.writeCount > 0 {
		w.DedupFloor = 0
	}
	for _, p := range slices.Backward(append(o.deferred.possibleDependencies(&w.Op, footprint), o.writes...)) {
		if len(w.DependsOn) < catalog.MaxWriteDependencies && p.footprint.MustPrecede(footprint) {
			w.DependsOn = append(w.DependsOn, p.ID)
		}
		if p.ID.Incarnation == o.incarnation && !p.forceVisible {
			w.DedupFloor = min(w.DedupFloor, p.ID.Seq)
		}
	}
	w = w.ForLevel(level)
	if _, err := catalog.EncodeWrite(w); err != nil {
		return nil, err
	}
	o.lastSeq++
	p := o.enqueue(w, false)
	p.noEarlyAck = noEarlyAck
	return p, nil
}

// IsCurrentIncarnation reports whether inc is the incarnation that newly accepted writes get. An
// incarnation is the part of a write ID that changes whenever the box restarts or the space starts
// a new era (some boxes continue without the others).
func (o *Outbox) IsCurrentIncarnation(inc uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.incarnation == inc
}

// ImportWrites saves writes to the journal and queues them. It is for writes of which this box has
// the only record, such as changes recovered from a local state that diverged from the other
// replicas.
func (o *Outbox) ImportWrites(ws []catalog.Write) (added []*PendingWrite, _ error) {
	o.journalMu.Lock()
	defer o.journalMu.Unlock()
	if err := o.appendToJournal(ws); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleWritesCache = nil
	for _, w := range ws {
		added = append(added, o.enqueue(w, true))
	}
	return added, nil
}

// AddRecoveredWrites queues writes that were found in the raft log or in a damaged journal, and
// skips those that are already queued. If visible is true, readers at this box see the writes
// before they are committed, because a client may already have been told that they are stored.
// Otherwise no client is told that the writes succeeded until they are committed.
func (o *Outbox) AddRecoveredWrites(ws []catalog.Write, visible bool) (added []*PendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleWritesCache = nil
	for _, w := range ws {
		if o.findActive(w.ID) == nil && o.deferred.fileOf(w.ID) == nil {
			p := o.enqueue(w, false)
			p.forceVisible, p.noEarlyAck = visible, !visible
			added = append(added, p)
		}
	}
	return added
}

// enqueue queues a write. journaled says whether the write is already in the journal. The oldest
// journal format (level 1) does not record which writes were acknowledged, so all journaled writes
// in that format count as acknowledged. The caller must hold mu.
func (o *Outbox) enqueue(w catalog.Write, journaled bool) *PendingWrite {
	p := o.newPendingWrite(w, journaled, w.EarlyAck || journaled && w.FormatLevel == 0)
	o.writes = append(o.writes, p)
	return p
}

func (o *Outbox) newPendingWrite(w catalog.Write, journaled, acked bool) *PendingWrite {
	p := &PendingWrite{Write: w, outbox: o, journaled: journaled, acked: acked, done: make(chan struct{}), parked: make(chan struct{})}
	p.footprint = footprintOf(&p.Write)
	p.backlogged, p.markBacklogged = context.WithCancel(context.Background())
	return p
}

// findActive returns the active write with the given ID, or nil. The caller must hold mu.
func (o *Outbox) findActive(id catalog.WriteID) *PendingWrite {
	if i := slices.IndexFunc(o.writes, func(p *PendingWrite) bool { return p.ID == id }); i >= 0 {
		return o.writes[i]
	}
	return nil
}

// allWrites returns a new list of the deferred and the active writes. The caller must hold mu.
func (o *Outbox) allWrites() []*PendingWrite {
	return append(o.deferred.appendWrites(nil), o.writes...)
}

// Persist saves the write, and every write queued before it, to the journal.
func (p *PendingWrite) Persist() error { return p.outbox.persistUpTo(p, false, false) }

// PersistAll saves every write to the journal, including those whose only durable record is the
// raft log. It is called before that log is discarded.
func (o *Outbox) PersistAll() error { return o.persistUpTo(nil, true, false) }

func (o *Outbox) persistUpTo(upTo *PendingWrite, includeVisible, skipEarlier bool) error {
	o.journalMu.Lock()
	defer o.journalMu.Unlock()
	unjournaled := o.unjournaledWrites(upTo, includeVisible)
	if unjournaled = slices.DeleteFunc(unjournaled, func(p *PendingWrite) bool { return skipEarlier && p != upTo }); len(unjournaled) == 0 {
		return nil
	}
	if err := o.appendToJournal(o.prepareForJournal(unjournaled)); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleWritesCache = nil
	for _, p := range unjournaled {
		p.journaled, p.forceVisible = true, p.forceVisible && p.isResolved()
		if p.dropped { // the write left the outbox while it was being appended to the journal
			o.resolveInJournal(p)
		}
	}
	return nil
}

// unjournaledWrites returns the queued writes that are not yet in the on-disk journal, up to and
// including upTo, or all of them if upTo is nil. It skips writes with forceVisible set, because
// they are already stored elsewhere, such as in the raft log. A caller that is about to discard
// that log sets includeVisible, and then also gets those of the skipped writes that raft has not
// decided yet. Object writes are never journaled (see [catalog.Write.IsEphemeral]).
func (o *Outbox) unjournaledWrites(upTo *PendingWrite, includeVisible bool) (unjournaled []*PendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.writes {
		if !p.journaled && !p.IsEphemeral() && (!p.forceVisible || includeVisible && !p.isResolved()) {
			unjournaled = append(unjournaled, p)
		}
		if p == upTo {
			break
		}
	}
	return unjournaled
}

// HasWrites reports whether any write is unresolved.
func (o *Outbox) HasWrites() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.writes)+o.deferred.writeCount > 0
}

// VisibleWrites returns the queued writes that readers at this box must see in addition to those
// that the local replica has applied. The caller must not modify the slice.
func (o *Outbox) VisibleWrites() []catalog.Write {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.deferred.writeCount == 0 {
		return o.visibleActiveWrites()
	}
	var ws []catalog.Write
	for _, p := range o.deferred.appendWrites(nil) {
		ws = append(ws, p.atFormatLevel(p.FormatLevel))
	}
	return append(ws, o.visibleActiveWrites()...)
}

func (o *Outbox) visibleActiveWrites() []catalog.Write {
	isVisible := func(p *PendingWrite) bool { return p.journaled || p.forceVisible }
	if !slices.ContainsFunc(o.writes, isVisible) {
		return nil // the usual case, which need not read the format level
	}
	if level := o.spaceInfo.FormatLevel(); o.visibleWritesCache == nil || o.visibleWritesCacheLevel != level {
		o.visibleWritesCache, o.visibleWritesCacheLevel = []catalog.Write{}, level
		for _, p := range o.writes {
			if isVisible(p) {
				o.visibleWritesCache = append(o.visibleWritesCache, p.atFormatLevel(level))
			}
		}
	}
	return slices.Clip(o.visibleWritesCache)
}

// PendingWrites returns all queued writes, each after those that it depends on, except that a
// deferred file precedes the creation of its directory.
func (o *Outbox) PendingWrites() []*PendingWrite {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.allWrites()
}

// PendingIDs returns the IDs of all queued writes. The caller may modify the map.
func (o *Outbox) PendingIDs() map[catalog.WriteID]bool {
	ids := map[catalog.WriteID]bool{}
	for _, p := range o.PendingWrites() {
		ids[p.ID] = true
	}
	return ids
}

// Status summarizes the uncommitted writes that this box has queued for one space.
type Status struct {
	PendingWriteCount     int  // number of queued writes, except those of deleted files
	DeletedFileWriteCount int  // number of queued writes of deleted files
	JournaledWriteCount   int  // number of queued writes that are in the journal
	JournalRepaired       bool // a damaged copy of the journal was restored from another
	// JournaledFileNames are the names of the files that the journaled writes store, sorted and without
	// duplicates.
	JournaledFileNames []string
	// JournaledCountByAuthor divides JournaledWriteCount among the authors. It is nil if that is zero.
	JournaledCountByAuthor map[ident.AccountID]int
}

// Status returns a summary of the space's queued, uncommitted writes.
func (o *Outbox) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	st := Status{PendingWriteCount: len(o.writes) + o.deferred.writeCount, JournalRepaired: o.journal != nil && o.journal.WasRepaired()}
	for _, p := range o.allWrites() {
		if p.IsForDeletedFile.Load() {
			st.PendingWriteCount--
			st.DeletedFileWriteCount++
		} else if p.holdsRestoredContent() {
			st.PendingWriteCount--
			st.JournaledFileNames = append(st.JournaledFileNames, p.Op.Name)
		} else if p.journaled {
			st.JournaledWriteCount++
			if st.JournaledCountByAuthor == nil {
				st.JournaledCountByAuthor = map[ident.AccountID]int{}
			}
			st.JournaledCountByAuthor[p.Author]++
			if p.Op.Kind == catalog.Put {
				st.JournaledFileNames = append(st.JournaledFileNames, p.Op.Name)
			}
		}
	}
	slices.Sort(st.JournaledFileNames)
	st.JournaledFileNames = slices.Compact(st.JournaledFileNames)
	return st
}
