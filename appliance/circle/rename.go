package circle

import (
	"context"
	"errors"
	"fmt"

	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrPartialRename means that the house was renamed but the box was not.
var ErrPartialRename = i18n.Conflict("half-named", "refusal.half-named")

// RenameBoxAndHouse renames this box and its house. An empty name keeps the current one. The account by must
// be the keeper of this box.
//
// The changes are signed with the box's key, not the keeper's, because the roster (the circle's
// membership list) allows every box to rename itself and its house. Both names are checked first,
// so a name that is taken changes nothing. [ErrPartialRename] is the only error after which
// something has changed.
func (c *Circle) RenameBoxAndHouse(ctx context.Context, by ident.AccountID, house, box string) error {
	if !c.isKeeperOfThisBox(by) {
		return ErrNotKeeper
	}
	changes, err := c.buildRenameChanges(roster.NormalizeName(house), roster.NormalizeName(box))
	if err != nil {
		return err
	}
	for i, change := range changes {
		_, err := c.propose(ctx, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: change}})
		if err != nil && i > 0 {
			return fmt.Errorf("%w: %v", ErrPartialRename, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// buildRenameChanges returns the signed roster changes that set the names. The change for the house
// comes first.
func (c *Circle) buildRenameChanges(house, box string) (changes []roster.Change, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		me, _ := r.Box(c.cfg.BoxKey.BoxID())
		if !r.IsActive(me.ID) {
			return ErrNoCircle
		}
		currentHouse, _ := r.House(me.House)
		var bodies []roster.RenameBody
		if house != "" && house != currentHouse.Name {
			bodies = append(bodies, roster.RenameBody{House: currentHouse.ID, NameRevision: currentHouse.NameRev, NewName: house})
		}
		if box != "" && box != me.Name {
			bodies = append(bodies, roster.RenameBody{Box: me.ID, NameRevision: me.NameRev, NewName: box})
		}
		for _, b := range bodies {
			b.Circle, b.Time = r.Circle(), c.cfg.Now().UnixMilli()
			change := roster.NewRenameChange(b, c.cfg.BoxKey)
			_, err := r.Apply(change)
			for _, reason := range []error{roster.ErrNameTooLong, roster.ErrInvalidName, roster.ErrNameTaken} {
				if errors.Is(err, reason) && b.House != "" {
					return i18n.InField("house", usererror.From(reason))
				} else if errors.Is(err, reason) {
					return reason
				}
			}
			changes = append(changes, change) // any other error is reported when the change is proposed
		}
		return nil
	})
	return changes, err
}
