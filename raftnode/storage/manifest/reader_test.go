package manifest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"redhen/provision/testtier"
	"redhen/raftnode/storage/chunk"
)

func TestReader_ConformsToIOInterfaces(t *testing.T) {
	for _, n := range []int{0, 5, MaxInlineSize + 1, 2*chunk.MaxSize + 9} {
		if !testtier.Long && n > chunk.MaxSize {
			continue
		}
		m, want := newMemChunkStore(), randomBytes(n)
		r := Open(t.Context(), mustBuild(t, m, want), m.get)
		if err := iotest.TestReader(r, want); err != nil { // checks Read, Seek and ReadAt
			t.Errorf("%d bytes: %v", n, err)
		}
		if r.Size() != int64(n) {
			t.Errorf("%d bytes: size %d", n, r.Size())
		}
		r.Close()
	}
}

func TestReader_ConcurrentReadAt(t *testing.T) {
	m, want := newMemChunkStore(), randomBytes((MaxHashesInContent+3)*chunk.MaxSize+77)
	r := Open(t.Context(), mustBuild(t, m, want), m.get)
	defer r.Close()
	var wg sync.WaitGroup
	for seed := range uint64(4) {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 0))
			for range 30 {
				off, p := rng.IntN(len(want)), make([]byte, rng.IntN(3*chunk.MaxSize))
				n, err := r.ReadAt(p, int64(off))
				if end := min(off+len(p), len(want)); n != end-off || !bytes.Equal(p[:n], want[off:end]) {
					t.Errorf("read %d of %d at %d: %v", n, len(p), off, err)
				}
			}
		})
	}
	wg.Wait()
}

// TestReader_PrefetchesOneChunk checks that sequential reads fetch each chunk once and prefetch one
// chunk. A single read at some offset fetches only one chunk.
func TestReader_PrefetchesOneChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, want := newMemChunkStore(), randomBytes(4*chunk.MaxSize)
		c := mustBuild(t, m, want)
		r := Open(t.Context(), c, m.get)
		defer r.Close()
		p := make([]byte, 100)
		readAndCheck := func(what string, wantGets int) {
			t.Helper()
			if _, err := r.Read(p); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if len(m.requestedHashes) != wantGets {
				t.Errorf("%s: %d chunks fetched, want %d", what, len(m.requestedHashes), wantGets)
			}
		}
		readAndCheck("a look", 1)
		readAndCheck("reading on", 2)
		r.Seek(chunk.MaxSize, io.SeekStart)
		readAndCheck("second chunk", 3)
		r.Seek(3*chunk.MaxSize, io.SeekStart)
		readAndCheck("jump", 4)
		r.Seek(0, io.SeekStart)
		readAndCheck("jump back", 5)
		if len(r.cachedFetches) > 2 {
			t.Errorf("%d chunks held", len(r.cachedFetches))
		}
	})
}

func TestReader_RetriesFailedFetch(t *testing.T) {
	testtier.LongOnly(t)
	errInjected := errors.New("dark house")
	m, want := newMemChunkStore(), randomBytes((MaxHashesInContent+1)*chunk.MaxSize)
	c := mustBuild(t, m, want)
	data := chunk.Sum(want[:chunk.MaxSize])
	for name, h := range map[string]chunk.Hash{"data": data, "listing": c.Chunks[0]} {
		r := Open(t.Context(), c, m.get)
		m.getErrs[h] = errInjected
		p := make([]byte, 10)
		if n, err := r.Read(p); n != 0 || !errors.Is(err, errInjected) {
			t.Errorf("%s: %d, %v", name, n, err)
		}
		delete(m.getErrs, h)
		if n, err := r.Read(p); err != nil || !bytes.Equal(p[:n], want[:n]) {
			t.Errorf("%s, second time: %d, %v", name, n, err)
		}
		r.Close()
	}
}

func TestReader_CancelAndCloseInterruptReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait := func(ctx context.Context, _ chunk.Hash) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() }
		c := Content{Size: chunk.MaxSize, Chunks: zeroHashes(1)}
		ctx, cancel := context.WithCancel(t.Context())
		byContext, byClose := Open(ctx, c, wait), Open(t.Context(), c, wait)
		ended := make(chan error)
		for _, r := range []*Reader{byContext, byClose} {
			go func() { _, err := r.ReadAt(make([]byte, 1), 0); ended <- err }()
		}
		synctest.Wait()
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("context: %v", err)
		}
		byClose.Close()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("close: %v", err)
		}
		if _, err := byClose.Read(make([]byte, 1)); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("read after close: %v", err)
		}
		byContext.Close()
	})
}

func TestReader_RejectsInconsistentContent(t *testing.T) {
	m := newMemChunkStore()
	short, _ := m.put(t.Context(), make([]byte, 5))
	for name, c := range map[string]Content{
		"not valid":     {Size: 5},
		"chunk short":   {Size: chunk.MaxSize, Chunks: []chunk.Hash{short}},
		"listing short": {Size: (MaxHashesInContent + 1) * chunk.MaxSize, HashListDepth: 1, Chunks: []chunk.Hash{short}},
	} {
		r := Open(t.Context(), c, m.get)
		if _, err := r.Read(make([]byte, 1)); !errors.Is(err, ErrInvalidContent) {
			t.Errorf("%s: %v", name, err)
		}
		r.Close()
	}
}

func TestReader_RejectsInvalidOffsetAndWhence(t *testing.T) {
	r := Open(t.Context(), Content{}, nil)
	defer r.Close()
	if _, err := r.Seek(-1, io.SeekStart); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("before the start: %v", err)
	}
	if _, err := r.Seek(0, 7); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("whence 7: %v", err)
	}
	if _, err := r.ReadAt(make([]byte, 1), -1); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("read before the start: %v", err)
	}
}
