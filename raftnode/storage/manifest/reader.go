package manifest

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/raftnode/storage/chunk"
)

// maxFastLoadTime is the time within which a chunk comes from the page cache or a fast disk.
const maxFastLoadTime = 2 * time.Millisecond

// Reader reads the file version that a Content describes. It holds up to two data chunks and one
// hash list in memory.
//
// Read prefetches the next chunk once access looks sequential: when a chunk is read a second time,
// or right after its predecessor.
//
// ReadAt is safe for concurrent use, including concurrently with Read. Only one goroutine at a time
// may call Read, CopyTo or Seek.
type Reader struct {
	content       Content
	validationErr error // non-nil if content is invalid
	getChunk      func(chunk.Hash) ([]byte, error)
	cancel        context.CancelFunc
	releaseBuffer func([]byte)

	offset       int64       // position of the next Read
	loadsAreFast atomic.Bool // the last chunk took less than maxFastLoadTime

	mu            sync.Mutex // guards closed and cachedFetches
	closed        bool
	cachedFetches []*chunkFetch // at most two
	fetchGroup    sync.WaitGroup

	hashListMu          sync.Mutex // guards the fields below; held while a hash list is fetched
	cachedHashListIndex int        // index of cachedHashList in content.Chunks, or -1
	cachedHashList      []chunk.Hash
}

// chunkFetch is the fetch of one data chunk. The fields data and err are valid once done is closed.
type chunkFetch struct {
	chunkIndex int64
	isStarted  atomic.Bool
	done       chan struct{}
	data       []byte
	err        error
	// refCount counts the references to the fetch: one until it is loaded, one for each
	// read that uses data, and one while the fetch is in Reader.cachedFetches. It is guarded by
	// Reader.mu.
	refCount int
}

var (
	_ io.ReadSeekCloser = (*Reader)(nil)
	_ io.ReaderAt       = (*Reader)(nil)
)

// Open returns a Reader for c.
//
// The get function must return the verified bytes of a chunk. Up to two goroutines call it
// concurrently until Close has returned. The Reader does not modify the bytes that get returns. If
// get fails for a chunk, the next Read requests the chunk again.
//
// Reads that are waiting for a chunk fail when ctx is done. If c is invalid, reads fail with
// ErrInvalidContent.
func Open(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error)) *Reader {
	return OpenWithRelease(ctx, c, get, func([]byte) {})
}

// OpenWithRelease is like Open, but supports a get function that reuses its buffers. The Reader
// passes each data chunk to release exactly once, when no read uses the chunk any more.
func OpenWithRelease(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error), release func([]byte)) *Reader {
	ctx, cancel := context.WithCancel(ctx)
	return &Reader{
		content:             c,
		validationErr:       c.Validate(),
		getChunk:            func(h chunk.Hash) ([]byte, error) { return get(ctx, h) },
		cancel:              cancel,
		releaseBuffer:       release,
		cachedHashListIndex: -1,
	}
}

// Size returns the length of the file in bytes.
func (r *Reader) Size() int64 { return r.content.Size }

// Close interrupts waiting reads and releases the cached chunks. It always returns nil.
func (r *Reader) Close() error {
	r.cancel()
	r.mu.Lock()
	r.closed = true
	r.setCachedFetches(nil)
	r.mu.Unlock()
	r.fetchGroup.Wait()
	return nil
}

// Read implements io.Reader. It reads at the current offset and advances the offset.
func (r *Reader) Read(p []byte) (int, error) {
	n, err := r.readPartial(p, r.offset, true)
	r.offset += int64(n)
	return n, err
}

// CopyTo is like io.Copy for the next n bytes, but passes the verified chunks to w without copying
// them. It prefetches only while chunks are slow to load. Otherwise one goroutine loads and writes
// each chunk in the same buffer, which saves a third of the processor time of a download.
func (r *Reader) CopyTo(w io.Writer, n int64) (written int64, err error) {
	if r.validationErr != nil || len(r.content.Chunks) == 0 {
		return io.Copy(w, io.LimitReader(r, n))
	}
	for err == nil && written < n && r.offset < r.content.Size {
		err = r.withChunk(r.offset, !r.loadsAreFast.Load(), func(b []byte) error {
			if written == 0 {
				b = b[:min(len(b), chunk.MaxSize/4)] // the second part starts the first prefetch
			}
			m, err := w.Write(b[:min(int64(len(b)), n-written)])
			r.offset, written = r.offset+int64(m), written+int64(m)
			return err
		})
	}
	return written, err
}

// Seek sets the offset of the next Read. The offset may be beyond the end of the file.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += r.offset
	case io.SeekEnd:
		offset += r.content.Size
	default:
		return 0, fmt.Errorf("seek: whence %d: %w", whence, fs.ErrInvalid)
	}
	if offset < 0 {
		return 0, fmt.Errorf("seek to %d: %w", offset, fs.ErrInvalid)
	}
	r.offset = offset
	return offset, nil
}

// ReadAt implements io.ReaderAt. It neither uses nor changes the offset of Read.
func (r *Reader) ReadAt(p []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, fmt.Errorf("read at %d: %w", off, fs.ErrInvalid)
	}
	for n < len(p) && err == nil {
		var m int
		m, err = r.readPartial(p[n:], off+int64(n), false)
		n += m
	}
	return n, err
}

// readPartial reads at off from the inline data or from a single chunk. If prefetch is true, it may
// also start fetching the next chunk.
func (r *Reader) readPartial(p []byte, off int64, prefetch bool) (int, error) {
	switch {
	case r.validationErr != nil:
		return 0, r.validationErr
	case off >= r.content.Size:
		return 0, io.EOF
	case len(p) == 0:
		return 0, nil
	case len(r.content.Chunks) == 0:
		return copy(p, r.content.Inline[off:]), nil
	}
	n := 0
	err := r.withChunk(off, prefetch, func(b []byte) error { n = copy(p, b); return nil })
	return n, err
}

// withChunk calls use with the bytes from the file offset off to the end of their data chunk.
func (r *Reader) withChunk(off int64, prefetch bool, use func([]byte) error) error {
	f, err := r.acquireChunk(off/chunk.MaxSize, prefetch)
	if err == nil {
		defer r.unref(f)
		r.load(f)
		err = f.err
	}
	if err != nil {
		return fmt.Errorf("read at %d: %w", off, err)
	}
	return use(f.data[off%chunk.MaxSize:])
}

// acquireChunk returns the fetch of the i-th data chunk, which the caller must load. If
// prefetch is true and chunk i or i-1 is already cached, it also starts fetching chunk i+1. All
// chunks other than i and i+1 are evicted from the cache. The caller must call unref on the result.
func (r *Reader) acquireChunk(i int64, prefetch bool) (*chunkFetch, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, fs.ErrClosed
	}
	prefetch = prefetch && slices.ContainsFunc(r.cachedFetches, func(f *chunkFetch) bool { return f.chunkIndex == i || f.chunkIndex == i-1 })
	f := r.findFetch(i)
	if f == nil {
		f = r.newFetch(i)
	}
	keep := []*chunkFetch{f}
	if i+1 < dataChunkCount(r.content.Size) {
		if next := r.findFetch(i + 1); next != nil {
			keep = append(keep, next)
		} else if prefetch {
			next = r.newFetch(i + 1)
			keep = append(keep, next)
			go r.load(next) // Close waits for it
		}
	}
	f.refCount++
	r.setCachedFetches(keep)
	return f, nil
}

// setCachedFetches replaces the cached fetches with the given ones. The caller must hold r.mu.
func (r *Reader) setCachedFetches(fetches []*chunkFetch) {
	for _, f := range fetches {
		f.refCount++
	}
	for _, f := range r.cachedFetches {
		r.unrefLocked(f)
	}
	r.cachedFetches = fetches
}

// unref drops one reference to a fetch. Dropping the last reference releases the chunk's buffer.
func (r *Reader) unref(f *chunkFetch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unrefLocked(f)
}

// unrefLocked is like unref, but the caller must hold r.mu.
func (r *Reader) unrefLocked(f *chunkFetch) {
	if f.refCount--; f.refCount == 0 && f.data != nil {
		r.releaseBuffer(f.data)
	}
}

// newFetch returns a fetch of the i-th data chunk. Close waits until it has been loaded.
func (r *Reader) newFetch(i int64) *chunkFetch {
	r.fetchGroup.Add(1)
	return &chunkFetch{chunkIndex: i, done: make(chan struct{}), refCount: 1}
}

// load loads the chunk of a fetch, or waits for the goroutine that is doing so.
func (r *Reader) load(f *chunkFetch) {
	if f.isStarted.Swap(true) {
		<-f.done
		return
	}
	defer r.fetchGroup.Done()
	defer close(f.done)
	defer r.unref(f)
	began := time.Now()
	f.data, f.err = r.loadChunk(f.chunkIndex)
	r.loadsAreFast.Store(time.Since(began) < maxFastLoadTime)
}

// findFetch returns the cached fetch of the i-th data chunk. It returns nil if there is none or if
// the fetch has failed.
func (r *Reader) findFetch(i int64) *chunkFetch {
	for _, f := range r.cachedFetches {
		if f.chunkIndex == i && !f.hasFailed() {
			return f
		}
	}
	return nil
}

func (f *chunkFetch) hasFailed() bool {
	select {
	case <-f.done:
		return f.err != nil
	default:
		return false
	}
}

// loadChunk retrieves the i-th data chunk and checks that it has the expected length.
func (r *Reader) loadChunk(i int64) ([]byte, error) {
	h, err := r.dataChunkHash(i)
	if err != nil {
		return nil, err
	}
	data, err := r.getChunk(h)
	if err != nil {
		return nil, err
	}
	if want := min(chunk.MaxSize, r.content.Size-i*chunk.MaxSize); int64(len(data)) != want {
		return nil, fmt.Errorf("%w: chunk %d has %d bytes, want %d", ErrInvalidContent, i, len(data), want)
	}
	return data, nil
}

// dataChunkHash returns the hash of the i-th data chunk. It fetches the chunk's hash list if
// necessary.
func (r *Reader) dataChunkHash(i int64) (chunk.Hash, error) {
	if r.content.HashListDepth == 0 {
		return r.content.Chunks[i], nil
	}
	r.hashListMu.Lock()
	defer r.hashListMu.Unlock()
	k := int(i / int64(HashesPerList))
	if r.cachedHashListIndex != k {
		b, err := r.getChunk(r.content.Chunks[k])
		if err != nil {
			return chunk.Hash{}, err
		}
		hs, err := parseHashList(b, r.content.hashListLen(k))
		if err != nil {
			return chunk.Hash{}, err
		}
		r.cachedHashListIndex, r.cachedHashList = k, hs
	}
	return r.cachedHashList[i%int64(HashesPerList)], nil
}
