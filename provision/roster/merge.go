package roster

import (
	"cmp"
	"crypto/ed25519"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// MergeAdmitBody is the body of a membership change that admits a box whose whole circle merges
// into this one. The inviting box and the admitted box's keeper sign it, so the admitted box itself
// may be switched off in the meantime. The keepers may sign days apart, so the box and house names
// are only preferences: a name that is taken by then gets a numeric suffix. A gift box that its
// recipient has not yet claimed stays unclaimed.
type MergeAdmitBody AdmitBody

var _ changeBody = MergeAdmitBody{}

// NewMergeAdmitChange returns a change that admits one box of a circle that merges into this one, signed
// with the given keys.
func NewMergeAdmitChange(b MergeAdmitBody, keys ...ident.Key) Change {
	return newChange(KindMergeAdmit, b, keys...)
}

// MergeAdmitBody decodes the body of a KindMergeAdmit change.
func (c Change) MergeAdmitBody() (MergeAdmitBody, error) {
	return decodeBodyAs[MergeAdmitBody](c, KindMergeAdmit)
}

// PreviewMergeAdmit returns the state that would result from b if it had all its signatures. The
// result is for previews only.
func (s *State) PreviewMergeAdmit(b MergeAdmitBody) (*State, error) {
	if err := b.validate(); err != nil {
		return nil, err
	}
	next := s.clone()
	if _, err := b.requiredSigners(next); err != nil {
		return nil, err
	}
	if err := next.checkChainCapacity(false); err != nil {
		return nil, err
	}
	next.headHashes = append(next.headHashes, [32]byte{})
	b.apply(next, uint64(next.ChangeCount()))
	return next, nil
}

func (b MergeAdmitBody) validate() error {
	return cmp.Or(AdmitBody(b).validate(), ValidateName(b.HouseName))
}

func (b MergeAdmitBody) requiredSigners(s *State) (signaturePolicy, error) {
	a := b.withUniqueNames(s)
	a.IsGift = false // skip the check that a gift box has the inviter's keeper: its giver comes from the merging circle
	if _, err := a.requiredSigners(s); err != nil {
		return signaturePolicy{}, err
	}
	return signaturePolicy{eligibleKeys: []ed25519.PublicKey{b.InviterBox.PublicKey(), b.KeeperKey}, minEligibleSignatures: 2}, nil
}

func (b MergeAdmitBody) apply(s *State, n uint64) { b.withUniqueNames(s).apply(s, n) }

// withUniqueNames returns b as an AdmitBody whose box and house names do not conflict with those in
// s.
func (b MergeAdmitBody) withUniqueNames(s *State) AdmitBody {
	a := AdmitBody(b)
	a.BoxName = uniqueName(b.BoxName, func(name string) error { return s.checkBoxNameFree(name, b.JoiningBox) })
	a.HouseName = uniqueName(b.HouseName, func(name string) error { return s.checkHouseNameFree(name, b.House) })
	if h, _ := s.House(b.House); len(h.ActiveBoxIDs) > 0 {
		a.HouseName = h.Name
	}
	return a
}

// uniqueName returns name if it is free. Otherwise it appends the lowest number that makes the name
// free.
func uniqueName(name string, checkFree func(string) error) string {
	candidate := name
	for n := 2; checkFree(candidate) != nil; n++ {
		suffix := " " + strconv.Itoa(n)
		candidate = strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), MaxNameLen-len(suffix))], "")) + suffix
	}
	return candidate
}
