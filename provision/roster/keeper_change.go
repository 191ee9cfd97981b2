package roster

import (
	"crypto/ed25519"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// KeeperChangeBody puts another word in the place of that of a box's keeper. The new key
// always signs; who else does, and which boxes change, depends on the kind:
//
//	Hand     this box                 the old keeper
//	Rekey    all boxes of its keeper  this box, and another keeper than Helper, if the circle has two
//	Inherit  all boxes of its keeper  all other keepers, two at most; the heir is not one of them
//
// In a Rekey a box may sign for that other keeper, if it is theirs and no gift: where all have
// lost their keys, nobody else could.
//
// Nobody gets a second word by it: whoever keeps a box already keeps the next under the same key.
type KeeperChangeBody struct {
	Circle    ident.CircleID    `cbor:"1,keyasint"`
	Box       ident.BoxID       `cbor:"2,keyasint"` // active, and no gift
	Rev       uint64            `cbor:"3,keyasint"` // Box.KeeperRev()
	Keeper    ident.AccountID   `cbor:"4,keyasint"` // the new one; in a Rekey the same
	KeeperKey ed25519.PublicKey `cbor:"5,keyasint"`
	// Helper, in a Rekey alone, is the keeper who opened the way to the new password, and
	// so may know it; empty: nobody did.
	ResetHelper ident.AccountID `cbor:"6,keyasint,omitempty"`
	Time        int64           `cbor:"7,keyasint"`
}

// NewHandover hands a box on to another keeper, and signs that.
func NewHandover(b KeeperChangeBody, keys ...ident.Key) Change {
	return newChange(KindHandover, b, keys...)
}

// NewRekey gives a keeper a key in the place of a lost one, and signs that.
func NewRekey(b KeeperChangeBody, keys ...ident.Key) Change { return newChange(KindRekey, b, keys...) }

// NewInherit gives the boxes of a keeper who died to an heir, and signs that.
func NewInherit(b KeeperChangeBody, keys ...ident.Key) Change {
	return newChange(KindInherit, b, keys...)
}

// KeeperChangeBody returns the body of a Hand, a Rekey or an Inherit change.
func (c Change) KeeperChangeBody() (KeeperChangeBody, error) {
	return decodeBodyAs[KeeperChangeBody](c, KindHandover, KindRekey, KindInherit)
}

// KeeperRev is what a KeeperChangeBody names. Rev itself stays when the keeper changes: no
// box escapes by it from what others have signed about it.
func (b Box) KeeperRev() uint64 { return max(b.Rev, b.KeeperChangeRev) }

// keeperChange is a KeeperChangeBody with its change's kind.
type keeperChange struct {
	KeeperChangeBody
	kind Kind
}

var _ changeBody = keeperChange{}

func (b keeperChange) validate() error {
	err := firstError(validateCircleID(b.Circle), validateBoxID(b.Box), validateKeeper(b.Box, b.Keeper, b.KeeperKey), validateTime(b.Time))
	switch {
	case err != nil || b.ResetHelper == "":
		return err
	case b.kind != KindRekey || b.ResetHelper == b.Keeper:
		return fmt.Errorf("%w: a helper where none can be", ErrMalformed)
	}
	return validateAccountID(b.ResetHelper)
}

func (b keeperChange) requiredSigners(s *State) (signaturePolicy, error) {
	box, ok := s.boxes[b.Box]
	switch {
	case b.Circle != s.circle:
		return signaturePolicy{}, ErrWrongCircle
	case !ok:
		return signaturePolicy{}, ErrUnknownBoxOrHouse
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	case box.KeeperRev() != b.Rev:
		return signaturePolicy{}, ErrStaleRevision
	case box.Gift:
		return signaturePolicy{}, fmt.Errorf("a gift: %w", ErrKeeperMismatch)
	case (b.Keeper == box.Keeper) != (b.kind == KindRekey):
		return signaturePolicy{}, ErrKeeperMismatch
	case b.kind == KindRekey:
		return b.rekeySigners(s)
	}
	r := signaturePolicy{required: []ed25519.PublicKey{b.KeeperKey}}
	if b.kind == KindHandover {
		r.required = append(r.required, box.KeeperKey)
	} else {
		r.eligible = s.keeperKeysExcept(box.Keeper, b.Keeper)
		r.threshold = min(2, len(r.eligible))
	}
	return r, s.checkKeeperKey(b.Box, b.Keeper, b.KeeperKey)
}

func (b keeperChange) rekeySigners(s *State) (signaturePolicy, error) {
	r := signaturePolicy{
		required:  []ed25519.PublicKey{b.KeeperKey, b.Box.PublicKey()},
		eligible:  s.keeperKeysExcept(b.Keeper, b.ResetHelper),
		threshold: min(1, len(s.keeperKeysExcept(b.Keeper))),
	}
	for box := range s.activeBoxes() {
		if !box.Gift && box.Keeper != b.Keeper && box.Keeper != b.ResetHelper {
			r.eligible = append(r.eligible, box.ID.PublicKey())
		}
	}
	return r, firstError(s.checkKeeperKey(b.Box, "", b.KeeperKey), r.checkSatisfiable()) // the key is nobody's yet
}

// apply changes the boxes that are gone, too: they come home with the word that counts then.
func (b keeperChange) apply(s *State, n uint64) {
	old := s.boxes[b.Box].Keeper
	for id, box := range s.boxes {
		sameKeeper := b.kind != KindHandover && box.Keeper == old && (box.Status == StatusActive || box.Status == StatusLost)
		if id == b.Box || sameKeeper {
			box.Keeper, box.KeeperKey, box.KeeperChangeRev = b.Keeper, b.KeeperKey, n
			s.boxes[id] = box
		}
	}
}

// keeperKeysExcept returns the keys of all other keepers than these, in no order.
func (s *State) keeperKeysExcept(excluded ...ident.AccountID) (keys []ed25519.PublicKey) {
	for account, key := range s.keeperKeys() {
		if !slices.Contains(excluded, account) {
			keys = append(keys, key)
		}
	}
	return keys
}
