package circlestate

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// ShareMinFormatLevel is the format level from which a circle stores a [Share] and
// [SpaceMember.CanEdit].
const ShareMinFormatLevel = 4

// Share gives other users access to a part of a personal space, without a copy. It is either a
// folder share or a library share, whose members may view the photos of the space. The record exists
// while it has members.
//
// The removal of an account leaves the record unchanged, so that a user who left in a circle split
// is a member again after a reunion. The methods of [View] apply the effects of removals.
type Share struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	// Folder is the catalog node ID of the folder, or zero for a library share.
	Folder [16]byte `cbor:"2,keyasint,omitzero"`
	// Members is in the order in which the members were added.
	Members []ShareMember `cbor:"3,keyasint,omitempty"`
	// Title is the folder's name, and IsSuspended means that the folder is in the trash. The boxes
	// that store the space update both, so that a list of shares needs no access to the space.
	Title       string `cbor:"4,keyasint,omitempty"`
	IsSuspended bool   `cbor:"5,keyasint,omitempty"`
	CreatedAt   int64  `cbor:"6,keyasint,omitempty"`
	// File is set if a single file is shared, which members see as a folder with this one file. Folder
	// then only identifies the share; see [Share.Node].
	File *SharedFile `cbor:"7,keyasint,omitempty"`
}

// ShareMember is a user's right in a [Share].
type ShareMember struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	// Permission is at most PermissionAdd for a folder, and PermissionView for a library.
	Permission Permission `cbor:"2,keyasint,omitempty"`
	CanEdit    bool       `cbor:"3,keyasint,omitempty"` // see [SpaceMember.CanEdit]
	// Since excludes the photos of a library that were taken earlier, in Unix milliseconds. Zero
	// excludes none.
	Since int64 `cbor:"4,keyasint,omitempty"`
	// SharedAt is when the user became a member. Apply sets it.
	SharedAt int64 `cbor:"5,keyasint,omitempty"`
	// Folders limits a library to some folders. It requires LibraryFoldersMinFormatLevel.
	Folders *LibraryFolders `cbor:"6,keyasint,omitempty"`
	// CanCreateLinks lets a member with CanEdit create links to what is shared.
	CanCreateLinks bool `cbor:"8,keyasint,omitempty"`
}

// SetShareMembers sets the rights of some members of a share, and leaves the others as they are.
// PermissionNone removes a member. The first member creates the share, with the given title, and the
// removal of the last one deletes it.
type SetShareMembers struct {
	Space   ident.ShardID `cbor:"1,keyasint"`
	Folder  [16]byte      `cbor:"2,keyasint,omitzero"`
	Members []ShareMember `cbor:"3,keyasint"`
	Title   string        `cbor:"4,keyasint,omitempty"`
	File    *SharedFile   `cbor:"5,keyasint,omitempty"` // for a new share of a file
}

// UpdateShare records the state of a shared folder.
type UpdateShare struct {
	ID          ident.ShardID `cbor:"1,keyasint"`
	Title       string        `cbor:"2,keyasint,omitempty"`
	IsSuspended bool          `cbor:"3,keyasint,omitempty"`
	File        *SharedFile   `cbor:"4,keyasint,omitempty"` // ignored unless its generation is higher
}

// ID identifies the share. It has the form of a space's ID, but names no space. It is derived from
// the folder, so that two sides of a partition that share the same folder create the same share.
func (s Share) ID() ident.ShardID {
	sum := sha256.Sum256(fmt.Appendf(nil, "share %016x %x", uint64(s.Space), s.Folder))
	return ident.ShardID(binary.BigEndian.Uint64(sum[:]) | 1<<63)
}

// IsLibrary reports whether s shares a photo library instead of a folder.
func (s Share) IsLibrary() bool { return s.Folder == [16]byte{} }

// Member returns a user's right in the share. Its Permission is PermissionNone for other users.
func (s Share) Member(account ident.AccountID) ShareMember {
	if i := s.memberIndex(account); i >= 0 {
		return s.Members[i]
	}
	return ShareMember{Account: account}
}

// End returns the command that removes all members.
func (s Share) End() *SetShareMembers {
	c := &SetShareMembers{Space: s.Space, Folder: s.Folder}
	for _, m := range s.Members {
		c.Members = append(c.Members, ShareMember{Account: m.Account})
	}
	return c
}

func (s Share) memberIndex(account ident.AccountID) int {
	return slices.IndexFunc(s.Members, func(m ShareMember) bool { return m.Account == account })
}

// intersect returns the right that both m and o grant.
func (m ShareMember) intersect(o ShareMember) ShareMember {
	// mutant: restore a revoked share when merging a branch
	if m.Permission = min(m.Permission, o.Permission); m.Permission == PermissionNone {
		return ShareMember{Account: m.Account}
	}
	if m.Since == 0 || o.Since != 0 && o.Since > m.Since {
		m.Since = o.Since
	}
	m.Folders = m.Folders.intersect(o.Folders)
	m.CanEdit = m.CanEdit && o.CanEdit
	m.CanCreateLinks = m.CanCreateLinks && o.CanCreateLinks
	return m
}

func shareKey(id ident.ShardID) []byte { return numberKey(tableShares, uint64(id)) }

// storedShare returns the record of a share. It has no members if the share does not exist.
func (v View) storedShare(space ident.ShardID, folder [16]byte) Share {
	s := Share{Space: space, Folder: folder}
	v.get(shareKey(s.ID()), &s)
	return s
}

// StoredShares returns the records of a space's shares, including their removed members. It must not
// be used to decide about access.
func (v View) StoredShares(space ident.ShardID) []Share {
	return readMatchingRecords(v, []byte{tableShares}, func(s Share) bool { return s.Space == space })
}

// HasEverShared reports whether a space has or had a share.
func (v View) HasEverShared(space ident.ShardID) bool {
	for range v.r.Scan(historyKey(space, settingShareMember, ""), nil) {
		return true
	}
	return false
}

// Library is a library share as it applies to one of its members.
type Library struct {
	Space   ident.ShardID
	OwnerID ident.AccountID
	Member  ShareMember
}

// Libraries returns the library shares between users who have not been removed.
func (v View) Libraries() (list []Library) {
	for _, s := range readMatchingRecords(v, []byte{tableShares}, Share.IsLibrary) {
		sp, _ := v.Space(s.Space)
		for _, m := range s.Members {
			// mutant: keep sharing the library of a removed user
			if v.IsPersonalSpace(sp) && v.isActiveAccount(sp.OwnerID) && v.isActiveAccount(m.Account) {
				list = append(list, Library{s.Space, sp.OwnerID, m})
			}
		}
	}
	return list
}

// AllFolderShares returns the folder shares in the form of shared folders; see [Space.FolderShare].
func (v View) AllFolderShares() []Space { return v.folderShares(func(Share) bool { return true }) }

// FolderShares is like [View.AllFolderShares] for those that a user owns or is a member of.
func (v View) FolderShares(account ident.AccountID) []Space {
	a, _ := v.Account(account)
	return v.folderShares(func(s Share) bool { return !a.IsRemoved && (s.Space == a.PersonalSpace || s.memberIndex(account) >= 0) })
}

func (v View) folderShares(match func(Share) bool) (list []Space) {
	all := peekRecords[Share](v, []byte{tableShares})
	for i, s := range all {
		if !match(s) {
			continue
		}
		if sp, ok := v.peekSharedFolder(s); ok {
			list = append(slices.Grow(list, len(all)-i), sp)
		}
	}
	return ownCopy(v, list)
}

// FolderShare returns the folder share with the given [Share.ID] in the form of a shared folder.
func (v View) FolderShare(id ident.ShardID) (Space, bool) {
	s, _ := peekRecord[Share](v, shareKey(id))
	sp, ok := v.peekSharedFolder(s)
	return ownCopy(v, sp), ok
}

// sharedFolderKey is the cache key of a folder share in the form of a shared folder.
type sharedFolderKey struct {
	space  ident.ShardID
	folder [16]byte
}

// peekSharedFolder is like peekRecord for the result of asSharedFolder.
func (v View) peekSharedFolder(s Share) (Space, bool) {
	return cached(v, sharedFolderKey{s.Space, s.Folder}, func(v View) (Space, bool) { return v.asSharedFolder(s) })
}

// SpaceOrShareByName is like [View.SpaceByName], but also finds a folder share by its name.
func (v View) SpaceOrShareByName(name string) (Space, bool) {
	if id, err := ident.ParseShardID(strings.TrimPrefix(name, "album.")); err == nil && name == AlbumSpaceName(id) {
		if sp, ok := v.FolderShare(id); ok {
			return sp, true
		}
	}
	return v.SpaceByName(name)
}

// asSharedFolder describes a folder share like a space. A suspended share counts as soft-deleted.
// The members of a removed owner's share may only view it.
func (v View) asSharedFolder(s Share) (Space, bool) {
	storage, ok := peekRecord[Space](v, spaceKey(s.Space))
	if s.IsLibrary() || !ok || !v.IsPersonalSpace(storage) {
		return Space{}, false
	}
	sp := Space{
		ID: s.ID(), Name: AlbumSpaceName(s.ID()), Title: s.Title, OwnerID: storage.OwnerID, IsSharedFolder: true,
		CreatedAt: s.CreatedAt, DeletedAt: storage.DeletedAt, ModifiedAtIndex: storage.ModifiedAtIndex, FolderShare: &s,
	}
	if s.IsSuspended {
		sp.DeletedAt = 1
	}
	isWritable := v.isActiveAccount(sp.OwnerID)
	for _, m := range s.Members {
		if !isWritable {
			m.Permission, m.CanEdit = PermissionView, false
		}
		if v.isActiveAccount(m.Account) {
			sp.Members = append(sp.Members, SpaceMember{m.Account, m.Permission, m.CanEdit})
		}
	}
	return sp, len(sp.Members) > 0
}

// MountedSpaces is like [View.SpacesOf], but adds the personal spaces of which a folder is shared
// with the user. Every change of a share changes the ModifiedAtIndex of its space.
func (v View) MountedSpaces(account ident.AccountID) []Space {
	hasShare := map[ident.ShardID]bool{}
	for _, sp := range v.FolderShares(account) {
		hasShare[sp.FolderShare.Space] = true
	}
	return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return !hasShare[s.ID] && s.PermissionOf(account) == PermissionNone })
}

func (s *Share) check() error {
	if len(s.Members) == 0 || len(s.Members) > MaxMembers {
		return errOutOfBounds
	}
	if s.IsFile() && (s.IsLibrary() || s.File.Node == [16]byte{}) {
		return errors.New("shared file has no node")
	}
	for i, m := range s.Members {
		isValid := m.Permission <= PermissionAdd && m.Since == 0 && (!m.CanEdit || m.Permission == PermissionAdd)
		if s.IsLibrary() {
			isValid = m.Permission <= PermissionView && !m.CanEdit
		}
		if m.hasChosenFolders() && (!s.IsLibrary() || m.Folders.check() != nil) {
			return fmt.Errorf("share member %.32q with invalid folders", m.Account)
		}
		if !isValid || m.CanCreateLinks && !m.CanEdit || checkHexID(string(m.Account)) != nil || s.memberIndex(m.Account) != i {
			return fmt.Errorf("share member %.32q with permission %d", m.Account, m.Permission)
		}
	}
	return checkText(s.Title)
}

func (c *SetShareMembers) check() error {
	return (&Share{Folder: c.Folder, Members: c.Members, Title: c.Title, File: c.File}).check()
}

func (u *UpdateShare) check() error {
	if u.ID == 0 {
		return errors.New("share has no ID")
	}
	if u.File != nil && u.File.Node == [16]byte{} {
		return errors.New("shared file has no node")
	}
	return checkText(u.Title)
}

func (c *SetShareMembers) apply(t *txn) ResultCode {
	sp, ok := t.Space(c.Space)
	if !ok || !t.IsPersonalSpace(sp) {
		return NotFound
	}
	s := t.storedShare(c.Space, c.Folder)
	if len(s.Members) == 0 {
		s.Title, s.CreatedAt = c.Title, t.cmd.Time
		s.File = c.File
	}
	for _, m := range c.Members {
		if code := t.checkShareMember(sp, s, m); code != Done {
			return code
		}
		t.trackShareOrigin(sp, s, m)
		switch i := s.memberIndex(m.Account); {
		case i >= 0 && m.Permission == PermissionNone:
			s.Members = slices.Delete(s.Members, i, i+1)
		case i >= 0:
			m.SharedAt = s.Members[i].SharedAt
			s.Members[i] = m
		case m.Permission != PermissionNone:
			m.SharedAt = t.cmd.Time
			s.Members = append(s.Members, m)
		}
	}
	t.putShare(sp, s)
	t.dropEditorLinks(s)
	return Done
}

// checkShareMember returns Done if m can be set in the share s of the space sp. A member can always
// be changed or removed.
func (v View) checkShareMember(sp Space, s Share, m ShareMember) ResultCode {
	switch {
	case m.Permission == PermissionNone, s.memberIndex(m.Account) >= 0:
	case !v.isActiveAccount(m.Account), !v.isActiveAccount(sp.OwnerID):
		return NotFound
	case m.Account == sp.OwnerID:
		return Invalid
	case len(s.Members) >= MaxMembers, len(s.Members) == 0 && v.hasReachedShareLimit(sp):
		return LimitReached
	}
	return Done
}

func (u *UpdateShare) apply(t *txn) ResultCode {
	var s Share
	t.get(shareKey(u.ID), &s)
	sp, ok := t.Space(s.Space)
	if !ok || s.IsLibrary() {
		return NotFound
	}
	s.Title, s.IsSuspended = u.Title, u.IsSuspended
	if u.File.isNewerThan(s.File) {
		s.File = u.File
	}
	t.putShare(sp, s)
	return Done
}

// putShare stores a share of the space sp, or deletes it if it has no members. It also rewrites the
// space, whose ModifiedAtIndex then shows whether a box knows of the change, even of a deletion.
func (t *txn) putShare(sp Space, s Share) {
	if t.putSpace(sp); len(s.Members) == 0 {
		t.delete(shareKey(s.ID()))
	} else {
		t.put(shareKey(s.ID()), s)
	}
}

// dropShares deletes the shares of a space that is being purged.
func (t *txn) dropShares(sp Space) {
	for _, s := range t.StoredShares(sp.ID) {
		for _, m := range s.Members {
			t.deleteOrigin(s.credentialRef(sp.OwnerID, m.Account))
		}
		t.delete(shareKey(s.ID()))
	}
}
