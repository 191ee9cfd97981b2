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

const maxStateFileSize = 64 << 10 // bytes

// storedState is the part of this package's state that is saved in a file to survive a restart. The
// file does not exist while both lists are empty.
type storedState struct {
	UnreportedActiveKeepers []ident.AccountID  `cbor:"1,keyasint,omitempty"` // keepers who were active here, and so are alive, but the circle has not been told yet
	InheritanceTimers       []inheritanceTimer `cbor:"2,keyasint,omitempty"`
}

// inheritanceTimer records how long this box has run since a claim to inherit a dead keeper's boxes
// got its last signature.
type inheritanceTimer struct {
	PetitionID [32]byte `cbor:"1,keyasint"`
	DueAt      int64    `cbor:"2,keyasint"`
	Elapsed    int64    `cbor:"3,keyasint,omitempty"` // nanoseconds
}

// stateStore holds what must survive a restart while boxes are being inherited from a keeper who
// was reported dead: which keepers have since been active, and how long each claim has waited.
type stateStore struct {
	path string
	log  *slog.Logger

	mu                 sync.Mutex // guards the fields below and the file
	state              storedState
	unsavedWaitingTime time.Duration // waiting time added to the timers since the file was last written
}

func openStateStore(path string, log *slog.Logger) *stateStore {
	n := &stateStore{path: path, log: log}
	b, err := atomicfile.ReadWithBackup(path, maxStateFileSize)
	if err == nil {
		err = wire.Unmarshal(b, &n.state)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read handover state, restarting inheritance waiting periods", "err", err)
		n.state = storedState{}
	}
	return n
}

// save writes the state file. The caller must hold mu. If the write fails, the state remains in
// memory while the box runs.
func (s *stateStore) save() {
	s.unsavedWaitingTime = 0
	var err error
	if len(s.state.UnreportedActiveKeepers)+len(s.state.InheritanceTimers) == 0 {
		err = atomicfile.RemoveWithBackup(s.path)
	} else {
		err = atomicfile.WriteWithBackup(s.path, wire.MustMarshal(s.state))
	}
	if err != nil {
		s.log.Warn("cannot write handover state", "err", err)
	}
}

// addSignOfLife records that a keeper has been active, and so is alive, until the circle has been
// told. It returns false if that was recorded already.
func (s *stateStore) addSignOfLife(id ident.AccountID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.state.UnreportedActiveKeepers, id) {
		return false
	}
	s.state.UnreportedActiveKeepers = append(s.state.UnreportedActiveKeepers, id)
	s.save()
	return true
}

func (s *stateStore) pendingSignsOfLife() []ident.AccountID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.state.UnreportedActiveKeepers)
}

// removeSignOfLife deletes the local record that a keeper has been active, after the circle has
// committed that fact.
func (s *stateStore) removeSignOfLife(id ident.AccountID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.UnreportedActiveKeepers = slices.DeleteFunc(s.state.UnreportedActiveKeepers, func(o ident.AccountID) bool { return o == id })
	s.save()
}

// advanceInheritanceTimers updates the timers of the inheritance claims in waiting and returns how long each
// claim has waited, in the same order. It adds elapsed to existing timers, starts new ones at zero,
// and drops the timers of claims that are not in waiting. It writes the state file once per
// interval and when the number of timers changes.
func (s *stateStore) advanceInheritanceTimers(waiting []circlestate.Petition, elapsed, interval time.Duration) (waited []time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var next []inheritanceTimer
	for _, p := range waiting {
		w := inheritanceTimer{PetitionID: p.ID(), DueAt: p.InheritanceDueAt}
		if known, ok := findFirst(s.state.InheritanceTimers, func(k inheritanceTimer) bool { return k.PetitionID == w.PetitionID && k.DueAt == w.DueAt }); ok {
			w.Elapsed = known.Elapsed + int64(elapsed)
		}
		next, waited = append(next, w), append(waited, time.Duration(w.Elapsed))
	}
	changed := len(next) != len(s.state.InheritanceTimers)
	if s.state.InheritanceTimers, s.unsavedWaitingTime = next, s.unsavedWaitingTime+elapsed; changed || len(next) > 0 && s.unsavedWaitingTime >= interval {
		s.save()
	}
	return waited
}
