package circlestate

import (
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// MaxMembers is how many people a space may have beside its owner.
const MaxMembers = 256

// Permission is what a person may do in a space. Each includes those before it.
type Permission uint8

// The rights. Their numbers are stored.
const (
	PermissionNone   Permission = iota
	PermissionView              // look, give hearts, comment
	PermissionAdd               // add, and remove one's own
	PermissionManage            // remove all, add people, make links; of a site: its makers
)

// Member is a person with a right in a space that another owns.
type Member struct {
	Account    ident.AccountID `cbor:"1,keyasint"`
	Permission Permission      `cbor:"2,keyasint"`
}

// SetMember says what one person may do in an album or a site; Nothing takes them out.
// Who no longer cares for it loses the links that they made there.
type SetMember struct {
	Space         ident.ShardID   `cbor:"1,keyasint"`
	Account       ident.AccountID `cbor:"2,keyasint"`
	Permission    Permission      `cbor:"3,keyasint,omitempty"`
	BranchHistory *BranchHistory  `cbor:"4,keyasint,omitempty"`
}

// SetOwner gives an album or a site to another person. Who had it goes on caring for it.
type SetOwner struct {
	Space         ident.ShardID   `cbor:"1,keyasint"`
	Owner         ident.AccountID `cbor:"2,keyasint"`
	BranchHistory *BranchHistory  `cbor:"3,keyasint,omitempty"`
}

// AlbumName returns the name for an album. It is as much by chance as the ID, so that no
// album takes a name that a person or a site could want; people see its Title.
func AlbumName(id ident.ShardID) string { return fmt.Sprintf("album.%016x", uint64(id)) }

// PermissionOf returns what a person may do in the space; the caller minds Ended.
func (s Space) PermissionOf(account ident.AccountID) Permission {
	if account != "" && account == s.Owner {
		return PermissionManage
	}
	if i := s.memberIndex(account); i >= 0 {
		return s.Members[i].Permission
	}
	return PermissionNone
}

func (s Space) memberIndex(account ident.AccountID) int {
	return slices.IndexFunc(s.Members, func(m Member) bool { return m.Account == account })
}

func (s *Space) setMember(account ident.AccountID, perm Permission) {
	switch i := s.memberIndex(account); {
	case i >= 0 && perm == PermissionNone:
		s.Members = slices.Delete(s.Members, i, i+1)
	case i >= 0:
		s.Members[i].Permission = perm
	case perm != PermissionNone:
		s.Members = append(s.Members, Member{account, perm})
	}
}

// IsPersonalSpace reports whether a space holds the own files of an account, also of a removed one.
// It has no members, is no site and never gets another owner.
func (v View) IsPersonalSpace(s Space) bool {
	a, ok := v.Account(s.Owner)
	return ok && a.Space == s.ID
}

// IsAlbum reports whether a space is an album or a shared folder: nobody's own, and no site.
func (v View) IsAlbum(s Space) bool { return s.Site == nil && !v.IsPersonalSpace(s) }

// SpacesOf returns the spaces in which a person has a right, their own and ended ones too,
// ordered by shard.
func (v View) SpacesOf(account ident.AccountID) []Space {
	return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return s.PermissionOf(account) == PermissionNone })
}

// OrphanedSpaces returns the albums and sites whose owner was removed and had no heir. They stay
// until the keepers give them an owner or an end.
func (v View) OrphanedSpaces() []Space {
	return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return v.isActiveAccount(s.Owner) || v.IsPersonalSpace(s) || s.DeletedAt != 0 })
}

func (s *Space) checkMembers() error {
	if len(s.Members) > MaxMembers {
		return errOutOfBounds
	}
	for i, m := range s.Members {
		if checkHexID(string(m.Account)) != nil || m.Permission == PermissionNone || m.Permission > PermissionManage || m.Account == s.Owner || s.memberIndex(m.Account) != i {
			return fmt.Errorf("member %.32q with right %d", m.Account, m.Permission)
		}
	}
	return nil
}

func (m *SetMember) check() error {
	if m.Permission > PermissionManage {
		return fmt.Errorf("right %d", m.Permission)
	}
	return errors.Join(checkHexID(string(m.Account)), m.BranchHistory.check())
}

func (o *SetOwner) check() error {
	return errors.Join(checkHexID(string(o.Owner)), o.BranchHistory.check())
}

func memberHistoryKey(space ident.ShardID, account ident.AccountID) []byte {
	return historyKey(space, settingMember, string(account))
}

func (m *SetMember) apply(t *txn) ResultCode {
	s, ok := t.Space(m.Space)
	switch {
	case !ok, !t.isActiveAccount(m.Account):
		return NotFound
	case t.IsPersonalSpace(s), m.Account == s.Owner:
		return Invalid
	}
	if s.setMember(m.Account, m.Permission); len(s.Members) > MaxMembers {
		return LimitReached
	}
	if m.Permission < PermissionManage {
		t.dropLinksBy(s.ID, m.Account)
	}
	t.putSpace(s)
	return t.recordChange(memberHistoryKey(s.ID, m.Account), m.BranchHistory)
}

func (o *SetOwner) apply(t *txn) ResultCode {
	s, ok := t.Space(o.Space)
	switch {
	case !ok, !t.isActiveAccount(o.Owner):
		return NotFound
	case t.IsPersonalSpace(s):
		return Invalid
	case o.BranchHistory != nil && s.PermissionOf(o.Owner) == PermissionNone:
		return VersionConflict
	}
	if t.isActiveAccount(s.Owner) {
		s.setMember(s.Owner, PermissionManage)
		t.recordChange(memberHistoryKey(s.ID, s.Owner), nil)
	}
	return t.transferOwnership(s, o.Owner, o.BranchHistory)
}

func (t *txn) transferOwnership(s Space, owner ident.AccountID, b *BranchHistory) ResultCode {
	if s.PermissionOf(owner) < PermissionManage {
		t.recordChange(memberHistoryKey(s.ID, owner), nil)
	}
	if s.setMember(owner, PermissionNone); len(s.Members) > MaxMembers {
		return LimitReached
	}
	s.Owner = owner
	t.putSpace(s)
	return t.recordChange(historyKey(s.ID, settingOwner, ""), b)
}

// removeFromAllSpaces takes a person who is removed out of all spaces. What they shared stays with
// whom they shared it; links to their own files end, since nobody else could end them.
func (t *txn) removeFromAllSpaces(a Account) {
	t.dropLinksBy(a.Space, a.ID)
	for _, s := range t.SpacesOf(a.ID) {
		if s.Owner != a.ID {
			s.setMember(a.ID, PermissionNone)
			t.putSpace(s)
		} else if heir, ok := s.Heir(); ok {
			t.transferOwnership(s, heir, nil)
		}
	}
}

// Heir is the first who cares for a space, else the first member of an album. Nobody
// becomes a maker of a site unasked.
func (s Space) Heir() (ident.AccountID, bool) {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Permission == PermissionManage })
	if i < 0 && (s.Site != nil || len(s.Members) == 0) {
		return "", false
	}
	return s.Members[max(i, 0)].Account, true
}
