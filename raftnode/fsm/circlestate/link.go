package circlestate

import (
	"encoding/binary"
	"errors"

	"redhen/provision/ident"
)

// MaxLinksPerSpace is the maximum number of share links of one space.
const MaxLinksPerSpace = 1024

// ShareLink gives anyone who knows the key behind KeyHash access to a space, or to one file or
// folder in it.
type ShareLink struct {
	KeyHash [32]byte      `cbor:"1,keyasint"`
	Space   ident.ShardID `cbor:"2,keyasint"`
	// CatalogNodeID is the catalog node ID of a file or folder. Zero means the whole space, which then must
	// not be a personal space.
	CatalogNodeID [16]byte `cbor:"3,keyasint,omitzero"`
	// AllowView lets visitors see the contents, and AllowUpload lets them add files. At least one
	// of the two is set.
	AllowView   bool `cbor:"4,keyasint,omitempty"`
	AllowUpload bool `cbor:"5,keyasint,omitempty"`
	// KeepGeotags means that photos are served with the location at which they were taken.
	KeepGeotags bool `cbor:"6,keyasint,omitempty"`
	// ExpiresAt is the expiry time in Unix milliseconds. Zero means that the link does not expire.
	ExpiresAt int64 `cbor:"7,keyasint,omitempty"`
	// PasswordRecord is the hashed password in the format of package appliance/account, or empty if
	// the link has no password.
	PasswordRecord []byte `cbor:"8,keyasint,omitempty"`
	// CreatedBy is the user who created the link, and who managed the space at that time.
	CreatedBy ident.AccountID `cbor:"9,keyasint"`
	// CreatedAt and ModifiedAtIndex are set by Apply.
	CreatedAt       int64  `cbor:"10,keyasint,omitempty"`
	ModifiedAtIndex uint64 `cbor:"11,keyasint,omitempty"`
	// KeySalt is random and is never revealed to visitors. The share link's key can be derived again
	// from the salt and a secret that is stored encrypted in the circle state.
	KeySalt [16]byte `cbor:"12,keyasint,omitzero"`
	// ViaShare is the [Share.ID] of the share whose editor CreatedBy is, or zero for a manager's link.
	// The link shows only what that share opens.
	ViaShare ident.ShardID `cbor:"13,keyasint,omitempty"`
}

// PutShareLink creates a share link if IfVersion is zero. Otherwise it updates the link whose
// ModifiedAtIndex equals IfVersion. The link's Space, CatalogNodeID and CreatedBy cannot be
// changed.
type PutShareLink struct {
	Link          ShareLink      `cbor:"1,keyasint"`
	IfVersion     uint64         `cbor:"2,keyasint,omitempty"`
	BranchHistory *BranchHistory `cbor:"3,keyasint,omitempty"`
}

// DropShareLink deletes a share link, so that its key never gives access to the space again. It
// also records the deletion of a link that the circle does not know, because merging a diverged
// copy of the circle state might otherwise add that link later.
type DropShareLink struct {
	Space   ident.ShardID `cbor:"1,keyasint"`
	KeyHash [32]byte      `cbor:"2,keyasint"`
}

// IsExpired reports whether the link has expired at the given time, in Unix milliseconds.
func (l ShareLink) IsExpired(at int64) bool { return l.ExpiresAt != 0 && l.ExpiresAt <= at }

// ShareLink returns the share link with the given key hash, whether or not the link is usable.
func (v View) ShareLink(hash [32]byte) (l ShareLink, ok bool) {
	var space ident.ShardID
	ok = v.get(linkHashKey(hash), &space) && v.get(linkKey(space, hash), &l)
	return l, ok
}

// UsableShareLink returns a share link if it is usable at the given time: the link has not expired
// and its space is not deleted. The caller must check the link's password.
func (v View) UsableShareLink(hash [32]byte, at int64) (ShareLink, bool) {
	l, _ := v.ShareLink(hash)
	if s, ok := v.Space(l.Space); !ok || s.DeletedAt != 0 || l.IsExpired(at) || l.ViaShare != 0 && !v.mayCreateLink(s, l) {
		return ShareLink{}, false
	}
	return l, true
}

// ShareLinks returns the share links of a space, including expired ones, ordered by hash.
func (v View) ShareLinks(space ident.ShardID) []ShareLink {
	if v.cache != nil && !Derive(v, linkedSpacesKey{}, View.linkedSpaces)[space] { // the cache keeps no empty lists
		return nil
	}
	return readRecords[ShareLink](v, numberKey(tableShareLinks, uint64(space)))
}

// linkedSpacesKey is the key under which linkedSpaces is derived.
type linkedSpacesKey struct{}

// linkedSpaces returns the set of the spaces that have share links.
func (v View) linkedSpaces() map[ident.ShardID]bool {
	spaces := map[ident.ShardID]bool{}
	for key := range v.r.Scan([]byte{tableShareLinks}, nil) {
		if len(key) >= len(numberKey(tableShareLinks, 0)) {
			spaces[ident.ShardID(binary.BigEndian.Uint64(key[1:]))] = true
		}
	}
	return spaces
}

func linkKey(space ident.ShardID, hash [32]byte) []byte {
	return append(numberKey(tableShareLinks, uint64(space)), hash[:]...)
}

func linkHashKey(hash [32]byte) []byte { return append([]byte{tableShareLinkHashes}, hash[:]...) }

func linkHistoryKey(space ident.ShardID, hash [32]byte) []byte {
	return historyKey(space, settingLink, string(hash[:]))
}

func (p *PutShareLink) check() error {
	l := p.Link
	if l.KeyHash == ([32]byte{}) || !l.AllowView && !l.AllowUpload || l.ExpiresAt < 0 {
		return errors.New("share link lacks a key, a permission or a valid expiry")
	}
	return errors.Join(checkHexID(string(l.CreatedBy)), checkSecretSizes(l.PasswordRecord), p.BranchHistory.check())
}

func (d *DropShareLink) check() error { return nil }

func (p *PutShareLink) apply(t *txn) ResultCode {
	l := p.Link
	switch old, known := t.ShareLink(l.KeyHash); {
	case p.IfVersion == 0:
		if code := t.checkNewLink(l); code != Done {
			return code
		}
		l.CreatedAt = t.cmd.Time
	case !known:
		return NotFound
	case old.ModifiedAtIndex != p.IfVersion:
		return VersionConflict
	case old.Space != l.Space || old.CatalogNodeID != l.CatalogNodeID || old.CreatedBy != l.CreatedBy || old.ViaShare != l.ViaShare:
		return Invalid
	default:
		l.CreatedAt = old.CreatedAt
	}
	t.convertAlbumOnPutLink(l)
	l.ModifiedAtIndex = t.logIndex
	t.put(linkKey(l.Space, l.KeyHash), l)
	t.put(linkHashKey(l.KeyHash), l.Space)
	return t.recordChange(linkHistoryKey(l.Space, l.KeyHash), p.BranchHistory)
}

// checkNewLink returns Done if the share link can be created, and otherwise the reason why it
// cannot.
func (v View) checkNewLink(l ShareLink) ResultCode {
	s, ok := v.Space(l.Space)
	switch {
	case !ok, !v.isActiveAccount(l.CreatedBy):
		return NotFound
	case !v.mayCreateLink(s, l):
		return NotAuthorized
	case l.CatalogNodeID == [16]byte{} && v.IsPersonalSpace(s):
		return Invalid
	case v.has(linkHashKey(l.KeyHash)), v.has(linkHistoryKey(l.Space, l.KeyHash)):
		return AlreadyExists
	case v.countKeys(numberKey(tableShareLinks, uint64(l.Space))) >= MaxLinksPerSpace:
		return LimitReached
	}
	return Done
}

func (d *DropShareLink) apply(t *txn) ResultCode {
	if l, known := t.ShareLink(d.KeyHash); known && l.Space != d.Space || !t.has(spaceKey(d.Space)) {
		return NotFound
	}
	t.dropLink(d.Space, d.KeyHash)
	t.convertAlbumOnDropLink(d.Space, d.KeyHash)
	return t.recordChange(linkHistoryKey(d.Space, d.KeyHash), nil)
}

// dropLink deletes a share link but keeps its change history, which shows that the link was
// deleted.
func (t *txn) dropLink(space ident.ShardID, hash [32]byte) {
	t.delete(linkKey(space, hash))
	t.delete(linkHashKey(hash))
}

func (t *txn) dropLinksBy(space ident.ShardID, by ident.AccountID) {
	for _, l := range t.ShareLinks(space) {
		if l.CreatedBy == by {
			t.dropLink(space, l.KeyHash)
		}
	}
}
