package raftnode

import (
	"crypto/rand"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// Only a SetBoxSettings raises the circle's level, and at level 1 Apply must stay as old boxes have it. So the rest is the
// leader's: it alone can know the state that an entry will meet, and say settings again without undoing a change.
// All of this is on the loop.

var errBoxLevelsUnconfirmed = errors.New("what the boxes read is not settled")

// raiseLevelIfReady has the level rise once the last old box has left.
func (l *raftLoop) raiseLevelIfReady() {
	g := l.groups[ident.CircleShard]
	if g == nil || !g.isLeader() || !g.isFullyApplied() {
		return
	}
	var resubmit circlestate.SetBoxSettings
	var ready, readsHigher bool
	err := l.circle.ViewCircleState(func(v circlestate.View) error {
		resubmit.Settings = v.BoxSettings(l.cfg.Box)
		readsHigher = resubmit.Settings.SupportedLevel > v.Level() && v.Roster().IsActive(l.cfg.Box)
		ready = readsHigher && v.CanRaiseLevel()
		return nil
	})
	if err == nil && readsHigher && g.confirmBoxLevels() && ready {
		c := circlestate.Command{Proposer: l.cfg.Box, SetBoxSettings: &resubmit}
		rand.Read(c.ID[:])
		g.proposeSettings(c)
	}
}

// checkCommandLevel keeps a command out of the log that a box could not read, whatever its proposer took the level to be.
// One that may raise the level waits until it is sure what all boxes read.
func (g *raftGroup) checkCommandLevel(body []byte) error {
	c, err := circlestate.DecodeCommand(body)
	switch level := g.circle.Level(); {
	case err != nil:
		return err
	case c.RequiredLevel() > level:
		return ErrOutdatedBox
	case level == 1 && c.SetBoxSettings != nil && c.SetBoxSettings.Settings.SupportedLevel > 1 && !(g.isFullyApplied() && g.confirmBoxLevels()):
		return errBoxLevelsUnconfirmed
	}
	return nil
}

// isFullyApplied reports whether the state here is that which the leader's next entry will meet.
func (g *raftGroup) isFullyApplied() bool {
	if g.dirty {
		g.processReady() // tail does not count what was proposed a moment ago
	}
	return g.rep.failure() == nil && g.rep.AppliedIndex() >= g.lastIndex
}

// confirmBoxLevels reports whether no box counts with what it read before it was admitted again, and else sees to that.
func (g *raftGroup) confirmBoxLevels() bool {
	var resets []circlestate.Command
	err := g.circle.ViewCircleState(func(v circlestate.View) error {
		resets = v.LevelResetCommands()
		return v.Err()
	})
	if err != nil {
		return false
	}
	for _, c := range resets {
		g.proposeSettings(c)
	}
	return len(resets) == 0
}

// proposeSettings proposes a SetBoxSettings that nobody waits for: what is lost is said again at a later beat.
func (g *raftGroup) proposeSettings(c circlestate.Command) {
	c.Time = max(g.now().UnixMilli(), c.SetBoxSettings.Settings.UpdatingUntil) // never refused, whatever clock set Updating
	b, err := circlestate.EncodeCommand(c)
	if err == nil {
		g.wake()
		err = g.rawNode.Propose(entry.Entry{Kind: entry.KindCommand, Body: b}.Encode())
	}
	if err != nil {
		g.log.Debug("settings not said again", "box", c.Proposer.Short(), "err", err)
	}
}
