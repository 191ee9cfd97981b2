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
	// MaxUnreadHours is how long the notice waits for the person to read of it.
	MaxUnreadHours = 60 * 24
	// NoticePeriodHours is how long it lasts.
	NoticePeriodHours = 30 * 24
)

// EvictionNotice is the notice for one entry of BoxSettings.RefusedAccounts.
type EvictionNotice struct {
	// IssuedAt is when it began, Read when the person read of it, zero until they have: Unix milliseconds, only to be shown.
	IssuedAt int64 `cbor:"1,keyasint,omitempty"`
	ReadAt   int64 `cbor:"2,keyasint,omitempty"`
	// ElapsedHours have passed, of MaxUnreadHours and then of NoticePeriodHours. Reading skips the rest of the first.
	ElapsedHours int64 `cbor:"3,keyasint,omitempty"`
	// Version is the log index at which it began or was read; zero: the circle has not noted it yet.
	Version uint64 `cbor:"4,keyasint,omitempty"`
	// CoveredReplicas are the copies that it is about. It begins again for any other: nobody was told of that.
	CoveredReplicas map[ident.ShardID]CoveredReplica `cbor:"5,keyasint,omitempty"`
}

// CoveredReplica is one copy under notice.
type CoveredReplica struct {
	Replica ident.ReplicaID `cbor:"1,keyasint,omitempty"`
	// IsLastCopy: no willing box holds the space, and this notice says that nothing will be left.
	IsLastCopy bool `cbor:"2,keyasint,omitempty"`
}

// Remaining returns how much of the notice is left if nobody reads it; the hour that runs is among it.
func (r EvictionNotice) Remaining() time.Duration {
	return time.Duration(max(MaxUnreadHours+NoticePeriodHours-r.ElapsedHours, 0)) * time.Hour
}

// IsExpired reports whether the box need not keep even the last copy.
func (r EvictionNotice) IsExpired() bool { return r.Remaining() == 0 }

// EvictionNotices returns the notice for everybody whom a box refuses, as it holds now; none below level 2, where none runs.
// Where one is not as BoxSettings.EvictionNotices has it, AdvanceNotice notes that.
func (v View) EvictionNotices(box ident.BoxID) map[ident.AccountID]EvictionNotice {
	s := v.BoxSettings(box)
	return v.computeNotices(box, s.RefusedAccounts, s.EvictionNotices)
}

func (v View) computeNotices(box ident.BoxID, refusedAccounts []ident.AccountID, stored map[ident.AccountID]EvictionNotice) map[ident.AccountID]EvictionNotice {
	if len(refusedAccounts) == 0 || v.Level() < 2 {
		return nil
	}
	all := map[ident.AccountID]EvictionNotice{}
	for _, account := range refusedAccounts {
		r := stored[account]
		r.CoveredReplicas = nil
		all[account] = r
	}
	for _, s := range v.Spaces() {
		r, refused := all[s.Owner]
		if !refused {
			continue
		}
		if covered, announced := v.coveredReplica(box, s, stored[s.Owner]); covered.Replica != 0 {
			all[s.Owner] = r.withReplica(s.ID, covered, announced)
		}
	}
	return all
}

// withReplica returns the notice with one more copy. It begins again unless it has told of that.
func (r EvictionNotice) withReplica(space ident.ShardID, c CoveredReplica, announced bool) EvictionNotice {
	// mutant: an old notice holds for the last copy
	if !announced {
		r = EvictionNotice{CoveredReplicas: r.CoveredReplicas}
	}
	if r.CoveredReplicas == nil {
		r.CoveredReplicas = map[ident.ShardID]CoveredReplica{}
	}
	r.CoveredReplicas[space] = c
	return r
}

// coveredReplica says what a refusing box holds of a space, and whether the notice that was noted has told of that. Of several
// refusing boxes one must have the Last; another has it, too, once it will not be over before that.
func (v View) coveredReplica(box ident.BoxID, s Space, stored EvictionNotice) (covered CoveredReplica, announced bool) {
	p, _ := v.Placement(s.ID)
	var hasWillingHolder, anotherIsLast, outlasts bool
	for _, r := range v.activeReplicas(p) {
		if r.Box == box {
			continue
		}
		other := v.BoxSettings(r.Box)
		n := other.EvictionNotices[s.Owner]
		last := n.CoveredReplicas[s.ID] == CoveredReplica{r.ID, true}
		hasWillingHolder = hasWillingHolder || !slices.Contains(other.RefusedAccounts, s.Owner)
		anotherIsLast, outlasts = anotherIsLast || last, outlasts || last && n.ElapsedHours >= stored.ElapsedHours
	}
	previous, id := stored.CoveredReplicas[s.ID], p.ReplicaIDAt(box)
	switch {
	case id != previous.Replica:
		return CoveredReplica{id, !hasWillingHolder}, false
	case !hasWillingHolder && (previous.IsLastCopy || outlasts):
		return CoveredReplica{id, true}, true
	case hasWillingHolder || anotherIsLast:
		return CoveredReplica{id, false}, true
	}
	return CoveredReplica{id, true}, false
}

// activeReplicas returns the replicas of a placement whose boxes are in the circle.
func (v View) activeReplicas(p Placement) []placement.Replica {
	r := v.Roster()
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(replica placement.Replica) bool { return r == nil || !r.IsActive(replica.Box) })
}

// noticesToStore notes the notices of a box that is to refuse some people. They are the circle's own: nobody who changes
// settings can lose one, or bring hours.
func (t *txn) noticesToStore(box ident.BoxID, refusedAccounts []ident.AccountID) map[ident.AccountID]EvictionNotice {
	all := t.computeNotices(box, refusedAccounts, t.BoxSettings(box).EvictionNotices)
	for account, r := range all {
		r.IssuedAt, r.Version = cmp.Or(r.IssuedAt, t.cmd.Time), cmp.Or(r.Version, t.index)
		all[account] = r
	}
	return all
}

// updateNotice changes that of one person at a box.
func (t *txn) updateNotice(box ident.BoxID, account ident.AccountID, change func(*EvictionNotice)) ResultCode {
	s := t.BoxSettings(box)
	s.EvictionNotices = t.noticesToStore(box, s.RefusedAccounts)
	r, refused := s.EvictionNotices[account]
	if !refused {
		return NotFound
	}
	change(&r)
	s.EvictionNotices[account] = r
	t.put(boxSettingsKey(box), s)
	return Done
}

// MarkNoticeRead notes that a person has read, at whatever house, that a box refuses them.
// The first time counts.
type MarkNoticeRead struct {
	Box     ident.BoxID     `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint"`
}

func (r *MarkNoticeRead) check() error {
	if r.Box.PublicKey() == nil {
		return ident.ErrInvalidBoxID
	}
	return checkHexID(string(r.Account))
}

func (r *MarkNoticeRead) apply(t *txn) ResultCode {
	return t.updateNotice(r.Box, r.Account, func(n *EvictionNotice) {
		if n.ReadAt == 0 {
			n.ReadAt, n.ElapsedHours, n.Version = max(t.cmd.Time, 1), max(n.ElapsedHours, MaxUnreadHours), t.index
		}
	})
}

// AdvanceNotice says that the proposing box has run for so many more Hours since it saw the notice whose Version is If.
// For any other it only notes the notice as it holds now.
type AdvanceNotice struct {
	Account   ident.AccountID `cbor:"1,keyasint"`
	IfVersion uint64          `cbor:"2,keyasint,omitempty"`
	Hours     int64           `cbor:"3,keyasint,omitempty"`
}

func (c *AdvanceNotice) check() error {
	if c.Hours < 0 || c.Hours > MaxUnreadHours+NoticePeriodHours {
		return errOutOfBounds
	}
	return checkHexID(string(c.Account))
}

func (c *AdvanceNotice) apply(t *txn) ResultCode {
	return t.updateNotice(t.cmd.Proposer, c.Account, func(n *EvictionNotice) {
		if n.Version == c.IfVersion && n.Version != t.index {
			n.ElapsedHours += c.Hours
		}
	})
}

// IsRecorded reports whether the circle has noted a notice as it holds.
func (r EvictionNotice) IsRecorded(stored EvictionNotice) bool {
	return r.Version != 0 && maps.Equal(r.CoveredReplicas, stored.CoveredReplicas)
}
