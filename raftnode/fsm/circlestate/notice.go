package circlestate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// A refusal has notice, in hours that the refusing box has run together with the circle: no clock on a wall shortens it,
// and it stands still while nobody could download from there.
const (
	// UnreadHours is how long the notice waits for the person to read of it.
	UnreadHours = 60 * 24
	// NoticeHours is how long it lasts.
	NoticeHours = 30 * 24
)

// Refusal is the notice for one entry of BoxSettings.Refuses.
type Refusal struct {
	// Said is when it began, Read when the person read of it, zero until they have: Unix milliseconds, only to be shown.
	Said int64 `cbor:"1,keyasint,omitempty"`
	Read int64 `cbor:"2,keyasint,omitempty"`
	// Hours have passed, of UnreadHours and then of NoticeHours. Reading skips the rest of the first.
	Hours int64 `cbor:"3,keyasint,omitempty"`
	// Version is the log index at which it began or was read; zero: the circle has not noted it yet.
	Version uint64 `cbor:"4,keyasint,omitempty"`
	// Covers are the copies that it is about. It begins again for any other: nobody was told of that.
	Covers map[ident.ShardID]Cover `cbor:"5,keyasint,omitempty"`
}

// Cover is one copy under notice.
type Cover struct {
	Replica ident.ReplicaID `cbor:"1,keyasint,omitempty"`
	// Last: no willing box holds the space, and this notice says that nothing will be left.
	Last bool `cbor:"2,keyasint,omitempty"`
}

// Left returns how much of the notice is left if nobody reads it; the hour that runs is among it.
func (r Refusal) Left() time.Duration {
	return time.Duration(max(UnreadHours+NoticeHours-r.Hours, 0)) * time.Hour
}

// Over reports whether the box need not keep even the last copy.
func (r Refusal) Over() bool { return r.Left() == 0 }

// Notices returns the notice for everybody whom a box refuses, as it holds now; none below level 2, where none runs.
// Where one is not as BoxSettings.Refusals has it, CountNotice notes that.
func (v View) Notices(box ident.BoxID) map[ident.AccountID]Refusal {
	s := v.BoxSettings(box)
	return v.notices(box, s.Refuses, s.Refusals)
}

func (v View) notices(box ident.BoxID, refuses []ident.AccountID, noted map[ident.AccountID]Refusal) map[ident.AccountID]Refusal {
	if len(refuses) == 0 || v.Level() < 2 {
		return nil
	}
	all := map[ident.AccountID]Refusal{}
	for _, who := range refuses {
		r := noted[who]
		r.Covers = nil
		all[who] = r
	}
	for _, s := range v.Spaces() {
		r, refused := all[s.Owner]
		if !refused {
			continue
		}
		if is, told := v.cover(box, s, noted[s.Owner]); is.Replica != 0 {
			all[s.Owner] = r.with(s.ID, is, told)
		}
	}
	return all
}

// with returns the notice with one more copy. It begins again unless it has told of that.
func (r Refusal) with(space ident.ShardID, c Cover, told bool) Refusal {
	// mutant: an old notice holds for the last copy
	if !told {
		r = Refusal{Covers: r.Covers}
	}
	if r.Covers == nil {
		r.Covers = map[ident.ShardID]Cover{}
	}
	r.Covers[space] = c
	return r
}

// cover says what a refusing box holds of a space, and whether the notice that was noted has told of that. Of several
// refusing boxes one must have the Last; another has it, too, once it will not be over before that.
func (v View) cover(box ident.BoxID, s Space, noted Refusal) (is Cover, told bool) {
	p, _ := v.Placement(s.ID)
	var willing, another, outlasts bool
	for _, r := range v.holding(p) {
		if r.Box == box {
			continue
		}
		other := v.BoxSettings(r.Box)
		n := other.Refusals[s.Owner]
		last := n.Covers[s.ID] == Cover{r.ID, true}
		willing = willing || !slices.Contains(other.Refuses, s.Owner)
		another, outlasts = another || last, outlasts || last && n.Hours >= noted.Hours
	}
	was, id := noted.Covers[s.ID], p.NumberAt(box)
	switch {
	case id != was.Replica:
		return Cover{id, !willing}, false
	case !willing && (was.Last || outlasts):
		return Cover{id, true}, true
	case willing || another:
		return Cover{id, false}, true
	}
	return Cover{id, true}, false
}

// holding returns the replicas of a placement whose boxes are in the circle.
func (v View) holding(p Placement) []placement.Replica {
	r := v.Roster()
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(one placement.Replica) bool { return r == nil || !r.Active(one.Box) })
}

// refusals notes the notices of a box that is to refuse some people. They are the circle's own: nobody who changes
// settings can lose one, or bring hours.
func (t *txn) refusals(box ident.BoxID, refuses []ident.AccountID) map[ident.AccountID]Refusal {
	all := t.notices(box, refuses, t.BoxSettings(box).Refusals)
	for who, r := range all {
		r.Said, r.Version = cmp.Or(r.Said, t.cmd.Time), cmp.Or(r.Version, t.index)
		all[who] = r
	}
	return all
}

// changeNotice changes that of one person at a box.
func (t *txn) changeNotice(box ident.BoxID, who ident.AccountID, change func(*Refusal)) Code {
	s := t.BoxSettings(box)
	s.Refusals = t.refusals(box, s.Refuses)
	r, refused := s.Refusals[who]
	if !refused {
		return Missing
	}
	change(&r)
	s.Refusals[who] = r
	t.put(boxKey(box), s)
	return Done
}

// ReadRefusal notes that a person has read, at whatever house, that a box refuses them.
// The first time counts.
type ReadRefusal struct {
	Box     ident.BoxID     `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint"`
}

func (r *ReadRefusal) check() error {
	if r.Box.PublicKey() == nil {
		return ident.ErrBadBoxID
	}
	return checkHexID(string(r.Account))
}

func (r *ReadRefusal) apply(t *txn) Code {
	return t.changeNotice(r.Box, r.Account, func(n *Refusal) {
		if n.Read == 0 {
			n.Read, n.Hours, n.Version = max(t.cmd.Time, 1), max(n.Hours, UnreadHours), t.index
		}
	})
}

// CountNotice says that the proposing box has run for so many more Hours since it saw the notice whose Version is If.
// For any other it only notes the notice as it holds now.
type CountNotice struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	If      uint64          `cbor:"2,keyasint,omitempty"`
	Hours   int64           `cbor:"3,keyasint,omitempty"`
}

func (c *CountNotice) check() error {
	if c.Hours < 0 || c.Hours > UnreadHours+NoticeHours {
		return errSize
	}
	return checkHexID(string(c.Account))
}

func (c *CountNotice) apply(t *txn) Code {
	return t.changeNotice(t.cmd.By, c.Account, func(n *Refusal) {
		if n.Version == c.If && n.Version != t.index {
			n.Hours += c.Hours
		}
	})
}

// Noted reports whether the circle has noted a notice as it holds.
func (r Refusal) Noted(stored Refusal) bool {
	return r.Version != 0 && maps.Equal(r.Covers, stored.Covers)
}
