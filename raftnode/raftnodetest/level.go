package raftnodetest

import (
	"context"
	"fmt"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

// Reads has the box tell the circle which level of formats it reads. One that has not is of the first.
func (b *Box) Reads(ctx context.Context, level uint64) error {
	return b.Set(ctx, func(s *circlestate.BoxSettings) { s.Reads = level })
}

// Set changes the settings of the box.
func (b *Box) Set(ctx context.Context, change func(*circlestate.BoxSettings)) error {
	n, err := b.Running()
	if err != nil {
		return err
	}
	var set circlestate.SetBox
	err = n.Directory(func(v circlestate.View) error {
		set.Settings = v.BoxSettings(b.Key.BoxID())
		return nil
	})
	if err != nil {
		return err
	}
	change(&set.Settings)
	out, err := n.Command(ctx, circlestate.Command{SetBox: &set})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("settings of %s: %s", b.Name, out.Code)
	}
	return err
}

// Rise has all boxes that are up say that they read a level, and waits until each knows that the circle has it.
func (c *Circle) Rise(ctx context.Context, level uint64) error {
	for _, b := range c.Up() {
		if err := b.Reads(ctx, level); err != nil {
			return err
		}
	}
	for _, b := range c.Up() {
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
