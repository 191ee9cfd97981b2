package roster

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// BreakawayBody makes a circle of their own of boxes that were put out of one. The chain goes on, so that
// everybody's past is known, but under another Circle: nothing that is signed for one side
// counts at the other. All boxes that it does not name have parted. Signed by the box that
// begins and by its keeper; like a takeover it holds at one place only, and begins an era.
type BreakawayBody struct {
	Circle     ident.CircleID `cbor:"1,keyasint"` // the one that is left
	Box        ident.BoxID    `cbor:"2,keyasint"`
	Head       [32]byte       `cbor:"3,keyasint"` // State.Head()
	CircleName string         `cbor:"4,keyasint"`
	// OtherBoxes are the boxes that go along, ascending. They are members at once, and come when their keepers want to.
	OtherBoxes []BoxRevision `cbor:"5,keyasint,omitempty"`
	Time       int64         `cbor:"6,keyasint"`
	Nonce      [16]byte      `cbor:"7,keyasint"` // see NewNonce
}

var _ changeBody = BreakawayBody{}

// NewBreakaway makes the beginning of a circle of one's own, and signs it.
func NewBreakaway(b BreakawayBody, keys ...ident.Key) Change {
	return newChange(KindBreakaway, b, keys...)
}

// BreakawayBody returns the body of a Refound change.
func (c Change) BreakawayBody() (BreakawayBody, error) {
	return decodeBodyAs[BreakawayBody](c, KindBreakaway)
}

// CreatedCircleID returns the circle that a Found or a Refound change begins, if it is valid. It is empty for the other kinds.
func (c Change) CreatedCircleID() ident.CircleID {
	if c.Kind != KindCreateCircle && c.Kind != KindBreakaway {
		return ""
	}
	sum := sha256.Sum256(Encode(c))
	return ident.CircleID(hex.EncodeToString(sum[:16]))
}

// HasFormerCircle reports whether the chain was that of another circle once.
func (s *State) HasFormerCircle(id ident.CircleID) bool {
	return s != nil && slices.Contains(s.formerCircles, id)
}

func (b BreakawayBody) validate() error {
	err := firstError(validateCircleID(b.Circle), validateBoxID(b.Box), ValidateName(b.CircleName), validateTime(b.Time))
	if err == nil && len(b.OtherBoxes) > 0 {
		err = validateBoxList(b.OtherBoxes, MaxSplitBoxes)
	}
	return err
}

func (b BreakawayBody) requiredSigners(s *State) (signaturePolicy, error) {
	box := s.boxes[b.Box]
	switch {
	case b.Circle != s.circle:
		return signaturePolicy{}, ErrWrongCircle
	case b.Head != s.Head():
		return signaturePolicy{}, ErrStaleRevision
	case box.Status != StatusActive && !box.Status.IsLockedOut(): // an active one may not have the change that put it out
		return signaturePolicy{}, ErrNotActive
	}
	for _, l := range b.OtherBoxes {
		other := s.boxes[l.Box]
		switch {
		case l.Box == b.Box:
			return signaturePolicy{}, fmt.Errorf("%w: a box goes with itself", ErrMalformed)
		case other.Status != box.Status, other.Status == StatusStolen, other.Status == StatusSplitOff && other.Rev != box.Rev:
			return signaturePolicy{}, fmt.Errorf("did not part with it: %w", ErrNotActive) // so names and keepers' keys fit together
		case other.Rev != l.Rev:
			return signaturePolicy{}, ErrStaleRevision
		}
	}
	return signaturePolicy{eligible: []ed25519.PublicKey{b.Box.PublicKey(), box.KeeperKey}, threshold: 2, isDeparture: true}, nil
}

func (b BreakawayBody) apply(s *State, n uint64) {
	s.formerCircles = append(slices.Clip(s.formerCircles), b.Circle)
	s.name, s.era = b.CircleName, s.era+1
	for _, box := range s.Members() {
		s.setStatus(box.ID, StatusSplitOff, "", b.Time, n)
	}
	for _, l := range append([]BoxRevision{{Box: b.Box}}, b.OtherBoxes...) {
		s.setStatus(l.Box, StatusActive, "", 0, n)
	}
}
