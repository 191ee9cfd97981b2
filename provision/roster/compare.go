package roster

import (
	"fmt"
	"sort"
)

// ChainRelation says how my chain stands to another.
type ChainRelation uint8

// The relations.
const (
	ChainSame        ChainRelation = iota + 1 // equal
	ChainNewer                                // mine extends theirs
	ChainOlder                                // theirs extends mine
	ChainOtherLonger                          // theirs is longer; whether it extends mine, Extend tells
	ChainForked                               // neither extends the other
)

// String returns a word for r.
func (r ChainRelation) String() string {
	switch r {
	case ChainSame:
		return "same"
	case ChainNewer:
		return "newer"
	case ChainOlder:
		return "older"
	case ChainOtherLonger:
		return "longer"
	case ChainForked:
		return "forked"
	}
	return "unknown"
}

// Compare tells how mine stands to theirs: Same, Newer, Older or Forked.
func Compare(mine, theirs *State) ChainRelation {
	if mine.Len() < theirs.Len() {
		if h, _ := theirs.HeadAt(mine.Len()); h == mine.Head() {
			return ChainOlder
		}
		return ChainForked
	}
	return mine.CompareHead(theirs.Len(), theirs.Head())
}

// CompareHead tells how s stands to a chain of which only length and head are
// known: Same, Newer, Forked, or Longer when that chain is the longer one.
func (s *State) CompareHead(length int, head [32]byte) ChainRelation {
	h, ok := s.HeadAt(length)
	switch {
	case !ok && length > s.Len():
		return ChainOtherLonger
	case !ok || h != head:
		return ChainForked
	case length == s.Len():
		return ChainSame
	}
	return ChainNewer
}

// Extend verifies that suffix, of at most MaxSuffixLen changes, leads from s to
// head, and returns the state there. Changes do not name their predecessor, so
// it is the head that tells a suffix of another chain (ErrFork).
func (s *State) Extend(suffix []Change, head [32]byte) (*State, error) {
	if len(suffix) > MaxSuffixLen {
		return nil, fmt.Errorf("%w: %d changes at once", ErrMalformed, len(suffix))
	}
	if len(suffix) == 0 {
		if s.Head() != head {
			return nil, ErrFork
		}
		return s, nil
	}
	next, err := s.applyAll(suffix)
	if err != nil {
		return nil, err
	}
	if next.Head() != head {
		return nil, ErrFork
	}
	return next, nil
}

// CommonPrefixLen returns how many changes two chains share: where they parted, if neither
// extends the other.
func CommonPrefixLen(a, b *State) int {
	// The heads are equal up to there, and nowhere behind it.
	return sort.Search(min(a.Len(), b.Len()), func(n int) bool {
		x, _ := a.HeadAt(n + 1)
		y, _ := b.HeadAt(n + 1)
		return x != y
	})
}
