package circlestate

import (
	"bytes"
	"math"

	"redhen/provision/roster"
)

// Where a disk has forgotten what it promised, two sides may go on within one era, and nobody has signed
// when. The commands and the diary that both remember tell it.

// fork is where two sides parted.
type fork struct {
	index uint64 // of the last command that both have applied
	time  int64  // of the last row that both have in the diary; they parted no sooner
}

// forkOf reports whether mine has applied a command that theirs is known not to have in its place.
func forkOf(mine, theirs View) (f fork, forked bool) {
	for k, id := range mine.r.Back([]byte{tableOrder}, nil) {
		if len(id) == 16 && bytes.Equal(id, theirs.r.Get(k)) {
			out, _ := mine.Outcome([16]byte(id))
			f.index = out.Index
			break
		}
		forked = theirs.remembers(mine)
	}
	for k, b := range mine.r.Back([]byte{tableDiary}, nil) {
		var e Entry
		if bytes.Equal(b, theirs.r.Get(k)) && mine.decode(k, b, &e) {
			f.time = e.Time
			break
		}
	}
	return f, forked
}

// remembers reports whether v would still know the last command of an earlier state.
func (v View) remembers(earlier View) bool {
	return v.readMeta().Commands < earlier.readMeta().Commands+MaxCommands
}

// Follows reports whether v has all that an earlier state has, as every later state of the same log does.
func (v View) Follows(earlier View) bool {
	if v.remembers(earlier) {
		_, forked := forkOf(earlier, v)
		return !forked
	}
	return roster.Common(v.Roster(), earlier.Roster()) == earlier.Roster().Len() && len(Branch(earlier, v, "", false)) == 0
}

// deviceTimes tells which device passwords of an account, a in mine and t in theirs, were made or ended
// on the branch: those that only mine has and are younger than made, and those that only theirs has and are
// no younger than ended.
func (b *branch) deviceTimes(a, t Account) (made, ended int64) {
	switch {
	case b.fork == nil && b.alone:
		return b.since, b.since
	case b.fork == nil:
		return b.since, math.MinInt64
	case a.Version <= b.fork.index:
		return math.MaxInt64, math.MinInt64
	case t.Version <= b.fork.index:
		return math.MinInt64, math.MaxInt64
	}
	return b.fork.time, b.fork.time
}

// boxes brings the first change of the roster that theirs lacks and takes: it has its signatures still.
func (b *branch) boxes() {
	common := roster.Common(b.mine.Roster(), b.theirs.Roster())
	for _, change := range b.mine.Changes(uint64(common), roster.MaxSuffix) {
		c := Command{Roster: &RosterChange{Change: change}}
		if body, err := change.AdmitBody(); err == nil {
			c = Command{Admit: &Admit{Change: change, Reads: b.mine.BoxSettings(body.Box).Reads}}
		}
		if b.try(c) {
			return
		}
	}
}

// numbers has theirs count the replicas that mine gave numbers to, or at least know that those are used.
func (b *branch) numbers() {
	for shard, m := range b.mine.Placements() {
		t, known := b.theirs.Placement(shard)
		if !known || m.Next <= t.Next {
			continue
		}
		if !b.try(Command{SetPlacement: &SetPlacement{Shard: shard, If: t.Version, Replicas: m.Replicas, Next: m.Next}}) {
			b.try(Command{SetPlacement: &SetPlacement{Shard: shard, If: t.Version, Replicas: t.Replicas, Next: m.Next}})
		}
	}
}

// try adds a command if theirs would do it.
func (b *branch) try(c Command) bool {
	t := &txn{View: b.theirs, cmd: c, meta: b.theirs.readMeta(), roster: b.theirs.Roster()}
	t.cmd.ID, t.cmd.By, t.cmd.Time = [16]byte{1}, b.box, 1
	act, err := c.action()
	if err != nil || t.run(act) != Done {
		return false
	}
	b.add(c)
	return true
}
