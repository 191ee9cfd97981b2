package placement

import (
	"cmp"
	"maps"
	"slices"

	"redhen/provision/ident"
)

const (
	// DefaultCopies is the number of replicas of a space whose DesiredReplicaCount is 0.
	DefaultCopies = 3
	// MaxVoters is the maximum number of voters in a shard.
	MaxVoters = 5
)

// Box describes a box as input to the planner.
type Box struct {
	ID      ident.BoxID
	HouseID ident.HouseID
	// KeeperAccountID is the account of the box's keeper, or "" if it is unknown. The box is preferred for
	// the spaces of that account.
	KeeperAccountID ident.AccountID
	// IsActive reports whether the box may hold replicas. It is false if the box has been removed
	// from the circle or has retired.
	IsActive bool
	// IsRetiring reports whether the box is about to leave the circle. Such a box holds no spaces,
	// and is only a non-voting member of the circle shard (the Raft group that all boxes share).
	IsRetiring bool
	// IsOffline reports whether the box is unreachable now. Such a box gets no new replica.
	IsOffline bool
	// IsSilent reports whether the box has been offline for so long that its replicas do not count.
	// HasReturned reports whether it was silent and has not been back for long.
	IsSilent, HasReturned bool
	// ReplacementBox is the box that was designated to replace this one. It applies only if this
	// box is not active.
	ReplacementBox ident.BoxID
	// OthersQuota is the number of bytes that the keeper lets the box store for all other users
	// together. Zero means no limit.
	OthersQuota int64
	// OthersUsedBytes is the number of bytes that the box currently stores for other users,
	// including garbage.
	OthersUsedBytes int64
	// DiskCapacity is the total capacity of the box in bytes, or 0 if it is unknown.
	// KeeperReservedBytes is the part of it that only the keeper may use.
	DiskCapacity, KeeperReservedBytes int64
	// AccountQuotas is the number of bytes that the keeper lets the box store for each account.
	AccountQuotas map[ident.AccountID]int64
	// AccountsAtQuota lists the accounts that have filled their quota on the box, even if only with
	// data that is still being transferred.
	AccountsAtQuota []ident.AccountID
	// RefusedAccounts lists the accounts whose spaces the keeper refuses to host.
	RefusedAccounts []ident.AccountID
}

// Space describes a shard and its current placement. It also describes the circle shard, for which
// OwnerAccountID, DesiredReplicaCount and ReplicaSizeBytes are ignored.
type Space struct {
	ID             ident.ShardID
	OwnerAccountID ident.AccountID
	// DesiredReplicaCount is the desired number of replicas. Zero means [DefaultCopies].
	DesiredReplicaCount int
	// ReplicaSizeBytes is the size of one replica. BytesInOwnersOtherSpaces is the part of it that is also in another space
	// of the same owner.
	ReplicaSizeBytes, BytesInOwnersOtherSpaces int64
	// WaitingBytes is the size of the writes that wait for a second house. They steer the space to
	// boxes with room for them. They may never arrive, so they keep no copy from any box.
	WaitingBytes int64
	// Replicas is the current placement, in any order.
	Replicas []Replica
	// BoxesWithCompleteCopy lists the boxes that are known to have a complete copy of the space.
	// NoticeExpiredBoxes lists the boxes that refuse to host the space and whose notice period
	// before deleting it has expired.
	BoxesWithCompleteCopy, NoticeExpiredBoxes []ident.BoxID
	// CaughtUpBoxes lists the boxes that are known to lack at most the last few seconds of writes.
	// UnfinishedBoxes lists those that went offline before their copy was finished, and have stayed
	// offline for an hour. HasLeader is true if the shard is known to have a Raft leader.
	CaughtUpBoxes, UnfinishedBoxes []ident.BoxID
	HasLeader                      bool
	// NextReplicaID is the next replica ID to assign. Zero is treated as 1.
	NextReplicaID ident.ReplicaID
}

// Change is the new target placement of a shard. Moving the replicas safely is not the job of this
// package.
type Change struct {
	Shard ident.ShardID
	// Replicas is sorted by ID. An empty list means that the last replicas are removed.
	Replicas      []Replica
	NextReplicaID ident.ReplicaID
	// Reason says why the placement changes, as a lower-case phrase for the log. If several reasons
	// apply, it gives only the first.
	Reason string
}

// Plan returns the changes that bring every shard to its desired placement, sorted by shard. It
// returns none if all shards are placed correctly. After the changes are applied, the next plan is
// empty, unless a move freed capacity that an earlier space in the order was waiting for.
//
// The circle shard is placed on every active box. A space is placed on as many boxes as it wants
// copies: first on one of its owner's boxes, then on one box in each house, and then wherever there
// is free space. Only [Rebalance] moves replicas to spread the load. Plan leaves an existing
// replica in place unless one of the following holds:
//
//   - Its box is no longer active.
//   - The keeper refuses to host the owner's spaces.
//   - Its box is short of space and another box, in another house or in the same house, has more.
//   - Moving it gives another house its first copy.
//
// A replica that moves within a house, or between its owner's boxes, stays until the new one is
// complete. [ReleaseSurplus] removes other people's third copies from a box whose keeper needs the
// space.
//
// A refused replica stays, in addition to the others, until two willing houses have a complete
// copy, or until its notice period has expired and one other house has a complete copy. The last
// replicas are removed when all notice periods have expired and no box accepts the space.
//
// A replica on a silent box does not count as a copy. It stays in addition to the others, and loses
// its vote if another replica can have it.
//
// Each house has at most one voter. Two houses have two voters, and more houses have an odd number
// up to [MaxVoters]. If all replicas are in a single house, an odd number of its boxes vote. A box
// that is leaving does not vote as long as any other box stays.
func Plan(boxes []Box, spaces []Space) []Change {
	p := newPlanner(boxes, spaces)
	var changes []Change
	for _, s := range slices.SortedFunc(slices.Values(spaces), p.compareUrgency) {
		if c, ok := p.planShard(s); ok {
			changes = append(changes, c)
		}
	}
	slices.SortFunc(changes, func(a, b Change) int { return cmp.Compare(a.Shard, b.Shard) })
	return changes
}

// planner tracks the boxes and the load that the plan so far puts on each.
type planner struct {
	boxes                    map[ident.BoxID]*boxLoad
	sortedBoxes              []*boxLoad                  // sorted by box ID
	replacedBoxByReplacement map[ident.BoxID]ident.BoxID // maps a replacement to the box it replaces
	spaces                   []Space                     // as they were before the plan
	awaitsSuccessor          bool                        // see [AwaitsSuccessor]
}

// boxLoad is a box together with the load that the plan puts on it.
type boxLoad struct {
	Box
	placedBytes    int64 // total size of the spaces placed on the box
	nonKeeperBytes int64 // the part of placedBytes that does not belong to the box's keeper
	bytesByOwner   map[ident.AccountID]int64
	replicaCount   int
	isSuperseded   bool // another box takes over the space that is being planned
}

func newPlanner(boxes []Box, spaces []Space) *planner {
	p := &planner{spaces: spaces, boxes: map[ident.BoxID]*boxLoad{}, replacedBoxByReplacement: map[ident.BoxID]ident.BoxID{}}
	for _, b := range boxes {
		p.boxes[b.ID] = &boxLoad{Box: b, bytesByOwner: map[ident.AccountID]int64{}}
	}
	for _, id := range slices.Sorted(maps.Keys(p.boxes)) {
		b := p.boxes[id]
		p.sortedBoxes = append(p.sortedBoxes, b)
		if !b.IsActive && b.ReplacementBox != "" {
			p.replacedBoxByReplacement[b.ReplacementBox] = id
		}
	}
	for _, s := range spaces {
		for _, r := range s.Replicas {
			p.adjustLoad(s, r.Box, +1)
		}
	}
	return p
}

// adjustLoad adds a replica of s to the load of a box if sign is +1, or subtracts it if sign is -1.
func (p *planner) adjustLoad(s Space, box ident.BoxID, sign int) {
	if b := p.boxes[box]; b != nil && s.ID != ident.CircleShard {
		b.placedBytes += int64(sign) * s.ReplicaSizeBytes
		b.bytesByOwner[s.OwnerAccountID] += int64(sign) * (s.ReplicaSizeBytes - s.BytesInOwnersOtherSpaces)
		b.replicaCount += sign
		if !s.isOwnersBox(b) {
			b.nonKeeperBytes += int64(sign) * s.ReplicaSizeBytes
		}
	}
}

// planShard plans one shard. The ok result is false if the shard needs no change.
func (p *planner) planShard(s Space) (c Change, ok bool) {
	s.NextReplicaID = max(s.NextReplicaID, 1)
	s.Replicas = slices.SortedFunc(slices.Values(s.Replicas), compareReplicaIDs)
	if p.shouldRemoveLastReplicas(s) {
		return Change{Shard: s.ID, NextReplicaID: s.NextReplicaID, Reason: "its notice is over"}, true
	}
	var chosen []*boxLoad
	if s.ID == ident.CircleShard {
		chosen = p.activeBoxes()
	} else {
		chosen = p.selectBoxes(s)
	}
	if len(chosen) == 0 || p.isBlockedBySilence(s) {
		return Change{}, false
	}
	chosen = append(chosen, p.retainUntilSucceeded(s, chosen)...)
	chosen = append(chosen, p.absentAndSurplusBoxes(s, chosen)...)
	c = Change{Shard: s.ID, NextReplicaID: s.NextReplicaID}
	for _, b := range chosen {
		r, had := s.replicaOnBox(b.ID)
		if !had {
			r = Replica{ID: c.NextReplicaID, Box: b.ID, Role: Learner}
			c.NextReplicaID++
			p.adjustLoad(s, b.ID, +1)
			if !s.isOwnersBox(b) {
				b.OthersUsedBytes += s.ReplicaSizeBytes
			}
		}
		c.Replicas = append(c.Replicas, r)
	}
	for _, r := range s.Replicas {
		if !slices.ContainsFunc(chosen, func(b *boxLoad) bool { return b.ID == r.Box }) {
			p.adjustLoad(s, r.Box, -1)
		}
	}
	slices.SortFunc(c.Replicas, compareReplicaIDs)
	p.assignRoles(s, c.Replicas)
	c.Reason = p.changeReason(s, c)
	return c, !slices.Equal(c.Replicas, s.Replicas)
}

func compareReplicaIDs(a, b Replica) int { return cmp.Compare(a.ID, b.ID) }

func (p *planner) activeBoxes() []*boxLoad {
	return slices.DeleteFunc(slices.Clone(p.sortedBoxes), func(b *boxLoad) bool { return !b.IsActive })
}

// replicaOnBox returns the replica of s on a box, and whether there is one.
func (s Space) replicaOnBox(box ident.BoxID) (Replica, bool) {
	i := slices.IndexFunc(s.Replicas, func(r Replica) bool { return r.Box == box })
	if i < 0 {
		return Replica{}, false
	}
	return s.Replicas[i], true
}

// desiredCopies returns the desired number of replicas of s.
func (s Space) desiredCopies() int {
	if s.DesiredReplicaCount <= 0 {
		return DefaultCopies
	}
	return min(s.DesiredReplicaCount, MaxReplicas)
}
