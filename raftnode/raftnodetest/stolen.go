package raftnodetest

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ReportLost has the keeper of b report another box as lost. No other keeper confirms the report.
func (b *Box) ReportLost(ctx context.Context, lost *Box) error {
	box := b.RosterEntry(lost)
	change := roster.NewDeclareLostChange(roster.RemoveBody{CircleID: b.CircleID(), RemovedBox: box.ID, BoxRevision: box.StatusRevision, Time: 2}, b.KeeperKey)
	out, err := b.Node.ProposeCommand(ctx, circlestate.Command{SignPetition: &circlestate.SignPetition{RosterChange: change}})
	if err == nil && out.Code != circlestate.PetitionPending {
		err = fmt.Errorf("report %s lost: outcome %q", lost.Name, out.Code)
	}
	return err
}

// DeclareStolen has the keepers of all other running boxes declare the named box stolen. They all
// sign concurrently, each at their own box.
func (c *Circle) DeclareStolen(ctx context.Context, name string) error {
	var wg sync.WaitGroup
	up := c.RunningBoxes()
	errs := make([]error, len(up))
	for i, b := range up {
		if b.Name == name {
			continue
		}
		box, n := b.RosterEntry(c.Box(name)), b.Node
		change := roster.NewDeclareStolenChange(roster.RemoveBody{CircleID: b.CircleID(), RemovedBox: box.ID, BoxRevision: box.StatusRevision, Time: int64(2 + i)}, b.KeeperKey)
		wg.Go(func() {
			_, errs[i] = circlestate.SubmitPetition(change, b.KeeperKey, n.ViewCircleState, func(cmd circlestate.Command) (circlestate.Outcome, error) {
				return n.ProposeCommand(ctx, cmd)
			})
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
