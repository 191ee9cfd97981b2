package raftnode

import (
	"crypto/rand"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// Only a SetBoxSettings command raises the circle's format level, and at level 1 the state machine must
// behave exactly as it does on old boxes. Everything else is therefore the leader's job. Only the
// leader can know the state that an entry will be applied to, so only it can resubmit settings
// without undoing a change. All code in this file runs on the Raft loop.

var errBoxLevelsUnconfirmed = errors.New("what the boxes read is not settled")

// raiseLevelIfReady raises the format level once the last outdated box has left the circle.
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

// checkCommandLevel keeps a command that some box could not read out of the log, whatever level its
// proposer assumed. A command that may raise the level is refused until it is certain which level
// each box reads.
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

// isFullyApplied reports whether the local state is the one that the leader's next entry will be
// applied to.
func (g *raftGroup) isFullyApplied() bool {
	if g.hasPendingWork {
		g.processReady() // lastIndex does not yet include what was just proposed
	}
	return g.localReplica.failure() == nil && g.localReplica.AppliedIndex() >= g.lastIndex
}

// confirmBoxLevels reports whether no box is still recorded with the level that it read before it
// was readmitted. If one is, the method proposes to clear that record.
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

// proposeSettings proposes a SetBoxSettings command without waiting for it. If the command is lost, it is
// proposed again at a later heartbeat.
func (g *raftGroup) proposeSettings(c circlestate.Command) {
	c.Time = max(g.now().UnixMilli(), c.SetBoxSettings.Settings.UpdatingUntil) // so that it is never rejected, whichever clock set Updating
	b, err := circlestate.EncodeCommand(c)
	if err == nil {
		g.wake()
		err = g.rawNode.Propose(entry.Entry{Kind: entry.KindCommand, Body: b}.Encode())
	}
	if err != nil {
		g.log.Debug("settings not said again", "box", c.Proposer.Short(), "err", err)
	}
}
