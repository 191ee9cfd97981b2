package raftnodetest

import (
	"context"
	"fmt"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

// AnnounceLevel has the box tell the circle which level of formats it reads. One that has not is of the first.
func (b *Box) AnnounceLevel(ctx context.Context, level uint64) error {
	return b.UpdateSettings(ctx, func(s *circlestate.BoxSettings) { s.SupportedLevel = level })
}

// UpdateSettings changes the settings of the box.
func (b *Box) UpdateSettings(ctx context.Context, change func(*circlestate.BoxSettings)) error {
	n, err := b.RunningNode()
	if err != nil {
		return err
	}
	var set circlestate.SetBoxSettings
	err = n.ViewCircleState(func(v circlestate.View) error {
		set.Settings = v.BoxSettings(b.Key.BoxID())
		return nil
	})
	if err != nil {
		return err
	}
	change(&set.Settings)
	out, err := n.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &set})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("settings of %s: %s", b.Name, out.Code)
	}
	return err
}

// RaiseLevel has all boxes that are up say that they read a level, and waits until each knows that the circle has it.
func (c *Circle) RaiseLevel(ctx context.Context, level uint64) error {
	for _, b := range c.RunningBoxes() {
		if err := b.AnnounceLevel(ctx, level); err != nil {
			return err
		}
	}
	for _, b := range c.RunningBoxes() {
		for b.Node.Level() < level {
			select {
			case <-time.After(50 * time.Millisecond):
			case <-ctx.Done():
				return fmt.Errorf("level %d at %s: %w", level, b.Name, ctx.Err())
			}
		}
	}
	return nil
}
