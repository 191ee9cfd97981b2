package circlestate

import (
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/datakind"
)

// MaxMembers is the maximum number of members of a space, not counting its owner.
const MaxMembers = 256

// Permission is a user's level of access to a space. Each level includes the lower ones.
type Permission uint8

// The permission levels. Their numeric values are stored.
const (
	PermissionNone   Permission = iota
	PermissionView              // view, like and comment
	PermissionAdd               // add items and remove one's own
	PermissionManage            // remove anything, add members, create links; edit a site
)

// SpaceMember is a user who has a permission in a space that another user owns.
type SpaceMember struct {
	Account    ident.AccountID `cbor:"1,keyasint"`
	Permission Permission      `cbor:"2,keyasint"`
	// CanEdit extends PermissionAdd: the user may also change and delete the items of others, but
	// not permanently. It requires ShareMinFormatLevel.
	CanEdit bool `cbor:"3,keyasint,omitempty"`
}

// SetMember sets a user's permission in an album or a site. PermissionNone removes the user from
// it. A user who loses PermissionManage also loses the share links that they created in the space.
type SetMember struct {
	Space         ident.ShardID   `cbor:"1,keyasint"`
	Account       ident.AccountID `cbor:"2,keyasint"`
	Permission    Permission      `cbor:"3,keyasint,omitempty"`
	BranchHistory *BranchHistory  `cbor:"4,keyasint,omitempty"`
	CanEdit       bool            `cbor:"5,keyasint,omitempty"` // see [SpaceMember.CanEdit]
}

// SetOwner transfers an album or a site to another user. The previous owner keeps PermissionManage.
type SetOwner struct {
	Space         ident.ShardID   `cbor:"1,keyasint"`
	NewOwnerID    ident.AccountID `cbor:"2,keyasint"`
	BranchHistory *BranchHistory  `cbor:"3,keyasint,omitempty"`
}

// AlbumSpaceName returns the Name for an album. The name is as random as the ID, so that an album never
// takes a name that a user or a site might want. Users see the album's Title instead.
func AlbumSpaceName(id ident.ShardID) string { return fmt.Sprintf("album.%016x", uint64(id)) }

// PermissionOf returns a user's permission in the space. The caller must check DeletedAt
// separately.
func (s Space) PermissionOf(account ident.AccountID) Permission { return s.Member(account).Permission }

// Member is like [Space.PermissionOf], but returns the user's whole right.
func (s Space) Member(account ident.AccountID) SpaceMember {
	if account != "" && account == s.OwnerID {
		return SpaceMember{Account: account, Permission: PermissionManage}
	}
	if i := s.memberIndex(account); i >= 0 {
		return s.Members[i]
	}
	return SpaceMember{Account: account}
}

// MayEdit reports whether the member may change and delete the items of others.
func (m SpaceMember) MayEdit() bool { return m.CanEdit || m.Permission == PermissionManage }

// Intersect returns the right that both m and o grant.
func (m SpaceMember) Intersect(o SpaceMember) SpaceMember {
	perm := min(m.Permission, o.Permission)
	return SpaceMember{m.Account, perm, perm == PermissionAdd && m.MayEdit() && o.MayEdit()}
}

// withOwner returns the owner, followed by the members.
func (s Space) withOwner() []SpaceMember {
	return append([]SpaceMember{s.Member(s.OwnerID)}, s.Members...)
}

func (s Space) memberIndex(account ident.AccountID) int {
	return slices.IndexFunc(s.Members, func(m SpaceMember) bool { return m.Account == account })
}

func (s *Space) setMember(account ident.AccountID, perm Permission) {
	s.putMember(SpaceMember{Account: account, Permission: perm})
}

func (s *Space) putMember(m SpaceMember) {
	switch i := s.memberIndex(m.Account); {
	case i >= 0 && m.Permission == PermissionNone:
		s.Members = slices.Delete(s.Members, i, i+1)
	case i >= 0:
		s.Members[i] = m
	case m.Permission != PermissionNone:
		s.Members = append(s.Members, m)
	}
}

// IsPersonalSpace reports whether a space holds the personal files of an account, which may be a
// removed account. A personal space has no members, is not a site and never changes its owner.
func (v View) IsPersonalSpace(s Space) bool {
	a, ok := peekRecord[Account](v, accountKey(s.OwnerID))
	return ok && a.PersonalSpace == s.ID
}

// IsAlbum reports whether a space is an album or a shared folder, which means that it is not a
// personal space, a site or a bucket.
func (v View) IsAlbum(s Space) bool { return s.Site == nil && s.Bucket == nil && !v.IsPersonalSpace(s) }

// SpacesOf returns the spaces in which a user has any permission, ordered by shard ID. It includes
// the user's personal space and soft-deleted spaces.
func (v View) SpacesOf(account ident.AccountID) []Space {
	return v.SpacesWhere(func(s Space) bool { return s.PermissionOf(account) != PermissionNone })
}

// OrphanedSpaces returns the shared spaces whose owner was removed and that had no member who
// could inherit them. They stay until the keepers assign an owner or delete them.
func (v View) OrphanedSpaces() []Space {
	return ownCopy(v, Derive(v, orphanedSpacesKey{}, func(v View) []Space {
		return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return v.isActiveAccount(s.OwnerID) || v.IsPersonalSpace(s) || s.DeletedAt != 0 })
	}))
}

// orphanedSpacesKey is the key under which [View.OrphanedSpaces] is derived.
type orphanedSpacesKey struct{}

func (s *Space) checkMembers() error {
	if len(s.Members) > MaxMembers {
		return errOutOfBounds
	}
	for i, m := range s.Members {
		if checkHexID(string(m.Account)) != nil || m.Permission == PermissionNone || !m.hasValidRight() || m.Account == s.OwnerID || s.memberIndex(m.Account) != i {
			return fmt.Errorf("member %.32q with permission %d", m.Account, m.Permission)
		}
	}
	return nil
}

func (m SpaceMember) hasValidRight() bool {
	return m.Permission <= PermissionManage && (!m.CanEdit || m.Permission == PermissionAdd)
}

func (m *SetMember) member() SpaceMember { return SpaceMember{m.Account, m.Permission, m.CanEdit} }

func (m *SetMember) check() error {
	if !m.member().hasValidRight() {
		return fmt.Errorf("permission %d", m.Permission)
	}
	return errors.Join(checkHexID(string(m.Account)), m.BranchHistory.check())
}

func (o *SetOwner) check() error {
	return errors.Join(checkHexID(string(o.NewOwnerID)), o.BranchHistory.check())
}

func memberHistoryKey(space ident.ShardID, account ident.AccountID) []byte {
	return historyKey(space, settingMember, string(account))
}

func (m *SetMember) apply(t *txn) ResultCode {
	s, ok := t.Space(m.Space)
	switch {
	case !ok, !t.isActiveAccount(m.Account):
		return NotFound
	case t.IsPersonalSpace(s), m.Account == s.OwnerID:
		return Invalid
	}
	if s.putMember(m.member()); len(s.Members) > MaxMembers {
		return LimitReached
	}
	if m.Permission < PermissionManage {
		t.dropLinksBy(s.ID, m.Account)
	}
	if m.Permission != PermissionNone {
		s.convertToOrdinaryAlbum()
	}
	t.putSpace(s)
	return t.recordChange(memberHistoryKey(s.ID, m.Account), m.BranchHistory)
}

func (o *SetOwner) apply(t *txn) ResultCode {
	s, ok := t.Space(o.Space)
	switch {
	case !ok, !t.isActiveAccount(o.NewOwnerID):
		return NotFound
	case t.IsPersonalSpace(s):
		return Invalid
	case o.BranchHistory != nil && s.PermissionOf(o.NewOwnerID) == PermissionNone:
		return VersionConflict
	}
	if t.isActiveAccount(s.OwnerID) {
		s.setMember(s.OwnerID, PermissionManage)
		t.recordChange(memberHistoryKey(s.ID, s.OwnerID), nil)
	}
	return t.transferOwnership(s, o.NewOwnerID, o.BranchHistory)
}

func (t *txn) transferOwnership(s Space, owner ident.AccountID, b *BranchHistory) ResultCode {
	if s.PermissionOf(owner) < PermissionManage {
		t.recordChange(memberHistoryKey(s.ID, owner), nil)
	}
	if s.setMember(owner, PermissionNone); len(s.Members) > MaxMembers {
		return LimitReached
	}
	s.OwnerID = owner
	s.convertToOrdinaryAlbum()
	t.putSpace(s)
	return t.recordChange(historyKey(s.ID, settingOwner, ""), b)
}

// removeFromAllSpaces removes a user whose account is being removed from all spaces. What the user
// shared stays available to those it was shared with. Share links to the user's personal files are
// deleted, because no other user could delete them.
func (t *txn) removeFromAllSpaces(a Account) {
	t.dropLinksBy(a.PersonalSpace, a.ID)
	t.dropEditorLinksOf(a)
	for _, s := range t.SpacesOf(a.ID) {
		if s.OwnerID != a.ID {
			s.setMember(a.ID, PermissionNone)
			t.putSpace(s)
		} else if heir, ok := s.NextOwner(); ok {
			t.transferOwnership(s, heir, nil)
		}
	}
}

// NextOwner returns the user who inherits the space when its owner is removed: the first member with
// PermissionManage or else, for an album, the first member. A member never becomes an editor of a
// site or a manager of a bucket automatically.
func (s Space) NextOwner() (ident.AccountID, bool) {
	i := slices.IndexFunc(s.Members, func(m SpaceMember) bool { return m.Permission == PermissionManage })
	if i < 0 && (s.sharedKind().Removal != datakind.PassesToMember || len(s.Members) == 0) {
		return "", false
	}
	return s.Members[max(i, 0)].Account, true
}
