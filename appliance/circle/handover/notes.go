package handover

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

const maxNotes = 64 << 10 // bytes

// stored is what the file holds; there is none while both are empty.
type stored struct {
	Alive []ident.AccountID `cbor:"1,keyasint,omitempty"` // keepers of whom the circle has yet to hear
	Waits []wait            `cbor:"2,keyasint,omitempty"`
}

// wait is for how long this box has run since all had signed an inheritance.
type wait struct {
	Petition [32]byte `cbor:"1,keyasint"`
	Due      int64    `cbor:"2,keyasint"`
	Ran      int64    `cbor:"3,keyasint,omitempty"` // nanoseconds
}

// notes are what this box must remember over a restart.
type notes struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex // guards what follows, and the file
	now     stored
	unsaved time.Duration // counted since the file was written
}

func openNotes(path string, log *slog.Logger) *notes {
	n := &notes{path: path, log: log}
	b, err := atomicfile.Kept(path, maxNotes)
	if err == nil {
		err = wire.Unmarshal(b, &n.now)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("days of inheritances are counted anew", "err", err)
		n.now = stored{}
	}
	return n
}

// save needs mu. Where the disk takes nothing, the notes hold while the box runs.
func (n *notes) save() {
	n.unsaved = 0
	var err error
	if len(n.now.Alive)+len(n.now.Waits) == 0 {
		err = atomicfile.Drop(n.path)
	} else {
		err = atomicfile.Keep(n.path, wire.MustMarshal(n.now))
	}
	if err != nil {
		n.log.Warn("notes about keepers", "err", err)
	}
}

// noteAlive reports whether it is news.
func (n *notes) noteAlive(id ident.AccountID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.Contains(n.now.Alive, id) {
		return false
	}
	n.now.Alive = append(n.now.Alive, id)
	n.save()
	return true
}

func (n *notes) alive() []ident.AccountID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.now.Alive)
}

func (n *notes) told(id ident.AccountID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.now.Alive = slices.DeleteFunc(n.now.Alive, func(o ident.AccountID) bool { return o == id })
	n.save()
}

// count adds the time that passed to the petitions that were known before, forgets those that wait
// no more, and returns for how long each has waited. The file is written once in a step.
func (n *notes) count(waiting []circlestate.Petition, passed, step time.Duration) (ran []time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var next []wait
	for _, p := range waiting {
		w := wait{Petition: p.ID(), Due: p.Due}
		if known, ok := first(n.now.Waits, func(k wait) bool { return k.Petition == w.Petition && k.Due == w.Due }); ok {
			w.Ran = known.Ran + int64(passed)
		}
		next, ran = append(next, w), append(ran, time.Duration(w.Ran))
	}
	changed := len(next) != len(n.now.Waits)
	if n.now.Waits, n.unsaved = next, n.unsaved+passed; changed || len(next) > 0 && n.unsaved >= step {
		n.save()
	}
	return ran
}
