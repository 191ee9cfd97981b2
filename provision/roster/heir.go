package roster

import (
	"crypto/ed25519"
	"fmt"

	"redhen/provision/ident"
)

// HeirMinFormatLevel is the lowest format level that can read a takeover with an [Heir].
const HeirMinFormatLevel = 4

// Heir is the keeper of a box that takes over although no keeper can sign. The heir may be the old
// keeper, whose password can be reset after the takeover. The takeover must declare all other boxes
// lost.
//
// Only the box signs, so the change proves no more than possession of the box. Other boxes must
// therefore not follow it without a keeper's consent; see [State.HasHeirSince].
type Heir struct {
	KeeperID  ident.AccountID   `cbor:"1,keyasint"`
	KeeperKey ed25519.PublicKey `cbor:"2,keyasint"`
}

// HasHeirSince reports whether the chain contains a takeover with an [Heir] that its prefix base
// does not contain.
func (s *State) HasHeirSince(base *State) bool {
	return s != nil && s.lastHeirRev > uint64(base.ChangeCount())
}

func (h *Heir) requiredSigners(s *State, b TakeoverBody) (signaturePolicy, error) {
	if b.SubstituteKeeper != "" || len(b.LostBoxes) != s.numMembers()-1 {
		return signaturePolicy{}, fmt.Errorf("%w: only a lone survivor can have an heir", ErrMalformed)
	}
	if err := validateKeeper(b.SurvivingBox, h.KeeperID, h.KeeperKey); err != nil {
		return signaturePolicy{}, err
	}
	policy := requireAllBoxes(b.SurvivingBox)
	policy.isDeparture = true
	return policy, s.checkKeeperKey(b.SurvivingBox, h.KeeperID, h.KeeperKey)
}

// apply makes the heir the keeper of the surviving box, as change number n.
func (h *Heir) apply(s *State, survivor ident.BoxID, n uint64) {
	box := s.boxes[survivor]
	if box.KeeperID != h.KeeperID {
		box.KeeperID, box.KeeperKey, box.KeeperChangeRev = h.KeeperID, h.KeeperKey, n
	}
	box.IsUnclaimedGift = false
	s.boxes[survivor], s.lastHeirRev = box, n
}
