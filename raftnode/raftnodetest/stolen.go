package raftnodetest

import (
	"context"
	"errors"
	"sync"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Stolen has the keepers of all other running boxes declare a box stolen. They all sign in the
// same instant, each at their own box.
func (c *Circle) Stolen(ctx context.Context, name string) error {
	var wg sync.WaitGroup
	up := c.Up()
	errs := make([]error, len(up))
	for i, b := range up {
		if b.Name == name {
			continue
		}
		box, n := b.Standing(c.Box(name)), b.Node
		change := roster.NewStolen(roster.GoneBody{Circle: b.CircleID(), Box: box.ID, Rev: box.Rev, Time: int64(2 + i)}, b.Keeper)
		wg.Go(func() {
			_, errs[i] = circlestate.Sign(change, b.Keeper, n.Directory, func(cmd circlestate.Command) (circlestate.Outcome, error) {
				return n.Command(ctx, cmd)
			})
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
