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

// Space is what an outbox asks of its space.
type Space struct {
	ID ident.ShardID
	// Level returns that of the formats in which writes are stored and sent. It must not call the outbox.
	Level func() uint64
	// Foresee returns what would become of writes behind all that readers see; zero where that is not known.
	Foresee func([]catalog.Write) []catalog.Status
}

// Outbox is the undecided writes of one space. Its methods and theirs are safe for concurrent use.
type Outbox struct {
	cfg   Config
	space Space

	// keeping is held while writes go to the journal, and while that is opened and closed. It comes before mu,
	// which is not held over an append: readers and other writers do not wait for the disk.
	keeping sync.Mutex

	mu        sync.Mutex // guards what follows, and what changes of a Write
	inc       uint64     // incarnation of the writes that are accepted now; zero: none was yet
	era       uint64     // of the space, in which they are
	seq       uint64
	writes    []*Write         // in order
	journal   *journal.Journal // nil until it is needed; changed under both locks
	closed    bool
	visible   []catalog.Write // what Visible returned last; nil: to be gathered. Never changed, only replaced
	visibleAt uint64          // the level of those
}

// New returns an empty outbox. Load gives it what earlier runs have left.
func New(cfg Config, space Space) *Outbox { return &Outbox{cfg: cfg, space: space} }

// Accept gives a write its ID, its time, and its place behind those that it builds on. A write insists
// if one house is not enough for its caller: it is never promised.
func (o *Outbox) Accept(w catalog.Write, level, era uint64, insists bool) (*Write, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, ErrClosed
	}
	if o.inc == 0 || o.era != era {
		o.inc, o.era, o.seq = entry.NewIncarnation(era), era, 0
	}
	w.ID = catalog.WriteID{Box: o.cfg.Box, Inc: o.inc, Seq: o.seq + 1}
	w.Time, w.Floor = o.cfg.Now().UnixMilli(), w.ID.Seq
	trace := w.Op.Trace(w.ID)
	for _, p := range slices.Backward(o.writes) {
		if len(w.After) < catalog.MaxAfter && p.trace.Shares(trace) {
			w.After = append(w.After, p.ID)
		}
		if p.ID.Inc == o.inc && !p.shown {
			w.Floor = min(w.Floor, p.ID.Seq)
		}
	}
	w = w.For(level)
	if _, err := catalog.EncodeWrite(w); err != nil {
		return nil, err
	}
	o.seq++
	p := o.add(w, false)
	p.insists = insists
	return p, nil
}

// Accepts reports whether the writes that are accepted now have this incarnation.
func (o *Outbox) Accepts(inc uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.inc == inc
}

// Import puts writes into the journal of which this box has the only record, as in a branch.
func (o *Outbox) Import(ws []catalog.Write) (added []*Write, _ error) {
	o.keeping.Lock()
	defer o.keeping.Unlock()
	if err := o.append(ws); err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visible = nil
	for _, w := range ws {
		added = append(added, o.add(w, true))
	}
	return added, nil
}

// Adopt takes up writes that were found in the raft log or a damaged journal, unless they wait already. Readers see those
// that are shown, since somebody may have been told that they are kept; of the others nothing is promised.
func (o *Outbox) Adopt(ws []catalog.Write, shown bool) (added []*Write) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visible = nil
	for _, w := range ws {
		if o.find(w.ID) == nil {
			p := o.add(w, false)
			p.shown, p.insists = shown, !shown
			added = append(added, p)
		}
	}
	return added
}

// add is called with mu held. A journal of level 1 does not say what it has promised: all, then.
func (o *Outbox) add(w catalog.Write, journaled bool) *Write {
	p := &Write{Write: w, o: o, journaled: journaled, promised: w.Promised || journaled && w.Level == 0, done: make(chan struct{})}
	p.trace = p.Op.Trace(p.ID)
	o.writes = append(o.writes, p)
	return p
}

// find is called with mu held.
func (o *Outbox) find(id catalog.WriteID) *Write {
	if i := slices.IndexFunc(o.writes, func(p *Write) bool { return p.ID == id }); i >= 0 {
		return o.writes[i]
	}
	return nil
}

// Keep puts the write into the journal, and every one before it.
func (p *Write) Keep() error { return p.o.keep(p, false) }

// KeepAll puts every write into the journal, also those of which the raft log was the record: it is about to go.
func (o *Outbox) KeepAll() error { return o.keep(nil, true) }

func (o *Outbox) keep(upTo *Write, shownToo bool) error {
	o.keeping.Lock()
	defer o.keeping.Unlock()
	fresh := o.toKeep(upTo, shownToo)
	if len(fresh) == 0 {
		return nil
	}
	if err := o.append(o.forJournal(fresh)); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visible = nil
	for _, p := range fresh {
		p.journaled, p.shown = true, p.shown && p.settled()
		if p.dropped { // meanwhile
			o.resolve(p)
		}
	}
	return nil
}

// toKeep returns the writes up to one that the journal lacks. Those that are shown have another
// record; where that is about to go, the undecided among them count.
func (o *Outbox) toKeep(upTo *Write, shownToo bool) (fresh []*Write) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.writes {
		if !p.journaled && (!p.shown || shownToo && !p.settled()) {
			fresh = append(fresh, p)
		}
		if p == upTo {
			break
		}
	}
	return fresh
}

// Visible returns the writes that readers here must see above the state. Nobody changes the list.
func (o *Outbox) Visible() []catalog.Write {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.writes) == 0 {
		return nil
	}
	if level := o.space.Level(); o.visible == nil || o.visibleAt != level {
		o.visible, o.visibleAt = []catalog.Write{}, level
		for _, p := range o.writes {
			if p.journaled || p.shown {
				o.visible = append(o.visible, p.at(level))
			}
		}
	}
	return slices.Clip(o.visible)
}

// Writes returns all that wait, in order.
func (o *Outbox) Writes() []*Write {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.writes)
}

// IDs returns theirs, in a map of the caller's own.
func (o *Outbox) IDs() map[catalog.WriteID]bool {
	ids := map[catalog.WriteID]bool{}
	for _, p := range o.Writes() {
		ids[p.ID] = true
	}
	return ids
}

// Status is how an outbox stands.
type Status struct {
	Waiting   int  // writes
	Journaled int  // of those
	Recopied  bool // a copy of the journal was damaged, and was made again from another
	// Names are the names of the files that the journaled writes store, sorted and each once.
	Names []string
}

// Status returns that.
func (o *Outbox) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	st := Status{Waiting: len(o.writes), Recopied: o.journal != nil && o.journal.Mended()}
	for _, p := range o.writes {
		if p.journaled {
			st.Journaled++
			if p.Op.Kind == catalog.Put {
				st.Names = append(st.Names, p.Op.Name)
			}
		}
	}
	slices.Sort(st.Names)
	st.Names = slices.Compact(st.Names)
	return st
}
