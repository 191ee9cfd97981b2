package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// page is a branch or a leaf, with its overflow pages, whose head is in order.
type page struct {
	b     []byte
	count int
	leaf  bool
}

// pageOf reads the head of a page, which begins at b and ends with it.
func pageOf(b []byte) (p page, ok bool) {
	if len(b) < headSize {
		return p, false
	}
	flags := binary.LittleEndian.Uint16(b[8:])
	p = page{b, int(binary.LittleEndian.Uint16(b[10:])), flags == leafPage}
	return p, headSize+p.count*elemSize <= len(b) && (p.leaf || flags == branchPage && p.count > 0) && p.count == countByPlace(b, p.leaf)
}

// id is zero for a table that is so small that it lies in the root page.
func (p page) id() uint64 { return binary.LittleEndian.Uint64(p.b) }

// span returns where entry i says that its key begins, its value begins, and that ends.
func (p page) span(i int) (from, mid, to uint64) {
	le := binary.LittleEndian
	at := headSize + i*elemSize
	h := p.b[at : at+elemSize]
	if !p.leaf {
		from = uint64(at) + uint64(le.Uint32(h))
		mid = from + uint64(le.Uint32(h[4:]))
		return from, mid, mid
	}
	from = uint64(at) + uint64(le.Uint32(h[4:]))
	mid = from + uint64(le.Uint32(h[8:]))
	return from, mid, mid + uint64(le.Uint32(h[12:]))
}

// key returns what entry i says is its key, unchecked.
func (p page) key(i int) []byte {
	if from, mid, _ := p.span(i); mid <= uint64(len(p.b)) {
		return p.b[from:mid]
	}
	return nil
}

// at returns entry i, if it begins where the one before it ends: else it might pass for another.
func (p page) at(i int) (e element, ok bool) {
	if i > 0 {
		_, _, end := p.span(i - 1)
		if from, _, _ := p.span(i); from != end {
			return e, false
		}
	}
	return elementAt(p.b, i, p.leaf)
}

// begins reports whether the page has the first key that the branch above it says.
func (p page) begins(key []byte) bool { return p.count > 0 && bytes.Equal(p.key(0), key) }

// inOrder checks all but the values: the entries follow each other, ascend, and need just these pages.
func (p page) inOrder() error {
	var last []byte
	for i := range p.count {
		e, ok := p.at(i)
		if !ok || i > 0 && bytes.Compare(last, e.key) >= 0 {
			return fmt.Errorf("entry %d of page %d", i, p.id())
		}
		last = e.key
	}
	end := uint64(headSize)
	if p.count > 0 {
		_, _, end = p.span(p.count - 1)
	}
	if uint64(len(p.b))-end >= pageSize {
		return fmt.Errorf("length of page %d", p.id())
	}
	return nil
}

// countByPlace returns how many heads of entries have room in front of the first key, which follows the last of them.
func countByPlace(b []byte, leaf bool) int {
	if len(b) < headSize+elemSize {
		return 0
	}
	if leaf {
		b = b[4:]
	}
	return int(binary.LittleEndian.Uint32(b[headSize:]) / elemSize)
}

// element is one entry of a page: of a branch with a page, of a leaf with a value.
type element struct {
	key, value []byte
	bucket     bool
	page       uint64
}

// elementAt reads the head of entry i and cuts out its key and value.
func elementAt(b []byte, i int, leaf bool) (e element, ok bool) {
	h := b[headSize+i*elemSize:]
	if leaf {
		e.bucket = binary.LittleEndian.Uint32(h)&bucketFlag != 0
	} else {
		e.page = binary.LittleEndian.Uint64(h[8:])
	}
	from, mid, to := page{b: b, leaf: leaf}.span(i)
	if to > uint64(len(b)) {
		return e, false
	}
	e.key, e.value = b[from:mid], b[mid:to]
	return e, true
}
