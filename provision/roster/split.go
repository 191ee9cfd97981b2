package roster

import (
	"cmp"
	"fmt"

	"redhen/provision/ident"
)

// SplitBody is the body of a membership change that splits some boxes off from the circle, without
// marking them as lost or stolen. They lose access immediately, and can return only by invitation.
// If Voluntary is set, the keepers of all these boxes sign. Otherwise the remaining keepers sign,
// as many of them as are needed to declare a box lost.
type SplitBody struct {
	CircleID ident.CircleID `cbor:"1,keyasint"`
	// LeavingBoxes lists the boxes that leave the circle: at most MaxSplitBoxes, in ascending order.
	// Unless Voluntary is set, the list may include a box that has been declared lost.
	LeavingBoxes []BoxRevision `cbor:"2,keyasint"`
	IsVoluntary  bool          `cbor:"3,keyasint,omitempty"`
	Time         int64         `cbor:"4,keyasint"`
}

var _ changeBody = SplitBody{}

// NewSplitChange returns a change that splits boxes off from the circle, signed with the given keys.
func NewSplitChange(b SplitBody, keys ...ident.Key) Change { return newChange(KindSplit, b, keys...) }

// SplitBody decodes the body of a KindSplit change.
func (c Change) SplitBody() (SplitBody, error) { return decodeBodyAs[SplitBody](c, KindSplit) }

func (b SplitBody) validate() error {
	return cmp.Or(validateBoxList(b.LeavingBoxes, MaxSplitBoxes), validateCircleID(b.CircleID), validateTime(b.Time))
}

func (b SplitBody) requiredSigners(s *State) (r signaturePolicy, err error) {
	if b.CircleID != s.circleID {
		return signaturePolicy{}, ErrWrongCircle
	}
	var leavingKeepers []ident.AccountID
	remaining := s.numMembers()
	for _, l := range b.LeavingBoxes {
		box := s.boxes[l.Box]
		if err := cmp.Or(b.checkEligible(box), checkRevision(box, l.Rev)); err != nil {
			return signaturePolicy{}, err
		}
		if box.Status == StatusActive {
			remaining, r.isDeparture = remaining-1, true
		}
		if b.IsVoluntary && !r.allowsSigner(box.KeeperKey) {
			r.requiredKeys = append(r.requiredKeys, box.KeeperKey)
		}
		leavingKeepers = append(leavingKeepers, box.KeeperID)
	}
	if remaining == 0 {
		return signaturePolicy{}, ErrLastBox
	}
	if !b.IsVoluntary {
		r.eligibleKeys, r.minEligibleSignatures = s.keeperKeysExcept(leavingKeepers...), s.removalSignerCount()
	}
	return r, r.checkSatisfiable()
}

// checkEligible returns an error unless the box's status allows this split to include it.
func (b SplitBody) checkEligible(box Box) error {
	switch {
	case box.Status == 0:
		return ErrUnknownBoxOrHouse
	case box.Status == StatusStolen:
		return ErrBoxStolen
	case box.Status == StatusActive, box.Status == StatusLost && !b.IsVoluntary:
		return nil
	}
	return fmt.Errorf("%s: %w", box.Status, ErrNotActive)
}

func (b SplitBody) apply(s *State, n uint64) {
	for _, l := range b.LeavingBoxes {
		s.setStatus(l.Box, StatusSplitOff, s.boxes[l.Box].ReplacedBy, b.Time, n)
		box := s.boxes[l.Box]
		box.SplitOffVoluntarily = b.IsVoluntary
		s.boxes[l.Box] = box
	}
}
