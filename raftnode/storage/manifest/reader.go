package manifest

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"redhen/raftnode/storage/chunk"
)

// Reader reads a file version by its Content. Once a chunk is read further than by
// one Read, or follows the one before, the next is fetched. It holds up to two chunks and one listing in memory.
// ReadAt is safe for concurrent use, beside Read too; Read and Seek belong to one caller at a time.
type Reader struct {
	content       Content
	validationErr error // the Content is not valid
	getChunk      func(chunk.Hash) ([]byte, error)
	cancel        context.CancelFunc
	releaseBuffer func([]byte)

	offset int64 // of the next Read

	mu            sync.Mutex // guards what follows
	closed        bool
	cachedFetches []*chunkFetch // at most two
	fetchGroup    sync.WaitGroup

	listMu          sync.Mutex // guards what follows; held while a listing is fetched
	cachedListIndex int        // which listing hashes are
	cachedList      []chunk.Hash
}

// chunkFetch is a data chunk on its way, or here once done is closed.
type chunkFetch struct {
	chunkIndex int64
	done       chan struct{}
	data       []byte
	err        error
	refCount   int // its fetching, the reads that look at b, and its place in loads; guarded by Reader.mu
}

var (
	_ io.ReadSeekCloser = (*Reader)(nil)
	_ io.ReaderAt       = (*Reader)(nil)
)

// Open returns a Reader of c. get returns the verified bytes of a chunk, and is
// called by up to two goroutines at once until Close has returned; the Reader does not change
// what it gets. A chunk that get could not return is asked for again by the next Read. Ending ctx fails
// reads that wait. Reading an invalid Content fails with ErrInvalidContent.
func Open(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error)) *Reader {
	return OpenWithRelease(ctx, c, get, func([]byte) {})
}

// OpenWithRelease is Open for a get whose buffers can serve again: releaseBuffer gets each data chunk, once, when no read looks at it any more.
func OpenWithRelease(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error), release func([]byte)) *Reader {
	ctx, cancel := context.WithCancel(ctx)
	return &Reader{
		content:         c,
		validationErr:   c.Validate(),
		getChunk:        func(h chunk.Hash) ([]byte, error) { return get(ctx, h) },
		cancel:          cancel,
		releaseBuffer:   release,
		cachedListIndex: -1,
	}
}

// Size returns the length of the file in bytes.
func (r *Reader) Size() int64 { return r.content.Size }

// Close ends reads that wait and frees what is held. It returns nil always.
func (r *Reader) Close() error {
	r.cancel()
	r.mu.Lock()
	r.closed = true
	r.setCachedFetches(nil)
	r.mu.Unlock()
	r.fetchGroup.Wait()
	return nil
}

// Read reads at the offset and moves it on, as io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	n, err := r.readPartial(p, r.offset, true)
	r.offset += int64(n)
	return n, err
}

// Seek sets the offset of the next Read. It may lie beyond the end.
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

// ReadAt reads at off, as io.ReaderAt. It neither uses nor moves the offset of Read.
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

// readPartial reads from at most one chunk; ahead says to fetch the next one too.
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
	n, err := r.copyFromChunk(p, off, prefetch)
	if err != nil {
		return 0, fmt.Errorf("read at %d: %w", off, err)
	}
	return n, nil
}

// copyFromChunk copies from the data chunk in which off lies.
func (r *Reader) copyFromChunk(p []byte, off int64, prefetch bool) (int, error) {
	f, err := r.acquireChunk(off/chunk.MaxSize, prefetch)
	if err != nil {
		return 0, err
	}
	defer r.unref(f)
	if <-f.done; f.err != nil {
		return 0, f.err
	}
	return copy(p, f.data[off%chunk.MaxSize:]), nil
}

// acquireChunk finds or begins the load of the i-th chunk, and of the next when ahead, and forgets others.
// The caller leaves it.
func (r *Reader) acquireChunk(i int64, prefetch bool) (*chunkFetch, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, fs.ErrClosed
	}
	prefetch = prefetch && slices.ContainsFunc(r.cachedFetches, func(f *chunkFetch) bool { return f.chunkIndex == i || f.chunkIndex == i-1 })
	f := r.findOrStartFetch(i)
	keep := []*chunkFetch{f}
	if i+1 < dataChunkCount(r.content.Size) {
		if next := r.findFetch(i + 1); next != nil {
			keep = append(keep, next)
		} else if prefetch {
			keep = append(keep, r.findOrStartFetch(i+1))
		}
	}
	f.refCount++
	r.setCachedFetches(keep)
	return f, nil
}

// setCachedFetches has the Reader hold these loads, and no others. Callers hold mu.
func (r *Reader) setCachedFetches(fetches []*chunkFetch) {
	for _, f := range fetches {
		f.refCount++
	}
	for _, f := range r.cachedFetches {
		r.unrefLocked(f)
	}
	r.cachedFetches = fetches
}

// unref ends one use of a load.
func (r *Reader) unref(f *chunkFetch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unrefLocked(f)
}

// unrefLocked is leave for who holds mu.
func (r *Reader) unrefLocked(f *chunkFetch) {
	if f.refCount--; f.refCount == 0 && f.data != nil {
		r.releaseBuffer(f.data)
	}
}

// findOrStartFetch returns the load of the i-th chunk and begins it when there is none.
func (r *Reader) findOrStartFetch(i int64) *chunkFetch {
	if f := r.findFetch(i); f != nil {
		return f
	}
	f := &chunkFetch{chunkIndex: i, done: make(chan struct{}), refCount: 1}
	r.fetchGroup.Go(func() {
		defer close(f.done)
		defer r.unref(f)
		f.data, f.err = r.loadChunk(i)
	})
	return f
}

// findFetch returns the load of the i-th chunk, nil when there is none or it failed.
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

// dataChunkHash returns the name of the i-th data chunk.
func (r *Reader) dataChunkHash(i int64) (chunk.Hash, error) {
	if r.content.Depth == 0 {
		return r.content.Chunks[i], nil
	}
	r.listMu.Lock()
	defer r.listMu.Unlock()
	k := int(i / int64(HashesPerList))
	if r.cachedListIndex != k {
		b, err := r.getChunk(r.content.Chunks[k])
		if err != nil {
			return chunk.Hash{}, err
		}
		hs, err := parseHashList(b, r.content.hashListLen(k))
		if err != nil {
			return chunk.Hash{}, err
		}
		r.cachedListIndex, r.cachedList = k, hs
	}
	return r.cachedList[i%int64(HashesPerList)], nil
}
