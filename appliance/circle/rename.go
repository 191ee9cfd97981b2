package circle

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrPartialRename says that the house got its new name, and the box did not.
var ErrPartialRename = errors.New("the house has its new name, the box has not")

// NameError says that this box, or its house, cannot be called that.
type NameError struct {
	IsHouseName bool  // it is the name of the house
	Err         error // roster.ErrInvalidName or roster.ErrNameTaken
}

// Error says which name is wrong, and why.
func (e *NameError) Error() string {
	return fmt.Sprintf("name of the %s: %v", map[bool]string{true: "house", false: "box"}[e.IsHouseName], e.Err)
}

// Unwrap returns the reason.
func (e *NameError) Unwrap() error { return e.Err }

// Rename gives this box, and the house where it stands, other names; an empty name means
// the one of now. by must be the keeper of this box. The box signs: by the roster's rule it
// speaks for itself, and each box for its house. Both names are looked at first, so that
// one which is taken changes nothing; only ErrPartialRename says that something was changed.
func (c *Circle) Rename(ctx context.Context, by ident.AccountID, house, box string) error {
	if !c.isKeeperOfThisBox(by) {
		return ErrNotKeeper
	}
	changes, err := c.renameChanges(roster.NormalizeName(house), roster.NormalizeName(box))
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

// renameChanges are the signed changes that lead to the names, that of the house first.
func (c *Circle) renameChanges(house, box string) (changes []roster.Change, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		me, _ := r.Box(c.cfg.Key.BoxID())
		if !r.IsActive(me.ID) {
			return ErrNoCircle
		}
		currentHouse, _ := r.House(me.House)
		var bodies []roster.RenameBody
		if house != "" && house != currentHouse.Name {
			bodies = append(bodies, roster.RenameBody{House: currentHouse.ID, Rev: currentHouse.NameRev, Name: house})
		}
		if box != "" && box != me.Name {
			bodies = append(bodies, roster.RenameBody{Box: me.ID, Rev: me.NameRev, Name: box})
		}
		for _, b := range bodies {
			b.Circle, b.Time = r.Circle(), c.cfg.Now().UnixMilli()
			change := roster.NewRename(b, c.cfg.Key)
			_, err := r.Apply(change)
			for _, reason := range []error{roster.ErrInvalidName, roster.ErrNameTaken} {
				if errors.Is(err, reason) {
					return &NameError{b.House != "", reason}
				}
			}
			changes = append(changes, change) // what else is wrong with it, the circle says
		}
		return nil
	})
	return changes, err
}
