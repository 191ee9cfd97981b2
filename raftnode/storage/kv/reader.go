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

// maxLeavesAfterAbort is how many leaves a scan may read after AbortLongScans.
const maxLeavesAfterAbort = 32

// fileReader reads the records of a transaction from the mapped file, and checks each page that it comes to.
// bbolt's own cursor would believe a wrong number: pass records over, show those of an earlier day, or go round
// until its stack is full. It panics with damage, which recoverReadPanics turns into an error: apply functions need
// not check every read.
//
// Invariant: what it takes for damage, verify does, too. Else such a file would be opened again for ever.
type fileReader struct {
	mmapData  []byte
	freePages freeList
	root      treePage
	leafLevel int          // their level; the root's is 0
	aborting  *atomic.Bool // see AbortLongScans; nil: a scan goes to its end
}

// readTxMeta returns what a transaction began with, and the pages in use then. Until it has returned, at most one
// other may be committed: the second overwrites that meta page.
func readTxMeta(tx *bolt.Tx) (m metaPage, mapped []byte) {
	id := uint64(tx.ID())
	if tx.Writable() {
		id--
	}
	mapped = unsafe.Slice((*byte)(unsafe.Add(nil, tx.DB().Info().Data)), tx.Size()) // stays where it is while tx is open
	m, ok := parseMetaPage(mapped[id%2*pageSize:])
	if !ok || m.txID != id {
		panicCorrupt("meta page of transaction %d", id)
	}
	return m, mapped
}

// newFileReader returns the reader of a transaction, under the condition of readTxMeta. It does not see what that writes.
func newFileReader(tx *bolt.Tx) *fileReader {
	m, mapped := readTxMeta(tx)
	f := &fileReader{mmapData: mapped}
	if m.freeListID != noFreeListPage {
		var ok bool
		if f.freePages, ok = parseFreeList(f.pageBytes(m.freeListID)); !ok {
			panicCorrupt("list of free pages")
		}
	}
	f.root = f.dataBucketRoot(f.loadPage(m.rootID))
	for p := f.root; !p.isLeaf; p = f.childPage(p, 0) {
		if f.leafLevel++; f.leafLevel > maxTreeDepth {
			panicCorrupt("page %d: too deep", p.id())
		}
	}
	return f
}

// dataBucketRoot returns the top page of the records.
func (f *fileReader) dataBucketRoot(root treePage) treePage {
	if !root.isLeaf || !root.hasFirstKey(dataBucket) {
		panicCorrupt("root page")
	}
	e, ok := root.elementAt(0)
	if !ok || len(e.value) < bucketHeaderSize {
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

// pageBytes returns a page with its overflow pages.
func (f *fileReader) pageBytes(id uint64) []byte {
	end := uint64(len(f.mmapData)) / pageSize
	if id < 2 || id >= end || f.freePages.contains(id) { // a free page may be the same one of an earlier day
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

// childPage returns the page to which an entry of a branch leads.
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

// verifiedRecord returns an entry of a leaf.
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

// treeCursor leads from the root to an entry of a leaf.
type treeCursor struct {
	reader        *fileReader
	path          [maxTreeDepth + 1]pathStep // by level
	leavesCrossed int                        // leaves, by step
}

type pathStep struct {
	treePage
	index int
}

// childAt returns the page to which the way leads from a level.
func (w *treeCursor) childAt(level int) treePage {
	p := w.reader.childPage(w.path[level].treePage, w.path[level].index)
	if p.isLeaf != (level+1 == w.reader.leafLevel) { // the first page below a branch begins as that does
		panicCorrupt("level of page %d", p.id())
	}
	return p
}

// seek goes to where a key is or would be, or behind all. That may be behind the last entry of a leaf.
func (w *treeCursor) seek(key []byte, toEnd bool) {
	p := w.reader.root
	for level := range w.reader.leafLevel {
		above := sort.Search(p.elementCount, func(i int) bool { return !toEnd && bytes.Compare(p.keyAt(i), key) > 0 })
		w.path[level] = pathStep{p, max(above-1, 0)}
		p = w.childAt(level)
	}
	w.path[w.reader.leafLevel] = pathStep{p, sort.Search(p.elementCount, func(i int) bool { return !toEnd && bytes.Compare(p.keyAt(i), key) >= 0 })}
}

// verifySeekPosition follows down: it goes on to an entry, if there is one, and checks that and the one before. A key
// that has rotted hides itself, and others from the search, which then ends beside it.
func (w *treeCursor) verifySeekPosition() bool {
	at := &w.path[w.reader.leafLevel]
	if at.index > 0 {
		verifiedRecord(at.treePage, at.index-1)
	}
	if at.index == at.elementCount && !w.step(w.reader.leafLevel, +1) {
		return false
	}
	verifiedRecord(at.treePage, at.index)
	return true
}

func (w *treeCursor) get(key []byte) []byte {
	w.seek(key, false)
	if at := w.path[w.reader.leafLevel]; at.index < at.elementCount && bytes.Equal(at.keyAt(at.index), key) {
		_, value := verifiedRecord(at.treePage, at.index)
		return value
	}
	neighbor := *w
	neighbor.verifySeekPosition()
	return nil
}

// step goes to the next entry of a level (by +1), or to the one before (-1); false, and nowhere, if there is none.
func (w *treeCursor) step(level, by int) bool {
	top := level
	for i := w.path[top].index + by; i < 0 || i >= w.path[top].elementCount; i = w.path[top].index + by {
		if top--; top < 0 {
			return false
		}
	}
	w.path[top].index += by
	if top < level {
		w.leavesCrossed++
	}
	for ; top < level; top++ {
		p := w.childAt(top)
		w.path[top+1] = pathStep{p, max(0, -by*(p.elementCount-1))}
	}
	return true
}

// scan yields records from here on, as long as they have the prefix. Also the one that ends it must be true.
func (w *treeCursor) scan(prefix []byte, by int, yield func(k, v []byte) bool) {
	at := &w.path[w.reader.leafLevel]
	for more := true; more; more = w.step(w.reader.leafLevel, by) {
		if w.leavesCrossed > maxLeavesAfterAbort && w.reader.aborting != nil && w.reader.aborting.Load() {
			panic(scanAbortedPanic{})
		}
		if k, v := verifiedRecord(at.treePage, at.index); !bytes.HasPrefix(k, prefix) || !yield(k, v) {
			return
		}
	}
}

// verifyBeforeWrite returns the value of a key, and checks all pages that bbolt may write anew for it, but for those
// that were seen: it would make rot look right, or give pages away that are in use. Where a key goes, pages
// may be merged with those beside them.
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
