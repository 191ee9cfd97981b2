// Package outbox holds the writes of this box that raft has not decided, space by space. While raft is quick a write
// lives in memory only, and nobody was answered. Before anybody is told that it is kept here, it stands in the journal.
// The package sends nothing: whoever gets a Write from it brings that to the other boxes.
//
// Two rules hold. A write in the journal never builds on one that is only in memory. And nobody gets a yes that the
// journal has not promised.
package outbox

import (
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

// ErrClosed says that the box is being stopped: nothing was kept.
var ErrClosed = errors.New("box has ended")

// Config is what all outboxes of a box stand on. All fields are needed.
type Config struct {
	Box    ident.BoxID
	Dir    string // the state directory
	FS     vfs.FS
	Logger *slog.Logger
	Now    func() time.Time
}

// SpaceInfo is what an outbox asks of its space.
type SpaceInfo struct {
	ID ident.ShardID
	// Level returns that of the formats in which writes are stored and sent. It must not call the outbox.
	Level func() uint64
	// PredictStatuses returns what would become of writes behind all that readers see; zero where that is not known.
	PredictStatuses func([]catalog.Write) []catalog.Status
}

// Outbox is the undecided writes of one space. Its methods and theirs are safe for concurrent use.
type Outbox struct {
	cfg   Config
	space SpaceInfo

	// journalMu is held while writes go to the journal, and while that is opened and closed. It comes before mu,
	// which is not held over an append: readers and other writers do not wait for the disk.
	journalMu sync.Mutex

	mu                sync.Mutex // guards what follows, and what changes of a Write
	incarnation       uint64     // incarnation of the writes that are accepted now; zero: none was yet
	era               uint64     // of the space, in which they are
	lastSeq           uint64
	writes            []*PendingWrite  // in order
	journal           *journal.Journal // nil until it is needed; changed under both locks
	closed            bool
	visibleCache      []catalog.Write // what Visible returned last; nil: to be gathered. Never changed, only replaced
	visibleCacheLevel uint64          // the level of those
}

// New returns an empty outbox. Load gives it what earlier runs have left.
func New(cfg Config, space SpaceInfo) *Outbox { return &Outbox{cfg: cfg, space: space} }

// Accept gives a write its ID, its time, and its place behind those that it builds on. A write insists
// if one house is not enough for its caller: it is never promised.
func (o *Outbox) Accept(w catalog.Write, level, era uint64, noEarlyAck bool) (*PendingWrite, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, ErrClosed
	}
	if o.incarnation == 0 || o.era != era {
		o.incarnation, o.era, o.lastSeq = entry.NewIncarnation(era), era, 0
	}
	w.ID = catalog.WriteID{Box: o.cfg.Box, Incarnation: o.incarnation, Seq: o.lastSeq + 1}
	w.Time, w.DedupFloor = o.cfg.Now().UnixMilli(), w.ID.Seq
	footprint := w.Op.Footprint(w.ID)
	for _, p := range slices.Backward(o.writes) {
		if len(w.DependsOn) < catalog.MaxDependencies && p.footprint.MustPrecede(footprint) {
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

// IsCurrentIncarnation reports whether the writes that are accepted now have this incarnation.
func (o *Outbox) IsCurrentIncarnation(inc uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.incarnation == inc
}

// ImportWrites puts writes into the journal of which this box has the only record, as in a branch.
func (o *Outbox) ImportWrites(ws []catalog.Write) (added []*PendingWrite, _ error) {
	o.journalMu.Lock()
	defer o.journalMu.Unlock()
	if err := o.appendToJournal(ws); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleCache = nil
	for _, w := range ws {
		added = append(added, o.enqueue(w, true))
	}
	return added, nil
}

// AddRecoveredWrites takes up writes that were found in the raft log or a damaged journal, unless they wait already. Readers see those
// that are shown, since somebody may have been told that they are kept; of the others nothing is promised.
func (o *Outbox) AddRecoveredWrites(ws []catalog.Write, visible bool) (added []*PendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleCache = nil
	for _, w := range ws {
		if o.findByID(w.ID) == nil {
			p := o.enqueue(w, false)
			p.forceVisible, p.noEarlyAck = visible, !visible
			added = append(added, p)
		}
	}
	return added
}

// enqueue is called with mu held. A journal of level 1 does not say what it has promised: all, then.
func (o *Outbox) enqueue(w catalog.Write, journaled bool) *PendingWrite {
	p := &PendingWrite{Write: w, outbox: o, journaled: journaled, acked: w.EarlyAck || journaled && w.Level == 0, done: make(chan struct{})}
	p.footprint = p.Op.Footprint(p.ID)
	o.writes = append(o.writes, p)
	return p
}

// findByID is called with mu held.
func (o *Outbox) findByID(id catalog.WriteID) *PendingWrite {
	if i := slices.IndexFunc(o.writes, func(p *PendingWrite) bool { return p.ID == id }); i >= 0 {
		return o.writes[i]
	}
	return nil
}

// Persist puts the write into the journal, and every one before it.
func (p *PendingWrite) Persist() error { return p.outbox.persistUpTo(p, false) }

// PersistAll puts every write into the journal, also those of which the raft log was the record: it is about to go.
func (o *Outbox) PersistAll() error { return o.persistUpTo(nil, true) }

func (o *Outbox) persistUpTo(upTo *PendingWrite, includeVisible bool) error {
	o.journalMu.Lock()
	defer o.journalMu.Unlock()
	unjournaled := o.unjournaledWrites(upTo, includeVisible)
	if len(unjournaled) == 0 {
		return nil
	}
	if err := o.appendToJournal(o.prepareForJournal(unjournaled)); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visibleCache = nil
	for _, p := range unjournaled {
		p.journaled, p.forceVisible = true, p.forceVisible && p.isResolved()
		if p.dropped { // meanwhile
			o.resolveInJournal(p)
		}
	}
	return nil
}

// unjournaledWrites returns the writes up to one that the journal lacks. Those that are shown have another
// record; where that is about to go, the undecided among them count.
func (o *Outbox) unjournaledWrites(upTo *PendingWrite, includeVisible bool) (unjournaled []*PendingWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.writes {
		if !p.journaled && (!p.forceVisible || includeVisible && !p.isResolved()) {
			unjournaled = append(unjournaled, p)
		}
		if p == upTo {
			break
		}
	}
	return unjournaled
}

// VisibleWrites returns the writes that readers here must see above the state. Nobody changes the list.
func (o *Outbox) VisibleWrites() []catalog.Write {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.writes) == 0 {
		return nil
	}
	if level := o.space.Level(); o.visibleCache == nil || o.visibleCacheLevel != level {
		o.visibleCache, o.visibleCacheLevel = []catalog.Write{}, level
		for _, p := range o.writes {
			if p.journaled || p.forceVisible {
				o.visibleCache = append(o.visibleCache, p.atLevel(level))
			}
		}
	}
	return slices.Clip(o.visibleCache)
}

// PendingWrites returns all that wait, in order.
func (o *Outbox) PendingWrites() []*PendingWrite {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.writes)
}

// PendingIDs returns theirs, in a map of the caller's own.
func (o *Outbox) PendingIDs() map[catalog.WriteID]bool {
	ids := map[catalog.WriteID]bool{}
	for _, p := range o.PendingWrites() {
		ids[p.ID] = true
	}
	return ids
}

// Status is how an outbox stands.
type Status struct {
	PendingWrites   int  // writes
	JournaledWrites int  // of those
	JournalRepaired bool // a copy of the journal was damaged, and was made again from another
	// FileNames are the names of the files that the journaled writes store, sorted and each once.
	FileNames []string
}

// Status returns that.
func (o *Outbox) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	st := Status{PendingWrites: len(o.writes), JournalRepaired: o.journal != nil && o.journal.WasRepaired()}
	for _, p := range o.writes {
		if p.journaled {
			st.JournaledWrites++
			if p.Op.Kind == catalog.Put {
				st.FileNames = append(st.FileNames, p.Op.Name)
			}
		}
	}
	slices.Sort(st.FileNames)
	st.FileNames = slices.Compact(st.FileNames)
	return st
}
