package roster

import (
	"crypto/ed25519"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// MergeAdmitBody lets a box in that comes with its whole circle. Signed by the inviter's box and by
// the keeper, so that the box itself may be switched off meanwhile. Keepers sign days apart, so
// the names are wishes: one that is taken gets a number. A gift stays one.
type MergeAdmitBody AdmitBody

var _ changeBody = MergeAdmitBody{}

// NewMergeAdmit makes such an admission and signs it with the keys at hand.
func NewMergeAdmit(b MergeAdmitBody, keys ...ident.Key) Change {
	return newChange(KindMergeAdmit, b, keys...)
}

// MergeAdmitBody returns the body of a Marry change.
func (c Change) MergeAdmitBody() (MergeAdmitBody, error) {
	return decodeBodyAs[MergeAdmitBody](c, KindMergeAdmit)
}

// PreviewMergeAdmit returns the state as it would be after b, had it its signatures. It is for looking at.
func (s *State) PreviewMergeAdmit(b MergeAdmitBody) (*State, error) {
	if err := b.validate(); err != nil {
		return nil, err
	}
	next := s.clone()
	if _, err := b.requiredSigners(next); err != nil {
		return nil, err
	}
	if err := next.checkCapacity(false); err != nil {
		return nil, err
	}
	next.heads = append(next.heads, [32]byte{})
	b.apply(next, uint64(next.Len()))
	return next, nil
}

func (b MergeAdmitBody) validate() error {
	return firstError(AdmitBody(b).validate(), ValidateName(b.HouseName))
}

func (b MergeAdmitBody) requiredSigners(s *State) (signaturePolicy, error) {
	a := b.withUniqueNames(s)
	a.Gift = false // its giver comes along
	if _, err := a.requiredSigners(s); err != nil {
		return signaturePolicy{}, err
	}
	return signaturePolicy{eligible: []ed25519.PublicKey{b.Inviter.PublicKey(), b.KeeperKey}, threshold: 2}, nil
}

func (b MergeAdmitBody) apply(s *State, n uint64) { b.withUniqueNames(s).apply(s, n) }

// withUniqueNames returns the admission under names that s takes.
func (b MergeAdmitBody) withUniqueNames(s *State) AdmitBody {
	a := AdmitBody(b)
	a.BoxName = uniqueName(b.BoxName, func(name string) error { return s.checkBoxNameFree(name, b.Box) })
	a.HouseName = uniqueName(b.HouseName, func(name string) error { return s.checkHouseNameFree(name, b.House) })
	if h, _ := s.House(b.House); len(h.Boxes) > 0 {
		a.HouseName = h.Name
	}
	return a
}

// uniqueName returns a name, or the first with a number behind it that is free.
func uniqueName(name string, checkFree func(string) error) string {
	candidate := name
	for n := 2; checkFree(candidate) != nil; n++ {
		suffix := " " + strconv.Itoa(n)
		candidate = strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), MaxNameLen-len(suffix))], "")) + suffix
	}
	return candidate
}
