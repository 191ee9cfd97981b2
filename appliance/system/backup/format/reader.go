package format

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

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
	err = r.readStream(ctx, s.Index, func(in io.Reader) error {
		text, err := io.ReadAll(in)
		if err == nil && json.Unmarshal(text, &index) != nil {
			return ErrDamaged
		}
		return err
	})
	return index, err
}

// Records calls fn for each record of a state, in order. fn may retain its arguments.
func (r *Reader) Records(ctx context.Context, s Stream, fn func(key, value []byte) error) error {
	return r.readStream(ctx, s, func(stream io.Reader) error {
		for in := bufio.NewReader(stream); ; {
			if _, err := in.Peek(1); err == io.EOF {
				return nil
			}
			var record [2][]byte
			for i := range record {
				size, err := binary.ReadUvarint(in)
				if err == nil && size > maxRecordSize {
					err = ErrDamaged
				} else if err == nil {
					record[i] = make([]byte, size)
					_, err = io.ReadFull(in, record[i])
				}
				if err == io.EOF || err == io.ErrUnexpectedEOF {
					return fmt.Errorf("a record is cut off: %w", ErrDamaged)
				} else if err != nil {
					return err
				}
			}
			if err := fn(record[0], record[1]); err != nil {
				return err
			}
		}
	})
}

// readStream calls read with the bytes of a stream, and downloads some objects ahead of it.
func (r *Reader) readStream(ctx context.Context, s Stream, read func(io.Reader) error) error {
	in := &streamReader{}
	for _, h := range s {
		list, err := r.Chunk(ctx, h)
		if err != nil {
			return err
		} else if len(list)%len(h) != 0 {
			return ErrDamaged
		}
		for b := range slices.Chunk(list, len(h)) {
			in.hashes = append(in.hashes, chunk.Hash(b))
		}
	}
	var downloads sync.WaitGroup
	defer downloads.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in.start = func(h chunk.Hash) <-chan download {
		done := make(chan download, 1)
		downloads.Go(func() {
			data, err := r.Chunk(ctx, h)
			done <- download{data, err}
		})
		return done
	}
	return read(in)
}

type download struct {
	data []byte
	err  error
}

// streamReader reads the concatenation of chunks.
type streamReader struct {
	hashes  []chunk.Hash // not yet started
	start   func(chunk.Hash) <-chan download
	started []<-chan download
	current download
}

func (s *streamReader) Read(p []byte) (int, error) {
	for len(s.current.data) == 0 && s.current.err == nil {
		for ; len(s.hashes) > 0 && len(s.started) < parallelObjects; s.hashes = s.hashes[1:] {
			s.started = append(s.started, s.start(s.hashes[0]))
		}
		if len(s.started) == 0 {
			return 0, io.EOF
		}
		s.current, s.started = <-s.started[0], s.started[1:]
	}
	n := copy(p, s.current.data)
	s.current.data = s.current.data[n:]
	return n, s.current.err
}
