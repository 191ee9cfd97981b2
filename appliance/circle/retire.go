package circle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Why a box does not leave.
var (
	// ErrHoldsAlone says that this box holds what no other house has.
	ErrHoldsAlone = errors.New("this box holds what no other house has")
	// ErrNobodyTakes says that no other box may hold a space.
	ErrNobodyTakes = errors.New("no other box takes a space")
)

// Leaving is how far a box is that retires.
type Leaving struct {
	Waiting int  // changes that no other house has yet
	Spaces  int  // that are still here
	Needed  bool // the others cannot decide without this box yet
}

const (
	drainFor   = 2 * time.Minute  // for what waits to reach other houses
	takeFor    = 30 * time.Second // for the circle to find other boxes
	leaveEvery = time.Second
)

// Retire takes this box out of the circle: what waits here goes to other houses,
// its copies move there, they learn to decide without this box, and then it signs that it
// leaves. When Retire returns it may be switched off. tell hears how far it is. It returns an error and stays when it alone has something. When ctx ends on the
// way, the box goes on leaving and can be called back by StayAfterAll, or Retire called again.
// After a restart, ResumeRetire goes on with it.
func (c *Circle) Retire(ctx context.Context, tell func(Leaving)) error {
	if err := c.mayRetire(); err != nil {
		return err
	}
	c.retiring.Store(true)
	if err := c.drain(ctx, tell); err != nil {
		return err
	}
	if err := c.setLeaving(ctx, true); err != nil {
		return err
	}
	if err := c.moveAway(ctx, tell); err != nil {
		if ctx.Err() == nil {
			err = errors.Join(err, c.setLeaving(ctx, false))
		}
		return err
	}
	return c.signOff(ctx)
}

// ResumeRetire finishes a Retire that a restart has interrupted. It returns nil when the box has
// left, when it is not leaving or is called back, and when ctx ends.
func (c *Circle) ResumeRetire(ctx context.Context) error {
	for c.Claimed() && !c.caughtUp(ctx) { // the state here may be older than the start of the retirement
		if sleep(ctx) != nil {
			return nil
		}
	}
	for !c.retiring.Load() && c.isLeaving() && sleep(ctx) == nil {
		l, err := c.leaving(ctx)
		if err == nil && l == (Leaving{}) && c.placedHere() == "" && c.isLeaving() {
			try, end := context.WithTimeout(ctx, decideFor)
			err = c.signOff(try)
			end()
		}
		if err != nil {
			c.log.Debug("resume retirement", "err", err)
		}
	}
	return nil
}

// caughtUp reports whether the state here has all that the circle has committed.
func (c *Circle) caughtUp(ctx context.Context) bool {
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	return !c.cfg.Node.Apart() && c.cfg.Node.Barrier(ctx) == nil
}

// isLeaving reports whether this box has begun to retire and is still a member.
func (c *Circle) isLeaving() (is bool) {
	_ = c.look(func(v circlestate.View) error { // a box without a circle is not leaving
		is = v.BoxSettings(c.cfg.Key.BoxID()).Leaving && v.Roster().Active(c.cfg.Key.BoxID())
		return nil
	})
	return is && !c.Left()
}

// signOff is the last step of a retirement.
func (c *Circle) signOff(ctx context.Context) error {
	body, err := c.retireBody()
	if err != nil {
		return err
	}
	// This box has no say any more, and only hears what the others decide.
	_, err = c.decide(ctx, circlestate.Command{Roster: &circlestate.RosterChange{Change: roster.NewRetire(body, c.cfg.Key)}})
	if err == nil {
		c.left.Store(true)
		c.log.Info("box retired", "box", c.cfg.Key.BoxID().Short())
	}
	return err
}

// Left reports whether this box has left its circle by its own word. It knows nobody any more.
func (c *Circle) Left() bool {
	r := c.newest()
	if r == nil {
		return false
	}
	me, _ := r.Box(c.cfg.Key.BoxID())
	return c.left.Load() || me.Status == roster.StatusRetired
}

// Alone reports whether this box is the only one of its circle: it cannot leave, as nobody
// would have what it has.
func (c *Circle) Alone() bool {
	r := c.newest()
	return r != nil && r.Active(c.cfg.Key.BoxID()) && len(r.Members()) == 1
}

// StayAfterAll ends a Retire that has not come to its end.
func (c *Circle) StayAfterAll(ctx context.Context) error {
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	return c.setLeaving(ctx, false)
}

func (c *Circle) retireBody() (body roster.RetireBody, err error) {
	err = c.look(func(v circlestate.View) error {
		r := v.Roster()
		me, ok := r.Box(c.cfg.Key.BoxID())
		if !ok || !r.Active(me.ID) {
			return ErrNoCircle
		}
		body = roster.RetireBody{Circle: r.Circle(), Box: me.ID, Rev: me.Rev, Time: c.cfg.Now().UnixMilli()}
		return nil
	})
	return body, err
}

// mayRetire finds out here what the circle would refuse.
func (c *Circle) mayRetire() error {
	body, err := c.retireBody()
	if err != nil {
		return err
	}
	return c.look(func(v circlestate.View) error {
		_, err := v.Roster().Apply(roster.NewRetire(body, c.cfg.Key))
		return err
	})
}

// leaving says what is still here.
func (c *Circle) leaving(ctx context.Context) (l Leaving, err error) {
	st, err := c.cfg.Status(ctx)
	if err != nil {
		return l, err
	}
	for _, sh := range st.Shards {
		l.Waiting += sh.Pending
		if sh.Shard != ident.CircleShard && sh.Replica != 0 {
			l.Spaces++
		}
		for _, m := range sh.Members {
			l.Needed = l.Needed || m.Voter && m.Box == c.cfg.Key.BoxID()
		}
	}
	return l, nil
}

// drain waits until nothing waits here any more.
func (c *Circle) drain(ctx context.Context, tell func(Leaving)) error {
	end := time.Now().Add(drainFor)
	for {
		l, err := c.leaving(ctx)
		if err != nil || l.Waiting == 0 {
			return err
		}
		if tell(l); time.Now().After(end) {
			return fmt.Errorf("%w: %d changes", ErrHoldsAlone, l.Waiting)
		}
		if err := sleep(ctx); err != nil {
			return err
		}
	}
}

// moveAway waits until other boxes hold what this one held, and decide without it: a copy, or
// a vote, goes only when those that stay have everything.
func (c *Circle) moveAway(ctx context.Context, tell func(Leaving)) error {
	end := time.Now().Add(takeFor)
	for {
		l, err := c.leaving(ctx)
		if err != nil || l.Waiting+l.Spaces == 0 && !l.Needed {
			return err
		}
		tell(l)
		if space := c.placedHere(); space != "" && time.Now().After(end) {
			return fmt.Errorf("%w: %s", ErrNobodyTakes, space)
		}
		if err := sleep(ctx); err != nil {
			return err
		}
	}
}

// placedHere returns the name of a space that the circle still wants at this box.
func (c *Circle) placedHere() (name string) {
	_ = c.look(func(v circlestate.View) error { // nothing is known without a circle
		for shard, p := range v.Placements() {
			for _, r := range p.Replicas {
				if s, ok := v.Space(shard); ok && r.Box == c.cfg.Key.BoxID() {
					name = s.Name
				}
			}
		}
		return nil
	})
	return name
}

func sleep(ctx context.Context) error {
	select {
	case <-time.After(leaveEvery):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Circle) setLeaving(ctx context.Context, leaving bool) error {
	c.settling.Lock()
	defer c.settling.Unlock()
	var settings circlestate.BoxSettings
	err := c.look(func(v circlestate.View) error {
		settings = v.BoxSettings(c.cfg.Key.BoxID())
		return nil
	})
	if err != nil || settings.Leaving == leaving {
		return err
	}
	settings.Leaving = leaving
	ask := c.command
	if !leaving {
		ask = c.decide // this box may have no say any more
	}
	_, err = ask(ctx, circlestate.Command{SetBox: &circlestate.SetBox{Settings: settings}})
	return err
}
