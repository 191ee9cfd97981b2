package manifest

import (
	"context"
	"fmt"
	"io"
	"iter"

	"redhen/raftnode/storage/chunk"
)

// Concat divides the concatenation of parts into the arguments of [BuildAfter]: the leading chunks
// that keep their boundaries, and a reader for the remaining data. The caller must close rest.
func Concat(ctx context.Context, parts []Content, get func(context.Context, chunk.Hash) ([]byte, error)) (leading iter.Seq2[chunk.Hash, error], rest io.ReadCloser) {
	aligned := 0
	for aligned < len(parts) && parts[aligned].Size%chunk.MaxSize == 0 {
		aligned++
	}
	r := &concatReader{parts: parts[aligned:], open: func(c Content) *Reader { return Open(ctx, c, get) }}
	if aligned < len(parts) {
		r.skip = parts[aligned].Size / chunk.MaxSize * chunk.MaxSize
	}
	return func(yield func(chunk.Hash, error) bool) {
		for _, c := range parts[:min(aligned+1, len(parts))] {
			position, fullChunks := 0, c.Size/chunk.MaxSize
			for h, err := range Walk(ctx, c, get) {
				isHashList := c.HashListDepth == 1 && position%(HashesPerList+1) == 0
				if position++; err == nil && (isHashList || fullChunks == 0) {
					continue
				}
				if fullChunks--; !yield(h, err) {
					return
				}
			}
		}
	}, r
}

// BuildAfter is like [Build] for a file that starts with full chunks that are already stored. r
// supplies the data after them. leading may be nil.
func BuildAfter(ctx context.Context, leading iter.Seq2[chunk.Hash, error], r io.Reader, put func(context.Context, []byte) (chunk.Hash, error)) (Content, error) {
	if leading == nil {
		return Build(ctx, r, put)
	}
	b := builder{putChunk: put, freeBuffers: make(chan []byte, MaxChunksInFlight)}
	var size int64
	for h, err := range leading {
		b.dataHashes, size = append(b.dataHashes, h), size+chunk.MaxSize
		if err == nil && len(b.dataHashes) == HashesPerList {
			err = b.flushHashList(ctx)
		}
		if err != nil {
			return Content{}, fmt.Errorf("build manifest: %w", err)
		}
	}
	if size == 0 {
		return Build(ctx, r, put)
	}
	return b.build(ctx, r, size)
}

// concatReader reads several contents in order, and has only one of them open at a time.
type concatReader struct {
	parts   []Content // the contents that are not open yet
	skip    int64     // offset at which reading starts in the first of parts
	open    func(Content) *Reader
	current *Reader
}

func (r *concatReader) Read(b []byte) (int, error) {
	for {
		if r.current != nil {
			if n, err := r.current.Read(b); err != io.EOF {
				return n, err
			} else if n > 0 {
				return n, nil
			}
		}
		if r.Close(); len(r.parts) == 0 {
			return 0, io.EOF
		}
		r.current, r.parts = r.open(r.parts[0]), r.parts[1:]
		if _, err := r.current.Seek(r.skip, io.SeekStart); err != nil {
			return 0, err
		}
		r.skip = 0
	}
}

func (r *concatReader) Close() (err error) {
	if r.current != nil {
		err, r.current = r.current.Close(), nil
	}
	return err
}
