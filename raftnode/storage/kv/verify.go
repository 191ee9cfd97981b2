package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"syscall"
)

// pageSize is fixed, so that a file can move between boxes whose systems have different page sizes.
const pageSize = 4096

// These constants describe the file format of bbolt 1.5 (the pages, meta pages and buckets of its
// package internal/common), as far as verification needs it. All boxes are little-endian.
const (
	metaMagic         = 0xED0CDAED
	metaVersion       = 2
	branchPageFlag    = 0x01
	leafPageFlag      = 0x02
	bucketFlag        = 0x01
	pageHeaderSize    = 16 // id u64, flags u16, count u16, overflow u32
	elementHeaderSize = 16 // branch: pos, ksize u32, page u64; leaf: flags, pos, ksize, vsize u32
	metaDataSize      = 64 // follows the page header
	bucketHeaderSize  = 16 // root u64, sequence u64
	maxTreeDepth      = 24
	maxPageID         = 1 << 40
	maxFreeListPages  = 1 << 16 // pages of the free list; enough for 128 GiB
	// maxOverflowPages is the maximum number of overflow pages of one page. bbolt puts at least two
	// elements in a page.
	maxOverflowPages = 4 * (MaxValueSize + MaxKeySize) / pageSize
)

// fileVerifier checks a whole file using ordinary reads. bbolt itself trusts its pages. On a
// corrupt page it either fails to find existing data or panics, sometimes in a goroutine where the
// panic cannot be recovered.
type fileVerifier struct {
	file       io.ReaderAt
	pageCount  uint64              // pages from this ID onward are not in use
	usedPages  map[uint64]struct{} // pages found to be in use
	freePages  freeList
	checkAbort func() error // if not nil, an error from it aborts the walk

	dataBucketValue []byte // value of the data bucket's element in the root page
	leafDepth       int    // level of the leaves plus one; 0 before the first leaf
	checksumSum     uint64 // sum of the checksums of the records seen so far
	metadata        fileMetadata
}

func newFileVerifier(file io.ReaderAt, m metaPage) *fileVerifier {
	return &fileVerifier{file: file, pageCount: m.pageCount, usedPages: map[uint64]struct{}{}}
}

// verifyFile reads the whole file and checks its tree structure, the order of its keys and the
// checksum of every value. It returns the sum of the record checksums. The error is [ErrDamaged] or
// that of a failed read.
func verifyFile(file io.ReaderAt) (sum uint64, err error) {
	m, err := readNewestMetaPage(file)
	if err != nil {
		return 0, err
	}
	v := newFileVerifier(file, m)
	err = v.verifyTree(m)
	return v.checksumSum, err
}

// verifyTree checks the file's meta bucket and data bucket, and checks that the checksums of the
// records add up to the sum that the file stores.
func (v *fileVerifier) verifyTree(m metaPage) error {
	if err := v.verifyTopLevel(m); err != nil {
		return err
	}
	if err := v.verifyBucket(v.dataBucketValue, v.verifyDataRecord); err != nil {
		return err
	}
	if want, ok := v.metadata.storedSum(); ok && want != v.checksumSum {
		return errChecksumSumMismatch
	}
	return nil
}

// verifyTopLevel checks everything except the contents of the data bucket.
func (v *fileVerifier) verifyTopLevel(m metaPage) error {
	if m.freeListPageID != noFreeListPage {
		if err := v.verifyFreeList(m.freeListPageID); err != nil {
			return err
		}
	}
	return v.verifyPage(m.rootPageID, keyBounds{}, 0, v.verifyRootElement)
}

// verifyFreeList reads and checks the free page list. markUsed later checks that none of the listed
// pages is in use.
func (v *fileVerifier) verifyFreeList(id uint64) error {
	b, err := readPageWithOverflow(v.file, id, v.pageCount, min(v.pageCount/(pageSize/8)+1, maxFreeListPages))
	if err != nil {
		return err
	}
	free, ok := parseFreeList(b)
	for i, last := 0, uint64(1); ok && i < free.pageCount(); i++ {
		ok, last = last < free.pageIDAt(i) && free.pageIDAt(i) < v.pageCount, free.pageIDAt(i)
	}
	if !ok {
		return damageErrorf("list of free pages")
	}
	v.freePages = free
	return v.markUsed(id, b)
}

func damageErrorf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// metaPage is a parsed bbolt meta page. It gives the root page, the free list page and the first
// unused page as of one transaction.
type metaPage struct {
	rootPageID, freeListPageID, pageCount, txID uint64
	rootChecksum                                uint64 // checksum of the root page and free list; see lazyopen.go
	previousRootPageID                          uint64 // root page ID in the older of the file's two meta pages
}

// parseMetaPage parses a meta page. It returns false if the page is invalid.
func parseMetaPage(page []byte) (metaPage, bool) {
	le, m, h := binary.LittleEndian, page[pageHeaderSize:], fnv.New64a()
	h.Write(m[:56])
	ok := le.Uint32(m) == metaMagic && le.Uint32(m[4:]) == metaVersion && le.Uint32(m[8:]) == pageSize && le.Uint64(m[56:]) == h.Sum64()
	return metaPage{rootPageID: le.Uint64(m[16:]), freeListPageID: le.Uint64(m[32:]), pageCount: le.Uint64(m[40:]), txID: le.Uint64(m[48:]), rootChecksum: le.Uint64(page[rootChecksumOffset:])}, ok
}

// readNewestMetaPage returns the newest valid meta page, which is the one that bbolt would choose.
func readNewestMetaPage(file io.ReaderAt) (metaPage, error) {
	var pages [2][rootChecksumOffset + 8]byte
	for i := range pages {
		if err := readAt(file, pages[i][:], int64(i)*pageSize); err != nil && !errors.Is(err, ErrDamaged) {
			return metaPage{}, err
		}
	}
	return chooseNewestMetaPage(pages[0][:], pages[1][:])
}

// chooseNewestMetaPage parses the newest of the pages that are valid meta pages.
func chooseNewestMetaPage(pages ...[]byte) (newest metaPage, err error) {
	found := false
	for _, b := range pages {
		switch m, ok := parseMetaPage(b); {
		case !ok:
		case !found || m.txID > newest.txID:
			m.previousRootPageID = newest.rootPageID
			found, newest = true, m
		default:
			newest.previousRootPageID = m.rootPageID
		}
	}
	if !found {
		return newest, damageErrorf("no valid meta page")
	}
	return newest, nil
}

func readAt(file io.ReaderAt, b []byte, off int64) error {
	_, err := file.ReadAt(b, off)
	switch {
	case errors.Is(err, io.EOF):
		return damageErrorf("ends at byte %d", off)
	case errors.Is(err, syscall.EIO):
		return damageErrorf("byte %d: %v", off, err)
	}
	return err
}

// readPageWithOverflow reads the page id and its overflow pages. It fails if the page has more than
// overflowLimit overflow pages, or if the ID of any of these pages is end or higher.
func readPageWithOverflow(file io.ReaderAt, id, end, overflowLimit uint64) ([]byte, error) {
	if id < 2 || id >= end || id > maxPageID {
		return nil, damageErrorf("page %d of %d", id, end)
	}
	b := make([]byte, pageSize)
	if err := readAt(file, b, int64(id)*pageSize); err != nil {
		return nil, err
	}
	overflow := uint64(binary.LittleEndian.Uint32(b[12:]))
	if binary.LittleEndian.Uint64(b) != id || id+overflow >= end || overflow > overflowLimit {
		return nil, damageErrorf("head of page %d", id)
	}
	if overflow == 0 {
		return b, nil
	}
	b = append(b, make([]byte, overflow*pageSize)...)
	return b, readAt(file, b[pageSize:], int64(id+1)*pageSize)
}

// keyBounds restricts the keys of a page. The page must start with the key first, and all its keys
// must be less than high. A nil key imposes no restriction.
type keyBounds struct{ firstKey, upperBound []byte }

func (b keyBounds) containsPage(p treePage) bool {
	return (b.firstKey == nil || p.hasFirstKey(b.firstKey)) && (b.upperBound == nil || p.elementCount > 0 && bytes.Compare(p.keyAt(p.elementCount-1), b.upperBound) < 0)
}

// leafCheckFunc checks one element of a leaf.
type leafCheckFunc func(isBucket bool, key, value []byte) error

// verifyPage checks the page id and all pages below it.
func (v *fileVerifier) verifyPage(id uint64, within keyBounds, depth int, leaf leafCheckFunc) error {
	if depth > maxTreeDepth {
		return damageErrorf("page %d: too deep", id)
	}
	if v.checkAbort != nil && v.checkAbort() != nil {
		return v.checkAbort()
	}
	b, err := readPageWithOverflow(v.file, id, v.pageCount, maxOverflowPages)
	if err == nil {
		err = v.markUsed(id, b)
	}
	if err != nil {
		return err
	}
	return v.verifyElements(id, b, within, depth, leaf)
}

// markUsed records that a page and its overflow pages are in use. It fails if one of them is
// already in use or is listed as free.
func (v *fileVerifier) markUsed(id uint64, b []byte) error {
	for p := id; p < id+uint64(len(b)/pageSize); p++ {
		if _, twice := v.usedPages[p]; twice || v.freePages.contains(p) {
			return damageErrorf("page %d is used twice, or free", p)
		}
		v.usedPages[p] = struct{}{}
	}
	return nil
}

// verifyElements checks the elements of a page, and the pages that they refer to. b must contain
// exactly the page and its overflow pages.
func (v *fileVerifier) verifyElements(id uint64, b []byte, within keyBounds, depth int, leaf leafCheckFunc) error {
	p, ok := parsePage(b)
	if p.isLeaf && v.leafDepth == 0 {
		v.leafDepth = depth + 1
	}
	if !ok || p.isLeaf != (v.leafDepth == depth+1) {
		return damageErrorf("head of page %d", id)
	}
	if err := p.checkLayout(); err != nil {
		return damageErrorf("%v", err)
	}
	if !within.containsPage(p) {
		return damageErrorf("keys of page %d", id)
	}
	var err error
	for i := 0; i < p.elementCount && err == nil; i++ {
		switch e, _ := p.elementAt(i); {
		case p.isLeaf:
			err = leaf(e.isBucket, e.key, e.value)
		case i+1 < p.elementCount:
			err = v.verifyPage(e.childID, keyBounds{e.key, p.keyAt(i + 1)}, depth+1, leaf)
		default:
			err = v.verifyPage(e.childID, keyBounds{e.key, within.upperBound}, depth+1, leaf)
		}
	}
	return err
}

// verifyRootElement checks an element of the root page, which must be the meta bucket or the data
// bucket. The contents of the data bucket are checked later.
func (v *fileVerifier) verifyRootElement(isBucket bool, key, value []byte) error {
	switch {
	case isBucket && bytes.Equal(key, dataBucket):
		v.dataBucketValue = value
		return nil
	case isBucket && bytes.Equal(key, metaBucket):
		return v.verifyBucket(value, v.verifyMetaRecord)
	}
	return damageErrorf("table %q", key)
}

// verifyBucket checks the contents of a bucket, given the value of its element in the root page.
func (v *fileVerifier) verifyBucket(bucketValue []byte, entry leafCheckFunc) error {
	if len(bucketValue) < bucketHeaderSize {
		return damageErrorf("a table is missing")
	}
	v.leafDepth = 0
	if root := binary.LittleEndian.Uint64(bucketValue); root != 0 {
		return v.verifyPage(root, keyBounds{}, 0, entry)
	}
	return v.verifyElements(0, bucketValue[bucketHeaderSize:], keyBounds{}, maxTreeDepth, entry)
}

func (v *fileVerifier) verifyDataRecord(isBucket bool, key, value []byte) error {
	v.checksumSum += storedChecksum(value)
	return v.verifyChecksum(isBucket, key, value)
}

func (v *fileVerifier) verifyMetaRecord(isBucket bool, key, value []byte) error {
	plain, _ := stripChecksum(key, value)
	v.metadata.addRecord(key, plain)
	return v.verifyChecksum(isBucket, key, value)
}

func (v *fileVerifier) verifyChecksum(isBucket bool, key, value []byte) error {
	if _, ok := stripChecksum(key, value); !ok || isBucket {
		return damageErrorf("checksum of key %x", key)
	}
	return nil
}
