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
	// ErrUnreplicatedChanges says that this box holds what no other house has.
	ErrUnreplicatedChanges = errors.New("this box holds what no other house has")
	// ErrNoBoxForReplica says that no other box may hold a space.
	ErrNoBoxForReplica = errors.New("no other box takes a space")
)

// RetireProgress is how far a box is that retires.
type RetireProgress struct {
	PendingChanges  int  // changes that no other house has yet
	RemainingSpaces int  // that are still here
	StillVoter      bool // the others cannot decide without this box yet
}

const (
	drainTimeout       = 2 * time.Minute  // for what waits to reach other houses
	placementTimeout   = 30 * time.Second // for the circle to find other boxes
	retirePollInterval = time.Second
)

// Retire takes this box out of the circle: what waits here goes to other houses,
// its copies move there, they learn to decide without this box, and then it signs that it
// leaves. When Retire returns it may be switched off. tell hears how far it is. It returns an error and stays when it alone has something. When ctx ends on the
// way, the box goes on leaving and can be called back by CancelRetire, or Retire called again.
// After a restart, ResumeRetire goes on with it.
func (c *Circle) Retire(ctx context.Context, onProgress func(RetireProgress)) error {
	if err := c.checkCanRetire(); err != nil {
		return err
	}
	c.retireCalled.Store(true)
	if err := c.waitForPendingChanges(ctx, onProgress); err != nil {
		return err
	}
	if err := c.setRetiring(ctx, true); err != nil {
		return err
	}
	if err := c.waitForReplicasToMove(ctx, onProgress); err != nil {
		if ctx.Err() == nil {
			err = errors.Join(err, c.setRetiring(ctx, false))
		}
		return err
	}
	return c.proposeRetirement(ctx)
}

// ResumeRetire finishes a Retire that a restart has interrupted. It returns nil when the box has
// left, when it is not leaving or is called back, and when ctx ends.
func (c *Circle) ResumeRetire(ctx context.Context) error {
	for c.IsClaimed() && !c.isCaughtUp(ctx) { // the state here may be older than the start of the retirement
		if sleepPollInterval(ctx) != nil {
			return nil
		}
	}
	for !c.retireCalled.Load() && c.isRetiring() && sleepPollInterval(ctx) == nil {
		l, err := c.retireProgress(ctx)
		if err == nil && l == (RetireProgress{}) && c.spacePlacedHere() == "" && c.isRetiring() {
			attemptCtx, cancel := context.WithTimeout(ctx, commitTimeout)
			err = c.proposeRetirement(attemptCtx)
			cancel()
		}
		if err != nil {
			c.log.Debug("resume retirement", "err", err)
		}
	}
	return nil
}

// isCaughtUp reports whether the state here has all that the circle has committed.
func (c *Circle) isCaughtUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return !c.cfg.Node.Partitioned() && c.cfg.Node.Barrier(ctx) == nil
}

// isRetiring reports whether this box has begun to retire and is still a member.
func (c *Circle) isRetiring() (is bool) {
	_ = c.readState(func(v circlestate.View) error { // a box without a circle is not leaving
		is = v.BoxSettings(c.cfg.Key.BoxID()).Retiring && v.Roster().IsActive(c.cfg.Key.BoxID())
		return nil
	})
	return is && !c.HasRetired()
}

// proposeRetirement is the last step of a retirement.
func (c *Circle) proposeRetirement(ctx context.Context) error {
	body, err := c.retireBody()
	if err != nil {
		return err
	}
	// This box has no say any more, and only hears what the others decide.
	_, err = c.proposeNow(ctx, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: roster.NewRetire(body, c.cfg.Key)}})
	if err == nil {
		c.retired.Store(true)
		c.log.Info("box retired", "box", c.cfg.Key.BoxID().Short())
	}
	return err
}

// HasRetired reports whether this box has left its circle by its own word. It knows nobody any more.
func (c *Circle) HasRetired() bool {
	r := c.latestRoster()
	if r == nil {
		return false
	}
	me, _ := r.Box(c.cfg.Key.BoxID())
	return c.retired.Load() || me.Status == roster.StatusRetired
}

// IsOnlyMember reports whether this box is the only one of its circle: it cannot leave, as nobody
// would have what it has.
func (c *Circle) IsOnlyMember() bool {
	r := c.latestRoster()
	return r != nil && r.IsActive(c.cfg.Key.BoxID()) && len(r.Members()) == 1
}

// CancelRetire ends a Retire that has not come to its end.
func (c *Circle) CancelRetire(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return c.setRetiring(ctx, false)
}

func (c *Circle) retireBody() (body roster.RetireBody, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		me, ok := r.Box(c.cfg.Key.BoxID())
		if !ok || !r.IsActive(me.ID) {
			return ErrNoCircle
		}
		body = roster.RetireBody{Circle: r.Circle(), Box: me.ID, Rev: me.Rev, Time: c.cfg.Now().UnixMilli()}
		return nil
	})
	return body, err
}

// checkCanRetire finds out here what the circle would refuse.
func (c *Circle) checkCanRetire() error {
	body, err := c.retireBody()
	if err != nil {
		return err
	}
	return c.readState(func(v circlestate.View) error {
		_, err := v.Roster().Apply(roster.NewRetire(body, c.cfg.Key))
		return err
	})
}

// retireProgress says what is still here.
func (c *Circle) retireProgress(ctx context.Context) (l RetireProgress, err error) {
	st, err := c.cfg.Status(ctx)
	if err != nil {
		return l, err
	}
	for _, sh := range st.Shards {
		l.PendingChanges += sh.PendingWrites
		if sh.Shard != ident.CircleShard && sh.Replica != 0 {
			l.RemainingSpaces++
		}
		for _, m := range sh.Members {
			l.StillVoter = l.StillVoter || m.Voter && m.Box == c.cfg.Key.BoxID()
		}
	}
	return l, nil
}

// waitForPendingChanges waits until nothing waits here any more.
func (c *Circle) waitForPendingChanges(ctx context.Context, onProgress func(RetireProgress)) error {
	deadline := time.Now().Add(drainTimeout)
	for {
		l, err := c.retireProgress(ctx)
		if err != nil || l.PendingChanges == 0 {
			return err
		}
		if onProgress(l); time.Now().After(deadline) {
			return fmt.Errorf("%w: %d changes", ErrUnreplicatedChanges, l.PendingChanges)
		}
		if err := sleepPollInterval(ctx); err != nil {
			return err
		}
	}
}

// waitForReplicasToMove waits until other boxes hold what this one held, and decide without it: a copy, or
// a vote, goes only when those that stay have everything.
func (c *Circle) waitForReplicasToMove(ctx context.Context, onProgress func(RetireProgress)) error {
	deadline := time.Now().Add(placementTimeout)
	for {
		l, err := c.retireProgress(ctx)
		if err != nil || l.PendingChanges+l.RemainingSpaces == 0 && !l.StillVoter {
			return err
		}
		onProgress(l)
		if space := c.spacePlacedHere(); space != "" && time.Now().After(deadline) {
			return fmt.Errorf("%w: %s", ErrNoBoxForReplica, space)
		}
		if err := sleepPollInterval(ctx); err != nil {
			return err
		}
	}
}

// spacePlacedHere returns the name of a space that the circle still wants at this box.
func (c *Circle) spacePlacedHere() (name string) {
	_ = c.readState(func(v circlestate.View) error { // nothing is known without a circle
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

func sleepPollInterval(ctx context.Context) error {
	select {
	case <-time.After(retirePollInterval):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Circle) setRetiring(ctx context.Context, retiring bool) error {
	c.settingsMu.Lock()
	defer c.settingsMu.Unlock()
	var settings circlestate.BoxSettings
	err := c.readState(func(v circlestate.View) error {
		settings = v.BoxSettings(c.cfg.Key.BoxID())
		return nil
	})
	if err != nil || settings.Retiring == retiring {
		return err
	}
	settings.Retiring = retiring
	submit := c.propose
	if !retiring {
		submit = c.proposeNow // this box may have no say any more
	}
	_, err = submit(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
	return err
}
