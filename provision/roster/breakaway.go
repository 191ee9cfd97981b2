package roster

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// BreakawayBody is the body of a membership change that creates a new circle for boxes that were
// removed from a circle. The new circle continues the old one's chain of changes, so the history of
// every box stays known, but it gets a new ID. Nothing that is signed for one of the two circles is
// valid in the other. All boxes that the body does not list get StatusSplitOff.
//
// The initiating box and its keeper sign the change. Like a [TakeoverBody], the body contains the
// hash of the chain so far, and is therefore valid at only one position. It increments the circle's
// era number, which counts takeovers and breakaways.
type BreakawayBody struct {
	FormerCircle   ident.CircleID `cbor:"1,keyasint"` // the circle that the boxes leave
	InitiatingBox  ident.BoxID    `cbor:"2,keyasint"`
	RosterHeadHash [32]byte       `cbor:"3,keyasint"` // the current State.HeadHash()
	NewCircleName  string         `cbor:"4,keyasint"`
	// OtherBoxes lists the boxes of the new circle other than InitiatingBox, in ascending order.
	// They count as members immediately, but each box switches to the new circle only when its
	// keeper chooses to.
	OtherBoxes []BoxRevision `cbor:"5,keyasint,omitempty"`
	Time       int64         `cbor:"6,keyasint"`
	Nonce      [16]byte      `cbor:"7,keyasint"` // see NewNonce
}

var _ changeBody = BreakawayBody{}

// NewBreakawayChange returns a change that creates a new circle for boxes that were removed from their
// circle, signed with the given keys.
func NewBreakawayChange(b BreakawayBody, keys ...ident.Key) Change {
	return newChange(KindBreakaway, b, keys...)
}

// BreakawayBody decodes the body of a KindBreakaway change.
func (c Change) BreakawayBody() (BreakawayBody, error) {
	return decodeBodyAs[BreakawayBody](c, KindBreakaway)
}

// CreatedCircleID returns the ID of the circle that a KindCreateCircle or KindBreakaway change
// creates, provided that the change is valid. For all other kinds, it returns the empty ID.
func (c Change) CreatedCircleID() ident.CircleID {
	if c.ChangeKind != KindCreateCircle && c.ChangeKind != KindBreakaway {
		return ""
	}
	sum := sha256.Sum256(Encode(c))
	return ident.CircleID(hex.EncodeToString(sum[:16]))
}

// HasFormerCircle reports whether this circle descends from the circle id, which it left through a
// KindBreakaway change.
func (s *State) HasFormerCircle(id ident.CircleID) bool {
	return s != nil && slices.Contains(s.formerCircles, id)
}

func (b BreakawayBody) validate() error {
	err := cmp.Or(validateCircleID(b.FormerCircle), validateBoxID(b.InitiatingBox), ValidateName(b.NewCircleName), validateTime(b.Time))
	if err == nil && len(b.OtherBoxes) > 0 {
		err = validateBoxList(b.OtherBoxes, MaxSplitBoxes)
	}
	return err
}

func (b BreakawayBody) requiredSigners(s *State) (signaturePolicy, error) {
	box := s.boxes[b.InitiatingBox]
	switch {
	case b.FormerCircle != s.circleID:
		return signaturePolicy{}, ErrWrongCircle
	case b.RosterHeadHash != s.HeadHash():
		return signaturePolicy{}, ErrStaleRevision
	case box.Status != StatusActive && !box.Status.IsLockedOut(): // active is allowed, as the box may not have received its own removal
		return signaturePolicy{}, ErrNotActive
	}
	for _, l := range b.OtherBoxes {
		other := s.boxes[l.Box]
		switch {
		case l.Box == b.InitiatingBox:
			return signaturePolicy{}, fmt.Errorf("%w: the initiating box is listed as its own companion", ErrMalformed)
		case other.Status != box.Status, other.Status == StatusStolen, other.Status == StatusSplitOff && other.StatusRevision != box.StatusRevision:
			return signaturePolicy{}, fmt.Errorf("box did not leave together with the initiating box: %w", ErrNotActive) // requiring this rules out conflicting names or keeper keys in the new circle
		case other.StatusRevision != l.Rev:
			return signaturePolicy{}, ErrStaleRevision
		}
	}
	return signaturePolicy{eligibleKeys: []ed25519.PublicKey{b.InitiatingBox.PublicKey(), box.KeeperKey}, minEligibleSignatures: 2, isDeparture: true}, nil
}

func (b BreakawayBody) apply(s *State, n uint64) {
	s.formerCircles = append(slices.Clip(s.formerCircles), b.FormerCircle)
	s.circleName, s.era = b.NewCircleName, s.era+1
	for _, box := range s.ActiveBoxes() {
		s.setStatus(box.ID, StatusSplitOff, "", b.Time, n)
	}
	for _, l := range append([]BoxRevision{{Box: b.InitiatingBox}}, b.OtherBoxes...) {
		s.setStatus(l.Box, StatusActive, "", 0, n)
	}
}
