package roster

import (
	"crypto/ed25519"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// MarryBody lets a box in that comes with its whole circle. Signed by the inviter's box and by
// the keeper, so that the box itself may be switched off meanwhile. Keepers sign days apart, so
// the names are wishes: one that is taken gets a number. A gift stays one.
type MarryBody AdmitBody

var _ body = MarryBody{}

// NewMarry makes such an admission and signs it with the keys at hand.
func NewMarry(b MarryBody, keys ...ident.Key) Change { return newChange(Marry, b, keys...) }

// MarryBody returns the body of a Marry change.
func (c Change) MarryBody() (MarryBody, error) { return bodyOf[MarryBody](c, Marry) }

// Suppose returns the state as it would be after b, had it its signatures. It is for looking at.
func (s *State) Suppose(b MarryBody) (*State, error) {
	if err := b.check(); err != nil {
		return nil, err
	}
	next := s.clone()
	if _, err := b.rule(next); err != nil {
		return nil, err
	}
	if err := next.hasRoom(false); err != nil {
		return nil, err
	}
	next.heads = append(next.heads, [32]byte{})
	b.apply(next, uint64(next.Len()))
	return next, nil
}

func (b MarryBody) check() error { return firstOf(AdmitBody(b).check(), CheckName(b.HouseName)) }

func (b MarryBody) rule(s *State) (rule, error) {
	a := b.within(s)
	a.Gift = false // its giver comes along
	if _, err := a.rule(s); err != nil {
		return rule{}, err
	}
	return rule{keys: []ed25519.PublicKey{b.Inviter.PublicKey(), b.KeeperKey}, n: 2}, nil
}

func (b MarryBody) apply(s *State, n uint64) { b.within(s).apply(s, n) }

// within returns the admission under names that s takes.
func (b MarryBody) within(s *State) AdmitBody {
	a := AdmitBody(b)
	a.BoxName = numbered(b.BoxName, func(name string) error { return s.boxNameFree(name, b.Box) })
	a.HouseName = numbered(b.HouseName, func(name string) error { return s.houseNameFree(name, b.House) })
	if h, _ := s.House(b.House); len(h.Boxes) > 0 {
		a.HouseName = h.Name
	}
	return a
}

// numbered returns a name, or the first with a number behind it that is free.
func numbered(name string, free func(string) error) string {
	try := name
	for n := 2; free(try) != nil; n++ {
		end := " " + strconv.Itoa(n)
		try = strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), MaxName-len(end))], "")) + end
	}
	return try
}
