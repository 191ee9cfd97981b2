package roster

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// RefoundBody makes a circle of their own of boxes that were put out of one. The chain goes on, so that
// everybody's past is known, but under another Circle: nothing that is signed for one side
// counts at the other. All boxes that it does not name have parted. Signed by the box that
// begins and by its keeper; like a takeover it holds at one place only, and begins an era.
type RefoundBody struct {
	Circle     ident.CircleID `cbor:"1,keyasint"` // the one that is left
	Box        ident.BoxID    `cbor:"2,keyasint"`
	Head       [32]byte       `cbor:"3,keyasint"` // State.Head()
	CircleName string         `cbor:"4,keyasint"`
	// With are the boxes that go along, ascending. They are members at once, and come when their keepers want to.
	With  []Lost   `cbor:"5,keyasint,omitempty"`
	Time  int64    `cbor:"6,keyasint"`
	Nonce [16]byte `cbor:"7,keyasint"` // see NewNonce
}

var _ body = RefoundBody{}

// NewRefound makes the beginning of a circle of one's own, and signs it.
func NewRefound(b RefoundBody, keys ...ident.Key) Change { return newChange(Refound, b, keys...) }

// RefoundBody returns the body of a Refound change.
func (c Change) RefoundBody() (RefoundBody, error) { return bodyOf[RefoundBody](c, Refound) }

// Begins returns the circle that a Found or a Refound change begins, if it is valid. It is empty for the other kinds.
func (c Change) Begins() ident.CircleID {
	if c.Kind != Found && c.Kind != Refound {
		return ""
	}
	sum := sha256.Sum256(Encode(c))
	return ident.CircleID(hex.EncodeToString(sum[:16]))
}

// CameFrom reports whether the chain was that of another circle once.
func (s *State) CameFrom(id ident.CircleID) bool { return s != nil && slices.Contains(s.former, id) }

func (b RefoundBody) check() error {
	err := firstOf(checkCircle(b.Circle), checkBox(b.Box), CheckName(b.CircleName), checkTime(b.Time))
	if err == nil && len(b.With) > 0 {
		err = checkLost(b.With, MaxParting)
	}
	return err
}

func (b RefoundBody) rule(s *State) (rule, error) {
	box := s.boxes[b.Box]
	switch {
	case b.Circle != s.circle:
		return rule{}, ErrCircle
	case b.Head != s.Head():
		return rule{}, ErrOutdated
	case box.Status != StatusActive && !box.Status.ShutOut(): // an active one may not have the change that put it out
		return rule{}, ErrNotActive
	}
	for _, l := range b.With {
		other := s.boxes[l.Box]
		switch {
		case l.Box == b.Box:
			return rule{}, fmt.Errorf("%w: a box goes with itself", ErrMalformed)
		case other.Status != box.Status, other.Status == StatusStolen, other.Status == StatusParted && other.Rev != box.Rev:
			return rule{}, fmt.Errorf("did not part with it: %w", ErrNotActive) // so names and keepers' keys fit together
		case other.Rev != l.Rev:
			return rule{}, ErrOutdated
		}
	}
	return rule{keys: []ed25519.PublicKey{b.Box.PublicKey(), box.KeeperKey}, n: 2, departure: true}, nil
}

func (b RefoundBody) apply(s *State, n uint64) {
	s.former = append(slices.Clip(s.former), b.Circle)
	s.name, s.era = b.CircleName, s.era+1
	for _, box := range s.Members() {
		s.leave(box.ID, StatusParted, "", b.Time, n)
	}
	for _, l := range append([]Lost{{Box: b.Box}}, b.With...) {
		s.leave(l.Box, StatusActive, "", 0, n)
	}
}
