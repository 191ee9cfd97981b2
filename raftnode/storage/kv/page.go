package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// treePage is a branch or a leaf, with its overflow pages, whose head is in order.
type treePage struct {
	data         []byte
	elementCount int
	isLeaf       bool
}

// parsePage reads the head of a page, which begins at b and ends with it.
func parsePage(b []byte) (p treePage, ok bool) {
	if len(b) < pageHeaderSize {
		return p, false
	}
	flags := binary.LittleEndian.Uint16(b[8:])
	p = treePage{b, int(binary.LittleEndian.Uint16(b[10:])), flags == leafPageFlag}
	return p, pageHeaderSize+p.elementCount*elementHeaderSize <= len(b) && (p.isLeaf || flags == branchPageFlag && p.elementCount > 0) && p.elementCount == countFromFirstKeyOffset(b, p.isLeaf)
}

// id is zero for a table that is so small that it lies in the root page.
func (p treePage) id() uint64 { return binary.LittleEndian.Uint64(p.data) }

// elementOffsets returns where entry i says that its key begins, its value begins, and that ends.
func (p treePage) elementOffsets(i int) (from, mid, to uint64) {
	le := binary.LittleEndian
	at := pageHeaderSize + i*elementHeaderSize
	h := p.data[at : at+elementHeaderSize]
	if !p.isLeaf {
		from = uint64(at) + uint64(le.Uint32(h))
		mid = from + uint64(le.Uint32(h[4:]))
		return from, mid, mid
	}
	from = uint64(at) + uint64(le.Uint32(h[4:]))
	mid = from + uint64(le.Uint32(h[8:]))
	return from, mid, mid + uint64(le.Uint32(h[12:]))
}

// keyAt returns what entry i says is its key, unchecked.
func (p treePage) keyAt(i int) []byte {
	if from, mid, _ := p.elementOffsets(i); mid <= uint64(len(p.data)) {
		return p.data[from:mid]
	}
	return nil
}

// elementAt returns entry i, if it begins where the one before it ends: else it might pass for another.
func (p treePage) elementAt(i int) (e pageElement, ok bool) {
	if i > 0 {
		_, _, end := p.elementOffsets(i - 1)
		if from, _, _ := p.elementOffsets(i); from != end {
			return e, false
		}
	}
	return parseElement(p.data, i, p.isLeaf)
}

// hasFirstKey reports whether the page has the first key that the branch above it says.
func (p treePage) hasFirstKey(key []byte) bool {
	return p.elementCount > 0 && bytes.Equal(p.keyAt(0), key)
}

// checkLayout checks all but the values: the entries follow each other, ascend, and need just these pages.
func (p treePage) checkLayout() error {
	var last []byte
	for i := range p.elementCount {
		e, ok := p.elementAt(i)
		if !ok || i > 0 && bytes.Compare(last, e.key) >= 0 {
			return fmt.Errorf("entry %d of page %d", i, p.id())
		}
		last = e.key
	}
	end := uint64(pageHeaderSize)
	if p.elementCount > 0 {
		_, _, end = p.elementOffsets(p.elementCount - 1)
	}
	if uint64(len(p.data))-end >= pageSize {
		return fmt.Errorf("length of page %d", p.id())
	}
	return nil
}

// countFromFirstKeyOffset returns how many heads of entries have room in front of the first key, which follows the last of them.
func countFromFirstKeyOffset(b []byte, leaf bool) int {
	if len(b) < pageHeaderSize+elementHeaderSize {
		return 0
	}
	if leaf {
		b = b[4:]
	}
	return int(binary.LittleEndian.Uint32(b[pageHeaderSize:]) / elementHeaderSize)
}

// pageElement is one entry of a page: of a branch with a page, of a leaf with a value.
type pageElement struct {
	key, value []byte
	isBucket   bool
	childID    uint64
}

// parseElement reads the head of entry i and cuts out its key and value.
func parseElement(b []byte, i int, leaf bool) (e pageElement, ok bool) {
	h := b[pageHeaderSize+i*elementHeaderSize:]
	if leaf {
		e.isBucket = binary.LittleEndian.Uint32(h)&bucketFlag != 0
	} else {
		e.childID = binary.LittleEndian.Uint64(h[8:])
	}
	from, mid, to := treePage{data: b, isLeaf: leaf}.elementOffsets(i)
	if to > uint64(len(b)) {
		return e, false
	}
	e.key, e.value = b[from:mid], b[mid:to]
	return e, true
}
