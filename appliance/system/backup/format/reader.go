package format

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"redhen/raftnode/storage/chunk"
)

// maxRecordSize bounds the memory for one key or value. It is far above what a state can hold.
const maxRecordSize = 32 << 20

// Reader reads the objects of a backup. It is safe for concurrent use.
type Reader struct {
	source Source
	keys   []objectKey
	recent atomic.Int64 // the key of the last object, which the next one probably has too
}

// NewReader returns a Reader for the snapshots that were written with keys or an earlier generation.
func NewReader(source Source, keys Keys) *Reader {
	return &Reader{source: source, keys: keys.objectKeys()}
}

// Chunk returns the chunk with the hash h, which it has verified. The error wraps [ErrIncomplete]
// if its object is missing, and [ErrDamaged] if it is not authentic. Any other error is the source's.
func (r *Reader) Chunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	failure, first := ErrIncomplete, int(r.recent.Load())
	for i := range r.keys {
		i = (first + i) % len(r.keys)
		name := r.keys[i].names.sum(h[:])
		sealed, err := r.source.Get(ctx, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil && !errors.Is(err, ErrDamaged) {
			return nil, err
		}
		if data, ok := r.keys[i].open(sealed, name[:]); ok && chunk.Sum(data) == h {
			r.recent.Store(int64(i))
			return data, nil
		}
		failure = ErrDamaged
	}
	return nil, failure
}

// IsLost reports whether err means that an object is missing or damaged, so that trying again cannot
// help, while other objects may still be readable.
func IsLost(err error) bool { return errors.Is(err, ErrIncomplete) || errors.Is(err, ErrDamaged) }

// Index returns the index of a snapshot.
func (r *Reader) Index(ctx context.Context, s Snapshot) (index Index, err error) {
	in, err := r.open(ctx, s.Index)
	if err != nil {
		return index, err
	}
	text, err := io.ReadAll(in)
	if err == nil && json.Unmarshal(text, &index) != nil {
		err = ErrDamaged
	}
	return index, err
}

// Records calls fn for each record of a state, in order. fn may retain its arguments.
func (r *Reader) Records(ctx context.Context, s Stream, fn func(key, value []byte) error) error {
	stream, err := r.open(ctx, s)
	for in := bufio.NewReader(stream); err == nil; {
		if _, err = in.Peek(1); err == io.EOF {
			return nil
		}
		var record [2][]byte
		for i := 0; i < len(record) && err == nil; i++ {
			var size uint64
			if size, err = binary.ReadUvarint(in); err == nil && size > maxRecordSize {
				err = ErrDamaged
			} else if err == nil {
				record[i] = make([]byte, size)
				_, err = io.ReadFull(in, record[i])
			}
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return fmt.Errorf("a record is cut off: %w", ErrDamaged)
		} else if err == nil {
			err = fn(record[0], record[1])
		}
	}
	return err
}

// open returns a reader for the bytes of a stream.
func (r *Reader) open(ctx context.Context, s Stream) (io.Reader, error) {
	list, err := io.ReadAll(&chunksReader{ctx: ctx, reader: r, hashes: s})
	if err != nil || len(list)%len(chunk.Hash{}) != 0 {
		return nil, cmp.Or(err, ErrDamaged)
	}
	in := &chunksReader{ctx: ctx, reader: r}
	for b := range slices.Chunk(list, len(chunk.Hash{})) {
		in.hashes = append(in.hashes, chunk.Hash(b))
	}
	return in, nil
}

// chunksReader reads the concatenation of chunks, and downloads several at once.
type chunksReader struct {
	ctx    context.Context
	reader *Reader
	hashes []chunk.Hash // not yet downloaded
	ready  [][]byte
}

func (c *chunksReader) Read(p []byte) (int, error) {
	if len(c.ready) == 0 {
		if len(c.hashes) == 0 {
			return 0, io.EOF
		}
		downloads, ctx := errgroup.WithContext(c.ctx)
		batch := make([][]byte, min(len(c.hashes), parallelObjects))
		for i := range batch {
			downloads.Go(func() (err error) {
				batch[i], err = c.reader.Chunk(ctx, c.hashes[i])
				return err
			})
		}
		if err := downloads.Wait(); err != nil {
			return 0, err
		}
		c.ready, c.hashes = batch, c.hashes[len(batch):]
	}
	n := copy(p, c.ready[0])
	if c.ready[0] = c.ready[0][n:]; len(c.ready[0]) == 0 {
		c.ready = c.ready[1:]
	}
	return n, nil
}
