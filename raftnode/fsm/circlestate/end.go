package circlestate

import (
	"bytes"

	"redhen/provision/ident"
)

// EndSpace hides a space, or with Undo shows it again as it was. It keeps its name, its
// members and its copies. An account's own space ends only after the account.
type EndSpace struct {
	Space   ident.ShardID `cbor:"1,keyasint"`
	Undo    bool          `cbor:"2,keyasint,omitempty"`
	Brought *Brought      `cbor:"3,keyasint,omitempty"`
}

// RemoveSpace removes for good the ended space whose Version is If, with its links and its
// placement. Its name and its domains are free again; its ID never is.
type RemoveSpace struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	If    uint64        `cbor:"2,keyasint"`
}

// Removed reports whether a space was removed for good. One that is only unknown was not:
// this box may be behind, or a branch may still bring it.
func (v View) Removed(id ident.ShardID) bool { return v.has(removedKey(id)) }

// RemovedSpaces returns all that were removed for good, in order.
func (v View) RemovedSpaces() []ident.ShardID { return all[ident.ShardID](v, tableRemoved) }

func removedKey(id ident.ShardID) []byte { return numberKey(tableRemoved, uint64(id)) }
func endTrail(id ident.ShardID) []byte   { return trailKey(id, matterEnd, "") }

func (e *EndSpace) check() error    { return e.Brought.check() }
func (r *RemoveSpace) check() error { return nil }

func (e *EndSpace) apply(t *txn) Code {
	s, ok := t.Space(e.Space)
	switch {
	case !ok:
		return Missing
	case t.IsOwn(s) && t.stands(s.Owner):
		return Invalid
	case e.Undo:
		s.Ended = 0
	case s.Ended == 0:
		s.Ended = max(t.cmd.Time, 1)
	}
	t.putSpace(s)
	return t.mark(endTrail(s.ID), e.Brought)
}

func (r *RemoveSpace) apply(t *txn) Code {
	s, ok := t.Space(r.Space)
	switch {
	case !ok:
		return Missing
	case s.Version != r.If:
		return Changed
	case s.Ended == 0:
		return Invalid
	}
	t.removeSpace(s)
	return Done
}

func (t *txn) removeSpace(s Space) {
	for _, l := range t.Links(s.ID) {
		t.dropLink(s.ID, l.Hash)
	}
	for key := range t.r.Scan(numberKey(tableTrails, uint64(s.ID)), nil) {
		if !bytes.Equal(key, endTrail(s.ID)) { // by that one a branch tells of the end
			t.delete(bytes.Clone(key))
		}
	}
	t.freeDomains(s)
	t.delete(spaceKey(s.ID))
	t.delete(spaceNameKey(s.Name))
	t.delete(placementKey(s.ID))
	t.put(removedKey(s.ID), s.ID)
	t.meta.Spaces--
}
