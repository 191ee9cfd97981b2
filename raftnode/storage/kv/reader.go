package kv

import (
	"bytes"
	"encoding/binary"
	"iter"
	"sort"
	"sync/atomic"
	"unsafe"

	bolt "go.etcd.io/bbolt"
)

// maxLeafPagesAfterScanAbort is how many B+tree leaf pages a scan may read after [Store.AbortLongScans]
// before it is aborted, so that short scans still complete.
const maxLeafPagesAfterScanAbort = 32

// fileReader reads the records of a transaction from the memory-mapped file, and validates each
// page that it visits. bbolt's own cursor would trust a corrupt page ID, count or offset. It could
// then skip records, return outdated ones, or recurse until its stack overflows.
//
// A fileReader reports corruption by panicking, and recoverReadPanics turns the panic into an
// error. Apply functions therefore need not check every read.
//
// Invariant: whatever a fileReader reports as corruption, verifyFile reports too. Otherwise the
// file would pass verification each time it is reopened for repair, and fail again, endlessly.
type fileReader struct {
	mmapData      []byte
	freePages     freeList
	fileRoot      treePage     // lists the buckets
	root          treePage     // of the data bucket
	leafLevel     int          // level of the leaves; the root is at level 0
	abortingScans *atomic.Bool // set by Store.AbortLongScans to end long scans with ErrClosed; if nil, scans always complete
}

// readTxMeta returns the meta page with which a transaction began, and the mapped pages that were
// in use at that time. At most one other transaction may commit before the function returns,
// because a second commit overwrites that meta page.
func readTxMeta(tx *bolt.Tx) (m metaPage, mapped []byte) {
	id := uint64(tx.ID())
	if tx.Writable() {
		id--
	}
	mapped = unsafe.Slice((*byte)(unsafe.Add(nil, tx.DB().Info().Data)), tx.Size()) // the mapping does not move while tx is open
	m, ok := parseMetaPage(mapped[id%2*pageSize:])
	if !ok || m.txID != id {
		panicCorrupt("meta page of transaction %d", id)
	}
	return m, mapped
}

// newFileReader returns a reader for a transaction. At most one other transaction may commit
// between the start of tx and the return of this function (see readTxMeta). The reader does not see
// the transaction's own writes.
func newFileReader(tx *bolt.Tx) *fileReader {
	m, mapped := readTxMeta(tx)
	f := &fileReader{mmapData: mapped}
	if m.freeListPageID != noFreeListPage {
		var ok bool
		if f.freePages, ok = parseFreeList(f.pageBytes(m.freeListPageID)); !ok {
			panicCorrupt("list of free pages")
		}
	}
	f.fileRoot = f.loadPage(m.rootPageID)
	f.root = f.bucketRoot(0, dataBucket)
	for p := f.root; !p.isLeaf; p = f.childPage(p, 0) {
		if f.leafLevel++; f.leafLevel > maxTreeDepth {
			panicCorrupt("page %d: too deep", p.id())
		}
	}
	return f
}

// appliedIndex returns the index of the last raft entry that the file contains. It is much faster
// than [readAppliedPosition], and relies on the meta bucket being a single leaf.
func (f *fileReader) appliedIndex() uint64 {
	meta := fileReader{root: f.bucketRoot(1, metaBucket)}
	if !meta.root.isLeaf {
		panicCorrupt("meta bucket")
	}
	at := meta.Get(appliedPositionKey)
	if len(at) != 16 {
		panicCorrupt("applied index")
	}
	return binary.BigEndian.Uint64(at)
}

// bucketRoot returns the root page of a bucket, which must be element i of the file's root page.
func (f *fileReader) bucketRoot(i int, name []byte) treePage {
	if !f.fileRoot.isLeaf || i >= f.fileRoot.elementCount {
		panicCorrupt("root page")
	}
	e, ok := f.fileRoot.elementAt(i)
	if !ok || !bytes.Equal(e.key, name) || len(e.value) < bucketHeaderSize {
		panicCorrupt("root page")
	}
	if id := binary.LittleEndian.Uint64(e.value); id != 0 {
		return f.loadPage(id)
	}
	p, ok := parsePage(e.value[bucketHeaderSize:])
	if !ok {
		panicCorrupt("root page")
	}
	return p
}

// pageBytes returns the bytes of a page, including its overflow pages.
func (f *fileReader) pageBytes(id uint64) []byte {
	end := uint64(len(f.mmapData)) / pageSize
	if id < 2 || id >= end || f.freePages.contains(id) { // a free page may be an outdated version of the expected one
		panicCorrupt("page %d is not in use", id)
	}
	b := f.mmapData[id*pageSize:]
	overflow := uint64(binary.LittleEndian.Uint32(b[12:]))
	if binary.LittleEndian.Uint64(b) != id || id+overflow >= end {
		panicCorrupt("head of page %d", id)
	}
	return b[:(1+overflow)*pageSize]
}

func (f *fileReader) loadPage(id uint64) treePage {
	p, ok := parsePage(f.pageBytes(id))
	if !ok {
		panicCorrupt("head of page %d", id)
	}
	return p
}

// childPage returns the page that element i of a branch refers to.
func (f *fileReader) childPage(branch treePage, i int) treePage {
	e, ok := branch.elementAt(i)
	if ok {
		if p := f.loadPage(e.childID); p.hasFirstKey(e.key) {
			return p
		}
	}
	panicCorrupt("entry %d of page %d", i, branch.id())
	return treePage{}
}

// verifiedRecord returns the key and value of element i of a leaf, after verifying its checksum.
func verifiedRecord(leaf treePage, i int) (key, value []byte) {
	e, ok := leaf.elementAt(i)
	if ok {
		value, ok = stripChecksum(e.key, e.value)
	}
	if !ok || e.isBucket {
		panicCorrupt("checksum of key %x, entry %d of page %d", e.key[:min(len(e.key), 64)], i, leaf.id())
	}
	return e.key, value
}

// Get implements Reader.
func (f *fileReader) Get(key []byte) []byte {
	w := treeCursor{reader: f}
	return w.get(key)
}

// Scan implements Reader.
func (f *fileReader) Scan(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		w, start := treeCursor{reader: f}, prefix
		if bytes.Compare(from, start) > 0 {
			start = from
		}
		w.seek(start, false)
		if w.verifySeekPosition() {
			w.scan(prefix, +1, yield)
		}
	}
}

// ScanReverse implements Reader.
func (f *fileReader) ScanReverse(prefix, below []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		w, end := treeCursor{reader: f}, reverseScanBound(prefix, below)
		w.seek(end, end == nil)
		if w.verifySeekPosition(); w.step(f.leafLevel, -1) {
			w.scan(prefix, -1, yield)
		}
	}
}

// treeCursor is a cursor into the B+tree. It holds the path from the root to an element of a leaf.
type treeCursor struct {
	reader        *fileReader
	path          [maxTreeDepth + 1]pathStep // indexed by level
	leavesCrossed int                        // number of times that step moved to another leaf
}

// pathStep is a page on a treeCursor's path, with the index of the selected element.
type pathStep struct {
	treePage
	elementIndex int
}

// childAt returns the child page that the path selects at the given level.
func (c *treeCursor) childAt(level int) treePage {
	p := c.reader.childPage(c.path[level].treePage, c.path[level].elementIndex)
	if p.isLeaf != (level+1 == c.reader.leafLevel) { // catches a corrupt pointer that skips a level; comparing keys would not, as a branch and its first child share their first key
		panicCorrupt("level of page %d", p.id())
	}
	return p
}

// seek moves the cursor to where key is or would be inserted, or past all keys if toEnd is true.
// The resulting position may be past the last element of a leaf.
func (c *treeCursor) seek(key []byte, toEnd bool) {
	p := c.reader.root
	for level := range c.reader.leafLevel {
		above := sort.Search(p.elementCount, func(i int) bool { return !toEnd && bytes.Compare(p.keyAt(i), key) > 0 })
		c.path[level] = pathStep{p, max(above-1, 0)}
		p = c.childAt(level)
	}
	c.path[c.reader.leafLevel] = pathStep{p, sort.Search(p.elementCount, func(i int) bool { return !toEnd && bytes.Compare(p.keyAt(i), key) >= 0 })}
}

// verifySeekPosition is called after seek. If the cursor is past the end of a leaf, it advances to
// the next element, and returns false if there is none. It verifies the checksums of the records on
// both sides of the seek position. A corrupt key can mislead the binary search into missing
// existing keys, but the search then ends next to the corrupt key, so this check detects it.
func (c *treeCursor) verifySeekPosition() bool {
	at := &c.path[c.reader.leafLevel]
	if at.elementIndex > 0 {
		verifiedRecord(at.treePage, at.elementIndex-1)
	}
	if at.elementIndex == at.elementCount && !c.step(c.reader.leafLevel, +1) {
		return false
	}
	verifiedRecord(at.treePage, at.elementIndex)
	return true
}

func (c *treeCursor) get(key []byte) []byte {
	c.seek(key, false)
	if at := c.path[c.reader.leafLevel]; at.elementIndex < at.elementCount && bytes.Equal(at.keyAt(at.elementIndex), key) {
		_, value := verifiedRecord(at.treePage, at.elementIndex)
		return value
	}
	neighbor := *c
	neighbor.verifySeekPosition()
	return nil
}

// step moves to the next element at the given level if by is +1, or to the previous one if by is
// -1. If there is no such element, it returns false and does not move.
func (c *treeCursor) step(level, by int) bool {
	top := level
	for i := c.path[top].elementIndex + by; i < 0 || i >= c.path[top].elementCount; i = c.path[top].elementIndex + by {
		if top--; top < 0 {
			return false
		}
	}
	c.path[top].elementIndex += by
	if top < level {
		c.leavesCrossed++
	}
	for ; top < level; top++ {
		p := c.childAt(top)
		c.path[top+1] = pathStep{p, max(0, -by*(p.elementCount-1))}
	}
	return true
}

// scan yields records from the current position, as long as their keys have the prefix. It moves
// forward if by is +1, and backward if by is -1. The record that ends the scan is verified too.
func (c *treeCursor) scan(prefix []byte, by int, yield func(k, v []byte) bool) {
	at := &c.path[c.reader.leafLevel]
	for more := true; more; more = c.step(c.reader.leafLevel, by) {
		if c.leavesCrossed > maxLeafPagesAfterScanAbort && c.reader.abortingScans != nil && c.reader.abortingScans.Load() {
			panic(scanAbortedPanic{})
		}
		if k, v := verifiedRecord(at.treePage, at.elementIndex); !bytes.HasPrefix(k, prefix) || !yield(k, v) {
			return
		}
	}
}

// verifyBeforeWrite returns the current value of key, and verifies all pages that bbolt may rewrite
// when the key is written. It skips the pages in seen. Rewriting a corrupt page could make the
// corruption look valid, or free pages that are still in use. A deletion may merge pages with their
// siblings, so the siblings are verified too if deleting is true.
func (f *fileReader) verifyBeforeWrite(key []byte, deleting bool, seen map[uint64]bool) []byte {
	check := func(p treePage) {
		if seen[p.id()] {
			return
		}
		seen[p.id()] = true
		if err := p.checkLayout(); err != nil {
			panicCorrupt("%v", err)
		}
		for i := 0; p.isLeaf && i < p.elementCount; i++ {
			verifiedRecord(p, i)
		}
	}
	w := treeCursor{reader: f}
	value := w.get(key)
	check(f.root)
	for level := range f.leafLevel {
		check(w.path[level+1].treePage)
		for by := -1; by <= +1 && deleting; by += 2 {
			if neighbor := w; neighbor.step(level, by) {
				check(neighbor.childAt(level))
			}
		}
	}
	return value
}
