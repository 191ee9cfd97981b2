package placement

import (
	"cmp"
	"maps"
	"slices"

	"redhen/provision/ident"
)

const (
	// DefaultCopies is what a space with Copies 0 gets.
	DefaultCopies = 3
	// MaxVoters is the most voters of a shard.
	MaxVoters = 5
)

// Box is what a plan needs to know of a box.
type Box struct {
	ID    ident.BoxID
	House ident.HouseID
	// Keeper is the account whose spaces this box holds rather than others'; "" when not known.
	Keeper ident.AccountID
	// Active says that the box may hold replicas: false when it is gone, retired or about to retire.
	Active bool
	// Leaving says that the box is about to retire: it holds the circle shard, without a vote, and no space.
	Leaving bool
	// Replacement is the box that was named to follow this one, when not Active.
	Replacement ident.BoxID
	// OthersQuota is how many bytes the keeper lets it hold of others; 0 is no limit.
	OthersQuota int64
	// OthersUsedBytes is how many bytes of others it holds now, needed or not.
	OthersUsedBytes int64
	// DiskCapacity is how many bytes it has room for in all, 0 when not known; Reserved of them are the keeper's alone.
	DiskCapacity, KeeperReserve int64
	// AccountQuotas is how many bytes the keeper lets it hold of an account. Full are those who have filled theirs, if only with bytes on their way.
	AccountQuotas   map[ident.AccountID]int64
	AccountsAtQuota []ident.AccountID
	// RefusedAccounts lists the accounts whose spaces the keeper does not host.
	RefusedAccounts []ident.AccountID
}

// Space is a shard and where it is. The circle shard is one too: its Owner, Copies and Bytes do not matter.
type Space struct {
	ID    ident.ShardID
	Owner ident.AccountID
	// Copies is how many replicas are wanted; DefaultCopies when 0.
	Copies int
	// Bytes is the size of one copy. Shared of them are in another space of the owner, too.
	Bytes, SharedBytes int64
	// Replicas is the placement in force, in any order.
	Replicas []Replica
	// CompleteBoxes are the boxes that are known to have all of it, Released those whose notice for it is over.
	CompleteBoxes, NoticeExpiredBoxes []ident.BoxID
	// NextReplicaID is the replica ID that is drawn next; 1 when 0.
	NextReplicaID ident.ReplicaID
}

// Change is where a shard should be instead. Getting there safely is another's work.
type Change struct {
	Shard ident.ShardID
	// Replicas are ordered by ID. None: the last copies go.
	Replicas      []Replica
	NextReplicaID ident.ReplicaID
	// Reason is the first reason, in lower-case words, for the log.
	Reason string
}

// Plan returns the changes that bring every shard to where it should be, ordered
// by shard; none when all is well. Carried out, the next plan is empty, unless a
// move has made room that a space before it waited for.
//
// The circle shard goes to every active box. A space goes to as many boxes as it
// wants copies: one of its owner's own, then one in each house, the others where there
// is room. Only Rebalance moves copies to spread the load. Here, what is placed stays, unless its box is no longer Active, the keeper refuses the owner, the box is
// short of room and another has more (of another house, or of its own), or another house gains a first copy by
// it. A refused copy stays beside the others until two willing houses have all of the space, or its notice is over
// and one other house has. The last ones go when all notices are over, and no box takes the space.
//
// Voters stand one to a house: two in two houses, an odd number up to MaxVoters in
// more. Within a single house they are an odd number of boxes. None is Leaving, while any box stays.
func Plan(boxes []Box, spaces []Space) []Change {
	p := newPlanner(boxes, spaces)
	var changes []Change
	for _, s := range slices.SortedFunc(slices.Values(spaces), func(a, b Space) int { return cmp.Compare(a.ID, b.ID) }) {
		if c, ok := p.planShard(s); ok {
			changes = append(changes, c)
		}
	}
	return changes
}

// planner knows the boxes, and what the plan so far puts on each.
type planner struct {
	boxes         map[ident.BoxID]*boxLoad
	sortedBoxes   []*boxLoad                  // by box ID
	replacedBoxes map[ident.BoxID]ident.BoxID // replacement → the box it replaces
}

// boxLoad is a box under plan.
type boxLoad struct {
	Box
	placedBytes  int64 // bytes of the spaces on it
	othersBytes  int64 // of those that are not its keeper's
	bytesByOwner map[ident.AccountID]int64
	replicaCount int
}

func newPlanner(boxes []Box, spaces []Space) *planner {
	p := &planner{boxes: map[ident.BoxID]*boxLoad{}, replacedBoxes: map[ident.BoxID]ident.BoxID{}}
	for _, b := range boxes {
		p.boxes[b.ID] = &boxLoad{Box: b, bytesByOwner: map[ident.AccountID]int64{}}
	}
	for _, id := range slices.Sorted(maps.Keys(p.boxes)) {
		b := p.boxes[id]
		p.sortedBoxes = append(p.sortedBoxes, b)
		if !b.Active && b.Replacement != "" {
			p.replacedBoxes[b.Replacement] = id
		}
	}
	for _, s := range spaces {
		for _, r := range s.Replicas {
			p.adjustLoad(s, r.Box, +1)
		}
	}
	return p
}

// adjustLoad counts a replica of s on a box, or takes it away.
func (p *planner) adjustLoad(s Space, box ident.BoxID, sign int) {
	if b := p.boxes[box]; b != nil && s.ID != ident.CircleShard {
		b.placedBytes += int64(sign) * s.Bytes
		b.bytesByOwner[s.Owner] += int64(sign) * (s.Bytes - s.SharedBytes)
		b.replicaCount += sign
		if !s.isOwnersBox(b) {
			b.othersBytes += int64(sign) * s.Bytes
		}
	}
}

// planShard plans one shard; ok is false when it is where it should be.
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
	if len(chosen) == 0 {
		return Change{}, false
	}
	c = Change{Shard: s.ID, NextReplicaID: s.NextReplicaID}
	for _, b := range chosen {
		r, had := s.replicaOnBox(b.ID)
		if !had {
			r = Replica{ID: c.NextReplicaID, Box: b.ID, Role: Learner}
			c.NextReplicaID++
			p.adjustLoad(s, b.ID, +1)
			if !s.isOwnersBox(b) {
				b.OthersUsedBytes += s.Bytes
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
	return slices.DeleteFunc(slices.Clone(p.sortedBoxes), func(b *boxLoad) bool { return !b.Active })
}

// replicaOnBox returns the replica of s on a box.
func (s Space) replicaOnBox(box ident.BoxID) (Replica, bool) {
	i := slices.IndexFunc(s.Replicas, func(r Replica) bool { return r.Box == box })
	if i < 0 {
		return Replica{}, false
	}
	return s.Replicas[i], true
}

// desiredCopies returns how many replicas of s are wanted.
func (s Space) desiredCopies() int {
	if s.Copies <= 0 {
		return DefaultCopies
	}
	return min(s.Copies, MaxReplicas)
}
