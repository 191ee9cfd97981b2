package roster

import (
	"cmp"
	"crypto/ed25519"
	"fmt"

	"redhen/provision/ident"
)

// TakeoverBody begins a new era of a circle that can decide nothing any more,
// because too many of its boxes are lost. Signed by the box that begins the era and
// by its keeper: there is nobody else whose word could be waited for.
//
// It names the chain that it goes on from, so it holds at one place only. Whether so
// many boxes were lost, the chain cannot tell: a box that is in touch with most of
// the others does not listen to it.
type TakeoverBody struct {
	Circle    ident.CircleID `cbor:"1,keyasint"`
	Box       ident.BoxID    `cbor:"2,keyasint"` // begins the era
	Era       uint64         `cbor:"3,keyasint"` // State.Era()+1
	Head      [32]byte       `cbor:"4,keyasint"` // State.Head()
	LostBoxes []BoxRevision  `cbor:"5,keyasint"` // the boxes that are lost, ascending
	Time      int64          `cbor:"6,keyasint"`
	// SubstituteKeeper is another keeper, also of a lost box, who signs for the one of Box: that one has lost
	// their key with a password, and gets no new one while nothing is decided. It needs level 2.
	SubstituteKeeper ident.AccountID `cbor:"20,keyasint,omitempty"`
}

// BoxRevision is a box that a takeover leaves behind as gone, or one that parts.
type BoxRevision struct {
	Box ident.BoxID `cbor:"1,keyasint"`
	Rev uint64      `cbor:"2,keyasint"` // Box.Rev
}

var _ changeBody = TakeoverBody{}

// NewTakeover makes a takeover and signs it.
func NewTakeover(b TakeoverBody, keys ...ident.Key) Change {
	return newChange(KindTakeover, b, keys...)
}

// TakeoverBody returns the body of a Takeover change.
func (c Change) TakeoverBody() (TakeoverBody, error) {
	return decodeBodyAs[TakeoverBody](c, KindTakeover)
}

// Era counts the takeovers and refoundings of the chain.
func (s *State) Era() uint64 {
	if s == nil {
		return 0
	}
	return s.era
}

func (b TakeoverBody) validate() error {
	return firstError(validateBoxList(b.LostBoxes, MaxBoxes), validateCircleID(b.Circle), validateBoxID(b.Box), validateTime(b.Time))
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
	box := s.boxes[b.Box]
	switch {
	case b.Circle != s.circle:
		return signaturePolicy{}, ErrWrongCircle
	case b.Head != s.Head(), b.Era != s.era+1:
		return signaturePolicy{}, ErrStaleRevision
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	}
	for _, l := range b.LostBoxes {
		if l.Box == b.Box {
			return signaturePolicy{}, fmt.Errorf("%w: a box gives itself up", ErrMalformed)
		}
		if err := s.checkCanLeave(l.Box, l.Rev, ""); err != nil {
			return signaturePolicy{}, err
		}
	}
	keeper, isKeeper := s.KeeperKey(cmp.Or(b.SubstituteKeeper, box.Keeper))
	if !isKeeper || b.SubstituteKeeper == box.Keeper {
		return signaturePolicy{}, ErrKeeperMismatch
	}
	return signaturePolicy{eligible: []ed25519.PublicKey{b.Box.PublicKey(), keeper}, threshold: 2, isDeparture: true}, nil
}

// Level returns the level of formats that a program needs to treat c as this one does.
func (c Change) Level() uint64 {
	if b, err := c.TakeoverBody(); err == nil && b.SubstituteKeeper != "" {
		return 2
	}
	return c.Kind.Level()
}

func (b TakeoverBody) apply(s *State, n uint64) {
	s.era = b.Era
	for _, l := range b.LostBoxes {
		s.setStatus(l.Box, StatusLost, "", b.Time, n)
	}
}
