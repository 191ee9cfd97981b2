package manifest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/raftnode/storage/chunk"
)

// MaxChunksInFlight is the most chunks that Build holds in memory at once.
const MaxChunksInFlight = 4

// ErrFileTooLarge says that a file has more than MaxFileSize bytes.
var ErrFileTooLarge = errors.New("manifest: file is too long")

// Build cuts what it reads into chunks, gives each to put, and returns the
// Content when put has returned for all of them. Up to MaxChunksInFlight calls of put run
// at once; none runs after Build has returned. put must not keep its slice, and
// decides how durable the Content is. Memory is MaxChunksInFlight chunks and one listing, whatever the
// length; a file of up to MaxInlineSize bytes calls put never.
//
// Build ends with the first error of r or put. It cannot interrupt a Read: who
// wants that closes r when ctx ends.
func Build(ctx context.Context, r io.Reader, put func(context.Context, []byte) (chunk.Hash, error)) (Content, error) {
	head, complete, err := readFirstBytes(r)
	if err != nil {
		return Content{}, fmt.Errorf("build manifest: %w", err)
	}
	if len(head) <= MaxInlineSize {
		return Content{Size: int64(len(head)), Inline: head}, nil
	}
	if complete {
		h, err := put(ctx, head)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return Content{}, fmt.Errorf("build manifest: %w", err)
		}
		return Content{Size: int64(len(head)), Chunks: []chunk.Hash{h}}, nil
	}
	b := builder{putChunk: put, freeBuffers: make(chan []byte, MaxChunksInFlight)}
	c, err := b.build(ctx, io.MultiReader(bytes.NewReader(head), r))
	if err != nil {
		return Content{}, fmt.Errorf("build manifest: %w", err)
	}
	return c, nil
}

// readFirstBytes reads a small file whole, into a buffer that grows with it: many may come at once. Of a larger one it reads the first bytes.
func readFirstBytes(r io.Reader) (head []byte, complete bool, err error) {
	for _, size := range [...]int{MaxInlineSize/2 + 1, MaxInlineSize*2 + 1, MaxInlineSize*6 + 1, MaxInlineSize*16 + 1} {
		head = append(make([]byte, 0, size), head...)
		more, err := readUpTo(r, head[len(head):size])
		if head = head[:len(head)+len(more)]; err != nil || len(head) < size {
			return head, true, err
		}
	}
	return head, false, nil
}

type builder struct {
	putChunk         func(context.Context, []byte) (chunk.Hash, error)
	freeBuffers      chan []byte // buffers that are not in flight
	allocatedBuffers int         // buffers altogether, at most MaxChunksInFlight

	listChunkHashes []chunk.Hash // of the full listings

	mu         sync.Mutex   // guards hashes while chunks are in flight
	dataHashes []chunk.Hash // of the data chunks since the last listing, at most HashesPerList
}

func (b *builder) build(ctx context.Context, r io.Reader) (Content, error) {
	var size int64
	for {
		n, atEOF, err := b.storeSection(ctx, r)
		if err != nil {
			return Content{}, err
		}
		size += n
		if size > MaxFileSize {
			return Content{}, ErrFileTooLarge
		}
		if atEOF && len(b.listChunkHashes) == 0 && len(b.dataHashes) <= MaxHashes {
			return Content{Size: size, Chunks: b.dataHashes}, nil
		}
		if err := b.flushHashList(ctx); err != nil {
			return Content{}, err
		}
		if atEOF {
			return Content{Size: size, Depth: 1, Chunks: b.listChunkHashes}, nil
		}
	}
}

// storeSection stores the data chunks of one listing, HashesPerList of them or what is
// left, and returns how many bytes they were.
func (b *builder) storeSection(ctx context.Context, r io.Reader) (size int64, atEOF bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	for i := 0; i < HashesPerList && !atEOF && err == nil; i++ {
		var buf []byte
		if buf, err = b.acquireBuffer(ctx); err != nil {
			break
		}
		if buf, err = readUpTo(r, buf); err != nil {
			break
		}
		size += int64(len(buf))
		atEOF = len(buf) < chunk.MaxSize
		if len(buf) == 0 {
			b.freeBuffers <- buf
			break
		}
		b.mu.Lock()
		b.dataHashes = append(b.dataHashes, chunk.Hash{})
		b.mu.Unlock()
		g.Go(func() error { return b.storeChunk(ctx, i, buf) })
	}
	if err != nil {
		g.Go(func() error { return err }) // so that those in flight hear of it
	}
	return size, atEOF, g.Wait()
}

// acquireBuffer waits for a free buffer.
func (b *builder) acquireBuffer(ctx context.Context) ([]byte, error) {
	if len(b.freeBuffers) == 0 && b.allocatedBuffers < MaxChunksInFlight {
		b.allocatedBuffers++
		return make([]byte, chunk.MaxSize), ctx.Err()
	}
	select {
	case buf := <-b.freeBuffers:
		return buf[:chunk.MaxSize], ctx.Err()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *builder) storeChunk(ctx context.Context, i int, buf []byte) error {
	h, err := b.putChunk(ctx, buf)
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.dataHashes[i] = h
	b.mu.Unlock()
	b.freeBuffers <- buf
	return nil
}

// flushHashList stores the hashes since the last listing as a listing chunk.
func (b *builder) flushHashList(ctx context.Context) error {
	if len(b.dataHashes) == 0 {
		return nil
	}
	h, err := b.putChunk(ctx, appendHashList(nil, b.dataHashes))
	if err != nil {
		return err
	}
	b.listChunkHashes, b.dataHashes = append(b.listChunkHashes, h), b.dataHashes[:0]
	return nil
}

// readUpTo fills buf as far as r goes.
func readUpTo(r io.Reader, buf []byte) ([]byte, error) {
	for n := 0; n < len(buf); { // not io.ReadFull, whose io.ErrUnexpectedEOF could also be r's own
		read, err := r.Read(buf[n:])
		if n += read; err == io.EOF {
			return buf[:n], nil
		} else if err != nil {
			return buf[:n], err
		}
	}
	return buf, nil
}
