package relayauth

import (
	"cmp"
	"maps"

	"redhen/provision/ident"
)

const unlockSigningPurpose = "redhen unlock identity"

// UnlockCertificate is a box's signed statement that a peer ID is its unlock identity, which is the
// key that the box uses while its disk is locked.
type UnlockCertificate struct {
	Box       ident.BoxID `cbor:"1,keyasint"`
	Signature []byte      `cbor:"2,keyasint"`
}

// SignUnlockIdentity certifies that id is the unlock identity of the box that has boxKey.
func SignUnlockIdentity(boxKey ident.Key, id ident.BoxID) UnlockCertificate {
	return UnlockCertificate{boxKey.BoxID(), boxKey.Sign(unlockSigningPurpose, []byte(id))}
}

// unlockIdentity records the box and circle of an authenticated unlock identity.
type unlockIdentity struct {
	box    ident.BoxID
	tenant *tenantState
}

// AuthenticateUnlockIdentity is like [Registry.Authenticate] for the unlock identity id. The relay
// forwards its connections for as long as the certifying box is a member, and gives it no other
// rights. It replaces any earlier unlock identity of that box.
func (r *Registry) AuthenticateUnlockIdentity(id ident.BoxID, c UnlockCertificate, chain [][]byte) error {
	if !ident.Verify(c.Box.PublicKey(), unlockSigningPurpose, []byte(id), c.Signature) {
		return ErrNotAllowed
	}
	return r.admitMember(c.Box, chain, func(t *tenantState) {
		maps.DeleteFunc(r.unlockIdentities, func(_ ident.BoxID, u unlockIdentity) bool { return u.box == c.Box })
		r.unlockIdentities[id] = unlockIdentity{c.Box, t}
	})
}

// MayUseRelay reports whether peer is a box of a circle that the relay serves, or the unlock
// identity or a backup host of such a box. It returns false if r is nil.
func (r *Registry) MayUseRelay(peer ident.BoxID) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tenantOf(peer) != nil
}

// tenantOf returns the circle that pays for a peer, or nil. The caller must hold r.mu.
func (r *Registry) tenantOf(peer ident.BoxID) *tenantState {
	return cmp.Or(r.unlockIdentities[peer].tenant, r.tenantByBox[peer], r.tenantByBackupHost[peer])
}
