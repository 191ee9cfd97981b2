package raftnode

import (
	"crypto/rand"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// Only a SetBox raises the circle's level, and at level 1 Apply must stay as old boxes have it. So the rest is the
// leader's: it alone can know the state that an entry will meet, and say settings again without undoing a change.
// All of this is on the loop.

var errUnapplied = errors.New("what the boxes read is not settled")

// raiseLevel has the level rise once the last old box has left.
func (l *loop) raiseLevel() {
	g := l.groups[ident.CircleShard]
	if g == nil || !g.leads() || !g.allApplied() {
		return
	}
	var again circlestate.SetBox
	var ripe, mixed bool
	err := l.circle.Directory(func(v circlestate.View) error {
		again.Settings = v.BoxSettings(l.cfg.Box)
		mixed = again.Settings.Reads > v.Level() && v.Roster().Active(l.cfg.Box)
		ripe = mixed && v.Ripe()
		return nil
	})
	if err == nil && mixed && g.withoutDoubt() && ripe {
		c := circlestate.Command{By: l.cfg.Box, SetBox: &again}
		rand.Read(c.ID[:])
		g.saySettings(c)
	}
}

// mayPropose keeps a command out of the log that a box could not read, whatever its proposer took the level to be.
// One that may raise the level waits until it is sure what all boxes read.
func (g *group) mayPropose(body []byte) error {
	c, err := circlestate.DecodeCommand(body)
	switch level := g.circle.Level(); {
	case err != nil:
		return err
	case c.Level() > level:
		return ErrOldBox
	case level == 1 && c.SetBox != nil && c.SetBox.Settings.Reads > 1 && !(g.allApplied() && g.withoutDoubt()):
		return errUnapplied
	}
	return nil
}

// allApplied reports whether the state here is that which the leader's next entry will meet.
func (g *group) allApplied() bool {
	if g.dirty {
		g.ready() // tail does not count what was proposed a moment ago
	}
	return g.rep.failure() == nil && g.rep.Applied() >= g.tail
}

// withoutDoubt reports whether no box counts with what it read before it was admitted again, and else sees to that.
func (g *group) withoutDoubt() bool {
	var doubts []circlestate.Command
	err := g.circle.Directory(func(v circlestate.View) error {
		doubts = v.Doubts()
		return v.Err()
	})
	if err != nil {
		return false
	}
	for _, c := range doubts {
		g.saySettings(c)
	}
	return len(doubts) == 0
}

// saySettings proposes a SetBox that nobody waits for: what is lost is said again at a later beat.
func (g *group) saySettings(c circlestate.Command) {
	c.Time = max(g.now().UnixMilli(), c.SetBox.Settings.Updating) // never refused, whatever clock set Updating
	b, err := circlestate.EncodeCommand(c)
	if err == nil {
		g.touch()
		err = g.rn.Propose(entry.Entry{Kind: entry.Command, Body: b}.Encode())
	}
	if err != nil {
		g.log.Debug("settings not said again", "box", c.By.Short(), "err", err)
	}
}
