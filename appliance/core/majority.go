package core

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/circle"
)

// catchUpTimeout is how long [Core.CatchUp] waits for a majority. It allows for an election.
const catchUpTimeout = 8 * time.Second

// CatchUp waits until this box knows everything that the circle has committed. An action that revokes
// all of something calls it first, so that it misses nothing that another box has just added. The error
// wraps [circle.ErrNoQuorum].
func (c *Core) CatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := c.Node.ReadBarrier(ctx); err != nil {
		return fmt.Errorf("%w: %w", circle.ErrNoQuorum, err)
	}
	return nil
}

// OfflineBoxNames returns the names of the boxes that this box does not reach. Such a box may be
// running, and enforces a revocation only once it has reconnected.
func (c *Core) OfflineBoxNames() (names []string) {
	for _, b := range c.Circle.Roster().ActiveBoxes() {
		if b.ID != c.BoxID && !c.Node.IsPeerOnline(b.ID) {
			names = append(names, b.Name)
		}
	}
	return names
}
