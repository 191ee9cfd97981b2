package circlestate

import (
	"crypto/sha256"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Level returns the level of formats that the circle has agreed to, at least 1.
func (v View) Level() uint64 { return max(v.Formats(), 1) }

// Behind returns the active boxes that keep the circle below a level, since they have
// not said that they read it.
func (v View) Behind(level uint64) []roster.Box {
	r := v.Roster()
	if r == nil || level <= v.Level() {
		return nil
	}
	return slices.DeleteFunc(r.Members(), func(b roster.Box) bool { return v.BoxSettings(b.ID).Reads >= level })
}

// Level returns the level that a box must read to decode the command, by its kind and by
// its fields. It must not reach the log of a circle that has a lower one.
func (c *Command) Level() uint64 {
	act, _ := c.action()
	switch a := act.(type) {
	case *Found:
		return a.Space.level()
	case *Admit:
		return max(secondIf(a.Reads != 0), a.Space.level())
	case *RosterChange:
		return a.Change.Kind.Level()
	case *SignPetition:
		return max(a.Change.Kind.Level(), secondIf(a.Waited != 0))
	case *Takeover:
		return a.Change.Level()
	case *Review:
		return OriginLevel
	case *ResetKeeper, *DropPetition:
		return 2
	case *ChooseSide, *AwaitSide:
		return 2
	case *Engage, *Marry:
		return 2
	case *CountNotice, *LoseSpace, *BeginAnew:
		return 2
	case *PutAccount:
		return a.Space.level()
	case *UseInvite:
		return a.Space.level()
	case *NewSpace:
		return a.level()
	case *PutSpace:
		return a.Space.level()
	case *SetBox:
		return a.Settings.level()
	case *SetMember, *SetOwner, *EndSpace, *RemoveSpace, *SetSite, *PutLink, *DropLink, *ReadRefusal:
		return 2
	}
	return 1
}

func secondIf(needed bool) uint64 {
	if needed {
		return 2
	}
	return 1
}

func (s *Space) level() uint64 {
	return secondIf(s != nil && (len(s.Members) > 0 || s.Ended != 0 || s.Site != nil || s.Listed))
}

func (n *NewSpace) level() uint64 {
	if n == nil {
		return 1
	}
	return n.Space.level()
}

func (b *BoxSettings) level() uint64 {
	return secondIf(len(b.Refusals) > 0 || len(b.Room) > 0 || len(b.Hides) > 0 || b.GivenHolds)
}

// admitReads lets no box in that cannot read the circle, and notes what it reads in the
// place of whatever it said before it left.
func (t *txn) admitReads(box ident.BoxID, reads uint64) Code {
	switch {
	case t.Level() < 2:
		return Done
	case reads < t.Level():
		return TooOld
	}
	s := t.BoxSettings(box)
	s.Reads = reads
	t.put(boxKey(box), s)
	return Done
}

// Ripe reports whether all active boxes read more than the circle has agreed to, as when
// the last old one has left. Any SetBox raises the level then.
func (v View) Ripe() bool { return v.Roster() != nil && len(v.Behind(v.Level()+1)) == 0 }

// Doubts returns, for each box that was admitted again at level 1, the command that makes
// the circle forget what it read before it left: it may have come back with an older
// program. The box then says it anew. Such a command has its ID from the admission, and
// is not returned while the circle remembers that ID. Time is the caller's to set.
func (v View) Doubts() (list []Command) {
	if v.Level() > 1 {
		return nil // admitReads sees to it
	}
	r := v.Roster()
	for _, c := range v.Changes(0, r.Len()) {
		body, err := c.AdmitBody()
		if err != nil || body.Rev == 0 || !r.Active(body.Box) {
			continue
		}
		sum := sha256.Sum256(c.Body)
		if id := [16]byte(sum[:]); !v.has(commandKey(id)) {
			s := v.BoxSettings(body.Box)
			s.Reads = min(s.Reads, 1)
			list = append(list, Command{ID: id, By: body.Box, SetBox: &SetBox{Settings: s}})
		}
	}
	return list
}
