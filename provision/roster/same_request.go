package roster

import (
	"bytes"

	"redhen/provision/wire"
)

// IsSameRequest reports whether two changes request the same thing, and differ at most in their
// timestamps and signatures, or as [RemoveBody.IsEquivalent] allows. It applies to the kinds that
// collect signatures from several keepers. Changes of other kinds never match.
func (c Change) IsSameRequest(other Change) bool {
	if removal, err := c.RemoveBody(); err == nil {
		otherRemoval, err := other.RemoveBody()
		return err == nil && c.ChangeKind == other.ChangeKind && removal.IsEquivalent(otherRemoval)
	}
	a, b := c.bodyWithoutTime(), other.bodyWithoutTime()
	return c.ChangeKind == other.ChangeKind && a != nil && bytes.Equal(a, b)
}

// IsEquivalent reports whether two bodies remove the same box and do not name different
// replacements. A replacement only tells the planner which box to prefer for the lost replicas, so
// a keeper who names none agrees with a keeper who names one.
func (b RemoveBody) IsEquivalent(other RemoveBody) bool {
	b.Time = other.Time
	if b.ReplacementBox == "" || other.ReplacementBox == "" {
		b.ReplacementBox = other.ReplacementBox
	}
	return b == other
}

// bodyWithoutTime returns the encoded body of a split or a keeper change with its Time set to zero,
// or nil for any other kind.
func (c Change) bodyWithoutTime() []byte {
	if b, err := c.SplitBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	if b, err := c.KeeperChangeBody(); err == nil {
		b.Time = 0
		return wire.MustMarshal(b)
	}
	return nil
}
