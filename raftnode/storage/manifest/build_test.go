package manifest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"runtime"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"redhen/raftnode/storage/chunk"
)

// newShortReader returns a reader that delivers b in short reads of an odd size, as a network
// connection does.
func newShortReader(b []byte) io.Reader {
	return readerFunc(func(r *bytes.Reader) func(p []byte) (int, error) {
		return func(p []byte) (int, error) { return r.Read(p[:min(len(p), 70_001)]) }
	}(bytes.NewReader(b)))
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// newZeroReader returns a cheap reader of n zero bytes. The reader clears each buffer only the
// first time that it gets it, so nothing else may write to the buffers.
func newZeroReader(n int64) io.Reader {
	clearedBytes := map[*byte]int{}
	return io.LimitReader(readerFunc(func(p []byte) (int, error) {
		if clearedBytes[&p[0]] < len(p) {
			clear(p)
			clearedBytes[&p[0]] = len(p)
		}
		return len(p), nil
	}), n)
}

// testFileSizes lists file sizes in bytes around the limits at which the form of a Content changes.
var testFileSizes = []int{
	0, 1, MaxInlineSize - 1, MaxInlineSize, MaxInlineSize + 1, chunk.MaxSize - 1, chunk.MaxSize, chunk.MaxSize + 1,
	5*chunk.MaxSize + 17, MaxHashesInContent * chunk.MaxSize, MaxHashesInContent*chunk.MaxSize + 1,
}

func TestBuild_RoundTrip(t *testing.T) {
	for _, n := range testFileSizes {
		m, want := newMemChunkStore(), randomBytes(n)
		c := mustBuild(t, m, want)
		if c.Size != int64(n) {
			t.Errorf("%d bytes: size %d", n, c.Size)
		}
		r := Open(t.Context(), c, m.get)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d bytes: read %d, %v", n, len(got), err)
		}
		r.Close()
		if n > 10*chunk.MaxSize {
			continue
		}
		if again := mustBuild(t, newMemChunkStore(), want); !again.Equal(c) {
			t.Errorf("%d bytes: built twice, and different", n)
		}
	}
}

// TestBuild_UsesLittleMemoryFor4GiB checks that Build allocates only four chunk buffers, the buffer
// for the first bytes and one hash list.
func TestBuild_UsesLittleMemoryFor4GiB(t *testing.T) {
	const size = 4<<30 + 5
	zero, calls := chunk.Sum(make([]byte, chunk.MaxSize)), make(chan int, 1)
	calls <- 0
	var list []byte
	put := func(_ context.Context, b []byte) (chunk.Hash, error) {
		calls <- 1 + <-calls
		if len(b) == chunk.MaxSize {
			return zero, nil
		}
		if len(b) != 5 {
			list = bytes.Clone(b)
		}
		return chunk.Sum(b), nil
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c, err := Build(t.Context(), newZeroReader(size), put)
	runtime.ReadMemStats(&after)
	if err != nil || c.Validate() != nil || c.Size != size || c.HashListDepth != 1 {
		t.Fatalf("%v, %v", c, err)
	}
	if got, want := <-calls, 4096+1+1; got != want {
		t.Errorf("%d chunks put, want %d", got, want)
	}
	hs, err := parseHashList(list, 4097)
	if err != nil || hs[0] != zero || hs[4095] != zero || hs[4096] != chunk.Sum(make([]byte, 5)) {
		t.Errorf("listing of %d hashes, %v", len(hs), err)
	}
	if got := after.TotalAlloc - before.TotalAlloc; got > 8<<20 {
		t.Errorf("drew %d bytes of memory", got)
	}
}

func TestBuild_LimitsChunksInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, read := newMemChunkStore(), 0
		m.putGate = make(chan struct{})
		r := readerFunc(func(p []byte) (int, error) { read += len(p); return len(p), nil })
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			_, err := Build(ctx, r, m.put)
			ended <- err
		}()
		synctest.Wait()
		if m.activePuts != MaxChunksInFlight || read > (MaxChunksInFlight)*chunk.MaxSize+MaxInlineSize+1 {
			t.Errorf("%d puts run, %d bytes read", m.activePuts, read)
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled: %v", err)
		}
		if m.activePuts != 0 {
			t.Errorf("%d puts outlive Build", m.activePuts)
		}
	})
}

func TestBuild_StopsAtFirstError(t *testing.T) {
	errInjected := errors.New("bad")
	for name, r := range map[string]io.Reader{
		"at once":         iotest.ErrReader(errInjected),
		"in the head":     io.MultiReader(newZeroReader(10), iotest.ErrReader(errInjected)),
		"in a chunk":      io.MultiReader(newZeroReader(5*chunk.MaxSize+5), iotest.ErrReader(errInjected)),
		"after the chunk": io.MultiReader(newZeroReader(5*chunk.MaxSize), iotest.ErrReader(errInjected)),
	} {
		if c, err := Build(t.Context(), r, newMemChunkStore().put); !errors.Is(err, errInjected) {
			t.Errorf("reader fails %s: %v, %v", name, c, err)
		}
	}
	m := newMemChunkStore()
	m.putErr = errInjected
	if c, err := Build(t.Context(), newZeroReader(100*chunk.MaxSize), m.put); !errors.Is(err, errInjected) {
		t.Errorf("put fails: %v, %v", c, err)
	}
	if m.activePuts != 0 {
		t.Errorf("%d puts outlive Build", m.activePuts)
	}
}

// TestBuild_ReusesBuffersOfEarlierBuilds allows many new buffers, because the pool may drop some,
// and does so on purpose under the race detector.
func TestBuild_ReusesBuffersOfEarlierBuilds(t *testing.T) {
	const builds = 100
	buffers := map[*byte]bool{}
	for i := range builds {
		want := bytes.Repeat([]byte{byte(i)}, chunk.MaxSize/2-i)
		_, err := Build(t.Context(), bytes.NewReader(want), func(_ context.Context, b []byte) (chunk.Hash, error) {
			if !bytes.Equal(b, want) {
				t.Errorf("build %d: the chunk differs from the file", i)
			}
			buffers[&b[0]] = true
			return chunk.Hash{}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(buffers) > builds*3/4 {
		t.Errorf("%d builds used %d buffers", builds, len(buffers))
	}
}

func TestBuild_ReturnsErrorFromStoringHashList(t *testing.T) {
	errInjected := errors.New("bad")
	put := func(_ context.Context, b []byte) (chunk.Hash, error) {
		if len(b) < chunk.MaxSize {
			return chunk.Hash{}, errInjected
		}
		return chunk.Hash{}, nil
	}
	if c, err := Build(t.Context(), newZeroReader((MaxHashesInContent+1)*chunk.MaxSize), put); !errors.Is(err, errInjected) {
		t.Errorf("%v, %v", c, err)
	}
}

func TestBuild_MultipleHashLists(t *testing.T) {
	for _, tt := range []struct {
		chunks, lists int64
	}{{int64(HashesPerList), 1}, {int64(HashesPerList) + 1, 2}, {2*int64(HashesPerList) + 3, 3}} {
		var lists [][]chunk.Hash
		put := func(_ context.Context, b []byte) (chunk.Hash, error) {
			if b[0] == 0 {
				return chunk.Hash{1}, nil // a data chunk; not hashed, to save time
			}
			hs, err := parseHashList(b, int64(len(b)/len(chunk.Hash{})))
			lists = append(lists, hs)
			return chunk.Hash{2, byte(len(lists))}, err
		}
		c, err := Build(t.Context(), newZeroReader(tt.chunks*chunk.MaxSize), put)
		if err != nil || c.Validate() != nil || int64(len(c.Chunks)) != tt.lists {
			t.Fatalf("%d chunks: %v, %v", tt.chunks, c, err)
		}
		for k, hs := range lists {
			if int64(len(hs)) != c.hashListLen(k) || c.Chunks[k] != (chunk.Hash{2, byte(k + 1)}) || hs[len(hs)-1] != (chunk.Hash{1}) {
				t.Errorf("%d chunks: listing %d is %v of %d, want %d", tt.chunks, k, c.Chunks[k], len(hs), c.hashListLen(k))
			}
		}
	}
}
