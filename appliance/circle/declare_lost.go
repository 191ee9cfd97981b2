package circle

import (
	"context"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// DeclareLost has a keeper say that a box is lost for good, with their password. The
// circle then brings its copies to other houses. It returns how many more keepers
// must say so before it counts.
func (c *Circle) DeclareLost(ctx context.Context, box string, keeper, password string) (remaining int, err error) {
	return c.signRemoval(ctx, roster.KindDeclareLost, box, "", keeper, password)
}

// ReplaceBox is Gone with the box that takes the lost one's place.
func (c *Circle) ReplaceBox(ctx context.Context, old, replacement string, keeper, password string) (remaining int, err error) {
	if replacement == "" {
		return 0, fmt.Errorf("%w: a replacement has a name", ErrNoBox)
	}
	return c.signRemoval(ctx, roster.KindDeclareLost, old, replacement, keeper, password)
}

// DeclareStolen is Gone for a box that is in wrong hands, or Replace when replacement is not
// empty: the box is never let in again, the sessions that it gave end, and the secrets
// that it knew are changed.
func (c *Circle) DeclareStolen(ctx context.Context, box, replacement string, keeper, password string) (remaining int, err error) {
	return c.signRemoval(ctx, roster.KindDeclareStolen, box, replacement, keeper, password)
}

// signRemoval signs a change of kind Gone or Stolen, and sends it.
func (c *Circle) signRemoval(ctx context.Context, kind roster.Kind, box, replacement, keeper, password string) (int, error) {
	acc, err := c.Account(keeper)
	if err != nil {
		return 0, err
	}
	body, err := c.removalBody(kind, box, replacement)
	if err != nil {
		return 0, err
	}
	key, err := c.cfg.Accounts.UnlockKeeperKey(ctx, acc.ID, password)
	if err != nil {
		return 0, err
	}
	sign := roster.NewDeclareLost
	if kind == roster.KindDeclareStolen {
		sign = roster.NewDeclareStolen
	}
	change := sign(body, key)
	if err := c.checkRemoval(key, body.Box, change); err != nil {
		return 0, err
	}
	out, err := c.submitSignature(ctx, change, key)
	if err == nil && out.Code == circlestate.PetitionPending && out.MissingSignatures == 0 {
		err = c.waitForRemoval(ctx, body.Box)
	}
	return out.MissingSignatures, err
}

// waitForRemoval waits until a box has given its vote away, and is out; see directory.View.Parts.
func (c *Circle) waitForRemoval(ctx context.Context, box ident.BoxID) error {
	ctx, cancel := context.WithTimeout(ctx, 2*commitTimeout)
	defer cancel()
	for {
		changed := c.cfg.Node.CircleChanged()
		if !c.Roster().IsActive(box) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// removalBody is the body of the change; that of a petition which waits for the same
// when there is one, so that the signatures come together.
func (c *Circle) removalBody(kind roster.Kind, box, replacement string) (body roster.RemoveBody, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		lost, err := findBox(r, box)
		if err != nil {
			return err
		}
		// One that left, or was taken over, may turn out to be in wrong hands.
		if former := kind == roster.KindDeclareStolen && lost.Status != roster.StatusStolen; !r.IsActive(lost.ID) && !former {
			return fmt.Errorf("%w: %q is in the circle no more", ErrNoBox, box)
		}
		body = roster.RemoveBody{Circle: r.Circle(), Box: lost.ID, Rev: lost.Rev, Time: c.cfg.Now().UnixMilli()}
		if replacement != "" {
			newBox, err := findBox(r, replacement)
			if err != nil {
				return err
			}
			body.Replacement = newBox.ID
		}
		for _, p := range v.DistinctPetitions() {
			if waiting, err := p.Change.RemoveBody(); err == nil && p.Change.Kind == kind && equalIgnoringTime(waiting, body) {
				body = waiting
			}
		}
		return nil
	})
	return body, err
}

// equalIgnoringTime reports whether two bodies say the same, whenever they were written.
func equalIgnoringTime(a, b roster.RemoveBody) bool {
	a.Time = b.Time
	return a == b
}

// checkRemoval finds out here what the circle would refuse, to say why.
func (c *Circle) checkRemoval(key ident.Key, box ident.BoxID, change roster.Change) error {
	return c.readState(func(v circlestate.View) error {
		if !v.Roster().CanSignRemoval(key.Public(), box) {
			return ErrNotKeeper
		}
		_, _, err := v.Roster().MergeSignatures(change)
		return err
	})
}
