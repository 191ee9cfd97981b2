package circlestate

import "redhen/provision/roster"

// applyHeir checks the heir of a takeover against their account, if there is an heir. The proposing
// box is the only member that is left, so the format level rises to one that can read the roster.
func (t *txn) applyHeir(heir *roster.Heir) ResultCode {
	if heir == nil {
		return Done
	}
	if a, ok := t.activeAccount(heir.KeeperID); !ok || !a.KeeperKey.Equal(heir.KeeperKey) {
		return RejectedByRoster
	}
	t.liftKeeperRestrictions(t.cmd.ProposerBox, heir.KeeperID)
	t.raiseLevel(roster.HeirMinFormatLevel)
	return Done
}

// requiredLevel returns the format level that the circle must have before the takeover. A takeover
// with an heir needs none: it enters no log, and leaves no other box that would have to read it.
func (k *Takeover) requiredLevel() uint64 {
	if body, _ := k.RosterChange.TakeoverBody(); body.Heir != nil {
		return 1
	}
	return k.RosterChange.RequiredFormatLevel()
}

// keeperEventType returns the type of the event for a change that gives a box a new keeper or key.
func keeperEventType(k roster.ChangeKind) string {
	if k == roster.KindTakeover {
		k = roster.KindInherit
	}
	return rosterEventType(k)
}
