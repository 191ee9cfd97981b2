package kv

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// remains is a file in which nothing is trusted but checksums.
type remains struct {
	file  io.ReaderAt
	pages uint64
}

// record is an entry of a leaf; without a key, any number of them that cannot be read.
type record struct{ key, value []byte }

// page returns a page with as many behind it as its entries claim; zeros for what cannot be read.
func (f remains) page(id uint64) []byte {
	b := make([]byte, pageSize)
	if id < 2 || id >= f.pages {
		return b
	}
	_, _ = f.file.ReadAt(b, int64(id)*pageSize)
	if !isPage(b, id) {
		return make([]byte, pageSize)
	}
	le := binary.LittleEndian
	more := uint64(le.Uint32(b[12:]))
	if at := headSize + (counted(b, true)-1)*elemSize; at >= headSize && !isBranch(b) {
		more = max(more, (uint64(at)+uint64(le.Uint32(b[at+4:]))+uint64(le.Uint32(b[at+8:]))+uint64(le.Uint32(b[at+12:]))-1)/pageSize)
	}
	b = append(b, make([]byte, min(more, maxOverflow, f.pages-id-1)*pageSize)...)
	_, _ = f.file.ReadAt(b[pageSize:], int64(id+1)*pageSize)
	return b
}

// isPage reports whether a head bears a number, or is right in all else.
func isPage(b []byte, id uint64) bool {
	flags, count := binary.LittleEndian.Uint16(b[8:]), int(binary.LittleEndian.Uint16(b[10:]))
	return binary.LittleEndian.Uint64(b) == id || (flags == leafPage || flags == branchPage) && count == countByPlace(b, flags == leafPage)
}

// isBranch goes by two of three signs: the flags, and the first word of two entries, which in a leaf is 0 or 1.
func isBranch(b []byte) bool {
	le := binary.LittleEndian
	if len(b) < headSize+2*elemSize {
		return false
	}
	flagged, first := le.Uint16(b[8:]) == branchPage, le.Uint32(b[headSize:]) > bucketFlag
	if flagged == first {
		return flagged
	}
	return le.Uint16(b[10:]) > 1 && le.Uint32(b[headSize+elemSize:]) > bucketFlag
}

// counted returns the number of entries: by the head, unless that differs from the place of the
// first key and this is borne out, by the second entry or by the checksum.
func counted(b []byte, leaf bool) int {
	le := binary.LittleEndian
	most := (len(b) - headSize) / elemSize
	said, placed := int(le.Uint16(b[10:])), countByPlace(b, leaf)
	if said == placed || placed == 0 || placed > most {
		return min(said, most)
	}
	e, _ := elementAt(b, 0, leaf)
	_, sealed := unseal(e.key, e.value)
	if sealed || !leaf && most > 1 && int(le.Uint32(b[headSize+elemSize:])) == (placed-1)*elemSize+len(e.key) {
		return placed
	}
	return min(said, most)
}

// records reads a leaf. Each entry begins where the one before ends, whatever its head says.
func records(b []byte) (list []record) {
	le := binary.LittleEndian
	count := counted(b, true)
	if count == 0 && len(b) > headSize {
		return []record{{}}
	}
	next := uint64(headSize + count*elemSize)
	for i := range count {
		at := headSize + i*elemSize
		said, k, v := uint64(at)+uint64(le.Uint32(b[at+4:])), uint64(le.Uint32(b[at+8:])), uint64(le.Uint32(b[at+12:]))
		var r record
		for _, from := range []uint64{next, said} {
			if r.key == nil && from < uint64(len(b)) {
				r = recordAt(b[from:], k, v)
				next = from + uint64(len(r.key)+len(r.value)+sealSize)
			}
		}
		if r.key == nil {
			next = uint64(len(b))
		}
		list = append(list, r)
	}
	return list
}

// recordAt reads the record that b begins with, though one of its two lengths or one of its bytes be wrong.
func recordAt(b []byte, k, v uint64) record {
	fits := func(k, size uint64) bool { return k > 0 && k <= MaxKey && k+sealSize <= size && size <= uint64(len(b)) }
	split := func(b []byte, k uint64) record { return record{b[:k], b[k : len(b)-sealSize]} }
	if fits(k, k+v) && syndrome(b[:k+v]) == 0 {
		return split(b[:k+v], k)
	}
	size := sealedLength(b)
	switch byKey, byValue := fits(k, size), v < size && fits(size-v, size); {
	case byKey && !byValue:
		return split(b[:size], k)
	case byValue && !byKey:
		return split(b[:size], size-v)
	case size == 0 && fits(k, k+v):
		if right := corrected(b[:k+v]); right != nil {
			return split(right, k)
		}
	}
	return record{}
}

// syndrome is zero for bytes that end with their checksum.
func syndrome(b []byte) uint32 {
	n := len(b) - sealSize
	return crc32.Checksum(b[:n], castagnoli) ^ binary.LittleEndian.Uint32(b[n:])
}

// maxCorrected bounds the records that are put right, in bytes. Of those with more than one wrong byte,
// one in 2^24 for each byte of their length looks as if it had only one.
const maxCorrected = 8 << 10

// sealedLength returns the length of the first bytes of b that end with their checksum, zero when none do.
func sealedLength(b []byte) uint64 {
	var crc uint32
	for n := 1; n+sealSize <= min(len(b), maxCorrected); n++ {
		if crc = crc32.Update(crc, castagnoli, b[n-1:n]); crc == binary.LittleEndian.Uint32(b[n:]) {
			return uint64(n + sealSize)
		}
	}
	return 0
}

// corrected returns b with the one byte changed that makes its checksum hold; nil unless there is just one.
// A CRC is linear: run backwards from the syndrome, its register holds nothing but the error when it is at that byte.
func corrected(b []byte) (right []byte) {
	if len(b) > maxCorrected {
		return nil
	}
	found := 0
	flip := func(at int, by uint32) {
		found++
		right = bytes.Clone(b)
		right[at] ^= byte(by)
	}
	n, reg := len(b)-sealSize, syndrome(b)
	for i := range sealSize {
		if reg&^(0xff<<(8*i)) == 0 {
			flip(n+i, reg>>(8*i))
		}
	}
	for at := n - 1; at >= 0; at-- {
		for range 8 {
			top := reg >> 31
			reg = (reg^top*crc32.Castagnoli)<<1 | top
		}
		if reg <= 0xff {
			flip(at, reg)
		}
	}
	if found != 1 {
		return nil
	}
	return right
}

// tree is the state as of one transaction.
type tree struct {
	remains
	notes
	data  []byte // the entry of the table of records in the root page
	named bool   // by a meta page: else its pages may have been used again
}

// treeAt reads a root page; false when it is none, or does not tell its position.
func (f remains) treeAt(id uint64) (t tree, ok bool) {
	b := f.page(id)
	t.remains = f
	if b[headSize] != bucketFlag && b[headSize+elemSize] != bucketFlag || isBranch(b) {
		return t, false
	}
	// The first table follows the two heads, and the second the first: two numbers tell where that is.
	const first = headSize + 2*elemSize + 4
	le := binary.LittleEndian
	for _, end := range []uint64{first + uint64(le.Uint32(b[headSize+12:])), headSize + elemSize + uint64(le.Uint32(b[headSize+elemSize+4:]))} {
		if from := end + 4 + bucketSize; t.applied == nil && end >= first+bucketSize && from+headSize < uint64(len(b)) {
			t.data = b[first:end]
			for _, r := range records(b[from:]) {
				t.take(r.key, r.value)
			}
		}
	}
	return t, t.applied != nil
}

// walk tells the records of the tree, in order as far as the pages are true.
func (t tree) walk(tell func(record)) {
	if len(t.data) >= bucketSize+headSize {
		t.below(t.data[bucketSize:], nil, maxDepth, nil, tell)
		return
	}
	t.below(t.page(binary.LittleEndian.Uint64(t.data)), nil, 0, map[uint64]bool{}, tell)
}

// alike reports whether two keys differ in one byte at most.
func alike(a, b []byte) bool {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	return len(a) == len(b) && (i == len(a) || bytes.Equal(a[i+1:], b[i+1:]))
}

// below walks a page that should begin with a key (nil: any). Where it does not, something may be missing.
func (t tree) below(b, begins []byte, depth int, seen map[uint64]bool, tell func(record)) {
	if depth >= maxDepth || !isBranch(b) {
		list := records(b)
		if begins != nil && !alike(list[0].key, begins) {
			list = slices.Concat([]record{{}}, list, []record{{}})
		}
		for _, r := range list {
			tell(r)
		}
		return
	}
	count := counted(b, false)
	if count == 0 {
		tell(record{})
	}
	for i := range count {
		e, _ := elementAt(b, i, false)
		if seen[e.page] {
			tell(record{})
			continue
		}
		seen[e.page] = true
		t.below(t.page(e.page), e.key, depth+1, seen, tell)
	}
}
