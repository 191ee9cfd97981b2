package roster

import (
	"fmt"

	"redhen/provision/ident"
)

// PartBody says that some boxes go their own way, and blames nobody. They are shut out
// at once, and come back only when they are invited. Signed by the keepers of all of
// them (Own), or by as many of the other keepers as it takes to call a box gone.
type PartBody struct {
	Circle ident.CircleID `cbor:"1,keyasint"`
	// Boxes are at most MaxParting, ascending. The others may also name one that they have called gone.
	Boxes []Lost `cbor:"2,keyasint"`
	Own   bool   `cbor:"3,keyasint,omitempty"`
	Time  int64  `cbor:"4,keyasint"`
}

var _ body = PartBody{}

// NewPart makes a parting and signs it.
func NewPart(b PartBody, keys ...ident.Key) Change { return newChange(Part, b, keys...) }

// PartBody returns the body of a Part change.
func (c Change) PartBody() (PartBody, error) { return bodyOf[PartBody](c, Part) }

func (b PartBody) check() error {
	return firstOf(checkLost(b.Boxes, MaxParting), checkCircle(b.Circle), checkTime(b.Time))
}

func (b PartBody) rule(s *State) (r rule, err error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	var going []ident.AccountID
	stay := s.members()
	for _, l := range b.Boxes {
		box := s.boxes[l.Box]
		if err := firstOf(b.mayName(box), sameRev(box, l.Rev)); err != nil {
			return rule{}, err
		}
		if box.Status == StatusActive {
			stay, r.departure = stay-1, true
		}
		if b.Own && !r.has(box.KeeperKey) {
			r.each = append(r.each, box.KeeperKey)
		}
		going = append(going, box.Keeper)
	}
	if stay == 0 {
		return rule{}, ErrLast
	}
	if !b.Own {
		r.keys, r.n = s.keepersBut(going...), s.toRemove()
	}
	return r, r.possible()
}

func (b PartBody) mayName(box Box) error {
	switch {
	case box.Status == 0:
		return ErrUnknown
	case box.Status == StatusStolen:
		return ErrStolen
	case box.Status == StatusActive, box.Status == StatusGone && !b.Own:
		return nil
	}
	return fmt.Errorf("%s: %w", box.Status, ErrNotActive)
}

func (b PartBody) apply(s *State, n uint64) {
	for _, l := range b.Boxes {
		s.leave(l.Box, StatusParted, s.boxes[l.Box].Replacement, b.Time, n)
		box := s.boxes[l.Box]
		box.OwnChoice = b.Own
		s.boxes[l.Box] = box
	}
}
