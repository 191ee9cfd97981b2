package roster

import (
	"fmt"

	"redhen/provision/ident"
)

// SplitBody says that some boxes go their own way, and blames nobody. They are shut out
// at once, and come back only when they are invited. Signed by the keepers of all of
// them (Own), or by as many of the other keepers as it takes to call a box gone.
type SplitBody struct {
	Circle ident.CircleID `cbor:"1,keyasint"`
	// Boxes are at most MaxSplitBoxes, ascending. The others may also name one that they have called gone.
	Boxes     []BoxRevision `cbor:"2,keyasint"`
	Voluntary bool          `cbor:"3,keyasint,omitempty"`
	Time      int64         `cbor:"4,keyasint"`
}

var _ changeBody = SplitBody{}

// NewSplit makes a parting and signs it.
func NewSplit(b SplitBody, keys ...ident.Key) Change { return newChange(KindSplit, b, keys...) }

// SplitBody returns the body of a Part change.
func (c Change) SplitBody() (SplitBody, error) { return decodeBodyAs[SplitBody](c, KindSplit) }

func (b SplitBody) validate() error {
	return firstError(validateBoxList(b.Boxes, MaxSplitBoxes), validateCircleID(b.Circle), validateTime(b.Time))
}

func (b SplitBody) requiredSigners(s *State) (r signaturePolicy, err error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	var leavingKeepers []ident.AccountID
	remaining := s.numMembers()
	for _, l := range b.Boxes {
		box := s.boxes[l.Box]
		if err := firstError(b.checkEligible(box), checkRevision(box, l.Rev)); err != nil {
			return signaturePolicy{}, err
		}
		if box.Status == StatusActive {
			remaining, r.isDeparture = remaining-1, true
		}
		if b.Voluntary && !r.allowsSigner(box.KeeperKey) {
			r.required = append(r.required, box.KeeperKey)
		}
		leavingKeepers = append(leavingKeepers, box.Keeper)
	}
	if remaining == 0 {
		return signaturePolicy{}, ErrLastBox
	}
	if !b.Voluntary {
		r.eligible, r.threshold = s.keeperKeysExcept(leavingKeepers...), s.removalQuorum()
	}
	return r, r.checkSatisfiable()
}

func (b SplitBody) checkEligible(box Box) error {
	switch {
	case box.Status == 0:
		return ErrUnknownBoxOrHouse
	case box.Status == StatusStolen:
		return ErrBoxStolen
	case box.Status == StatusActive, box.Status == StatusLost && !b.Voluntary:
		return nil
	}
	return fmt.Errorf("%s: %w", box.Status, ErrNotActive)
}

func (b SplitBody) apply(s *State, n uint64) {
	for _, l := range b.Boxes {
		s.setStatus(l.Box, StatusSplitOff, s.boxes[l.Box].Replacement, b.Time, n)
		box := s.boxes[l.Box]
		box.LeftVoluntarily = b.Voluntary
		s.boxes[l.Box] = box
	}
}
