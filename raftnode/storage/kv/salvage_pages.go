package kv

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// damagedFile is a file in which nothing is trusted but checksums.
type damagedFile struct {
	file      io.ReaderAt
	pageCount uint64
}

// salvagedRecord is an entry of a leaf; without a key, any number of them that cannot be read.
type salvagedRecord struct{ key, value []byte }

// readPage returns a page with as many behind it as its entries claim; zeros for what cannot be read.
func (f damagedFile) readPage(id uint64) []byte {
	b := make([]byte, pageSize)
	if id < 2 || id >= f.pageCount {
		return b
	}
	_, _ = f.file.ReadAt(b, int64(id)*pageSize)
	if !looksLikePage(b, id) {
		return make([]byte, pageSize)
	}
	le := binary.LittleEndian
	overflow := uint64(le.Uint32(b[12:]))
	if at := pageHeaderSize + (guessElementCount(b, true)-1)*elementHeaderSize; at >= pageHeaderSize && !looksLikeBranch(b) {
		overflow = max(overflow, (uint64(at)+uint64(le.Uint32(b[at+4:]))+uint64(le.Uint32(b[at+8:]))+uint64(le.Uint32(b[at+12:]))-1)/pageSize)
	}
	b = append(b, make([]byte, min(overflow, maxOverflowPages, f.pageCount-id-1)*pageSize)...)
	_, _ = f.file.ReadAt(b[pageSize:], int64(id+1)*pageSize)
	return b
}

// looksLikePage reports whether a head bears a number, or is right in all else.
func looksLikePage(b []byte, id uint64) bool {
	flags, count := binary.LittleEndian.Uint16(b[8:]), int(binary.LittleEndian.Uint16(b[10:]))
	return binary.LittleEndian.Uint64(b) == id || (flags == leafPageFlag || flags == branchPageFlag) && count == countFromFirstKeyOffset(b, flags == leafPageFlag)
}

// looksLikeBranch goes by two of three signs: the flags, and the first word of two entries, which in a leaf is 0 or 1.
func looksLikeBranch(b []byte) bool {
	le := binary.LittleEndian
	if len(b) < pageHeaderSize+2*elementHeaderSize {
		return false
	}
	flagged, first := le.Uint16(b[8:]) == branchPageFlag, le.Uint32(b[pageHeaderSize:]) > bucketFlag
	if flagged == first {
		return flagged
	}
	return le.Uint16(b[10:]) > 1 && le.Uint32(b[pageHeaderSize+elementHeaderSize:]) > bucketFlag
}

// guessElementCount returns the number of entries: by the head, unless that differs from the place of the
// first key and this is borne out, by the second entry or by the checksum.
func guessElementCount(b []byte, leaf bool) int {
	le := binary.LittleEndian
	maxCount := (len(b) - pageHeaderSize) / elementHeaderSize
	declared, derived := int(le.Uint16(b[10:])), countFromFirstKeyOffset(b, leaf)
	if declared == derived || derived == 0 || derived > maxCount {
		return min(declared, maxCount)
	}
	e, _ := parseElement(b, 0, leaf)
	_, checksumOK := stripChecksum(e.key, e.value)
	if checksumOK || !leaf && maxCount > 1 && int(le.Uint32(b[pageHeaderSize+elementHeaderSize:])) == (derived-1)*elementHeaderSize+len(e.key) {
		return derived
	}
	return min(declared, maxCount)
}

// salvageLeaf reads a leaf. Each entry begins where the one before ends, whatever its head says.
func salvageLeaf(b []byte) (list []salvagedRecord) {
	le := binary.LittleEndian
	count := guessElementCount(b, true)
	if count == 0 && len(b) > pageHeaderSize {
		return []salvagedRecord{{}}
	}
	next := uint64(pageHeaderSize + count*elementHeaderSize)
	for i := range count {
		at := pageHeaderSize + i*elementHeaderSize
		declared, k, v := uint64(at)+uint64(le.Uint32(b[at+4:])), uint64(le.Uint32(b[at+8:])), uint64(le.Uint32(b[at+12:]))
		var r salvagedRecord
		for _, from := range []uint64{next, declared} {
			if r.key == nil && from < uint64(len(b)) {
				r = salvageRecord(b[from:], k, v)
				next = from + uint64(len(r.key)+len(r.value)+checksumSize)
			}
		}
		if r.key == nil {
			next = uint64(len(b))
		}
		list = append(list, r)
	}
	return list
}

// salvageRecord reads the record that b begins with, though one of its two lengths or one of its bytes be wrong.
func salvageRecord(b []byte, k, v uint64) salvagedRecord {
	fits := func(k, size uint64) bool {
		return k > 0 && k <= MaxKeySize && k+checksumSize <= size && size <= uint64(len(b))
	}
	split := func(b []byte, k uint64) salvagedRecord { return salvagedRecord{b[:k], b[k : len(b)-checksumSize]} }
	if fits(k, k+v) && crcSyndrome(b[:k+v]) == 0 {
		return split(b[:k+v], k)
	}
	size := findChecksummedLength(b)
	switch byKey, byValue := fits(k, size), v < size && fits(size-v, size); {
	case byKey && !byValue:
		return split(b[:size], k)
	case byValue && !byKey:
		return split(b[:size], size-v)
	case size == 0 && fits(k, k+v):
		if fixed := correctSingleByte(b[:k+v]); fixed != nil {
			return split(fixed, k)
		}
	}
	return salvagedRecord{}
}

// crcSyndrome is zero for bytes that end with their checksum.
func crcSyndrome(b []byte) uint32 {
	n := len(b) - checksumSize
	return crc32.Checksum(b[:n], crc32cTable) ^ binary.LittleEndian.Uint32(b[n:])
}

// maxCorrectableSize bounds the records that are put right, in bytes. Of those with more than one wrong byte,
// one in 2^24 for each byte of their length looks as if it had only one.
const maxCorrectableSize = 8 << 10

// findChecksummedLength returns the length of the first bytes of b that end with their checksum, zero when none do.
func findChecksummedLength(b []byte) uint64 {
	var crc uint32
	for n := 1; n+checksumSize <= min(len(b), maxCorrectableSize); n++ {
		if crc = crc32.Update(crc, crc32cTable, b[n-1:n]); crc == binary.LittleEndian.Uint32(b[n:]) {
			return uint64(n + checksumSize)
		}
	}
	return 0
}

// correctSingleByte returns b with the one byte changed that makes its checksum hold; nil unless there is just one.
// A CRC is linear: run backwards from the syndrome, its register holds nothing but the error when it is at that byte.
func correctSingleByte(b []byte) (fixed []byte) {
	if len(b) > maxCorrectableSize {
		return nil
	}
	found := 0
	flip := func(at int, by uint32) {
		found++
		fixed = bytes.Clone(b)
		fixed[at] ^= byte(by)
	}
	n, reg := len(b)-checksumSize, crcSyndrome(b)
	for i := range checksumSize {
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
	return fixed
}

// salvageTree is the state as of one transaction.
type salvageTree struct {
	damagedFile
	fileMetadata
	dataBucketValue  []byte // the entry of the table of records in the root page
	referencedByMeta bool   // by a meta page: else its pages may have been used again
}

// readTreeAt reads a root page; false when it is none, or does not tell its position.
func (f damagedFile) readTreeAt(id uint64) (t salvageTree, ok bool) {
	b := f.readPage(id)
	t.damagedFile = f
	if b[pageHeaderSize] != bucketFlag && b[pageHeaderSize+elementHeaderSize] != bucketFlag || looksLikeBranch(b) {
		return t, false
	}
	// The first table follows the two heads, and the second the first: two numbers tell where that is.
	const first = pageHeaderSize + 2*elementHeaderSize + 4
	le := binary.LittleEndian
	for _, end := range []uint64{first + uint64(le.Uint32(b[pageHeaderSize+12:])), pageHeaderSize + elementHeaderSize + uint64(le.Uint32(b[pageHeaderSize+elementHeaderSize+4:]))} {
		if from := end + 4 + bucketHeaderSize; t.appliedValue == nil && end >= first+bucketHeaderSize && from+pageHeaderSize < uint64(len(b)) {
			t.dataBucketValue = b[first:end]
			for _, r := range salvageLeaf(b[from:]) {
				t.addRecord(r.key, r.value)
			}
		}
	}
	return t, t.appliedValue != nil
}

// walk tells the records of the tree, in order as far as the pages are true.
func (t salvageTree) walk(visit func(salvagedRecord)) {
	if len(t.dataBucketValue) >= bucketHeaderSize+pageHeaderSize {
		t.walkPage(t.dataBucketValue[bucketHeaderSize:], nil, maxTreeDepth, nil, visit)
		return
	}
	t.walkPage(t.readPage(binary.LittleEndian.Uint64(t.dataBucketValue)), nil, 0, map[uint64]bool{}, visit)
}

// differByAtMostOneByte reports whether two keys differ in one byte at most.
func differByAtMostOneByte(a, b []byte) bool {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	return len(a) == len(b) && (i == len(a) || bytes.Equal(a[i+1:], b[i+1:]))
}

// walkPage walks a page that should begin with a key (nil: any). Where it does not, something may be missing.
func (t salvageTree) walkPage(b, firstKey []byte, depth int, seen map[uint64]bool, visit func(salvagedRecord)) {
	if depth >= maxTreeDepth || !looksLikeBranch(b) {
		list := salvageLeaf(b)
		if firstKey != nil && !differByAtMostOneByte(list[0].key, firstKey) {
			list = slices.Concat([]salvagedRecord{{}}, list, []salvagedRecord{{}})
		}
		for _, r := range list {
			visit(r)
		}
		return
	}
	count := guessElementCount(b, false)
	if count == 0 {
		visit(salvagedRecord{})
	}
	for i := range count {
		e, _ := parseElement(b, i, false)
		if seen[e.childID] {
			visit(salvagedRecord{})
			continue
		}
		seen[e.childID] = true
		t.walkPage(t.readPage(e.childID), e.key, depth+1, seen, visit)
	}
}
