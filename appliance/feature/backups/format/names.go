package format

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"slices"
)

// Name identifies an object.
type Name [16]byte

// String returns the name as 32 hex digits.
func (n Name) String() string { return hex.EncodeToString(n[:]) }

// Compare orders names by their bytes.
func (n Name) Compare(m Name) int { return bytes.Compare(n[:], m[:]) }

// Bucket returns the first 12 bits of the name.
func (n Name) Bucket() int { return int(n[0])<<4 | int(n[1])>>4 }

// Buckets is the number of buckets in a [NameSet].
const Buckets = 4096

// NameSet is a set of names that takes at most 18 bytes for each. Two boxes compare their sets by
// the digests of the buckets. The zero value is empty. It is not safe for concurrent modification.
type NameSet struct{ buckets [Buckets][]Name }

func (s *NameSet) find(n Name) (position int, found bool) {
	return slices.BinarySearchFunc(s.buckets[n.Bucket()], n, Name.Compare)
}

// Has reports whether the set contains n.
func (s *NameSet) Has(n Name) bool {
	_, found := s.find(n)
	return found
}

// Add adds n, unless the set contains it.
func (s *NameSet) Add(n Name) {
	if at, found := s.find(n); !found {
		b := s.buckets[n.Bucket()]
		if len(b) == cap(b) {
			b = append(make([]Name, 0, len(b)+len(b)/8+1), b...) // append alone would waste up to half
		}
		s.buckets[n.Bucket()] = slices.Insert(b, at, n)
	}
}

// Len returns the number of names.
func (s *NameSet) Len() (n int) {
	for i := range s.buckets {
		n += len(s.buckets[i])
	}
	return n
}

// All yields the names in order.
func (s *NameSet) All() iter.Seq[Name] {
	return func(yield func(Name) bool) {
		for i := range s.buckets {
			for _, n := range s.buckets[i] {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// Bucket returns the sorted names of bucket i. The caller must not modify them.
func (s *NameSet) Bucket(i int) []Name { return s.buckets[i] }

// SetBucket replaces bucket i with names, which it modifies and retains. It drops duplicates and
// names of other buckets.
func (s *NameSet) SetBucket(i int, names []Name) {
	names = slices.DeleteFunc(names, func(n Name) bool { return n.Bucket() != i })
	slices.SortFunc(names, Name.Compare)
	s.buckets[i] = slices.Compact(names)
}

// Digest returns the first 16 bytes of the SHA-256 hash of the sorted names of bucket i.
func (s *NameSet) Digest(i int) [16]byte {
	h := sha256.New()
	for j := range s.buckets[i] {
		h.Write(s.buckets[i][j][:])
	}
	return [16]byte(h.Sum(nil))
}
