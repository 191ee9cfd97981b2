package circlesplit

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/files/audience"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// UserSplit describes a split from the point of view of one user.
type UserSplit struct {
	Since                         time.Time
	ThisSideBoxes, OtherSideBoxes BoxList
	// ChosenSide says on which side of the split the user stays. It is zero if they have not chosen
	// yet. IsChoiceDelivered means that the other side knows the choice.
	ChosenSide        circlestate.SplitSideOption
	IsChoiceDelivered bool
	// TimeUntilAccountRemoval is how much longer this circle keeps the account of a user who has
	// chosen to stay only with the other side of the split.
	TimeUntilAccountRemoval time.Duration
	// FilesOnlyOnThisSide and FilesOnlyOnOtherSide mean that only one side got the user's personal
	// files.
	FilesOnlyOnThisSide, FilesOnlyOnOtherSide bool
	// SpacesOnlyOnThisSide and SpacesOnlyOnOtherSide list all spaces that only one side got.
	SpacesOnlyOnThisSide, SpacesOnlyOnOtherSide []ident.ShardID
	// Readers lists the others who can read some of the user's personal files on this side.
	Readers audience.Readers
	// IsKeeperOnThisSide and IsKeeperOnOtherSide mean that the user keeps a box on that side.
	IsKeeperOnThisSide, IsKeeperOnOtherSide bool
	// IsDepartedSide means that this circle is the side that left in the split. The other side keeps
	// the public host name and the share links.
	IsDepartedSide bool

	splitRosterRevision uint64
	chosenAt            int64 // time of the user's last choice
}

// CanChoose reports whether the user is allowed to make the given choice.
func (s UserSplit) CanChoose(stay circlestate.SplitSideOption) bool {
	switch stay {
	case circlestate.StayOnThisSide:
		return !s.FilesOnlyOnOtherSide && !s.IsKeeperOnOtherSide
	case circlestate.StayOnOtherSide:
		return !s.FilesOnlyOnThisSide && !s.IsKeeperOnThisSide
	}
	return stay == circlestate.StayOnBothSides
}

// SplitForUser returns the most recent split that happened after the user's account was created. It
// returns false if there is none or if the sides have merged again.
func (m *Manager) SplitForUser(user ident.AccountID) (s UserSplit, ok bool) {
	_ = m.readState(func(v circlestate.View) error { // a box without a circle has no splits
		s, ok = splitForUser(v, user)
		if ok {
			acc, _ := v.Account(user)
			own, _ := v.Space(acc.PersonalSpace)
			s.Readers = audience.ListReaders(v, own, m.cfg.Now()).Without(user)
		}
		return nil
	})
	return s, ok && m.Exclusion() == nil
}

func splitForUser(v circlestate.View, user ident.AccountID) (UserSplit, bool) {
	r := v.Roster()
	acc, _ := v.Account(user)
	chosen, _ := v.SideChoice(user)
	for _, split := range slices.Backward(v.CircleSplits()) {
		there := otherSideBoxes(r, split)
		leaves := chosen.ChosenSide == circlestate.StayOnOtherSide // a split in which the user chose to leave is always shown, so they can undo that
		if leaves && split.RosterRev != chosen.SplitRosterRev || !leaves && (len(there) == 0 || acc.CreatedAt > split.SplitAt) {
			continue
		}
		s := UserSplit{Since: time.UnixMilli(split.SplitAt), ThisSideBoxes: newBoxList(r, r.ActiveBoxes()), OtherSideBoxes: there, IsDepartedSide: split.HasThisSideLeft, splitRosterRevision: split.RosterRev, chosenAt: chosen.ChosenAt}
		s.FilesOnlyOnThisSide, s.FilesOnlyOnOtherSide = slices.Contains(split.SpacesOnlyOnThisSide, acc.PersonalSpace), slices.Contains(split.SpacesOnlyOnOtherSide, acc.PersonalSpace)
		s.SpacesOnlyOnThisSide = split.SpacesOnlyOnThisSide
		s.SpacesOnlyOnOtherSide = split.SpacesOnlyOnOtherSide
		s.IsKeeperOnThisSide, s.IsKeeperOnOtherSide = s.ThisSideBoxes.HasKeeper(user), there.HasKeeper(user)
		if chosen.SplitRosterRev == split.RosterRev {
			s.ChosenSide, s.IsChoiceDelivered, s.TimeUntilAccountRemoval = chosen.ChosenSide, chosen.IsOtherSideNotified, time.Duration(circlestate.LeaveGracePeriod-chosen.GracePeriodElapsed)*time.Millisecond
		}
		return s, true
	}
	return UserSplit{}, false
}

// otherSideBoxes returns the boxes on the other side of a split that have neither come back nor
// been declared stolen since.
func otherSideBoxes(r *roster.State, split circlestate.CircleSplit) BoxList {
	return filterBoxes(r, func(b roster.Box) bool {
		return b.Status == roster.StatusSplitOff && slices.Contains(split.OtherSideBoxes, b.ID)
	})
}

// ChooseSide records on which side a user stays. Leaving a side requires the user's password;
// staying on both sides does not.
func (m *Manager) ChooseSide(ctx context.Context, login string, stay circlestate.SplitSideOption, password string) error {
	acc, err := m.cfg.CircleLookup.Account(login)
	if err != nil {
		return err
	}
	s, ok := m.SplitForUser(acc.ID)
	if !ok || !s.CanChoose(stay) {
		return i18n.Refusal("no-choice", "split.no.no-choice")
	}
	side := circlestate.SideChoice{Account: acc.ID, SplitRosterRev: s.splitRosterRevision, ChosenSide: stay, ChosenAt: max(m.cfg.Now().UnixMilli(), s.chosenAt+1)}
	if stay != circlestate.StayOnBothSides {
		key, err := m.cfg.CircleLookup.KeeperKey(ctx, login, password)
		if err != nil {
			return err
		}
		if stay == circlestate.StayOnThisSide {
			side.Signature = key.Sign(leaveSignaturePurpose, leaveMessageToSign(acc.ID, side.ChosenAt, s.OtherSideBoxes[0].ID))
		}
	}
	_, err = m.propose(ctx, circlestate.Command{ChooseSplitSide: &circlestate.ChooseSplitSide{Choice: side}})
	return err
}

const leaveSignaturePurpose = "redhen leave a side"

// leaveMessageToSign returns the message that a user signs to give up their account on one side of a
// circle split. The argument box is any box of that side, and at is the time of the choice in Unix
// milliseconds.
func leaveMessageToSign(user ident.AccountID, at int64, box ident.BoxID) []byte {
	return wire.MustMarshal([]any{user, at, box})
}

// sideChoice is a [circlestate.SideChoice] as it is sent to the other side.
type sideChoice struct {
	Account    ident.AccountID             `cbor:"1,keyasint"`
	ChosenSide circlestate.SplitSideOption `cbor:"2,keyasint"` // from the sender's point of view
	ChosenAt   int64                       `cbor:"3,keyasint"`
	Signature  []byte                      `cbor:"4,keyasint,omitempty"`
}

var errUnauthorizedChoice = errors.New("choice is not signed by that user, or is not from the other side")

// receiveChoice records which side of a circle split a user has chosen, as reported by the box from
// on the other side. A choice to leave this side leads to the removal of the user's account here,
// so it is accepted only with the user's own signature: the two sides may be in a dispute. All
// other choices preserve files and need no signature.
func (m *Manager) receiveChoice(ctx context.Context, from ident.BoxID, c sideChoice) error {
	side := circlestate.SideChoice{Account: c.Account, ChosenSide: circlestate.StayOnBothSides, ChosenAt: c.ChosenAt, IsOtherSideNotified: true}
	err := m.readState(func(v circlestate.View) error {
		s, ok := splitForUser(v, c.Account)
		acc, _ := v.Account(c.Account)
		side.SplitRosterRev = s.splitRosterRevision
		signed := func(b roster.Box) bool {
			return !b.Status.IsLockedOut() && ident.Verify(acc.KeeperKey, leaveSignaturePurpose, leaveMessageToSign(c.Account, c.ChosenAt, b.ID), c.Signature)
		}
		switch {
		case !ok || !s.OtherSideBoxes.Contains(from) || c.ChosenAt > m.cfg.Now().Add(maxClockSkew).UnixMilli():
			return errUnauthorizedChoice
		case c.ChosenSide == circlestate.StayOnOtherSide:
			side.ChosenSide = circlestate.StayOnThisSide
		case c.ChosenSide != circlestate.StayOnThisSide:
		case !slices.ContainsFunc(v.Roster().AllBoxes(), signed):
			return errUnauthorizedChoice
		default:
			side.ChosenSide = circlestate.StayOnOtherSide
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = m.propose(ctx, circlestate.Command{ChooseSplitSide: &circlestate.ChooseSplitSide{Choice: side}})
	if refused, ok := errors.AsType[*circle.RefusedError](err); ok && refused.Code == circlestate.VersionConflict {
		return nil // this side has a later choice by the user, and will send that to the other side
	}
	return err
}

const (
	maxClockSkew  = 24 * time.Hour // how far the other side's clock may be ahead
	maxRetryDelay = time.Hour      // the longest pause between two attempts
)

// sendBackoff is the retry backoff for telling the other side of a circle split which side each
// user has chosen.
type sendBackoff struct {
	nextAttempt    time.Time
	delay          time.Duration
	latestChoiceAt int64 // timestamp of the latest choice that was attempted
}

// sendPendingChoices tells the other side of a circle split which side each user has chosen, for
// the choices that it has not acknowledged yet. Every box does this, because it may be the only one
// that can reach that side.
func (m *Manager) sendPendingChoices(ctx context.Context, retry *sendBackoff) error {
	var undelivered []circlestate.SideChoice
	there := map[uint64]BoxList{}
	err := m.readState(func(v circlestate.View) error {
		undelivered = slices.DeleteFunc(v.SideChoices(), func(s circlestate.SideChoice) bool { return s.IsOtherSideNotified })
		if len(undelivered) > 0 {
			for _, split := range v.CircleSplits() {
				there[split.RosterRev] = otherSideBoxes(v.Roster(), split)
			}
		}
		return nil
	})
	for _, s := range undelivered {
		if s.ChosenAt > retry.latestChoiceAt {
			*retry = sendBackoff{latestChoiceAt: s.ChosenAt}
		}
	}
	if len(undelivered) == 0 || time.Now().Before(retry.nextAttempt) {
		return nil
	}
	for _, s := range undelivered {
		err = errors.Join(err, m.sendChoice(ctx, s, there[s.SplitRosterRev]))
	}
	retry.delay = min(2*retry.delay+pollInterval, maxRetryDelay)
	retry.nextAttempt = time.Now().Add(retry.delay)
	return err
}

// sendChoice sends a user's choice of side after a circle split to the boxes in there, which are on
// the other side. It sends to all of them, because boxes that left together may have formed several
// circles.
func (m *Manager) sendChoice(ctx context.Context, s circlestate.SideChoice, there BoxList) (err error) {
	for _, b := range there {
		r, failed := m.sendRequest(ctx, b.ID, splitRequest{SideChoice: &sideChoice{s.Account, s.ChosenSide, s.ChosenAt, s.Signature}})
		s.IsOtherSideNotified, err = s.IsOtherSideNotified || r.ChoiceRecorded, errors.Join(err, failed)
	}
	if s.IsOtherSideNotified {
		_, err = m.propose(ctx, circlestate.Command{ChooseSplitSide: &circlestate.ChooseSplitSide{Choice: s}})
	}
	return err
}

// accountRemovalTickInterval is the step in which the grace period is counted that precedes the removal
// of the account of a user who has chosen the other side of a circle split.
const accountRemovalTickInterval = time.Hour

// accountRemovalTimers maps the version of each user's choice to leave this side of a circle split to the
// time at which this box first saw that version. The times are kept only in memory, so they measure
// how long the box has been running with that version.
type accountRemovalTimers map[uint64]time.Time

// advanceAccountRemovalTimers proposes to count one more hour of the grace period after which the account of
// a user who leaves this side of a circle split is removed. Every box does this, and the first box
// that has run for a full hour since the last count adds the hour. The map seen carries the start
// times from one call to the next.
func (m *Manager) advanceAccountRemovalTimers(ctx context.Context, seen *accountRemovalTimers) (err error) {
	var leave []circlestate.SideChoice
	_ = m.readState(func(v circlestate.View) error { // without a circle no user leaves
		for _, s := range v.SideChoices() {
			if s.ChosenSide != circlestate.StayOnOtherSide {
				continue
			}
			if sides, _ := splitForUser(v, s.Account); len(sides.OtherSideBoxes) > 0 { // keep the account if the other side has no boxes left
				leave = append(leave, s)
			}
		}
		return nil
	})
	next := accountRemovalTimers{}
	for _, s := range leave {
		since, known := (*seen)[s.Version]
		if !known {
			since = time.Now()
		}
		if next[s.Version] = since; time.Since(since) >= accountRemovalTickInterval {
			_, failed := m.propose(ctx, circlestate.Command{AdvanceLeaveTimer: &circlestate.AdvanceLeaveTimer{Account: s.Account, IfVersion: s.Version, ElapsedMillis: accountRemovalTickInterval.Milliseconds()}})
			err = errors.Join(err, failed)
		}
	}
	*seen = next
	return err
}
