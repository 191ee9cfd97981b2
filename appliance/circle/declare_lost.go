package circle

import (
	"context"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// DeclareLost records a keeper's signature that a box is permanently lost. The password decrypts
// the keeper's key. Once the declaration takes effect, the circle recreates the box's replicas in
// other houses. DeclareLost returns how many more keepers must sign before that.
func (c *Circle) DeclareLost(ctx context.Context, box string, keeper, password string) (remaining int, err error) {
	return c.signBoxRemoval(ctx, roster.KindDeclareLost, box, "", keeper, password)
}

// ReplaceBox is like [Circle.DeclareLost] for the box named old, and also records that the box
// named replacement takes its place.
func (c *Circle) ReplaceBox(ctx context.Context, old, replacement string, keeper, password string) (remaining int, err error) {
	if replacement == "" {
		return 0, fmt.Errorf("%w: the name of the replacement is empty", ErrBoxNotFound)
	}
	return c.signBoxRemoval(ctx, roster.KindDeclareLost, old, replacement, keeper, password)
}

// DeclareStolen is like [Circle.DeclareLost] for a box that is in the wrong hands, or like
// [Circle.ReplaceBox] if replacement is not empty. A stolen box is never admitted again, the
// sessions that it issued end, and the secrets that it knew are rotated.
func (c *Circle) DeclareStolen(ctx context.Context, box, replacement string, keeper, password string) (remaining int, err error) {
	return c.signBoxRemoval(ctx, roster.KindDeclareStolen, box, replacement, keeper, password)
}

// signBoxRemoval signs and submits a membership change of kind [roster.KindDeclareLost] or
// [roster.KindDeclareStolen] for the named box. The argument keeper is the signer's login name, and
// replacement optionally names the box that takes the removed box's place. It returns how many more
// keepers must sign.
func (c *Circle) signBoxRemoval(ctx context.Context, kind roster.ChangeKind, box, replacement, keeper, password string) (int, error) {
	acc, err := c.Account(keeper)
	if err != nil {
		return 0, err
	}
	body, err := c.boxRemovalChangeBody(kind, box, replacement, acc.ID)
	if err != nil {
		return 0, err
	}
	key, err := c.cfg.Authenticator.UnlockKeeperKey(ctx, acc.ID, password)
	if err != nil {
		return 0, err
	}
	sign := roster.NewDeclareLostChange
	if kind == roster.KindDeclareStolen {
		sign = roster.NewDeclareStolenChange
	}
	change := sign(body, key)
	if err := c.checkBoxRemoval(key, body.RemovedBox, change); err != nil {
		return 0, err
	}
	out, err := c.submitSignature(ctx, change, key)
	if err == nil && out.Code == circlestate.PetitionPending && out.MissingSignatureCount == 0 {
		err = c.waitForBoxRemoval(ctx, body.RemovedBox)
	}
	return out.MissingSignatureCount, err
}

// waitForBoxRemoval waits until a box has handed over its Raft vote and has been removed from the
// roster; see [circlestate.View.PendingBoxRemovals].
func (c *Circle) waitForBoxRemoval(ctx context.Context, box ident.BoxID) error {
	ctx, cancel := context.WithTimeout(ctx, 2*commitTimeout)
	defer cancel()
	for {
		changed := c.cfg.RaftNode.CircleChanged()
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

// boxRemovalChangeBody returns the body of the membership change that removes a box. If an equivalent change
// is already waiting for more signatures, it returns the body of that change, so that all keepers
// sign the same bytes and their signatures add up. The signer may be empty for a preview.
func (c *Circle) boxRemovalChangeBody(kind roster.ChangeKind, box, replacement string, signer ident.AccountID) (body roster.RemoveBody, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		lost, err := findBox(r, box)
		if err != nil {
			return err
		}
		// A box that is not a member any more can still be declared stolen, whether it left
		// voluntarily or the surviving boxes removed it after most houses were lost.
		if former := kind == roster.KindDeclareStolen && lost.Status != roster.StatusStolen; !r.IsActive(lost.ID) && !former {
			return fmt.Errorf("%w: %q is in the circle no more", ErrBoxNotFound, box)
		}
		body = roster.RemoveBody{CircleID: r.Circle(), RemovedBox: lost.ID, BoxRevision: lost.StatusRevision, Time: c.cfg.Now().UnixMilli()}
		if replacement != "" {
			newBox, err := findBox(r, replacement)
			if err != nil {
				return err
			}
			body.ReplacementBox = newBox.ID
		}
		body = matchPendingBoxRemoval(v, kind, body, signer)
		return nil
	})
	return body, err
}

// matchPendingBoxRemoval returns the body of a waiting removal that is equivalent to wanted, or wanted
// itself if there is none. It prefers a removal that lacks the signature of signer.
func matchPendingBoxRemoval(v circlestate.View, kind roster.ChangeKind, wanted roster.RemoveBody, signer ident.AccountID) roster.RemoveBody {
	match := wanted
	key, _ := v.Roster().KeeperKey(signer)
	for _, p := range v.DistinctPetitions() {
		waiting, err := p.RosterChange.RemoveBody()
		if err != nil || p.RosterChange.ChangeKind != kind || !waiting.IsEquivalent(wanted) {
			continue
		}
		if waiting.ReplacementBox != "" && !v.Roster().IsActive(waiting.ReplacementBox) {
			continue // the removal can no longer take effect
		}
		if match = waiting; !p.RosterChange.IsSignedBy(key) {
			break
		}
	}
	return match
}

// checkBoxRemoval checks locally whether the circle would reject the change, so that the caller gets a
// specific reason.
func (c *Circle) checkBoxRemoval(key ident.Key, box ident.BoxID, change roster.Change) error {
	return c.readState(func(v circlestate.View) error {
		if !v.Roster().CanSignRemoval(key.Public(), box) {
			return ErrNotKeeper
		}
		_, _, err := v.Roster().MergeSignatures(change)
		return err
	})
}
