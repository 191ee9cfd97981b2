package circlestate

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// createSpace creates a space and its first placement. The caller must have checked that the owner
// exists, or must create the owner in the same command.
func (t *txn) createSpace(n SpaceSpec) ResultCode {
	s := n.Space
	switch {
	case t.meta.SpaceCount >= MaxSpaces:
		return LimitReached
	case t.has(spaceKey(s.ID)), t.has(placementKey(s.ID)), t.IsSpacePurged(s.ID):
		return AlreadyExists
	case t.has(spaceNameKey(s.Name)):
		return NameTaken
	case !t.allOnActiveBoxes(n.Replicas):
		return InactiveBox
	}
	s.CreatedAt, s.InitialReplicas, s.DeletedAt = t.cmd.Time, n.Replicas, 0
	t.putSpace(s)
	t.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	t.meta.SpaceCount++
	t.putPlacement(s.ID, Placement{Replicas: n.Replicas, NextReplicaID: ident.ReplicaID(len(n.Replicas) + 1)})
	return Done
}

func (t *txn) putSpace(s Space) {
	t.trackClientSecret(s)
	t.trackProgram(s)
	s.ModifiedAtIndex = t.logIndex
	t.put(spaceKey(s.ID), s)
}

func (t *txn) putPlacement(id ident.ShardID, p Placement) {
	p.ModifiedAtIndex = t.logIndex
	t.put(placementKey(id), p)
}

func (t *txn) allOnActiveBoxes(rs []placement.Replica) bool {
	for _, r := range rs {
		if !t.isActiveBox(r.Box) {
			return false
		}
	}
	return true
}

func (s *SpaceSpec) apply(t *txn) ResultCode {
	if _, ok := t.activeAccount(s.Space.OwnerID); !ok {
		return NotFound
	}
	for _, m := range s.Space.Members {
		if !t.isActiveAccount(m.Account) {
			return NotFound
		}
		t.recordChange(memberHistoryKey(s.Space.ID, m.Account), nil)
	}
	if code := t.createSpace(*s); code != Done || s.Space.Site == nil {
		return code
	}
	return t.registerSite(s.Space, nil)
}

func (u *UpdateSpace) apply(t *txn) ResultCode {
	s, ok := t.Space(u.Space.ID)
	switch {
	case !ok:
		return NotFound
	case s.ModifiedAtIndex != u.IfVersion:
		return VersionConflict
	case s.Name != u.Space.Name || s.OwnerID != u.Space.OwnerID:
		return Invalid
	}
	s.Title, s.DesiredCopyCount, s.IsSharedFolder = u.Space.Title, u.Space.DesiredCopyCount, u.Space.IsSharedFolder
	t.putSpace(s)
	return Done
}

func (s *SetPlacement) apply(t *txn) ResultCode {
	old, ok := t.Placement(s.Shard)
	switch {
	case !ok:
		return NotFound
	case old.ModifiedAtIndex != s.IfVersion:
		return VersionConflict
	case len(s.Replicas) == 0 || s.NextReplicaID < old.NextReplicaID || old.LossRecord != nil:
		return Invalid
	}
	existing := map[placement.Replica]bool{}
	for _, r := range old.Replicas {
		existing[placement.Replica{ID: r.ID, Box: r.Box}] = true
	}
	for _, r := range s.Replicas {
		switch {
		case existing[placement.Replica{ID: r.ID, Box: r.Box}]:
		case r.ID < old.NextReplicaID: // Invariant: a replica ID is never reused.
			return Invalid
		case !t.isActiveBox(r.Box):
			return InactiveBox
		}
	}
	t.putPlacement(s.Shard, Placement{Replicas: s.Replicas, NextReplicaID: s.NextReplicaID, Era: old.Era, EraFirstReplica: old.EraFirstReplica, LastResetEra: old.LastResetEra})
	return Done
}

func (e *Event) apply(t *txn) ResultCode {
	if loss, isLoss := e.AsDataLossEvent(); isLoss {
		t.pauseLibrary(loss.Space)
	}
	t.logEvent(*e)
	return Done
}
