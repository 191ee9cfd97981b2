package circlestate

import (
	"errors"
	"slices"

	"redhen/provision/ident"
)

// LeaveAfter is for how many milliseconds a side keeps the account and the files of a person who chose the other one.
const LeaveAfter = 30 * 24 * 60 * 60 * 1000

// MaxAwait bounds one step of that wait, in milliseconds.
const MaxAwait = 24 * 60 * 60 * 1000

// Stay says with which side a person stays after a parting, as this side sees it. The numbers are stored.
type Stay uint8

// The choices.
const (
	OnBoth Stay = iota + 1
	OnlyHere
	OnlyThere
)

// Side is what a person chose.
type Side struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	Parting uint64          `cbor:"2,keyasint"` // Parting.Rev
	Stay    Stay            `cbor:"3,keyasint"`
	// At orders the choices of one person, at whichever side they were made; about Unix milliseconds.
	At int64 `cbor:"4,keyasint"`
	// Word is their signature, by which the other side believes that they leave it.
	Word []byte `cbor:"5,keyasint,omitempty"`
	// Told says that the other side has it, too.
	Told bool `cbor:"6,keyasint,omitempty"`
	// Waited is how many milliseconds of LeaveAfter have passed; set by Apply.
	Waited  int64  `cbor:"7,keyasint,omitempty"`
	Version uint64 `cbor:"8,keyasint,omitempty"`
}

// ChooseSide notes a choice, unless a later one is known. Nobody leaves the side on which they keep a box, or the
// only one that got their files.
type ChooseSide struct {
	Side Side `cbor:"1,keyasint"`
}

// AwaitSide says that so many more milliseconds have passed, by the running time of the box that leads, for the Side
// whose Version is If: no wrong clock shortens the days in which a person can undo it. After LeaveAfter the account
// is removed, with all its spaces that have no heir.
type AwaitSide struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	If      uint64          `cbor:"2,keyasint"`
	For     int64           `cbor:"3,keyasint"`
}

// Side returns what a person chose last.
func (v View) Side(id ident.AccountID) (Side, bool) {
	var s Side
	ok := v.get(sideKey(id), &s)
	return s, ok
}

// Sides returns all choices, ordered by account.
func (v View) Sides() []Side { return all[Side](v, tableSides) }

func sideKey(id ident.AccountID) []byte { return textKey(tableSides, string(id)) }

func (c *ChooseSide) check() error {
	if c.Side.Stay < OnBoth || c.Side.Stay > OnlyThere || c.Side.At < 0 {
		return errors.New("no side")
	}
	return errors.Join(checkHexID(string(c.Side.Account)), checkSizes(c.Side.Word))
}

func (a *AwaitSide) check() error {
	if a.For <= 0 || a.For > MaxAwait {
		return errSize
	}
	return checkHexID(string(a.Account))
}

func (c *ChooseSide) apply(t *txn) Code {
	s := c.Side
	var p Parting
	a, stands := t.standing(s.Account)
	old, _ := t.Side(s.Account)
	switch {
	case !stands || !t.get(numberKey(tablePartings, s.Parting), &p):
		return Missing
	case s.At < old.At, s.At == old.At && s.Stay != old.Stay:
		return Changed
	case s.Stay == OnlyThere && t.keeps(a.ID):
		return Keeps
	case s.Stay == OnlyThere && slices.Contains(p.OnlyHere, a.Space), s.Stay == OnlyHere && slices.Contains(p.OnlyThere, a.Space):
		return Invalid
	}
	s.Waited, s.Version = 0, t.index
	if s.At == old.At {
		s.Waited = old.Waited
	}
	t.put(sideKey(s.Account), s)
	return Done
}

func (w *AwaitSide) apply(t *txn) Code {
	s, ok := t.Side(w.Account)
	switch {
	case !ok:
		return Missing
	case s.Version != w.If || s.Stay != OnlyThere:
		return Changed
	}
	if s.Waited, s.Version = s.Waited+w.For, t.index; s.Waited < LeaveAfter {
		t.put(sideKey(s.Account), s)
		return Done
	}
	a, _ := t.Account(s.Account)
	if code := (&RemoveAccount{ID: a.ID, If: a.Version}).apply(t); code != Done {
		return code
	}
	t.dropSpacesOf(a, s.Parting)
	return Done
}

// dropSpacesOf removes the spaces that a person leaves to nobody. One that the other side never got is only ended.
func (t *txn) dropSpacesOf(a Account, parting uint64) {
	var p Parting
	t.get(numberKey(tablePartings, parting), &p)
	for _, s := range t.SpacesOf(a.ID) {
		switch _, heir := s.Heir(); {
		case s.Owner != a.ID || heir:
		case s.ID == a.Space || s.Created < p.Time && !slices.Contains(p.OnlyHere, s.ID):
			t.removeSpace(s)
		case s.Ended == 0:
			s.Ended = max(t.cmd.Time, 1)
			t.putSpace(s)
			t.mark(endTrail(s.ID), nil)
		}
	}
}
