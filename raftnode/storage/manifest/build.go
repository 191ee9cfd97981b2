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

// MaxChunksInFlight is the maximum number of chunk buffers that Build holds in memory at once.
const MaxChunksInFlight = 4

// ErrFileTooLarge is returned by Build for a file of more than MaxFileSize bytes.
var ErrFileTooLarge = errors.New("manifest: file is too long")

// Build splits the data from r into chunks and passes each chunk to put. It returns the file's
// Content after put has returned for all chunks.
//
// Up to MaxChunksInFlight calls of put run concurrently, and none runs after Build has returned.
// The put function must not retain its slice. The Content is only as durable as put makes the
// chunks. Build holds MaxChunksInFlight chunks and one hash list in memory, regardless of the
// file's length. It never calls put for a file of up to MaxInlineSize bytes.
//
// Build stops at the first error from r or put. It cannot interrupt a blocked Read, so a caller
// that needs this must close r when ctx is done.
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
	c, err := b.build(ctx, io.MultiReader(bytes.NewReader(head), r), 0)
	if err != nil {
		return Content{}, fmt.Errorf("build manifest: %w", err)
	}
	return c, nil
}

// readFirstBytes reads all of a small file, or the first bytes of a larger file. The result
// complete reports whether reading has ended. The buffer starts small and grows with the data,
// because many small files may arrive at once.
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

// bufferPool holds the chunk buffers of finished builds. Without it, the upload of a photo would
// allocate its whole size, and the garbage collector would run after every few photos.
var bufferPool = sync.Pool{New: func() any { return new([chunk.MaxSize]byte) }}

// builder holds the state of one Build call for a file that is too large for readFirstBytes.
type builder struct {
	putChunk         func(context.Context, []byte) (chunk.Hash, error)
	freeBuffers      chan []byte // buffers that are not in use
	allocatedBuffers int         // at most MaxChunksInFlight

	listChunkHashes []chunk.Hash // hashes of the hash lists stored so far

	mu         sync.Mutex   // guards dataHashes while chunks are being stored
	dataHashes []chunk.Hash // hashes of the data chunks stored since the last hash list; at most HashesPerList
}

// build stores all data from r. It also stores hash lists if the file has more than MaxHashesInContent
// chunks. size is the number of bytes whose hashes the builder already has.
func (b *builder) build(ctx context.Context, r io.Reader, size int64) (Content, error) {
	defer b.releaseBuffers()
	for {
		n, atEOF, err := b.storeChunksOfOneHashList(ctx, r)
		if err != nil {
			return Content{}, err
		}
		size += n
		if size > MaxFileSize {
			return Content{}, ErrFileTooLarge
		}
		if atEOF && len(b.listChunkHashes) == 0 && len(b.dataHashes) <= MaxHashesInContent {
			return Content{Size: size, Chunks: b.dataHashes}, nil
		}
		if err := b.flushHashList(ctx); err != nil {
			return Content{}, err
		}
		if atEOF {
			return Content{Size: size, HashListDepth: 1, Chunks: b.listChunkHashes}, nil
		}
	}
}

// storeChunksOfOneHashList reads and stores the data chunks that one hash list covers: HashesPerList chunks, or
// the rest of the file. It returns their total size in bytes and whether the file has ended.
func (b *builder) storeChunksOfOneHashList(ctx context.Context, r io.Reader) (size int64, atEOF bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	for i := len(b.dataHashes); i < HashesPerList && !atEOF && err == nil; i++ {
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
		g.Go(func() error { return err }) // cancels the calls of put that are running
	}
	return size, atEOF, g.Wait()
}

// acquireBuffer returns a buffer for one chunk. It waits if all MaxChunksInFlight buffers are in
// use.
func (b *builder) acquireBuffer(ctx context.Context) ([]byte, error) {
	if len(b.freeBuffers) == 0 && b.allocatedBuffers < MaxChunksInFlight {
		b.allocatedBuffers++
		return bufferPool.Get().(*[chunk.MaxSize]byte)[:], ctx.Err()
	}
	select {
	case buf := <-b.freeBuffers:
		return buf[:chunk.MaxSize], ctx.Err()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// releaseBuffers passes the free buffers on to later builds.
func (b *builder) releaseBuffers() {
	for len(b.freeBuffers) > 0 {
		buf := <-b.freeBuffers
		bufferPool.Put((*[chunk.MaxSize]byte)(buf[:chunk.MaxSize]))
	}
}

// storeChunk stores buf as a chunk, records its hash in dataHashes[i] and frees the buffer.
func (b *builder) storeChunk(ctx context.Context, i int, buf []byte) error {
	h, err := b.putChunk(ctx, buf)
	if observe, ok := ctx.Value(chunkObserverKey{}).(ChunkObserver); ok && len(buf) == chunk.MaxSize {
		observe(len(b.listChunkHashes)*HashesPerList+i, h, err)
	}
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.dataHashes[i] = h
	b.mu.Unlock()
	b.freeBuffers <- buf
	return nil
}

// flushHashList stores the data chunk hashes collected since the previous hash list as a new hash
// list.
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

// readUpTo reads from r until buf is full or r ends, and returns the filled part of buf. Reaching
// io.EOF early is not an error. Any other error from r is returned, including io.ErrUnexpectedEOF.
func readUpTo(r io.Reader, buf []byte) ([]byte, error) {
	for n := 0; n < len(buf); { // io.ReadFull would make a short file look the same as an io.ErrUnexpectedEOF from r
		read, err := r.Read(buf[n:])
		if n += read; err == io.EOF {
			return buf[:n], nil
		} else if err != nil {
			return buf[:n], err
		}
	}
	return buf, nil
}
