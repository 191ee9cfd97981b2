package circlestate

import (
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// LostSpace records that no box has a copy of a space. If a box returns with a copy, the space's
// Raft group restarts from that copy.
type LostSpace struct {
	Since int64 `cbor:"1,keyasint,omitempty"`
	// RefusingBoxes is set if the space was lost because the boxes that held it refused to keep
	// storing it and their notice periods ended. It lists the boxes that refused the space at that
	// moment. Only those boxes discard their remaining data of the space. An empty list means that
	// the space was lost because its boxes are gone.
	RefusingBoxes []ident.BoxID `cbor:"2,keyasint,omitempty"`
}

// IsSpaceLost reports whether a space has no replica placed on an active box. It can be true before
// [Placement.LossRecord] is set, which happens only after the other boxes have been asked whether
// they have any data of the space.
func (v View) IsSpaceLost(id ident.ShardID) bool {
	p, ok := peekRecord[Placement](v, placementKey(id))
	return ok && id != ident.CircleShard && len(v.activeReplicas(p)) == 0
}

// MarkSpaceLost records a space as lost and removes all its replicas, provided that the
// ModifiedAtIndex of its placement equals IfVersion. It is proposed in two cases: the proposer has
// asked all boxes and none has any data of the space, or (with IsEviction set) the boxes that hold
// the space refuse to store it and their notice periods have all ended.
type MarkSpaceLost struct {
	Space      ident.ShardID `cbor:"1,keyasint"`
	IfVersion  uint64        `cbor:"2,keyasint"`
	IsEviction bool          `cbor:"3,keyasint,omitempty"`
	// FullBoxes lists the boxes that are willing to store the space but have no room for it. An
	// eviction is rejected if a box that is not listed here is willing to store the space.
	FullBoxes []ident.BoxID `cbor:"4,keyasint,omitempty"`
}

// ResetLostSpace restarts a space of which no copy is left as an empty space, with a single replica
// on Box. The space keeps its name, members and share links.
type ResetLostSpace struct {
	Space        ident.ShardID   `cbor:"1,keyasint"`
	IfVersion    uint64          `cbor:"2,keyasint"` // the ModifiedAtIndex that the space's Placement must still have
	Box          ident.BoxID     `cbor:"3,keyasint"`
	NewReplicaID ident.ReplicaID `cbor:"4,keyasint"` // ID of the new replica, at least Placement.NextReplicaID
}

func (l *MarkSpaceLost) check() error {
	if len(l.FullBoxes) > placement.MaxReplicas {
		return errOutOfBounds
	}
	return nil
}

func (l *MarkSpaceLost) apply(t *txn) ResultCode {
	s, ok := t.Space(l.Space)
	p, _ := t.Placement(l.Space)
	switch {
	case !ok:
		return NotFound
	case p.ModifiedAtIndex != l.IfVersion, p.LossRecord != nil:
		return VersionConflict
	}
	loss, eventSuffix := &LostSpace{Since: t.cmd.Time}, "lost"
	if l.IsEviction {
		if loss.RefusingBoxes, eventSuffix = t.boxesRefusing(s.OwnerID), "given-up"; !l.canEvict(t, s, t.activeReplicas(p)) {
			return RejectedByRoster
		}
	}
	if len(t.SpaceHoldersOnOtherSide(s.ID)) > 0 {
		eventSuffix = "parted"
	}
	p.Replicas, p.LossRecord = nil, loss
	t.putPlacement(s.ID, p)
	t.logSpaceEvent(s, eventSuffix)
	return Done
}

// boxesRefusing returns the active boxes that refuse to store an account's spaces.
func (t *txn) boxesRefusing(who ident.AccountID) (boxes []ident.BoxID) {
	for _, b := range t.roster.ActiveBoxes() {
		if slices.Contains(t.BoxSettings(b.ID).RefusedAccounts, who) {
			boxes = append(boxes, b.ID)
		}
	}
	return boxes
}

// canEvict reports whether the box settings still allow the last replicas of s, given in last, to
// be deleted. Keepers may have changed the settings since the proposer planned the eviction.
func (l *MarkSpaceLost) canEvict(t *txn, s Space, last []placement.Replica) bool {
	for _, b := range t.roster.ActiveBoxes() {
		// mutant: evict the last copy although a box now accepts it
		if !slices.Contains(t.BoxSettings(b.ID).RefusedAccounts, s.OwnerID) && !slices.Contains(l.FullBoxes, b.ID) {
			return false
		}
	}
	return !slices.ContainsFunc(last, func(r placement.Replica) bool { return !t.EvictionNotices(r.Box)[s.OwnerID].IsExpired() })
}

func (r *ResetLostSpace) check() error {
	if r.Space == ident.CircleShard {
		return errors.New("the circle state cannot be reset")
	}
	return placement.ValidateReplicas(r.initialReplicas(), r.NewReplicaID+1)
}

func (r *ResetLostSpace) initialReplicas() []placement.Replica {
	return []placement.Replica{{ID: r.NewReplicaID, Box: r.Box, Role: placement.Voter}}
}

func (r *ResetLostSpace) apply(t *txn) ResultCode {
	s, ok := t.Space(r.Space)
	p, _ := t.Placement(r.Space)
	switch {
	case !ok:
		return NotFound
	case p.ModifiedAtIndex != r.IfVersion, p.LossRecord == nil:
		return VersionConflict
	case r.NewReplicaID < p.NextReplicaID:
		return Invalid // Invariant: a replica ID is never reused.
	case !t.isActiveBox(r.Box):
		return InactiveBox
	}
	t.putPlacement(s.ID, Placement{Replicas: r.initialReplicas(), NextReplicaID: r.NewReplicaID + 1, Era: p.Era + 1, EraFirstReplica: r.NewReplicaID, LastResetEra: p.Era + 1})
	t.markSpaceRegained(s.ID)
	t.pauseLibrary(s.ID)
	t.logSpaceEvent(s, "anew")
	return Done
}

// logSpaceEvent logs an event about what happened to a space. The event names the owner but never
// an album, because all users can read the event log.
func (t *txn) logSpaceEvent(s Space, eventSuffix string) {
	owner, _ := t.Account(s.OwnerID)
	kind, attrs := "album-", map[string]string{"name": owner.LoginName}
	if t.IsPersonalSpace(s) {
		kind = "files-"
	} else if s.Bucket != nil {
		kind, attrs = "bucket-", map[string]string{"bucket": s.Name}
	} else if s.Site != nil {
		kind, attrs = "site-", map[string]string{"site": s.Name}
	}
	t.logEvent(Event{Type: kind + eventSuffix, Attrs: attrs})
}
