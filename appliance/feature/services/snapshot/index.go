package snapshot

import (
	"context"
	"iter"
	"math/bits"

	"golang.org/x/sys/unix"
)

// maxIndexCost bounds the memory for the pages of an index that is read from the store. It allows
// 4 GiB of pages even if each is alone in its block.
const (
	maxIndexCost = 128 << 20
	blockCost    = 64
)

// block has a nonzero value, usually a hash, for each page that is not all zeros. It is immutable,
// so the versions of a file share their unchanged blocks.
type block struct {
	mask   uint64
	values []uint64 // one for each bit of mask
}

func (b block) cost() int { return min(len(b.values), 1)*blockCost + 8*len(b.values) }

func (b block) unpack() (values [pagesPerBlock]uint64) {
	for n, page := range pagesOf(b.mask) {
		values[page] = b.values[n]
	}
	return values
}

func pack(values *[pagesPerBlock]uint64) (b block) {
	for page, v := range values {
		if v != 0 {
			b.mask |= 1 << page
		}
	}
	b.values = make([]uint64, bits.OnesCount64(b.mask))
	for n, page := range pagesOf(b.mask) {
		b.values[n] = values[page]
	}
	return b
}

// pagesOf yields the rank and the position of each bit of a mask.
func pagesOf(mask uint64) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for n, rest := 0, mask; rest != 0 && yield(n, bits.TrailingZeros64(rest)); n++ {
			rest &= rest - 1
		}
	}
}

// file describes the content of a regular file, which continues with zeros after its end.
type file struct {
	stamp stamp // the version that was read
	first block // most files have only this block, and need no map
	rest  map[int64]block
}

func (f *file) block(i int64) block {
	if i == 0 {
		return f.first
	}
	return f.rest[i]
}

func (f *file) setBlock(i int64, b block) {
	switch {
	case i == 0:
		f.first = b
	case b.mask == 0:
		delete(f.rest, i)
	case f.rest == nil:
		f.rest = map[int64]block{i: b}
	default:
		f.rest[i] = b
	}
}

// pageValue returns the nonzero value for a page. old is the value that it replaces, or zero.
type pageValue func(page []byte, old uint64) (uint64, error)

// indexBuilder applies deltas in memory, and rejects records that do not fit their predecessor.
type indexBuilder struct {
	value                 pageValue
	nodes                 map[string]*node
	slots                 map[int]*node
	listingCost, pageCost int // estimates of the memory in use
}

// node is an inode. Its references are paths and slots, or for a directory its entries.
type node struct {
	entry
	references int
}

// readIndex returns the index of a snapshot. Its stamps have only sizes.
func readIndex(ctx context.Context, store Store, seq uint64, value pageValue) (l listing, err error) {
	var b indexBuilder
	_, err = findChain(ctx, store, seq, func(chain []object) error {
		b = indexBuilder{value: value, nodes: map[string]*node{"": {entry: entry{kind: unix.S_IFDIR}}}, slots: map[int]*node{}}
		return readChain(ctx, store, chain, b.apply)
	})
	delete(b.nodes, "")
	for path, n := range b.nodes {
		n.path = path
		l = append(l, n.entry)
	}
	l.sort()
	return l, err
}

func (b *indexBuilder) apply(r *record) error {
	path := string(r.Path)
	dir, _ := splitPath(path)
	n, parent, slot := b.nodes[path], b.nodes[dir], b.slots[r.Slot]
	isFree := n == nil && parent != nil && parent.kind == unix.S_IFDIR
	switch {
	case b.listingCost > maxListingCost || b.pageCost > maxIndexCost || len(b.slots) > maxListingCost/entryCost:
		return errInvalidRecord
	case r.Op == opHeader, r.Op == opPages && slot == nil:
	case r.Op == opPages:
		return b.setPages(slot.file, r)
	case r.Op == opFile && slot == nil && (path == "" || n != nil && n.file != nil):
		if path == "" {
			n = &node{entry: entry{kind: unix.S_IFREG, file: &file{}}}
		}
		n.stamp.size, b.slots[r.Slot] = r.Size, n
		n.references++
	case r.Op == opRemove && n != nil && (n.kind != unix.S_IFDIR || n.references == 0):
		delete(b.nodes, path)
		b.listingCost -= entry{path: path, target: n.target}.cost()
		parent.references--
		b.release(n)
	case r.Op == opLink && isFree && slot != nil:
		slot.references++
		b.insert(parent, path, slot)
	case r.Op == opMkdir && isFree:
		b.insert(parent, path, &node{entry: entry{kind: unix.S_IFDIR}})
	case r.Op == opSymlink && isFree:
		b.insert(parent, path, &node{entry: entry{kind: unix.S_IFLNK, target: string(r.Data)}})
	case r.Op == opAttributes && n != nil:
		n.attributes = r.Attributes
	case r.Op == opEnd:
		for _, n := range b.slots {
			b.release(n)
		}
		b.slots = map[int]*node{}
	default:
		return errInvalidRecord
	}
	return nil
}

func (b *indexBuilder) insert(parent *node, path string, n *node) {
	b.nodes[path] = n
	b.listingCost += entry{path: path, target: n.target}.cost()
	parent.references++
}

func (b *indexBuilder) release(n *node) {
	if n.references--; n.references == 0 && n.file != nil {
		b.pageCost -= n.file.first.cost()
		for _, block := range n.file.rest {
			b.pageCost -= block.cost()
		}
	}
}

func (b *indexBuilder) setPages(f *file, r *record) (err error) {
	old := f.block(r.Block)
	values := old.unpack()
	for _, page := range pagesOf(r.Zeroed) {
		values[page] = 0
	}
	for n, page := range pagesOf(r.Written) {
		if values[page], err = b.value(r.Data[n*pageSize:][:pageSize], values[page]); err != nil {
			return err
		}
	}
	f.setBlock(r.Block, pack(&values))
	b.pageCost += f.block(r.Block).cost() - old.cost()
	return nil
}
