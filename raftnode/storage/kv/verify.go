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

// pageSize is fixed, so that a file may move between boxes with other page sizes.
const pageSize = 4096

// The file format of bbolt 1.5 (pages, meta pages and buckets of its package internal/common), as
// far as verify needs it. All boxes are little-endian.
const (
	metaMagic   = 0xED0CDAED
	metaVersion = 2
	branchPage  = 0x01
	leafPage    = 0x02
	bucketFlag  = 0x01
	headSize    = 16 // id u64, flags u16, count u16, overflow u32
	elemSize    = 16 // branch: pos, ksize u32, page u64; leaf: flags, pos, ksize, vsize u32
	metaSize    = 64 // behind the head
	bucketSize  = 16 // root u64, sequence u64
	maxDepth    = 24
	maxPage     = 1 << 40
	maxList     = 1 << 16 // pages of the list of free ones: enough for 128 GiB
	// maxOverflow is in pages: bbolt puts at least two entries into a page.
	maxOverflow = 4 * (MaxValue + MaxKey) / pageSize
)

// verifier walks a whole file by ordinary reads. bbolt itself trusts its pages: on
// a bad one it panics, on some paths in a goroutine where nobody can recover, or
// finds nothing where something is.
type verifier struct {
	file io.ReaderAt
	end  uint64              // pages from here on are not in use
	seen map[uint64]struct{} // in use
	free freeList
	stop func() error // ends the walk with its error; nil: nothing does

	table  []byte // the entry of the records in the root page
	leaves int    // their level, plus one; zero before the first
	sum    uint64 // of the records so far
	notes  notes
}

func newVerifier(file io.ReaderAt, m metaPage) *verifier {
	return &verifier{file: file, end: m.end, seen: map[uint64]struct{}{}}
}

// verify reads the whole file and checks its tree, the order of its keys and the
// checksum of every value. It returns ErrDamaged or the error of a failed read.
func verify(file io.ReaderAt) (sum uint64, err error) {
	m, err := newestMeta(file)
	if err != nil {
		return 0, err
	}
	v := newVerifier(file, m)
	err = v.tree(m)
	return v.sum, err
}

// tree checks both tables, and that the records are those that were written.
func (v *verifier) tree(m metaPage) error {
	if err := v.top(m); err != nil {
		return err
	}
	if err := v.walk(v.table, v.record); err != nil {
		return err
	}
	if want, ok := v.notes.sum(); ok && want != v.sum {
		return errSum
	}
	return nil
}

// top checks all but the records.
func (v *verifier) top(m metaPage) error {
	if m.list != noList {
		if err := v.list(m.list); err != nil {
			return err
		}
	}
	return v.page(m.root, bounds{}, 0, v.bucket)
}

// list reads the list of free pages. That none of them is in use shows as the others are loaded.
func (v *verifier) list(id uint64) error {
	b, err := readPages(v.file, id, v.end, min(v.end/(pageSize/8)+1, maxList))
	if err != nil {
		return err
	}
	free, ok := listOf(b)
	for i, last := 0, uint64(1); ok && i < free.len(); i++ {
		ok, last = last < free.at(i) && free.at(i) < v.end, free.at(i)
	}
	if !ok {
		return damaged("list of free pages")
	}
	v.free = free
	return v.use(id, b)
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// metaPage tells the root page, the list of free pages and the first page not in use, as of a transaction.
type metaPage struct {
	root, list, end, tx uint64
	stamp               uint64 // see resume.go
	before              uint64 // the root of the other meta page
}

// parseMeta reads a meta page; false unless it is valid.
func parseMeta(page []byte) (metaPage, bool) {
	le, m, h := binary.LittleEndian, page[headSize:], fnv.New64a()
	h.Write(m[:56])
	ok := le.Uint32(m) == metaMagic && le.Uint32(m[4:]) == metaVersion && le.Uint32(m[8:]) == pageSize && le.Uint64(m[56:]) == h.Sum64()
	return metaPage{root: le.Uint64(m[16:]), list: le.Uint64(m[32:]), end: le.Uint64(m[40:]), tx: le.Uint64(m[48:]), stamp: le.Uint64(page[stampAt:])}, ok
}

// newestMeta returns the newest valid meta page, as bbolt would choose.
func newestMeta(file io.ReaderAt) (newest metaPage, err error) {
	found := false
	for i := range int64(2) {
		b := make([]byte, stampAt+8)
		if err := readAt(file, b, i*pageSize); err != nil && !errors.Is(err, ErrDamaged) {
			return newest, err
		}
		switch m, ok := parseMeta(b); {
		case !ok:
		case !found || m.tx > newest.tx:
			m.before = newest.root
			found, newest = true, m
		default:
			newest.before = m.root
		}
	}
	if !found {
		return newest, damaged("no valid meta page")
	}
	return newest, nil
}

func readAt(file io.ReaderAt, b []byte, off int64) error {
	_, err := file.ReadAt(b, off)
	switch {
	case errors.Is(err, io.EOF):
		return damaged("ends at byte %d", off)
	case errors.Is(err, syscall.EIO):
		return damaged("byte %d: %v", off, err)
	}
	return err
}

// readPages reads a page and its overflow pages, of which it may have so many.
func readPages(file io.ReaderAt, id, end, most uint64) ([]byte, error) {
	if id < 2 || id >= end || id > maxPage {
		return nil, damaged("page %d of %d", id, end)
	}
	b := make([]byte, pageSize)
	if err := readAt(file, b, int64(id)*pageSize); err != nil {
		return nil, err
	}
	more := uint64(binary.LittleEndian.Uint32(b[12:]))
	if binary.LittleEndian.Uint64(b) != id || id+more >= end || more > most {
		return nil, damaged("head of page %d", id)
	}
	if more == 0 {
		return b, nil
	}
	b = append(b, make([]byte, more*pageSize)...)
	return b, readAt(file, b[pageSize:], int64(id+1)*pageSize)
}

// bounds are the keys that a page may hold: it begins with first, and ends below high (nil: no bound).
type bounds struct{ first, high []byte }

func (b bounds) hold(p page) bool {
	return (b.first == nil || p.begins(b.first)) && (b.high == nil || p.count > 0 && bytes.Compare(p.key(p.count-1), b.high) < 0)
}

// leafFunc checks one entry of a leaf.
type leafFunc func(isBucket bool, key, value []byte) error

// page checks the page id and all below it.
func (v *verifier) page(id uint64, within bounds, depth int, leaf leafFunc) error {
	if depth > maxDepth {
		return damaged("page %d: too deep", id)
	}
	if v.stop != nil && v.stop() != nil {
		return v.stop()
	}
	b, err := readPages(v.file, id, v.end, maxOverflow)
	if err == nil {
		err = v.use(id, b)
	}
	if err != nil {
		return err
	}
	return v.elements(id, b, within, depth, leaf)
}

// use notes that a page and its overflow pages are in use.
func (v *verifier) use(id uint64, b []byte) error {
	for p := id; p < id+uint64(len(b)/pageSize); p++ {
		if _, twice := v.seen[p]; twice || v.free.has(p) {
			return damaged("page %d is used twice, or free", p)
		}
		v.seen[p] = struct{}{}
	}
	return nil
}

// elements checks the entries of a page, which begins at b and ends with it.
func (v *verifier) elements(id uint64, b []byte, within bounds, depth int, leaf leafFunc) error {
	p, ok := pageOf(b)
	if p.leaf && v.leaves == 0 {
		v.leaves = depth + 1
	}
	if !ok || p.leaf != (v.leaves == depth+1) {
		return damaged("head of page %d", id)
	}
	if err := p.inOrder(); err != nil {
		return damaged("%v", err)
	}
	if !within.hold(p) {
		return damaged("keys of page %d", id)
	}
	var err error
	for i := 0; i < p.count && err == nil; i++ {
		switch e, _ := p.at(i); {
		case p.leaf:
			err = leaf(e.bucket, e.key, e.value)
		case i+1 < p.count:
			err = v.page(e.page, bounds{e.key, p.key(i + 1)}, depth+1, leaf)
		default:
			err = v.page(e.page, bounds{e.key, within.high}, depth+1, leaf)
		}
	}
	return err
}

// bucket checks an entry of the root: it must be one of our two tables. That of the records is left for later.
func (v *verifier) bucket(isBucket bool, key, value []byte) error {
	switch {
	case isBucket && bytes.Equal(key, dataBucket):
		v.table = value
		return nil
	case isBucket && bytes.Equal(key, metaBucket):
		return v.walk(value, v.note)
	}
	return damaged("table %q", key)
}

// walk checks a table, by its entry in the root page.
func (v *verifier) walk(table []byte, entry leafFunc) error {
	if len(table) < bucketSize {
		return damaged("a table is missing")
	}
	v.leaves = 0
	if root := binary.LittleEndian.Uint64(table); root != 0 {
		return v.page(root, bounds{}, 0, entry)
	}
	return v.elements(0, table[bucketSize:], bounds{}, maxDepth, entry)
}

func (v *verifier) record(isBucket bool, key, value []byte) error {
	v.sum += share(value)
	return v.entry(isBucket, key, value)
}

func (v *verifier) note(isBucket bool, key, value []byte) error {
	plain, _ := unseal(key, value)
	v.notes.take(key, plain)
	return v.entry(isBucket, key, value)
}

func (v *verifier) entry(isBucket bool, key, value []byte) error {
	if _, ok := unseal(key, value); !ok || isBucket {
		return damaged("checksum of key %x", key)
	}
	return nil
}
