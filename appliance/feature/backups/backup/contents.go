package backup

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// maxContentsMemory is the size from which the contents of a space move to a file.
const maxContentsMemory = 32 << 10

// contentSpool lists the contents of a state that are stored in chunks, each with a time. The zero value
// is empty. It is not safe for concurrent use.
type contentSpool struct {
	spool    *spool
	segments []spoolSegment // one for each piece of the state, in order
}

// extent is a range of bytes in a spool.
type extent struct{ offset, size int64 }

// spoolSegment locates the contents that one piece of a state refers to.
type spoolSegment struct {
	extent
	piece       chunk.Hash
	inlineBytes int64 // of the files that are part of the piece
}

// spooledContent is a content and its place in a spool.
type spooledContent struct {
	manifest.Content
	modTime int64 // in Unix milliseconds; 0 if it does not matter
	offset  int64
}

// spoolHeaderSize covers the time, the size, the depth and the number of hashes.
const spoolHeaderSize = 8 + 8 + 1 + 4

// inlineBytes returns the size of the files that are part of the state.
func (s contentSpool) inlineBytes() (size int64) {
	for _, segment := range s.segments {
		size += segment.inlineBytes
	}
	return size
}

// at returns the content at an offset that [contentSpool.each] has reported.
func (s contentSpool) at(offset int64) (manifest.Content, error) {
	c, err := readSpooled(io.NewSectionReader(s.spool, offset, math.MaxInt64-offset))
	return c.Content, err
}

// each calls fn for all contents in order.
func (s contentSpool) each(fn func(spooledContent) error) error {
	in := bufio.NewReader(nil)
	for _, segment := range s.segments {
		in.Reset(io.NewSectionReader(s.spool, segment.offset, segment.size))
		for offset := segment.offset; offset < segment.offset+segment.size; {
			c, err := readSpooled(in)
			if err != nil {
				return err
			}
			c.offset = offset
			offset += int64(spoolHeaderSize + len(c.Chunks)*len(chunk.Hash{}))
			if err := fn(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// contentsUpdate builds the contentSpool of a state in the spool of an earlier state. It writes only the
// segments of changed pieces, and only to bytes that the earlier state does not use.
type contentsUpdate struct {
	result  contentSpool
	earlier map[chunk.Hash]spoolSegment
	free    []extent // the last one has no end
}

func newContentsUpdate(old contentSpool, tempPrefix string) *contentsUpdate {
	u := &contentsUpdate{earlier: make(map[chunk.Hash]spoolSegment, len(old.segments))}
	u.result.spool = cmp.Or(old.spool, &spool{tempPrefix: tempPrefix, memoryLimit: maxContentsMemory})
	var used []extent
	for _, segment := range old.segments {
		u.earlier[segment.piece] = segment
		if segment.size > 0 {
			used = append(used, segment.extent)
		}
	}
	slices.SortFunc(used, func(a, b extent) int { return cmp.Compare(a.offset, b.offset) })
	var end int64
	for _, e := range used {
		if e.offset > end {
			u.free = append(u.free, extent{end, e.offset - end})
		}
		end = e.offset + e.size
	}
	u.free = append(u.free, extent{end, math.MaxInt64 - end})
	return u
}

// keep adds the segment that the earlier state has for a piece, and reports whether there is one.
func (u *contentsUpdate) keep(piece chunk.Hash) bool {
	segment, ok := u.earlier[piece]
	if ok {
		u.result.segments = append(u.result.segments, segment)
	}
	return ok
}

// add adds a segment, whose contents [appendSpooled] has encoded, in the first gap that is large enough.
func (u *contentsUpdate) add(piece chunk.Hash, encoded []byte, inlineBytes int64) error {
	size := int64(len(encoded))
	gap := &u.free[slices.IndexFunc(u.free, func(e extent) bool { return e.size >= size })]
	offset := gap.offset
	gap.offset += size
	gap.size -= size
	u.result.segments = append(u.result.segments, spoolSegment{extent{offset, size}, piece, inlineBytes})
	return u.result.spool.writeAt(encoded, offset)
}

func appendSpooled(b []byte, c manifest.Content, modTime int64) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(modTime))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Size))
	b = append(b, c.HashListDepth)
	b = binary.BigEndian.AppendUint32(b, uint32(len(c.Chunks)))
	for _, h := range c.Chunks {
		b = append(b, h[:]...)
	}
	return b
}

func readSpooled(in io.Reader) (c spooledContent, _ error) {
	var header [spoolHeaderSize]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return c, err
	}
	c.modTime = int64(binary.BigEndian.Uint64(header[0:]))
	c.Size = int64(binary.BigEndian.Uint64(header[8:]))
	c.HashListDepth = header[16]
	count := binary.BigEndian.Uint32(header[17:])
	if count > chunk.MaxSize {
		return c, errors.New("the temporary list of contents is damaged")
	}
	c.Chunks = make([]chunk.Hash, count)
	for i := range c.Chunks {
		if _, err := io.ReadFull(in, c.Chunks[i][:]); err != nil {
			return c, err
		}
	}
	return c, nil
}
