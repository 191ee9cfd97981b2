package circle

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Errors of [Circle.Inherit].
var (
	// ErrNotLoneSurvivor means that the user has not named all other houses as lost.
	ErrNotLoneSurvivor = i18n.Conflict("not-alone", "refusal.not-alone")
	// ErrOnlyBox means that the circle has no other box, so an ordinary password reset works.
	ErrOnlyBox = i18n.Conflict("only-box", "refusal.only-box")
	// ErrReleaseUnconfirmed means that this box may still go back to a release that could not read
	// the result.
	ErrReleaseUnconfirmed = i18n.Conflict("on-trial", "refusal.on-trial")
)

// IsCutOff reports whether this box is a member that cannot reach a majority of its circle.
func (c *Circle) IsCutOff() bool {
	return c.IsClaimed() && !c.IsBoxExcluded() && c.cfg.RaftNode.Partitioned()
}

// OtherHouseNames returns the sorted names of all houses of the circle except that of this box.
func (c *Circle) OtherHouseNames() (names []string) {
	r := c.Roster()
	here, _ := r.Box(c.cfg.BoxKey.BoxID())
	for _, h := range r.ActiveHouses() {
		if h.ID != here.House {
			names = append(names, h.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Inherit is a takeover for the only surviving box of a circle in which no keeper can sign. It
// declares all other boxes lost, and makes the account with the given login the keeper of this box.
// As confirmation, houses must name all of [Circle.OtherHouseNames].
//
// If the account is already the keeper, password becomes its new password. Any other account must
// give its current password. The caller must check that the user has physical access to the box.
func (c *Circle) Inherit(ctx context.Context, houses []string, login, password string) error {
	heir, err := c.Account(login)
	if err != nil {
		return err
	}
	lost, err := c.checkLoneSurvivor(ctx, houses)
	if err != nil {
		return err
	}
	isReset := c.isKeeperOfThisBox(heir.ID)
	if isReset {
		err = account.CheckNewPassword(heir.LoginName, password)
	} else {
		_, err = c.cfg.Authenticator.UnlockKeeperKey(ctx, heir.ID, password)
	}
	if err != nil {
		return err
	}
	err = c.cfg.RaftNode.TakeOver(ctx, lost, func(v circlestate.View) (roster.Change, error) {
		body := c.takeoverBody(v.Roster(), lost)
		body.Heir = &roster.Heir{KeeperID: heir.ID, KeeperKey: heir.KeeperKey}
		return roster.NewTakeoverChange(body, c.cfg.BoxKey), nil
	})
	if err != nil || !isReset {
		return err
	}
	return c.ResetPassword(ctx, heir.LoginName, password) // if this is interrupted, an ordinary reset now works
}

// checkLoneSurvivor checks that this box can take over as the only survivor, and returns all other
// boxes in ascending order.
func (c *Circle) checkLoneSurvivor(ctx context.Context, houses []string) (lost []ident.BoxID, err error) {
	if c.IsBoxExcluded() {
		return nil, ErrExcluded
	}
	r := c.Roster()
	here, _ := r.Box(c.cfg.BoxKey.BoxID())
	named, err := boxesOfOtherHouses(r, here, houses)
	if err != nil {
		return nil, err
	}
	for _, b := range r.ActiveBoxes() {
		if b.House != here.House && !slices.Contains(named, b.ID) {
			return nil, ErrNotLoneSurvivor
		}
		if b.ID != here.ID {
			lost = append(lost, b.ID)
		}
	}
	if len(lost) == 0 {
		return nil, ErrOnlyBox
	}
	if supported := c.cfg.ReleaseHooks.SupportedFormatLevel; supported != nil {
		if level, err := supported(ctx); err != nil || level < roster.HeirMinFormatLevel {
			return nil, errors.Join(ErrReleaseUnconfirmed, err)
		}
	}
	return lost, nil
}
