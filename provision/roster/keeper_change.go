package roster

import (
	"cmp"
	"crypto/ed25519"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// KeeperChangeBody replaces the keeper of a box, or that keeper's key. The new key always signs.
// The kind of the change determines which boxes are affected and who else must sign:
//
//	Kind          Affected boxes           Other signers
//	KindHandover  this box                 the old keeper
//	KindRekey     all boxes of its keeper  this box, and, if the circle has several keepers,
//	                                       another keeper who is not PasswordResetHelper
//	KindInherit   all boxes of its keeper  all other keepers except the heir, but two suffice
//
// In a rekey, a box may sign in place of that other keeper, if it belongs to that keeper and is not
// a gift. Otherwise nobody could sign after all keepers have lost their keys.
//
// Nobody gains a second signing key in this way. A keeper who already owns a box owns any further
// box under the same key.
type KeeperChangeBody struct {
	CircleID       ident.CircleID    `cbor:"1,keyasint"`
	Box            ident.BoxID       `cbor:"2,keyasint"` // must be a member, and not a gift box still owned by its giver
	KeeperRevision uint64            `cbor:"3,keyasint"` // the current Box.KeeperRev()
	NewKeeperID    ident.AccountID   `cbor:"4,keyasint"` // the new keeper; unchanged in a rekey
	NewKeeperKey   ed25519.PublicKey `cbor:"5,keyasint"`
	// PasswordResetHelper is set only in a KindRekey change, which replaces a keeper's key after a password
	// reset. It is the keeper who helped with the reset, and who may therefore know the new
	// password. It is empty if nobody helped.
	PasswordResetHelper ident.AccountID `cbor:"6,keyasint,omitempty"`
	Time                int64           `cbor:"7,keyasint"`
}

// NewHandoverChange returns a change that transfers a box to another keeper, signed with the given keys.
func NewHandoverChange(b KeeperChangeBody, keys ...ident.Key) Change {
	return newChange(KindHandover, b, keys...)
}

// NewRekeyChange returns a change that replaces a keeper's lost key, signed with the given keys.
func NewRekeyChange(b KeeperChangeBody, keys ...ident.Key) Change {
	return newChange(KindRekey, b, keys...)
}

// NewInheritChange returns a change that transfers the boxes of a deceased keeper to an heir, signed with
// the given keys.
func NewInheritChange(b KeeperChangeBody, keys ...ident.Key) Change {
	return newChange(KindInherit, b, keys...)
}

// KeeperChangeBody decodes the body of a KindHandover, KindRekey or KindInherit change.
func (c Change) KeeperChangeBody() (KeeperChangeBody, error) {
	return decodeBodyAs[KeeperChangeBody](c, KindHandover, KindRekey, KindInherit)
}

// KeeperRev returns the revision that a KeeperChangeBody for this box must name, which prevents the
// replay of an old keeper change. It is separate from StatusRevision, which a keeper change does
// not affect. If the two were the same, a box could change its keeper in order to invalidate the
// signatures that others have collected against it, for example to remove it.
func (b Box) KeeperRev() uint64 { return max(b.StatusRevision, b.KeeperChangeRev) }

// keeperChange is a KeeperChangeBody together with the kind of its change.
type keeperChange struct {
	KeeperChangeBody
	kind ChangeKind
}

var _ changeBody = keeperChange{}

func (c keeperChange) validate() error {
	err := cmp.Or(validateCircleID(c.CircleID), validateBoxID(c.Box), validateKeeper(c.Box, c.NewKeeperID, c.NewKeeperKey), validateTime(c.Time))
	switch {
	case err != nil || c.PasswordResetHelper == "":
		return err
	case c.kind != KindRekey || c.PasswordResetHelper == c.NewKeeperID:
		return fmt.Errorf("%w: reset helper is not allowed here", ErrMalformed)
	}
	return validateAccountID(c.PasswordResetHelper)
}

func (c keeperChange) requiredSigners(s *State) (signaturePolicy, error) {
	box, ok := s.boxes[c.Box]
	switch {
	case c.CircleID != s.circleID:
		return signaturePolicy{}, ErrWrongCircle
	case !ok:
		return signaturePolicy{}, ErrUnknownBoxOrHouse
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	case box.KeeperRev() != c.KeeperRevision:
		return signaturePolicy{}, ErrStaleRevision
	case box.IsUnclaimedGift:
		return signaturePolicy{}, fmt.Errorf("box is an unclaimed gift: %w", ErrKeeperKeyMismatch)
	case (c.NewKeeperID == box.KeeperID) != (c.kind == KindRekey):
		return signaturePolicy{}, ErrKeeperKeyMismatch
	case c.kind == KindRekey:
		return c.rekeySigners(s)
	}
	r := signaturePolicy{requiredKeys: []ed25519.PublicKey{c.NewKeeperKey}}
	if c.kind == KindHandover {
		r.requiredKeys = append(r.requiredKeys, box.KeeperKey)
	} else {
		r.eligibleKeys = s.keeperKeysExcept(box.KeeperID, c.NewKeeperID)
		r.minEligibleSignatures = min(2, len(r.eligibleKeys))
	}
	return r, s.checkKeeperKey(c.Box, c.NewKeeperID, c.NewKeeperKey)
}

func (c keeperChange) rekeySigners(s *State) (signaturePolicy, error) {
	r := signaturePolicy{
		requiredKeys:          []ed25519.PublicKey{c.NewKeeperKey, c.Box.PublicKey()},
		eligibleKeys:          s.keeperKeysExcept(c.NewKeeperID, c.PasswordResetHelper),
		minEligibleSignatures: min(1, len(s.keeperKeysExcept(c.NewKeeperID))),
	}
	for box := range s.activeBoxes() {
		if !box.IsUnclaimedGift && box.KeeperID != c.NewKeeperID && box.KeeperID != c.PasswordResetHelper {
			r.eligibleKeys = append(r.eligibleKeys, box.ID.PublicKey())
		}
	}
	return r, cmp.Or(s.checkKeeperKey(c.Box, "", c.NewKeeperKey), r.checkSatisfiable()) // the new key must not belong to any keeper yet
}

// apply sets the new keeper and key on the affected boxes, as change number n. Except in a
// KindHandover change, these include the old keeper's boxes that were declared lost, so that they
// have the current key if they rejoin.
func (c keeperChange) apply(s *State, n uint64) {
	old := s.boxes[c.Box].KeeperID
	for id, box := range s.boxes {
		sameKeeper := c.kind != KindHandover && box.KeeperID == old && (box.Status == StatusActive || box.Status == StatusLost)
		if id == c.Box || sameKeeper {
			box.KeeperID, box.KeeperKey, box.KeeperChangeRev = c.NewKeeperID, c.NewKeeperKey, n
			s.boxes[id] = box
		}
	}
}

// keeperKeysExcept returns the keys of all keepers except the given ones, in no particular order.
func (s *State) keeperKeysExcept(excluded ...ident.AccountID) (keys []ed25519.PublicKey) {
	for account, key := range s.keeperKeys() {
		if !slices.Contains(excluded, account) {
			keys = append(keys, key)
		}
	}
	return keys
}
