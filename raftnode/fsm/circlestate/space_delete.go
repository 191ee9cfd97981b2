package circlestate

import (
	"bytes"

	"redhen/provision/ident"
)

// SoftDeleteSpace hides a space, or with Undo shows it again as it was. It keeps its name, its
// members and its copies. An account's own space ends only after the account.
type SoftDeleteSpace struct {
	Space         ident.ShardID  `cbor:"1,keyasint"`
	Undo          bool           `cbor:"2,keyasint,omitempty"`
	BranchHistory *BranchHistory `cbor:"3,keyasint,omitempty"`
}

// PurgeSpace removes for good the ended space whose Version is If, with its links and its
// placement. Its name and its domains are free again; its ID never is.
type PurgeSpace struct {
	Space     ident.ShardID `cbor:"1,keyasint"`
	IfVersion uint64        `cbor:"2,keyasint"`
}

// IsSpacePurged reports whether a space was removed for good. One that is only unknown was not:
// this box may be behind, or a branch may still bring it.
func (v View) IsSpacePurged(id ident.ShardID) bool { return v.has(purgedSpaceKey(id)) }

// PurgedSpaces returns all that were removed for good, in order.
func (v View) PurgedSpaces() []ident.ShardID { return allRecords[ident.ShardID](v, tablePurgedSpaces) }

func purgedSpaceKey(id ident.ShardID) []byte       { return numberKey(tablePurgedSpaces, uint64(id)) }
func softDeleteHistoryKey(id ident.ShardID) []byte { return historyKey(id, settingSoftDelete, "") }

func (e *SoftDeleteSpace) check() error { return e.BranchHistory.check() }
func (r *PurgeSpace) check() error      { return nil }

func (e *SoftDeleteSpace) apply(t *txn) ResultCode {
	s, ok := t.Space(e.Space)
	switch {
	case !ok:
		return NotFound
	case t.IsPersonalSpace(s) && t.isActiveAccount(s.Owner):
		return Invalid
	case e.Undo:
		s.DeletedAt = 0
	case s.DeletedAt == 0:
		s.DeletedAt = max(t.cmd.Time, 1)
	}
	t.putSpace(s)
	return t.recordChange(softDeleteHistoryKey(s.ID), e.BranchHistory)
}

func (r *PurgeSpace) apply(t *txn) ResultCode {
	s, ok := t.Space(r.Space)
	switch {
	case !ok:
		return NotFound
	case s.Version != r.IfVersion:
		return VersionConflict
	case s.DeletedAt == 0:
		return Invalid
	}
	t.purgeSpace(s)
	return Done
}

func (t *txn) purgeSpace(s Space) {
	for _, l := range t.ShareLinks(s.ID) {
		t.dropLink(s.ID, l.Hash)
	}
	for key := range t.r.Scan(numberKey(tableChangeHistories, uint64(s.ID)), nil) {
		if !bytes.Equal(key, softDeleteHistoryKey(s.ID)) { // by that one a branch tells of the end
			t.delete(bytes.Clone(key))
		}
	}
	t.releaseDomains(s)
	t.delete(spaceKey(s.ID))
	t.delete(spaceNameKey(s.Name))
	t.delete(placementKey(s.ID))
	t.put(purgedSpaceKey(s.ID), s.ID)
	t.meta.SpaceCount--
}
