package circlestate

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// newSpace makes a space and its first placement. The caller has seen to it that
// the owner exists, or makes it in the same command.
func (t *txn) newSpace(n NewSpace) Code {
	s := n.Space
	switch {
	case t.meta.Spaces >= MaxSpaces:
		return Full
	case t.has(spaceKey(s.ID)), t.has(placementKey(s.ID)), t.Removed(s.ID):
		return Exists
	case t.has(spaceNameKey(s.Name)):
		return NameTaken
	case !t.allActive(n.Replicas):
		return Stranger
	}
	s.Created, s.First, s.Ended = t.cmd.Time, n.Replicas, 0
	t.putSpace(s)
	t.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	t.meta.Spaces++
	t.putPlacement(s.ID, Placement{Replicas: n.Replicas, Next: ident.ReplicaID(len(n.Replicas) + 1)})
	return Done
}

func (t *txn) putSpace(s Space) {
	s.Version = t.index
	t.put(spaceKey(s.ID), s)
}

func (t *txn) putPlacement(id ident.ShardID, p Placement) {
	p.Version = t.index
	t.put(placementKey(id), p)
}

func (t *txn) allActive(rs []placement.Replica) bool {
	for _, r := range rs {
		if !t.active(r.Box) {
			return false
		}
	}
	return true
}

func (n *NewSpace) apply(t *txn) Code {
	if _, ok := t.standing(n.Space.Owner); !ok {
		return Missing
	}
	for _, m := range n.Space.Members {
		if !t.stands(m.Account) {
			return Missing
		}
		t.mark(memberTrail(n.Space.ID, m.Account), nil)
	}
	if code := t.newSpace(*n); code != Done || n.Space.Site == nil {
		return code
	}
	return t.enterSite(n.Space, nil)
}

func (p *PutSpace) apply(t *txn) Code {
	s, ok := t.Space(p.Space.ID)
	switch {
	case !ok:
		return Missing
	case s.Version != p.If:
		return Changed
	case s.Name != p.Space.Name || s.Owner != p.Space.Owner:
		return Invalid
	}
	s.Title, s.Copies, s.Listed = p.Space.Title, p.Space.Copies, p.Space.Listed
	t.putSpace(s)
	return Done
}

func (s *SetPlacement) apply(t *txn) Code {
	old, ok := t.Placement(s.Shard)
	switch {
	case !ok:
		return Missing
	case old.Version != s.If:
		return Changed
	case len(s.Replicas) == 0 || s.Next < old.Next || old.Loss != nil:
		return Invalid
	}
	stays := map[placement.Replica]bool{}
	for _, r := range old.Replicas {
		stays[placement.Replica{ID: r.ID, Box: r.Box}] = true
	}
	for _, r := range s.Replicas {
		switch {
		case stays[placement.Replica{ID: r.ID, Box: r.Box}]:
		case r.ID < old.Next: // Invariant: a replica ID never names another replica.
			return Invalid
		case !t.active(r.Box):
			return Stranger
		}
	}
	t.putPlacement(s.Shard, Placement{Replicas: s.Replicas, Next: s.Next, Era: old.Era, Begins: old.Begins, Anew: old.Anew})
	return Done
}

func (e *Entry) apply(t *txn) Code {
	t.note(*e)
	return Done
}
