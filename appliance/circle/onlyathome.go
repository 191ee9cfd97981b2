package circle

import (
	"context"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// BoxesBelowLevel returns the boxes that must be updated before the circle reaches a format level.
func (c *Circle) BoxesBelowLevel(level uint64) (boxes []roster.Box, err error) {
	err = c.readState(func(v circlestate.View) error {
		boxes = v.BoxesBelowLevel(level)
		return nil
	})
	return boxes, err
}

// SetPasswordOnlyAtHome sets whether the password of an account is refused from the internet. The
// event log records a change.
func (c *Circle) SetPasswordOnlyAtHome(ctx context.Context, acc circlestate.Account, isOn bool) error {
	// The command is proposed even if it seems to change nothing, because this box may be behind.
	acc.PasswordOnlyAtHome = isOn
	_, err := c.propose(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: acc, IfVersion: acc.ModifiedAtIndex}})
	return err
}
