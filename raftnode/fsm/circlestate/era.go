package circlestate

import (
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/placement"
)

// Takeover is the command with which one box continues the circle shard (the Raft group that all
// boxes share) without the boxes that are lost. It is the first log entry of the restarted group.
// Replica is that box's new replica ID, which must be higher than all IDs ever assigned. The other
// remaining boxes get the IDs that follow it.
type Takeover struct {
	RosterChange roster.Change   `cbor:"1,keyasint"`
	ReplicaID    ident.ReplicaID `cbor:"2,keyasint"`
}

// BeginEra restarts the Raft group of a space that has lost most of its voters, with the replica on
// SoleVoterBox as the only voter. Each such restart begins a new era.
//
// OldVoterBoxes lists the boxes of the old voters, as reported by that replica. The command is
// rejected if the voters that are still in the circle form a majority, unless the space is recorded
// as lost. An empty box ID stands for a voter that its box has replaced with a newer replica. Every
// software release counts such a voter as having left the circle.
type BeginEra struct {
	Shard         ident.ShardID   `cbor:"1,keyasint"`
	IfVersion     uint64          `cbor:"2,keyasint"` // the ModifiedAtIndex that the space's Placement must still have
	SoleVoterBox  ident.BoxID     `cbor:"3,keyasint"`
	NewReplicaID  ident.ReplicaID `cbor:"4,keyasint"` // new replica ID of SoleVoterBox, at least Placement.NextReplicaID
	OldVoterBoxes []ident.BoxID   `cbor:"5,keyasint"`
}

func (k *Takeover) check() error {
	if k.ReplicaID == 0 {
		return errors.New("takeover has no replica ID")
	}
	return nil // the change is validated when it is appended to the membership list
}

func (b *BeginEra) check() error {
	if b.Shard == ident.CircleShard || len(b.OldVoterBoxes) == 0 || len(b.OldVoterBoxes) > placement.MaxReplicas {
		return errors.New("era is not for a space, or has an invalid number of voters")
	}
	return placement.ValidateReplicas([]placement.Replica{{ID: b.NewReplicaID, Box: b.SoleVoterBox, Role: placement.Voter}}, b.NewReplicaID+1)
}

func (k *Takeover) apply(t *txn) ResultCode {
	body, err := k.RosterChange.TakeoverBody()
	if err != nil || body.SurvivingBox != t.cmd.ProposerBox {
		return RejectedByRoster
	}
	p, ok := t.Placement(ident.CircleShard)
	if !ok || k.ReplicaID < p.NextReplicaID {
		return Invalid // Invariant: a replica ID is never reused.
	}
	if code := t.appendToRoster(k.RosterChange); code != Done {
		return code
	}
	if code := t.applyHeir(body.Heir); code != Done {
		return code
	}
	t.dropObsoletePetitions()
	return t.beginCircleEra(body.SurvivingBox, k.ReplicaID)
}

// beginCircleEra makes one box the only voter of the circle shard, with replica ID id. The other
// members become learners with the IDs that follow.
func (t *txn) beginCircleEra(box ident.BoxID, id ident.ReplicaID) ResultCode {
	first := placement.Replica{ID: id, Box: box, Role: placement.Voter}
	next := Placement{Replicas: []placement.Replica{first}, NextReplicaID: id + 1, Era: t.roster.Era(), EraFirstReplica: id}
	for _, b := range t.roster.ActiveBoxes() {
		if b.ID != box {
			next.Replicas = append(next.Replicas, placement.Replica{ID: next.NextReplicaID, Box: b.ID, Role: placement.Learner})
			next.NextReplicaID++
		}
	}
	if placement.ValidateReplicas(next.Replicas, next.NextReplicaID) != nil {
		return LimitReached
	}
	t.admittedReplicaID = id
	t.putPlacement(ident.CircleShard, next)
	return Done
}

func (b *BeginEra) apply(t *txn) ResultCode {
	p, ok := t.Placement(b.Shard)
	switch {
	case !ok:
		return NotFound
	case p.ModifiedAtIndex != b.IfVersion:
		return VersionConflict
	case b.NewReplicaID < p.NextReplicaID:
		return Invalid // Invariant: a replica ID is never reused.
	case !t.isActiveBox(b.SoleVoterBox):
		return InactiveBox
	case p.LossRecord == nil && !t.hasLostQuorum(b.Shard, b.OldVoterBoxes):
		return RejectedByRoster // the remaining voters are a majority, so a restart could discard entries that they committed
	}
	t.putPlacement(b.Shard, Placement{
		Replicas:      []placement.Replica{{ID: b.NewReplicaID, Box: b.SoleVoterBox, Role: placement.Voter}},
		NextReplicaID: b.NewReplicaID + 1, Era: p.Era + 1, EraFirstReplica: b.NewReplicaID, LastResetEra: p.LastResetEra,
	})
	s, _ := t.Space(b.Shard)
	box, _ := t.roster.Box(b.SoleVoterBox)
	t.logEvent(Event{Type: "space-goes-on", Attrs: map[string]string{"space": s.Name, "box": box.Name}})
	t.pauseLibraryAfterLostVoters(s, b.OldVoterBoxes)
	return Done
}

// hasLostQuorum reports whether so many of a space's voters have left the circle that the rest are
// not a majority. A box that left in a circle split and returned through a circle merge still
// counts as having left, because the circle state does not show whether its voting replica
// survived. Only the box that proposes restarting the space's Raft group knows that.
func (t *txn) hasLostQuorum(space ident.ShardID, voters []ident.BoxID) bool {
	remaining := slices.DeleteFunc(slices.Clone(voters), func(b ident.BoxID) bool { return !t.isActiveBox(b) || t.ReplicaIDFloor(space, b) != 0 })
	return len(remaining) <= len(voters)/2
}
