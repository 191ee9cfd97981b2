package circlestate

import (
	"bytes"
	"math"

	"redhen/provision/roster"
)

// If a disk loses data that it had acknowledged, two groups of boxes can end up with different
// histories of the circle state even though neither forced a restart of the Raft group. No signed
// membership change then records when they diverged, so the point of divergence is found by
// comparing the commands and events that both groups still store.

// forkPoint is the point at which two circle states diverged.
type forkPoint struct {
	lastCommonIndex     uint64 // log index of the last command that both applied
	lastCommonEventTime int64  // time of the last event that both logged; the states diverged no earlier
}

// findForkPoint returns the point up to which two copies of the circle state agree. The result
// forked is true if source has applied a command that target is known not to have at the same
// position.
func findForkPoint(source, target View) (f forkPoint, forked bool) {
	for k, id := range source.r.ScanReverse([]byte{tableCommandOrder}, nil) {
		if len(id) == 16 && bytes.Equal(id, target.r.Get(k)) {
			out, _ := source.CommandOutcome([16]byte(id))
			f.lastCommonIndex = out.LogIndex
			break
		}
		forked = target.remembersCommandsOf(source)
	}
	for k, b := range source.r.ScanReverse([]byte{tableEvents}, nil) {
		var e Event
		if bytes.Equal(b, target.r.Get(k)) && source.decode(k, b, &e) {
			f.lastCommonEventTime = e.Time
			break
		}
	}
	return f, forked
}

// remembersCommandsOf reports whether v is recent enough to tell if it applied the last command of
// an earlier circle state. A circle state keeps only the IDs of its last MaxRememberedCommands
// commands, for deduplication.
func (v View) remembersCommandsOf(earlier View) bool {
	return v.readMeta().NextCommandSeq < earlier.readMeta().NextCommandSeq+MaxRememberedCommands
}

// IsSuccessorOf reports whether v contains everything that an earlier circle state contains. This
// is true for every later state of the same log.
func (v View) IsSuccessorOf(earlier View) bool {
	if v.remembersCommandsOf(earlier) {
		_, forked := findForkPoint(earlier, v)
		return !forked
	}
	return roster.CommonPrefixLen(v.Roster(), earlier.Roster()) == earlier.Roster().ChangeCount() && len(BranchMergeCommands(earlier, v, "", false)) == 0
}

// credentialCutoffs returns the times that decide about a credential without a change history. One
// that only the source has is new if it was created after createdAfter. One that only the target has
// was removed in the source if it was created at or before removedUntil. The arguments are the
// ModifiedAtIndex of the record that holds the credential on each side.
func (b *branchDiff) credentialCutoffs(sourceIndex, targetIndex uint64) (createdAfter, removedUntil int64) {
	switch {
	case b.forkPoint == nil && b.isSourceAutonomous:
		return b.divergedAt, b.divergedAt
	case b.forkPoint == nil:
		return b.divergedAt, math.MinInt64
	case sourceIndex <= b.forkPoint.lastCommonIndex:
		return math.MaxInt64, math.MinInt64
	case targetIndex <= b.forkPoint.lastCommonIndex:
		return math.MinInt64, math.MaxInt64
	}
	return b.forkPoint.lastCommonEventTime, b.forkPoint.lastCommonEventTime
}

// mergeRosterChange adds a command for the first membership change that the diverged copy of the
// circle state (the source) has and that the surviving copy (the target) lacks and would accept.
// The change still carries its original signatures.
func (b *branchDiff) mergeRosterChange() {
	common := roster.CommonPrefixLen(b.source.Roster(), b.target.Roster())
	for _, change := range b.source.RosterChanges(uint64(common), roster.MaxChangesPerExtend) {
		c := Command{RosterChange: &RosterChange{Change: change}}
		if body, err := change.AdmitBody(); err == nil {
			c = Command{AdmitBox: &AdmitBox{RosterChange: change, SupportedLevel: b.source.BoxSettings(body.JoiningBox).SupportedLevel}}
		}
		if b.addIfAccepted(c) {
			return
		}
	}
}

// mergeReplicaIDs adds commands that make the surviving copy of the circle state (the target) adopt
// the replicas that were created in the diverged copy (the source). If the target would reject
// them, it at least marks their IDs as used.
func (b *branchDiff) mergeReplicaIDs() {
	for shard, m := range b.source.Placements() {
		t, known := b.target.Placement(shard)
		if !known || m.NextReplicaID <= t.NextReplicaID {
			continue
		}
		if !b.addIfAccepted(Command{SetPlacement: &SetPlacement{Shard: shard, IfVersion: t.ModifiedAtIndex, Replicas: m.Replicas, NextReplicaID: m.NextReplicaID}}) {
			b.addIfAccepted(Command{SetPlacement: &SetPlacement{Shard: shard, IfVersion: t.ModifiedAtIndex, Replicas: t.Replicas, NextReplicaID: m.NextReplicaID}})
		}
	}
}

// addIfAccepted adds c to the merge commands if a dry run against the circle state that is being
// merged into succeeds. It reports whether it added c.
func (b *branchDiff) addIfAccepted(c Command) bool {
	if !b.accepts(c) {
		return false
	}
	b.addCommand(c)
	return true
}

// accepts reports whether a dry run of c against the target succeeds.
func (b *branchDiff) accepts(c Command) bool {
	t := &txn{View: b.target, cmd: c, meta: b.target.readMeta(), roster: b.target.Roster()}
	t.cmd.ID, t.cmd.ProposerBox, t.cmd.Time = [16]byte{1}, b.mergingBox, 1
	act, err := c.payload()
	return err == nil && t.execute(act) == Done
}
