package circle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// TakeOver makes the circle continue from this box without houses that are permanently lost. It is
// for the case in which so many houses are lost that the circle cannot commit anything. The keeper
// must be the keeper of this box or one of the [Circle.SubstituteTakeoverSigners]. The houses are given by
// their full names, which the user types as confirmation.
func (c *Circle) TakeOver(ctx context.Context, houses []string, keeper, password string) error {
	if c.IsBoxExcluded() {
		return ErrExcluded
	}
	acc, err := c.Account(keeper)
	if err != nil {
		return err
	}
	lost, err := c.boxesOfLostHouses(houses, acc.ID)
	if err != nil {
		return err
	}
	key, err := c.cfg.Authenticator.UnlockKeeperKey(ctx, acc.ID, password)
	if err != nil {
		return err
	}
	err = c.cfg.RaftNode.TakeOver(ctx, lost, func(v circlestate.View) (roster.Change, error) { return c.signTakeover(v.Roster(), lost, key) })
	if other, ok := errors.AsType[*raftnode.TakeoverBlockedError](err); ok {
		return c.takeoverBlockedError(other)
	}
	return err
}

// KeeperKey decrypts a keeper's key with their password.
func (c *Circle) KeeperKey(ctx context.Context, keeper, password string) (ident.Key, error) {
	acc, err := c.Account(keeper)
	if err != nil {
		return ident.Key{}, err
	}
	return c.cfg.Authenticator.UnlockKeeperKey(ctx, acc.ID, password)
}

// boxesOfLostHouses returns the active boxes of the named houses, sorted by ID. This box must not
// be in one of those houses. The account keeper must be the keeper of this box or one of the
// [Circle.SubstituteTakeoverSigners].
func (c *Circle) boxesOfLostHouses(houses []string, keeper ident.AccountID) (boxes []ident.BoxID, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		here, _ := r.Box(c.cfg.BoxKey.BoxID())
		if others, _ := substituteTakeoverSigners(v, here.ID); here.KeeperID != keeper && !others.CanSign(keeper) {
			return ErrNotKeeper
		}
		boxes, err = boxesOfOtherHouses(r, here, houses)
		return err
	})
	return boxes, err
}

// boxesOfOtherHouses returns the active boxes of the named houses, sorted by ID. The box here must
// not be in one of those houses.
func boxesOfOtherHouses(r *roster.State, here roster.Box, houses []string) (boxes []ident.BoxID, err error) {
	for _, name := range houses {
		i := slices.IndexFunc(r.ActiveHouses(), func(h roster.House) bool { return h.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("%w: %q", ErrHouseNotFound, name)
		}
		house := r.ActiveHouses()[i]
		if house.ID == here.House {
			return nil, ErrOwnHouse
		}
		boxes = append(boxes, house.ActiveBoxIDs...)
	}
	slices.Sort(boxes)
	return slices.Compact(boxes), nil
}

// takeoverBody returns a takeover by this box that declares the given boxes lost.
func (c *Circle) takeoverBody(r *roster.State, lost []ident.BoxID) roster.TakeoverBody {
	body := roster.TakeoverBody{
		CircleID: r.Circle(), SurvivingBox: c.cfg.BoxKey.BoxID(), NewEra: r.Era() + 1, RosterHeadHash: r.HeadHash(), Time: c.cfg.Now().UnixMilli(),
	}
	for _, id := range lost {
		if b, ok := r.Box(id); ok && r.IsActive(id) {
			body.LostBoxes = append(body.LostBoxes, roster.BoxRevision{Box: id, Rev: b.StatusRevision})
		}
	}
	return body
}

func (c *Circle) signTakeover(r *roster.State, lost []ident.BoxID, keeper ident.Key) (roster.Change, error) {
	body := c.takeoverBody(r, lost)
	here, _ := r.Box(body.SurvivingBox)
	for _, b := range r.ActiveBoxes() {
		if b.KeeperID != here.KeeperID && b.KeeperKey.Equal(keeper.Public()) {
			body.SubstituteKeeper = b.KeeperID
		}
	}
	change := roster.NewTakeoverChange(body, c.cfg.BoxKey, keeper)
	_, err := r.Apply(change)
	return change, err
}

// takeoverBlockedError names the surviving box that prevents a takeover. Either that box has more
// of the committed Raft log than this one, or it is offline, so that its log cannot be compared.
func (c *Circle) takeoverBlockedError(e *raftnode.TakeoverBlockedError) error {
	return c.readState(func(v circlestate.View) error {
		b, _ := v.Roster().Box(e.Box)
		h, _ := v.Roster().House(b.House)
		if e.IsAhead {
			return i18n.Conflict("other-box-first", "refusal.other-box-first", "box", b.Name, "house", h.Name)
		}
		return i18n.Conflict("other-box-away", "refusal.other-box-away", "box", b.Name, "house", h.Name)
	})
}
