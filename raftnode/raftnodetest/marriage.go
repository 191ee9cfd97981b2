package raftnodetest

import (
	"context"
	"fmt"

	"redhen/raftnode/fsm/circlestate"
)

// Beside starts a fresh box that an inviter admits, or that founds a circle of its own where that is nil.
func (c *Circle) Beside(ctx context.Context, inviter *Box, name, house string) (*Box, error) {
	b, err := c.Resume(name, house)
	switch {
	case err != nil:
		return nil, err
	case inviter == nil:
		return b, b.found(ctx)
	}
	return b, b.join(ctx, inviter)
}

// Look calls fn with the records at the box.
func (b *Box) Look(fn func(circlestate.View)) error {
	n, err := b.Running()
	if err != nil {
		return err
	}
	return n.Directory(func(v circlestate.View) error {
		fn(v)
		return nil
	})
}

// Decide has the box's circle do something; a refusal is an error.
func (b *Box) Decide(ctx context.Context, c circlestate.Command) error {
	n, err := b.Running()
	if err != nil {
		return err
	}
	out, err := n.Command(ctx, c)
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("at %s: %s", b.Name, out.Code)
	}
	return err
}

// Engage takes the next step by which the box's circle, whose keepers all agree, comes to join that of an inviter.
// It reports whether the records are closed.
func (b *Box) Engage(ctx context.Context, inviter *Box, keepers []*Box) (closed bool, err error) {
	var d circlestate.Dowry
	var e circlestate.Engagement
	if err := b.Look(func(v circlestate.View) { d = v.Dowry(); e, _ = v.Engagement() }); err != nil || e.Closed != 0 {
		return err == nil, err
	}
	var o circlestate.Outlook
	var code circlestate.Code
	if err := inviter.Look(func(v circlestate.View) { o, code = v.Foresee(d.Sketch(), inviter.Key.BoxID(), 100) }); err != nil || code != circlestate.Done {
		return false, fmt.Errorf("outlook: %q, %w", code, err)
	}
	step := circlestate.Engage{Step: circlestate.Closing, Ticket: "ticket"}
	switch {
	case !e.Holds():
		step.Step, step.Outlook, step.Who = circlestate.Beginning, &o, b.Account
		err = b.Look(func(v circlestate.View) {
			for _, k := range keepers {
				step.Signed = append(step.Signed, o.Consent(v.Roster(), k.Keeper, 8)...)
			}
		})
	case !e.Accepted:
		step.Step, step.Outlook = circlestate.Accepting, &o
	}
	if err != nil {
		return false, err
	}
	return false, b.Decide(ctx, circlestate.Command{Engage: &step})
}

// HandOver has an inviter take the closed records of the box's circle.
func (b *Box) HandOver(ctx context.Context, inviter *Box) error {
	var d circlestate.Dowry
	var e circlestate.Engagement
	if err := b.Look(func(v circlestate.View) { d = v.Dowry(); e, _ = v.Engagement() }); err != nil || e.Closed == 0 {
		return fmt.Errorf("records at %s are not closed: %w", b.Name, err)
	}
	parts, marry, drop := d.Commands(inviter.Key, e.Ticket, 100)
	for _, c := range append(parts, marry, drop) {
		if err := inviter.Decide(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
