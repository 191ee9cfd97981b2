package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

var (
	errReplaced = errors.New("the file was replaced")
	zeroPage    [pageSize]byte
	// hashSeed is secret, so nobody can craft colliding pages. Hashes never leave the process.
	hashSeed = maphash.MakeSeed()
)

func hashPage(page []byte, _ uint64) (uint64, error) {
	return max(maphash.Bytes(hashSeed, page), 1), nil
}

func ignoreEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// capture computes a delta from an index, which it does not modify. It can read files in several
// rounds, because pages belong to slots, and only the last listing gives the slots their paths.
type capture struct {
	previous    listing
	slots       map[uint64]*slot // by inode
	isClaimed   map[*file]bool   // the files of previous that are the origin of a slot
	front, body *spool           // front has the records that precede the pages
	buffer      []byte
	changes     int // the records so far, without header and pages
}

// slot is a regular file during a capture.
type slot struct {
	number                int
	origin                *entry // the file in the previous index that it continues, or nil
	file                  *file  // the content after the records so far
	hasNewPages, isStaged bool
}

func newCapture(previous listing, spoolDir string) *capture {
	return &capture{
		previous: previous, slots: map[uint64]*slot{}, isClaimed: map[*file]bool{},
		front: &spool{dir: spoolDir}, body: &spool{dir: spoolDir},
	}
}

func (c *capture) close() {
	c.front.close()
	c.body.close()
}

// assignSlots gives each file of l a slot. A file continues the one with its inode, so a rename
// costs no pages, or else the one that had its path.
func (c *capture) assignSlots(l listing) {
	for _, e := range l {
		if e.kind == unix.S_IFREG && c.slots[e.stamp.inode] == nil {
			c.slots[e.stamp.inode] = &slot{number: len(c.slots) + 1}
		}
	}
	for _, isByPath := range []bool{false, true} {
		for i, old := range c.previous {
			inode := old.stamp.inode
			if old.file == nil || c.isClaimed[old.file] {
				continue
			} else if isByPath {
				inode = l.find(old.path).stamp.inode
			}
			if s := c.slots[inode]; s != nil && s.file == nil {
				s.origin, s.file, c.isClaimed[old.file] = &c.previous[i], old.file, true
			}
		}
	}
	for _, s := range c.slots {
		if s.file == nil {
			s.file = &file{}
		}
	}
}

// unreadBytes estimates the work of reading the changed files. Opening a file on an SD card takes
// as long as reading about 32 KiB.
func (c *capture) unreadBytes(l listing) (sum int64) {
	for _, e := range l {
		if e.kind == unix.S_IFREG && c.slots[e.stamp.inode].file.stamp != e.stamp {
			sum += min(e.stamp.size, 1<<40) + 32<<10
		}
	}
	return sum
}

// readChanged spools the changed pages of all files whose stamp has changed. While the program
// runs, it skips the files that it cannot read, and leaves them to a later round.
func (c *capture) readChanged(ctx context.Context, root string, l listing, isRunning bool) error {
	t := tree{root: root}
	defer t.close()
	for _, e := range l {
		s := c.slots[e.stamp.inode]
		if e.kind != unix.S_IFREG || s.file.stamp == e.stamp {
			continue
		}
		f, err := t.openFile(e)
		if err == nil {
			err = c.readFile(ctx, s, f, e.stamp, isRunning)
			f.Close()
		}
		if err := cmp.Or(ctx.Err(), c.body.failure()); err != nil {
			return err
		}
		if err != nil && !isRunning {
			return fmt.Errorf("read %.200q: %w", e.path, err)
		}
	}
	return nil
}

// readFile reads a large file in parts from the end to the start if the program is running. If the
// file exceeds the page cache, the read during the pause then begins with what is still cached.
func (c *capture) readFile(ctx context.Context, s *slot, f *os.File, version stamp, isRunning bool) error {
	s.file = &file{first: s.file.first, rest: maps.Clone(s.file.rest)}
	nonzero := map[int64]uint64{} // a mask for each block
	partSize := max(version.size, 1)
	if isRunning {
		partSize = max(version.size/32&^(blockSize-1), 8<<20)
	}
	for start := (version.size - 1) / partSize * partSize; start >= 0; start -= partSize {
		if err := c.readRange(ctx, s, f, start, min(start+partSize, version.size), nonzero); err != nil {
			return err
		}
	}
	for _, i := range append(slices.Sorted(maps.Keys(s.file.rest)), 0) {
		if gone := s.file.block(i).mask &^ nonzero[i]; gone != 0 {
			values := s.file.block(i).unpack()
			for _, page := range pagesOf(gone) {
				values[page] = 0
			}
			c.addPages(s, &values, record{Block: i, Zeroed: gone})
		}
	}
	s.file.stamp = version
	return nil
}

// readRange skips holes, so its work does not depend on the size of a sparse file.
func (c *capture) readRange(ctx context.Context, s *slot, f *os.File, offset, limit int64, nonzero map[int64]uint64) error {
	for hole := offset; offset < limit; {
		if offset >= hole {
			start, err := f.Seek(offset, unix.SEEK_DATA)
			if err == nil {
				hole, err = f.Seek(start, unix.SEEK_HOLE)
			}
			if errors.Is(err, unix.ENXIO) || err == nil && start >= limit {
				break
			} else if err != nil {
				return err
			}
			offset, hole = start&^(pageSize-1), min(max(hole, start+1), limit)
		}
		length := min((hole-offset+pageSize-1)&^(pageSize-1), blockSize-offset%blockSize)
		c.buffer = slices.Grow(c.buffer[:0], int(length))[:length]
		n, err := f.ReadAt(c.buffer[:min(length, limit-offset)], offset)
		if err := cmp.Or(ignoreEOF(err), ctx.Err(), c.body.err); err != nil {
			return err
		}
		clear(c.buffer[n:])
		nonzero[offset/blockSize] |= c.comparePages(s, offset, c.buffer)
		offset += length
	}
	return nil
}

// comparePages spools the changed pages of data, which lies within one block, and overwrites data.
// It returns the mask of the pages that are not all zeros.
func (c *capture) comparePages(s *slot, offset int64, data []byte) (nonzero uint64) {
	r := record{Block: offset / blockSize, Data: data[:0]}
	values, page := s.file.block(r.Block).unpack(), offset%blockSize/pageSize
	for content := range slices.Chunk(data, pageSize) {
		if !bytes.Equal(content, zeroPage[:]) {
			nonzero |= 1 << page
			if hash, _ := hashPage(content, 0); hash != values[page] {
				values[page], r.Written, r.Data = hash, r.Written|1<<page, append(r.Data, content...)
			}
		}
		page++
	}
	if r.Written != 0 {
		c.addPages(s, &values, r)
	}
	return nonzero
}

func (c *capture) addPages(s *slot, values *[pagesPerBlock]uint64, r record) {
	r.Op, r.Slot, s.hasNewPages = opPages, s.number, true
	s.file.setBlock(r.Block, pack(values))
	c.body.add(r)
}

func (c *capture) addChange(to *spool, r record) {
	c.changes++
	to.add(r)
}

// continues reports whether e is the same inode, for the receiver, as old at the same path.
func (c *capture) continues(old, e entry) bool {
	if old.kind == unix.S_IFREG && e.kind == unix.S_IFREG {
		origin := c.slots[e.stamp.inode].origin
		return origin != nil && origin.file == old.file
	}
	return old.kind == e.kind && old.target == e.target
}

// writeFront writes the records that precede the pages. Removals come first, so that they free
// the space that the pages need. It returns the directories that lose an entry.
func (c *capture) writeFront(h header, l listing) (touched map[string]bool) {
	c.front.add(record{Op: opHeader, Header: h})
	for _, e := range l {
		s := c.slots[e.stamp.inode]
		if e.kind != unix.S_IFREG || s.isStaged {
			continue
		}
		if s.hasNewPages || !c.continues(c.previous.find(e.path), e) || s.origin.stamp.size != e.stamp.size {
			s.isStaged = true
			c.addChange(c.front, record{Op: opFile, Slot: s.number, Size: e.stamp.size, Path: []byte(cmp.Or(s.origin, &entry{}).path)})
		}
	}
	touched = map[string]bool{}
	for _, old := range slices.Backward(c.previous) {
		if !c.continues(old, l.find(old.path)) {
			parent, _ := splitPath(old.path)
			touched[parent] = true
			c.addChange(c.front, record{Op: opRemove, Path: []byte(old.path)})
		}
	}
	return touched
}

// writeBack writes the records that follow the pages, and returns the new index.
func (c *capture) writeBack(l listing, touched map[string]bool) listing {
	l = slices.Clone(l)
	for i, e := range l {
		r := record{Op: opMkdir, Path: []byte(e.path), Data: []byte(e.target)}
		if s := c.slots[e.stamp.inode]; e.kind == unix.S_IFREG {
			r.Op, r.Slot, l[i].file = opLink, s.number, s.file
			if s.isStaged {
				touched[e.path] = true
			}
		} else if e.kind == unix.S_IFLNK {
			r.Op = opSymlink
		}
		if !c.continues(c.previous.find(e.path), e) {
			parent, _ := splitPath(e.path)
			touched[parent], touched[e.path] = true, true
			c.addChange(c.body, r)
		}
	}
	for _, e := range slices.Backward(l) {
		if touched[e.path] || c.previous.find(e.path).attributes != e.attributes {
			c.addChange(c.body, record{Op: opAttributes, Path: []byte(e.path), Attributes: e.attributes})
		}
	}
	c.body.add(record{Op: opEnd})
	return l
}
