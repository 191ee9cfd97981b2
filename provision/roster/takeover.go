package roster

import (
	"cmp"
	"crypto/ed25519"
	"fmt"

	"redhen/provision/ident"
)

// TakeoverBody is the body of a takeover, a change with which one box declares other boxes lost, so
// that a circle that has lost its quorum can continue without them. A takeover increments the
// circle's era number. Only that box and its keeper sign it, since there is nobody else whose
// signature could be awaited.
//
// The body contains the head hash of the circle's chain of membership changes, so it is valid at
// only one position in that chain. The chain cannot show whether the boxes were really lost. A box
// that can reach most of the other boxes therefore ignores a takeover.
type TakeoverBody struct {
	CircleID       ident.CircleID `cbor:"1,keyasint"`
	SurvivingBox   ident.BoxID    `cbor:"2,keyasint"` // the box that declares the others lost and continues the circle
	NewEra         uint64         `cbor:"3,keyasint"` // the era number after this change; must be State.Era()+1
	RosterHeadHash [32]byte       `cbor:"4,keyasint"` // the current State.HeadHash()
	LostBoxes      []BoxRevision  `cbor:"5,keyasint"` // in ascending order
	Time           int64          `cbor:"6,keyasint"`
	// SubstituteKeeper is another keeper, possibly of a lost box, who signs in place of the keeper
	// of SurvivingBox. It is used if the keeper of SurvivingBox has lost their password and with it their signing
	// key, because a key cannot be replaced while the circle has no quorum. Only programs that
	// support format level 2 understand this field.
	SubstituteKeeper ident.AccountID `cbor:"20,keyasint,omitempty"`
	// Heir is set if no keeper can sign. It requires [HeirMinFormatLevel].
	Heir *Heir `cbor:"21,keyasint,omitempty"`
}

// BoxRevision identifies a box at a specific revision of its membership record. Changes use it to
// name the boxes that they declare lost, or the boxes that are involved when a circle divides in
// two (a split or a breakaway).
type BoxRevision struct {
	Box ident.BoxID `cbor:"1,keyasint"`
	Rev uint64      `cbor:"2,keyasint"` // the box's current Box.StatusRevision
}

var _ changeBody = TakeoverBody{}

// NewTakeoverChange returns a change, signed with the given keys, with which one box declares other boxes
// lost so that a circle without a quorum can continue.
func NewTakeoverChange(b TakeoverBody, keys ...ident.Key) Change {
	return newChange(KindTakeover, b, keys...)
}

// TakeoverBody decodes the body of a KindTakeover change.
func (c Change) TakeoverBody() (TakeoverBody, error) {
	return decodeBodyAs[TakeoverBody](c, KindTakeover)
}

// Era returns the circle's era number, which counts how often boxes have continued the circle
// without its quorum. Each takeover or breakaway change in the membership chain increments it.
func (s *State) Era() uint64 {
	if s == nil {
		return 0
	}
	return s.era
}

func (b TakeoverBody) validate() error {
	return cmp.Or(validateBoxList(b.LostBoxes, MaxActiveBoxes), validateCircleID(b.CircleID), validateBoxID(b.SurvivingBox), validateTime(b.Time))
}

func validateBoxList(boxes []BoxRevision, limit int) error {
	if len(boxes) == 0 || len(boxes) > limit {
		return fmt.Errorf("%w: %d lost boxes", ErrMalformed, len(boxes))
	}
	for i, l := range boxes {
		if err := validateBoxID(l.Box); err != nil {
			return err
		}
		if i > 0 && boxes[i-1].Box >= l.Box {
			return fmt.Errorf("%w: lost boxes are not in order", ErrMalformed)
		}
	}
	return nil
}

func (b TakeoverBody) requiredSigners(s *State) (signaturePolicy, error) {
	box := s.boxes[b.SurvivingBox]
	switch {
	case b.CircleID != s.circleID:
		return signaturePolicy{}, ErrWrongCircle
	case b.RosterHeadHash != s.HeadHash(), b.NewEra != s.era+1:
		return signaturePolicy{}, ErrStaleRevision
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	}
	for _, l := range b.LostBoxes {
		if l.Box == b.SurvivingBox {
			return signaturePolicy{}, fmt.Errorf("%w: a box declares itself lost", ErrMalformed)
		}
		if err := s.checkCanLeave(l.Box, l.Rev, ""); err != nil {
			return signaturePolicy{}, err
		}
	}
	if b.Heir != nil {
		return b.Heir.requiredSigners(s, b)
	}
	keeper, isKeeper := s.KeeperKey(cmp.Or(b.SubstituteKeeper, box.KeeperID))
	if !isKeeper || b.SubstituteKeeper == box.KeeperID {
		return signaturePolicy{}, ErrKeeperKeyMismatch
	}
	return signaturePolicy{eligibleKeys: []ed25519.PublicKey{b.SurvivingBox.PublicKey(), keeper}, minEligibleSignatures: 2, isDeparture: true}, nil
}

// RequiredFormatLevel returns the minimum format level (the version of the data formats) that a program must
// support in order to handle c as this program does.
func (c Change) RequiredFormatLevel() uint64 {
	switch b, _ := c.TakeoverBody(); {
	case b.Heir != nil:
		return HeirMinFormatLevel
	case b.SubstituteKeeper != "":
		return 2
	}
	return c.ChangeKind.RequiredFormatLevel()
}

func (b TakeoverBody) apply(s *State, n uint64) {
	s.era = b.NewEra
	for _, l := range b.LostBoxes {
		s.setStatus(l.Box, StatusLost, "", b.Time, n)
	}
	if b.Heir != nil {
		b.Heir.apply(s, b.SurvivingBox, n)
	}
}
