package kv

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// damagedFile reads a damaged state file. It trusts nothing in the file except checksums.
type damagedFile struct {
	file      io.ReaderAt
	pageCount uint64
}

// salvagedRecord is a key and value read from a leaf page of a damaged file. A salvagedRecord
// without a key is a placeholder for any number of unreadable records.
type salvagedRecord struct{ key, value []byte }

// readPage returns a page, with as many overflow pages as its elements claim to need. Unreadable
// data is returned as zeros.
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

// looksLikePage reports whether a page header either has the expected ID or is valid in all other
// respects.
func looksLikePage(b []byte, id uint64) bool {
	flags, count := binary.LittleEndian.Uint16(b[8:]), int(binary.LittleEndian.Uint16(b[10:]))
	return binary.LittleEndian.Uint64(b) == id || (flags == leafPageFlag || flags == branchPageFlag) && count == elementCountFromFirstKeyOffset(b, flags == leafPageFlag)
}

// looksLikeBranch guesses whether the possibly corrupt page b is a B+tree branch page rather than a
// leaf, by a majority of three indicators. These are the page flags and the first 32-bit word of
// each of the first two elements, which is 0 or 1 in a leaf and larger in a branch.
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

// guessElementCount returns the number of elements in a page. It uses the count in the page header,
// unless the offset of the first key implies a different count that the second element or the first
// record's checksum confirms.
func guessElementCount(b []byte, leaf bool) int {
	le := binary.LittleEndian
	maxCount := (len(b) - pageHeaderSize) / elementHeaderSize
	declared, derived := int(le.Uint16(b[10:])), elementCountFromFirstKeyOffset(b, leaf)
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

// salvageLeaf returns the records of a possibly corrupt leaf. It first assumes that each record
// starts where the previous one ends, regardless of the offset in its header.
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

// salvageRecord reads the record at the start of b, given the key length k and value length v from its
// header. It corrects one wrong byte in the record, or in a length if isSingleByteError accepts that.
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
	case byKey && !byValue && isSingleByteError(v, size-k):
		return split(b[:size], k)
	case byValue && !byKey && isSingleByteError(k, size-v):
		return split(b[:size], size-v)
	case size == 0 && fits(k, k+v):
		if fixed := correctSingleByte(b[:k+v]); fixed != nil {
			return split(fixed, k)
		}
	}
	return salvagedRecord{}
}

// crcSyndrome returns the XOR of the computed and the stored checksum of b. The result is zero if b
// ends with its correct checksum.
func crcSyndrome(b []byte) uint32 {
	n := len(b) - checksumSize
	return crc32.Checksum(b[:n], crc32cTable) ^ binary.LittleEndian.Uint32(b[n:])
}

// maxCorrectableRecordBytes is the size in bytes of the largest record that is corrected. The limit bounds
// the risk of a false correction. A record with several wrong bytes looks like a record with one
// wrong byte with a probability of 1 in 2^24 per byte of its length.
const maxCorrectableRecordBytes = 8 << 10

// findChecksummedLength returns the length of the shortest prefix of b that ends with its own
// checksum, or zero if there is none.
func findChecksummedLength(b []byte) uint64 {
	var crc uint32
	for n := 1; n+checksumSize <= min(len(b), maxCorrectableRecordBytes); n++ {
		if crc = crc32.Update(crc, crc32cTable, b[n-1:n]); crc == binary.LittleEndian.Uint32(b[n:]) {
			return uint64(n + checksumSize)
		}
	}
	return 0
}

// correctSingleByte returns a copy of b in which one byte is changed so that the checksum matches.
// It returns nil unless there is exactly one such change.
//
// The function starts from the XOR of the computed and the stored checksum, and runs the CRC
// backward one byte at a time. Because a CRC is linear, the register holds just the flipped bits,
// in its low byte, when it reaches the wrong byte.
func correctSingleByte(b []byte) (fixed []byte) {
	if len(b) > maxCorrectableRecordBytes {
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

// salvageTree is the B+tree of one transaction in a damaged file.
type salvageTree struct {
	damagedFile
	fileMetadata
	dataBucketValue  []byte // value of the data bucket's element in the root page
	referencedByMeta bool   // a meta page points to this tree; if not, the tree's pages may have been reused
}

// readTreeAt reads the page id as the root page of a tree. It returns false if the page is not a
// root page or its applied position is unreadable.
func (f damagedFile) readTreeAt(id uint64) (t salvageTree, ok bool) {
	b := f.readPage(id)
	t.damagedFile = f
	if b[pageHeaderSize] != bucketFlag && b[pageHeaderSize+elementHeaderSize] != bucketFlag || looksLikeBranch(b) {
		return t, false
	}
	// In a root page, the data bucket follows the two element headers, and the meta bucket follows
	// the data bucket. The boundary between them can be computed from the first element's value
	// size or from the second element's offset. Either may be corrupt, so try both.
	const first = pageHeaderSize + 2*elementHeaderSize + 4
	le := binary.LittleEndian
	for _, end := range []uint64{first + uint64(le.Uint32(b[pageHeaderSize+12:])), pageHeaderSize + elementHeaderSize + uint64(le.Uint32(b[pageHeaderSize+elementHeaderSize+4:]))} {
		if from := end + 4 + bucketHeaderSize; t.encodedAppliedPosition == nil && end >= first+bucketHeaderSize && from+pageHeaderSize < uint64(len(b)) {
			t.dataBucketValue = b[first:end]
			for _, r := range salvageLeaf(b[from:]) {
				t.addRecord(r.key, r.value)
			}
		}
	}
	return t, t.encodedAppliedPosition != nil
}

// walk calls visit for each record of the tree. The records are in key order as far as the pages
// are intact.
func (t salvageTree) walk(visit func(salvagedRecord)) {
	if len(t.dataBucketValue) >= bucketHeaderSize+pageHeaderSize {
		t.walkPage(t.dataBucketValue[bucketHeaderSize:], nil, maxTreeDepth, nil, visit)
		return
	}
	t.walkPage(t.readPage(binary.LittleEndian.Uint64(t.dataBucketValue)), nil, 0, map[uint64]bool{}, visit)
}

// differByAtMostOneByte reports whether two keys have the same length and differ in at most one
// byte.
func differByAtMostOneByte(a, b []byte) bool {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	return len(a) == len(b) && (i == len(a) || bytes.Equal(a[i+1:], b[i+1:]))
}

// walkPage calls visit for each record in or below the page b. The page should start with firstKey,
// unless that is nil. If it does not, records may be missing, and visit receives records without a
// key to mark the gaps.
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

// isSingleByteError reports whether one wrong byte explains why an element header has the length
// stored instead of actual. After wider damage, the header's other length may be wrong too, and no
// checksum covers the boundary between key and value. A stored zero counts as wider damage, because
// it may be part of a run of zeros.
func isSingleByteError(stored, actual uint64) bool {
	diff := stored ^ actual
	for diff != 0 && diff&0xff == 0 {
		diff >>= 8
	}
	return stored != 0 && diff <= 0xff
}
