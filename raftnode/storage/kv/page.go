package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// treePage is a bbolt branch or leaf page with a valid header, including its overflow pages.
type treePage struct {
	data         []byte
	elementCount int
	isLeaf       bool
}

// parsePage parses and validates the header of a page. b must contain exactly the page and its
// overflow pages.
func parsePage(b []byte) (p treePage, ok bool) {
	if len(b) < pageHeaderSize {
		return p, false
	}
	flags := binary.LittleEndian.Uint16(b[8:])
	p = treePage{b, int(binary.LittleEndian.Uint16(b[10:])), flags == leafPageFlag}
	return p, pageHeaderSize+p.elementCount*elementHeaderSize <= len(b) && (p.isLeaf || flags == branchPageFlag && p.elementCount > 0) && p.elementCount == elementCountFromFirstKeyOffset(b, p.isLeaf)
}

// id returns the page ID. The ID is zero for an inline bucket, which is so small that it is stored
// inside the root page.
func (p treePage) id() uint64 { return binary.LittleEndian.Uint64(p.data) }

// elementOffsets returns the offsets that the header of element i gives for the start of its key,
// the start of its value, and the end of its value.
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

// keyAt returns the key of element i, without validating the element. It returns nil if the key
// extends past the page.
func (p treePage) keyAt(i int) []byte {
	if from, mid, _ := p.elementOffsets(i); mid <= uint64(len(p.data)) {
		return p.data[from:mid]
	}
	return nil
}

// elementAt returns element i, provided that it starts where the previous element ends. Without
// this check, a corrupt offset could make it pass for another element.
func (p treePage) elementAt(i int) (e pageElement, ok bool) {
	if i > 0 {
		_, _, end := p.elementOffsets(i - 1)
		if from, _, _ := p.elementOffsets(i); from != end {
			return e, false
		}
	}
	return parseElement(p.data, i, p.isLeaf)
}

// hasFirstKey reports whether the page's first key is key, which is the key that its parent branch
// stores for it.
func (p treePage) hasFirstKey(key []byte) bool {
	return p.elementCount > 0 && bytes.Equal(p.keyAt(0), key)
}

// checkLayout validates everything in the page except the values. The elements must be contiguous,
// their keys must ascend, and they must need exactly the pages that they occupy.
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

// elementCountFromFirstKeyOffset derives the number of elements from the offset of the first key, which
// directly follows the last element header.
func elementCountFromFirstKeyOffset(b []byte, leaf bool) int {
	if len(b) < pageHeaderSize+elementHeaderSize {
		return 0
	}
	if leaf {
		b = b[4:]
	}
	return int(binary.LittleEndian.Uint32(b[pageHeaderSize:]) / elementHeaderSize)
}

// pageElement is one entry of a page. A branch element refers to a child page, and a leaf element
// has a value.
type pageElement struct {
	key, value []byte
	isBucket   bool
	childID    uint64
}

// parseElement parses the header of element i and returns the element with its key and value.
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
