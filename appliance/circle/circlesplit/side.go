package circlesplit

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// UserSplit is a parting as one person sees it.
type UserSplit struct {
	Since                   time.Time
	LocalBoxes, RemoteBoxes BoxList
	// Choice is what they chose; zero: nothing yet. Told says that the other side knows.
	Choice    circlestate.StayOption
	Delivered bool
	// TimeRemaining is for how long this side still keeps somebody who leaves it.
	TimeRemaining time.Duration
	// FilesOnlyHere and FilesOnlyThere: one side alone got their own files.
	FilesOnlyHere, FilesOnlyThere bool
	// KeeperHere and KeeperThere: they keep a box.
	KeeperHere, KeeperThere bool
	// ThisSideLeft says that this side went, and the other one has the name and the links.
	ThisSideLeft bool

	splitRev uint64
	chosenAt int64 // of their last choice
}

// CanChoose reports whether the person can choose that.
func (s UserSplit) CanChoose(stay circlestate.StayOption) bool {
	switch stay {
	case circlestate.StayOnThisSide:
		return !s.FilesOnlyThere && !s.KeeperThere
	case circlestate.StayOnOtherSide:
		return !s.FilesOnlyHere && !s.KeeperHere
	}
	return stay == circlestate.StayOnBothSides
}

// SplitForUser returns the last parting that a person was there for, false when there is none or the sides are one again.
func (p *Manager) SplitForUser(user ident.AccountID) (s UserSplit, ok bool) {
	_ = p.readState(func(v circlestate.View) error { // without a circle there is none
		s, ok = splitForUser(v, user)
		return nil
	})
	return s, ok && p.Exclusion() == nil
}

func splitForUser(v circlestate.View, user ident.AccountID) (UserSplit, bool) {
	r := v.Roster()
	acc, _ := v.Account(user)
	chosen, _ := v.SideChoice(user)
	for _, split := range slices.Backward(v.CircleSplits()) {
		there := otherSideBoxes(r, split)
		leaves := chosen.Stay == circlestate.StayOnOtherSide // they must see it, and be able to undo it, whatever came since
		if leaves && split.Rev != chosen.SplitRev || !leaves && (len(there) == 0 || acc.Created > split.Time) {
			continue
		}
		s := UserSplit{Since: time.UnixMilli(split.Time), LocalBoxes: newBoxList(r, r.Members()), RemoteBoxes: there, ThisSideLeft: split.ThisSideLeft, splitRev: split.Rev, chosenAt: chosen.ChosenAt}
		s.FilesOnlyHere, s.FilesOnlyThere = slices.Contains(split.SpacesOnlyHere, acc.Space), slices.Contains(split.SpacesOnlyThere, acc.Space)
		s.KeeperHere, s.KeeperThere = s.LocalBoxes.HasKeeper(user), there.HasKeeper(user)
		if chosen.SplitRev == split.Rev {
			s.Choice, s.Delivered, s.TimeRemaining = chosen.Stay, chosen.OtherSideNotified, time.Duration(circlestate.LeaveGracePeriod-chosen.Elapsed)*time.Millisecond
		}
		return s, true
	}
	return UserSplit{}, false
}

// otherSideBoxes returns the boxes of a parting that have neither come back nor been called stolen since.
func otherSideBoxes(r *roster.State, split circlestate.CircleSplit) BoxList {
	return filterBoxes(r, func(b roster.Box) bool {
		return b.Status == roster.StatusSplitOff && slices.Contains(split.OtherSideBoxes, b.ID)
	})
}

// ChooseSide notes with which side a person stays. To leave one takes their password, to stay on both does not.
func (p *Manager) ChooseSide(ctx context.Context, login string, stay circlestate.StayOption, password string) error {
	acc, err := p.cfg.Circle.Account(login)
	if err != nil {
		return err
	}
	s, ok := p.SplitForUser(acc.ID)
	if !ok || !s.CanChoose(stay) {
		return refuse("part.no.no-choice")
	}
	side := circlestate.SideChoice{Account: acc.ID, SplitRev: s.splitRev, Stay: stay, ChosenAt: max(p.cfg.Now().UnixMilli(), s.chosenAt+1)}
	if stay != circlestate.StayOnBothSides {
		key, err := p.cfg.Circle.KeeperKey(ctx, login, password)
		if err != nil {
			return err
		}
		if stay == circlestate.StayOnThisSide {
			side.Signature = key.Sign(leaveSignaturePurpose, leaveMessage(acc.ID, side.ChosenAt, s.RemoteBoxes[0].ID))
		}
	}
	_, err = p.propose(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Choice: side}})
	return err
}

const leaveSignaturePurpose = "redhen leave a side"

// leaveMessage is what a person signs who leaves the side on which a box stands.
func leaveMessage(user ident.AccountID, at int64, box ident.BoxID) []byte {
	return wire.MustMarshal([]any{user, at, box})
}

// sideChoice is a directory.Side on its way to the other side.
type sideChoice struct {
	Account   ident.AccountID        `cbor:"1,keyasint"`
	Stay      circlestate.StayOption `cbor:"2,keyasint"` // as the side that tells sees it
	ChosenAt  int64                  `cbor:"3,keyasint"`
	Signature []byte                 `cbor:"4,keyasint,omitempty"`
}

var errUnauthorizedChoice = errors.New("not signed by that person, or not of the other side")

// receiveChoice takes a choice that was made at the other side. That a person leaves this one, it believes only by their own signature:
// the two sides may have quarrelled. All else keeps files, and anybody may say it.
func (p *Manager) receiveChoice(ctx context.Context, from ident.BoxID, c sideChoice) error {
	side := circlestate.SideChoice{Account: c.Account, Stay: circlestate.StayOnBothSides, ChosenAt: c.ChosenAt, OtherSideNotified: true}
	err := p.readState(func(v circlestate.View) error {
		s, ok := splitForUser(v, c.Account)
		acc, _ := v.Account(c.Account)
		side.SplitRev = s.splitRev
		signed := func(b roster.Box) bool {
			return !b.Status.IsLockedOut() && ident.Verify(acc.KeeperKey, leaveSignaturePurpose, leaveMessage(c.Account, c.ChosenAt, b.ID), c.Signature)
		}
		switch {
		case !ok || !s.RemoteBoxes.Contains(from) || c.ChosenAt > p.cfg.Now().Add(maxClockSkew).UnixMilli():
			return errUnauthorizedChoice
		case c.Stay == circlestate.StayOnOtherSide:
			side.Stay = circlestate.StayOnThisSide
		case c.Stay != circlestate.StayOnThisSide:
		case !slices.ContainsFunc(v.Roster().Boxes(), signed):
			return errUnauthorizedChoice
		default:
			side.Stay = circlestate.StayOnOtherSide
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = p.propose(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Choice: side}})
	if refused, ok := errors.AsType[*circle.RefusedError](err); ok && refused.Code == circlestate.VersionConflict {
		return nil // a later choice is on its way back
	}
	return err
}

const (
	maxClockSkew  = 24 * time.Hour // the other side's date may be
	maxRetryDelay = time.Hour      // the longest pause between two tries
)

// sendBackoff is when the other side is tried next.
type sendBackoff struct {
	nextAttempt    time.Time
	delay          time.Duration
	latestChoiceAt int64 // Side.At of the last choice that was tried
}

// sendPendingChoices tells the other side what it does not know yet. Any box does: perhaps one alone can reach it.
func (p *Manager) sendPendingChoices(ctx context.Context, retry *sendBackoff) error {
	var undelivered []circlestate.SideChoice
	there := map[uint64]BoxList{}
	err := p.readState(func(v circlestate.View) error {
		undelivered = slices.DeleteFunc(v.SideChoices(), func(s circlestate.SideChoice) bool { return s.OtherSideNotified })
		if len(undelivered) > 0 {
			for _, split := range v.CircleSplits() {
				there[split.Rev] = otherSideBoxes(v.Roster(), split)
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
		err = errors.Join(err, p.sendChoice(ctx, s, there[s.SplitRev]))
	}
	retry.delay = min(2*retry.delay+pollInterval, maxRetryDelay)
	retry.nextAttempt = time.Now().Add(retry.delay)
	return err
}

// sendChoice asks every box, since those that went together may be several circles by now.
func (p *Manager) sendChoice(ctx context.Context, s circlestate.SideChoice, there BoxList) (err error) {
	for _, b := range there {
		r, failed := p.sendRequest(ctx, b.ID, splitRequest{Choice: &sideChoice{s.Account, s.Stay, s.ChosenAt, s.Signature}})
		s.OtherSideNotified, err = s.OtherSideNotified || r.ChoiceRecorded, errors.Join(err, failed)
	}
	if s.OtherSideNotified {
		_, err = p.propose(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Choice: s}})
	}
	return err
}

// leaveCountInterval is one step of the wait of those who leave this side.
const leaveCountInterval = time.Hour

// leaveTimers is since when this box has seen each version of a choice to leave, by its running time.
type leaveTimers map[uint64]time.Time

// advanceLeaveTimers has the circle count an hour for each who leaves. The box that has run for that long first is the one that counts.
func (p *Manager) advanceLeaveTimers(ctx context.Context, seen *leaveTimers) (err error) {
	var leave []circlestate.SideChoice
	_ = p.readState(func(v circlestate.View) error { // without a circle nobody leaves
		for _, s := range v.SideChoices() {
			if s.Stay != circlestate.StayOnOtherSide {
				continue
			}
			if sides, _ := splitForUser(v, s.Account); len(sides.RemoteBoxes) > 0 { // else there is no other side to stay with
				leave = append(leave, s)
			}
		}
		return nil
	})
	next := leaveTimers{}
	for _, s := range leave {
		since, known := (*seen)[s.Version]
		if !known {
			since = time.Now()
		}
		if next[s.Version] = since; time.Since(since) >= leaveCountInterval {
			_, failed := p.propose(ctx, circlestate.Command{AdvanceLeaveTimer: &circlestate.AdvanceLeaveTimer{Account: s.Account, IfVersion: s.Version, Elapsed: leaveCountInterval.Milliseconds()}})
			err = errors.Join(err, failed)
		}
	}
	*seen = next
	return err
}
