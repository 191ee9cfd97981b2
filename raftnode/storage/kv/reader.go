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

// shortScan is how many leaves a scan may read after EndWalks.
const shortScan = 32

// fileReader reads the records of a transaction from the mapped file, and checks each page that it comes to.
// bbolt's own cursor would believe a wrong number: pass records over, show those of an earlier day, or go round
// until its stack is full. It panics with damage, which guardFaults turns into an error: apply functions need
// not check every read.
//
// Invariant: what it takes for damage, verify does, too. Else such a file would be opened again for ever.
type fileReader struct {
	mapped []byte
	free   freeList
	root   page
	leaves int          // their level; the root's is 0
	ending *atomic.Bool // see EndWalks; nil: a scan goes to its end
}

// metaOf returns what a transaction began with, and the pages in use then. Until it has returned, at most one
// other may be committed: the second overwrites that meta page.
func metaOf(tx *bolt.Tx) (m metaPage, mapped []byte) {
	id := uint64(tx.ID())
	if tx.Writable() {
		id--
	}
	mapped = unsafe.Slice((*byte)(unsafe.Add(nil, tx.DB().Info().Data)), tx.Size()) // stays where it is while tx is open
	m, ok := parseMeta(mapped[id%2*pageSize:])
	if !ok || m.tx != id {
		rotten("meta page of transaction %d", id)
	}
	return m, mapped
}

// readerOf returns the reader of a transaction, under the condition of metaOf. It does not see what that writes.
func readerOf(tx *bolt.Tx) *fileReader {
	m, mapped := metaOf(tx)
	f := &fileReader{mapped: mapped}
	if m.list != noList {
		var ok bool
		if f.free, ok = listOf(f.span(m.list)); !ok {
			rotten("list of free pages")
		}
	}
	f.root = f.table(f.page(m.root))
	for p := f.root; !p.leaf; p = f.child(p, 0) {
		if f.leaves++; f.leaves > maxDepth {
			rotten("page %d: too deep", p.id())
		}
	}
	return f
}

// table returns the top page of the records.
func (f *fileReader) table(root page) page {
	if !root.leaf || !root.begins(dataBucket) {
		rotten("root page")
	}
	e, ok := root.at(0)
	if !ok || len(e.value) < bucketSize {
		rotten("root page")
	}
	if id := binary.LittleEndian.Uint64(e.value); id != 0 {
		return f.page(id)
	}
	p, ok := pageOf(e.value[bucketSize:])
	if !ok {
		rotten("root page")
	}
	return p
}

// span returns a page with its overflow pages.
func (f *fileReader) span(id uint64) []byte {
	end := uint64(len(f.mapped)) / pageSize
	if id < 2 || id >= end || f.free.has(id) { // a free page may be the same one of an earlier day
		rotten("page %d is not in use", id)
	}
	b := f.mapped[id*pageSize:]
	more := uint64(binary.LittleEndian.Uint32(b[12:]))
	if binary.LittleEndian.Uint64(b) != id || id+more >= end {
		rotten("head of page %d", id)
	}
	return b[:(1+more)*pageSize]
}

func (f *fileReader) page(id uint64) page {
	p, ok := pageOf(f.span(id))
	if !ok {
		rotten("head of page %d", id)
	}
	return p
}

// child returns the page to which an entry of a branch leads.
func (f *fileReader) child(branch page, i int) page {
	e, ok := branch.at(i)
	if ok {
		if p := f.page(e.page); p.begins(e.key) {
			return p
		}
	}
	rotten("entry %d of page %d", i, branch.id())
	return page{}
}

// recordOf returns an entry of a leaf.
func recordOf(leaf page, i int) (key, value []byte) {
	e, ok := leaf.at(i)
	if ok {
		value, ok = unseal(e.key, e.value)
	}
	if !ok || e.bucket {
		rotten("checksum of key %x, entry %d of page %d", e.key[:min(len(e.key), 64)], i, leaf.id())
	}
	return e.key, value
}

// Get implements Reader.
func (f *fileReader) Get(key []byte) []byte {
	w := way{f: f}
	return w.get(key)
}

// Scan implements Reader.
func (f *fileReader) Scan(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		w, start := way{f: f}, prefix
		if bytes.Compare(from, start) > 0 {
			start = from
		}
		w.down(start, false)
		if w.settle() {
			w.scan(prefix, +1, yield)
		}
	}
}

// Back implements Reader.
func (f *fileReader) Back(prefix, below []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		w, end := way{f: f}, bound(prefix, below)
		w.down(end, end == nil)
		if w.settle(); w.step(f.leaves, -1) {
			w.scan(prefix, -1, yield)
		}
	}
}

// way leads from the root to an entry of a leaf.
type way struct {
	f      *fileReader
	places [maxDepth + 1]place // by level
	turned int                 // leaves, by step
}

type place struct {
	page
	i int
}

// below returns the page to which the way leads from a level.
func (w *way) below(level int) page {
	p := w.f.child(w.places[level].page, w.places[level].i)
	if p.leaf != (level+1 == w.f.leaves) { // the first page below a branch begins as that does
		rotten("level of page %d", p.id())
	}
	return p
}

// down goes to where a key is or would be, or behind all. That may be behind the last entry of a leaf.
func (w *way) down(key []byte, behindAll bool) {
	p := w.f.root
	for level := range w.f.leaves {
		above := sort.Search(p.count, func(i int) bool { return !behindAll && bytes.Compare(p.key(i), key) > 0 })
		w.places[level] = place{p, max(above-1, 0)}
		p = w.below(level)
	}
	w.places[w.f.leaves] = place{p, sort.Search(p.count, func(i int) bool { return !behindAll && bytes.Compare(p.key(i), key) >= 0 })}
}

// settle follows down: it goes on to an entry, if there is one, and checks that and the one before. A key
// that has rotted hides itself, and others from the search, which then ends beside it.
func (w *way) settle() bool {
	at := &w.places[w.f.leaves]
	if at.i > 0 {
		recordOf(at.page, at.i-1)
	}
	if at.i == at.count && !w.step(w.f.leaves, +1) {
		return false
	}
	recordOf(at.page, at.i)
	return true
}

func (w *way) get(key []byte) []byte {
	w.down(key, false)
	if at := w.places[w.f.leaves]; at.i < at.count && bytes.Equal(at.key(at.i), key) {
		_, value := recordOf(at.page, at.i)
		return value
	}
	beside := *w
	beside.settle()
	return nil
}

// step goes to the next entry of a level (by +1), or to the one before (-1); false, and nowhere, if there is none.
func (w *way) step(level, by int) bool {
	top := level
	for i := w.places[top].i + by; i < 0 || i >= w.places[top].count; i = w.places[top].i + by {
		if top--; top < 0 {
			return false
		}
	}
	w.places[top].i += by
	if top < level {
		w.turned++
	}
	for ; top < level; top++ {
		p := w.below(top)
		w.places[top+1] = place{p, max(0, -by*(p.count-1))}
	}
	return true
}

// scan yields records from here on, as long as they have the prefix. Also the one that ends it must be true.
func (w *way) scan(prefix []byte, by int, yield func(k, v []byte) bool) {
	at := &w.places[w.f.leaves]
	for more := true; more; more = w.step(w.f.leaves, by) {
		if w.turned > shortScan && w.f.ending != nil && w.f.ending.Load() {
			panic(cutShort{})
		}
		if k, v := recordOf(at.page, at.i); !bytes.HasPrefix(k, prefix) || !yield(k, v) {
			return
		}
	}
}

// beforeWrite returns the value of a key, and checks all pages that bbolt may write anew for it, but for those
// that were seen: it would make rot look right, or give pages away that are in use. Where a key goes, pages
// may be merged with those beside them.
func (f *fileReader) beforeWrite(key []byte, goes bool, seen map[uint64]bool) []byte {
	check := func(p page) {
		if seen[p.id()] {
			return
		}
		seen[p.id()] = true
		if err := p.inOrder(); err != nil {
			rotten("%v", err)
		}
		for i := 0; p.leaf && i < p.count; i++ {
			recordOf(p, i)
		}
	}
	w := way{f: f}
	value := w.get(key)
	check(f.root)
	for level := range f.leaves {
		check(w.places[level+1].page)
		for by := -1; by <= +1 && goes; by += 2 {
			if beside := w; beside.step(level, by) {
				check(beside.below(level))
			}
		}
	}
	return value
}
