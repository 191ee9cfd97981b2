package circlestate

import (
	"errors"
	"slices"

	"redhen/provision/ident"
)

// LeaveGracePeriod is how long, in milliseconds, one side of a circle split keeps the account and
// files of a user who chose the other side.
const LeaveGracePeriod = 30 * 24 * 60 * 60 * 1000

// MaxLeaveTimerStepMillis is the most that one AdvanceLeaveTimer command can count off from
// LeaveGracePeriod, in milliseconds.
const MaxLeaveTimerStepMillis = 24 * 60 * 60 * 1000

// SplitSideOption says with which side a user stays after a circle split, from the point of view of this
// side. The numeric values are stored.
type SplitSideOption uint8

// The sides with which a user can stay after a circle split.
const (
	StayOnBothSides SplitSideOption = iota + 1
	StayOnThisSide
	StayOnOtherSide
)

// SideChoice records which side a user chose after a circle split.
type SideChoice struct {
	Account        ident.AccountID `cbor:"1,keyasint"`
	SplitRosterRev uint64          `cbor:"2,keyasint"` // identifies the circle split by its CircleSplit.RosterRev
	ChosenSide     SplitSideOption `cbor:"3,keyasint"`
	// ChosenAt orders the choices that one user made about which side of a circle split to stay
	// with, on whichever side they were made. It is approximately a time in Unix milliseconds.
	ChosenAt int64 `cbor:"4,keyasint"`
	// Signature is the user's signature on the choice. It proves to the other side of the circle
	// split that the user is leaving that side.
	Signature []byte `cbor:"5,keyasint,omitempty"`
	// IsOtherSideNotified reports that the other side of the circle split has also received the
	// user's choice.
	IsOtherSideNotified bool `cbor:"6,keyasint,omitempty"`
	// GracePeriodElapsed is how many milliseconds of LeaveGracePeriod have passed. Apply sets it.
	GracePeriodElapsed int64  `cbor:"7,keyasint,omitempty"`
	Version            uint64 `cbor:"8,keyasint,omitempty"`
}

// ChooseSplitSide records which side a user chose after a circle split, unless a later choice is
// already known. A user cannot leave a side on which they keep a box, or the only side that has
// their files.
type ChooseSplitSide struct {
	Choice SideChoice `cbor:"1,keyasint"`
}

// AdvanceLeaveTimer counts down the grace period of a user who chose the other side of a circle
// split. It reports that ElapsedMillis more milliseconds have passed for the SideChoice whose Version
// equals IfVersion. The leader measures them in its own running time, so that a wrong clock cannot
// shorten the period in which the user can undo the choice. After LeaveGracePeriod, the account is
// removed together with all its spaces that no member inherits.
type AdvanceLeaveTimer struct {
	Account       ident.AccountID `cbor:"1,keyasint"`
	IfVersion     uint64          `cbor:"2,keyasint"`
	ElapsedMillis int64           `cbor:"3,keyasint"`
}

// SideChoice returns a user's latest choice of a side after a circle split.
func (v View) SideChoice(id ident.AccountID) (SideChoice, bool) {
	var s SideChoice
	ok := v.get(sideChoiceKey(id), &s)
	return s, ok
}

// SideChoices returns the sides that all users chose after a circle split, ordered by account.
func (v View) SideChoices() []SideChoice { return allRecords[SideChoice](v, tableSideChoices) }

func sideChoiceKey(id ident.AccountID) []byte { return textKey(tableSideChoices, string(id)) }

func (c *ChooseSplitSide) check() error {
	if c.Choice.ChosenSide < StayOnBothSides || c.Choice.ChosenSide > StayOnOtherSide || c.Choice.ChosenAt < 0 {
		return errors.New("invalid choice of split side")
	}
	return errors.Join(checkHexID(string(c.Choice.Account)), checkSecretSizes(c.Choice.Signature))
}

func (a *AdvanceLeaveTimer) check() error {
	if a.ElapsedMillis <= 0 || a.ElapsedMillis > MaxLeaveTimerStepMillis {
		return errOutOfBounds
	}
	return checkHexID(string(a.Account))
}

func (c *ChooseSplitSide) apply(t *txn) ResultCode {
	s := c.Choice
	var p CircleSplit
	a, isActive := t.activeAccount(s.Account)
	old, _ := t.SideChoice(s.Account)
	switch {
	case !isActive || !t.get(numberKey(tableCircleSplits, s.SplitRosterRev), &p):
		return NotFound
	case s.ChosenAt < old.ChosenAt, s.ChosenAt == old.ChosenAt && s.ChosenSide != old.ChosenSide:
		return VersionConflict
	case s.ChosenSide == StayOnOtherSide && t.isKeeper(a.ID):
		return StillKeeper
	case s.ChosenSide == StayOnOtherSide && slices.Contains(p.SpacesOnlyOnThisSide, a.PersonalSpace), s.ChosenSide == StayOnThisSide && slices.Contains(p.SpacesOnlyOnOtherSide, a.PersonalSpace):
		return Invalid
	}
	s.GracePeriodElapsed, s.Version = 0, t.logIndex
	if s.ChosenAt == old.ChosenAt {
		s.GracePeriodElapsed = old.GracePeriodElapsed
	}
	t.put(sideChoiceKey(s.Account), s)
	return Done
}

func (w *AdvanceLeaveTimer) apply(t *txn) ResultCode {
	s, ok := t.SideChoice(w.Account)
	switch {
	case !ok:
		return NotFound
	case s.Version != w.IfVersion || s.ChosenSide != StayOnOtherSide:
		return VersionConflict
	}
	if s.GracePeriodElapsed, s.Version = s.GracePeriodElapsed+w.ElapsedMillis, t.logIndex; s.GracePeriodElapsed < LeaveGracePeriod {
		t.put(sideChoiceKey(s.Account), s)
		return Done
	}
	a, _ := t.Account(s.Account)
	if code := (&RemoveAccount{ID: a.ID, IfVersion: a.ModifiedAtIndex}).apply(t); code != Done {
		return code
	}
	t.dropSpacesOf(a, s.SplitRosterRev)
	return Done
}

// dropSpacesOf permanently deletes the spaces of a user who chose the other side of the circle
// split splitRev, except for those that a member inherits. A space that the other side never
// received is only soft-deleted. A hosted service stays, because it holds the data of its users.
func (t *txn) dropSpacesOf(a Account, splitRev uint64) {
	var p CircleSplit
	t.get(numberKey(tableCircleSplits, splitRev), &p)
	for _, s := range t.SpacesOf(a.ID) {
		switch _, hasHeir := s.NextOwner(); {
		case s.OwnerID != a.ID || hasHeir || s.Program() != nil:
		case s.ID == a.PersonalSpace || s.CreatedAt < p.SplitAt && !slices.Contains(p.SpacesOnlyOnThisSide, s.ID):
			t.purgeSpace(s)
		case s.DeletedAt == 0:
			s.DeletedAt = max(t.cmd.Time, 1)
			t.putSpace(s)
			t.recordChange(softDeleteHistoryKey(s.ID), nil)
		}
	}
}
