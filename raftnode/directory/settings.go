package directory

import (
	"cmp"
	"errors"
	"slices"

	"redhen/provision/ident"
)

// A refusal has notice. Both are in milliseconds.
const (
	// MaxUnread is how long the notice waits for the person to read of it.
	MaxUnread = 60 * dayMinutes * 60 * 1000
	// Notice is how long it lasts.
	Notice = 30 * dayMinutes * 60 * 1000
)

// Refusal has the dates of one entry of BoxSettings.Refuses, in Unix milliseconds.
type Refusal struct {
	Said int64 `cbor:"1,keyasint,omitempty"`
	// Read is when the person read of it, zero until they have.
	Read int64 `cbor:"2,keyasint,omitempty"`
}

// From returns when the notice is over, and the box need not keep even the last copy.
func (r Refusal) From() int64 {
	if r.Read == 0 {
		return r.Said + MaxUnread + Notice
	}
	return min(max(r.Read, r.Said), r.Said+MaxUnread) + Notice
}

// ReadRefusal notes that a person has read, at whatever house, that a box refuses them.
// The first time counts.
type ReadRefusal struct {
	Box     ident.BoxID     `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint"`
}

func (r *ReadRefusal) check() error {
	if r.Box.PublicKey() == nil {
		return ident.ErrBadBoxID
	}
	return checkHexID(string(r.Account))
}

func (r *ReadRefusal) apply(t *txn) Code {
	s := t.BoxSettings(r.Box)
	if !slices.Contains(s.Refuses, r.Account) {
		return Missing
	}
	s.Refusals = t.refusals(r.Box, s)
	if dates := s.Refusals[r.Account]; dates.Read == 0 {
		s.Refusals[r.Account] = Refusal{Said: dates.Said, Read: t.cmd.Time}
	}
	t.put(boxKey(r.Box), s)
	return Done
}

// refusals dates whom a box is to refuse: as the circle knows it, else as a branch brings
// it, else now. So nobody who changes settings can lose a date.
func (t *txn) refusals(box ident.BoxID, s BoxSettings) map[ident.AccountID]Refusal {
	if t.Level() < 2 {
		return nil
	}
	known, dates := t.BoxSettings(box).Refusals, map[ident.AccountID]Refusal{}
	for _, who := range s.Refuses {
		dates[who] = cmp.Or(known[who], s.Refusals[who], Refusal{Said: t.cmd.Time})
	}
	return dates
}

func (b *BoxSettings) checkShares() (err error) {
	if len(b.Refusals) > maxList || len(b.Room) > maxList || len(b.Hides) > maxList {
		return errSize
	}
	for who := range b.Refusals {
		err = errors.Join(err, checkHexID(string(who)))
	}
	for who, room := range b.Room {
		if err = errors.Join(err, checkHexID(string(who))); room < 0 {
			return errSize
		}
	}
	return err
}

func (s *SetBox) apply(t *txn) Code {
	if until := s.Settings.Updating; until > t.cmd.Time {
		switch {
		case until-t.cmd.Time > MaxUpdating:
			return Invalid
		case t.BoxSettings(t.cmd.By).Updating != until && t.AnotherUpdates(t.cmd.By, t.cmd.Time):
			return Changed
		}
	}
	next := s.Settings
	next.Refusals = t.refusals(t.cmd.By, next)
	t.put(boxKey(t.cmd.By), next)
	t.raiseFormats(s.Settings.Reads)
	return Done
}

// AnotherUpdates reports whether some other box than this is in the middle of an update
// at a time, in milliseconds. What is farther ahead than MaxUpdating was said by a clock
// that was wrong.
func (v View) AnotherUpdates(than ident.BoxID, at int64) bool {
	for _, b := range v.Roster().Members() {
		if left := v.BoxSettings(b.ID).Updating - at; b.ID != than && left > 0 && left <= MaxUpdating {
			return true
		}
	}
	return false
}

// raiseFormats raises the format level to what every active box has said it reads.
func (t *txn) raiseFormats(mine uint64) {
	level := mine
	for _, b := range t.roster.Members() {
		if b.ID != t.cmd.By {
			level = min(level, t.BoxSettings(b.ID).Reads)
		}
	}
	t.meta.Formats = max(t.meta.Formats, level)
}
