package backup

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"redhen/appliance/feature/backups/format"
	"redhen/raftnode/storage/chunk"
)

// maxStagedMemory is how many bytes of pieces may wait in memory. One changed file changes about ten
// pieces, which have less than a quarter of that.
const maxStagedMemory = 4 << 20

// stagedState separates reading a state from sending it. A state is read in a transaction of the live
// replica, which a slow or hung target must not keep open. The chunks that the target lacks therefore
// wait in a spool.
type stagedState struct {
	writer *format.Writer
	chunks []chunk.Hash // of all pieces, in order

	lacking      spool
	lackingSizes []int
	lackingBytes int64
}

func (p *pass) newStagedState() *stagedState {
	return &stagedState{writer: p.writer, lacking: spool{tempPrefix: p.TempPrefix, memoryLimit: maxStagedMemory}}
}

func (s *stagedState) close() { s.lacking.close() }

// read cuts a state into pieces, without using the target. Unless onPiece is nil, it gets each piece, the
// piece's hash, and whether the target has the piece.
func (s *stagedState) read(ctx context.Context, records iter.Seq2[[]byte, []byte], onPiece func([]byte, chunk.Hash, bool) error) error {
	for piece := range s.writer.CutPieces(records) {
		if len(piece) == 0 {
			continue
		}
		h, isStored, err := s.add(piece)
		if err == nil && onPiece != nil {
			err = onPiece(piece, h, isStored)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// add returns the hash of a piece, and whether the target has all of the piece.
func (s *stagedState) add(piece []byte) (h chunk.Hash, isStored bool, _ error) {
	isStored = true
	for data := range slices.Chunk(piece, chunk.MaxSize) {
		h = chunk.Sum(data)
		s.chunks = append(s.chunks, h)
		if s.writer.ReuseList(h) {
			continue
		}
		isStored = false
		if err := s.lacking.writeAt(data, s.lackingBytes); err != nil {
			return h, false, err
		}
		s.lackingSizes = append(s.lackingSizes, len(data))
		s.lackingBytes += int64(len(data))
	}
	if len(piece) > chunk.MaxSize {
		h = chunk.Sum(piece)
	}
	return h, isStored, nil
}

// upload sends what the target lacks, and adds the state to the snapshot.
func (s *stagedState) upload() (format.Stream, error) {
	var readErr error
	_, err := s.writer.PutPieces(func(yield func([]byte) bool) {
		var data []byte
		var offset int64
		for _, size := range s.lackingSizes {
			data = slices.Grow(data[:0], size)[:size]
			_, readErr = s.lacking.ReadAt(data, offset)
			if readErr != nil || !yield(data) {
				return
			}
			offset += int64(size)
		}
	})
	if err := cmp.Or(err, readErr); err != nil {
		return nil, err
	}
	return s.writer.PutPieceList(s.chunks)
}
