package circlestate

import (
	"bytes"
	"math"

	"redhen/provision/roster"
)

// Where a disk has forgotten what it promised, two sides may go on within one era, and nobody has signed
// when. The commands and the diary that both remember tell it.

// forkPoint is where two sides parted.
type forkPoint struct {
	index uint64 // of the last command that both have applied
	time  int64  // of the last row that both have in the diary; they parted no sooner
}

// findForkPoint reports whether mine has applied a command that theirs is known not to have in its place.
func findForkPoint(source, target View) (f forkPoint, forked bool) {
	for k, id := range source.r.ScanReverse([]byte{tableCommandOrder}, nil) {
		if len(id) == 16 && bytes.Equal(id, target.r.Get(k)) {
			out, _ := source.Outcome([16]byte(id))
			f.index = out.Index
			break
		}
		forked = target.remembersCommandsOf(source)
	}
	for k, b := range source.r.ScanReverse([]byte{tableEvents}, nil) {
		var e Event
		if bytes.Equal(b, target.r.Get(k)) && source.decode(k, b, &e) {
			f.time = e.Time
			break
		}
	}
	return f, forked
}

// remembersCommandsOf reports whether v would still know the last command of an earlier state.
func (v View) remembersCommandsOf(earlier View) bool {
	return v.readMeta().NextCommand < earlier.readMeta().NextCommand+MaxRememberedCommands
}

// IsSuccessorOf reports whether v has all that an earlier state has, as every later state of the same log does.
func (v View) IsSuccessorOf(earlier View) bool {
	if v.remembersCommandsOf(earlier) {
		_, forked := findForkPoint(earlier, v)
		return !forked
	}
	return roster.CommonPrefixLen(v.Roster(), earlier.Roster()) == earlier.Roster().Len() && len(BranchCommands(earlier, v, "", false)) == 0
}

// appPasswordCutoffs tells which device passwords of an account, a in mine and t in theirs, were made or ended
// on the branch: those that only mine has and are younger than made, and those that only theirs has and are
// no younger than ended.
func (b *branchDiff) appPasswordCutoffs(a, t Account) (createdAfter, removedUntil int64) {
	switch {
	case b.fork == nil && b.autonomous:
		return b.divergedAt, b.divergedAt
	case b.fork == nil:
		return b.divergedAt, math.MinInt64
	case a.Version <= b.fork.index:
		return math.MaxInt64, math.MinInt64
	case t.Version <= b.fork.index:
		return math.MinInt64, math.MaxInt64
	}
	return b.fork.time, b.fork.time
}

// mergeRosterChange brings the first change of the roster that theirs lacks and takes: it has its signatures still.
func (b *branchDiff) mergeRosterChange() {
	common := roster.CommonPrefixLen(b.source.Roster(), b.target.Roster())
	for _, change := range b.source.RosterChanges(uint64(common), roster.MaxSuffixLen) {
		c := Command{RosterChange: &RosterChange{Change: change}}
		if body, err := change.AdmitBody(); err == nil {
			c = Command{AdmitBox: &AdmitBox{Change: change, SupportedLevel: b.source.BoxSettings(body.Box).SupportedLevel}}
		}
		if b.addIfAccepted(c) {
			return
		}
	}
}

// mergeReplicaIDs has theirs count the replicas that mine gave numbers to, or at least know that those are used.
func (b *branchDiff) mergeReplicaIDs() {
	for shard, m := range b.source.Placements() {
		t, known := b.target.Placement(shard)
		if !known || m.NextReplicaID <= t.NextReplicaID {
			continue
		}
		if !b.addIfAccepted(Command{SetPlacement: &SetPlacement{Shard: shard, IfVersion: t.Version, Replicas: m.Replicas, NextReplicaID: m.NextReplicaID}}) {
			b.addIfAccepted(Command{SetPlacement: &SetPlacement{Shard: shard, IfVersion: t.Version, Replicas: t.Replicas, NextReplicaID: m.NextReplicaID}})
		}
	}
}

// addIfAccepted adds a command if theirs would do it.
func (b *branchDiff) addIfAccepted(c Command) bool {
	t := &txn{View: b.target, cmd: c, meta: b.target.readMeta(), roster: b.target.Roster()}
	t.cmd.ID, t.cmd.Proposer, t.cmd.Time = [16]byte{1}, b.box, 1
	act, err := c.payload()
	if err != nil || t.execute(act) != Done {
		return false
	}
	b.add(c)
	return true
}
