package manifest

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"redhen/raftnode/storage/chunk"
)

// memChunkStore is an in-memory chunk store that records its calls and can inject errors.
type memChunkStore struct {
	mu              sync.Mutex
	chunks          map[chunk.Hash][]byte
	requestedHashes []chunk.Hash
	activePuts      int // number of put calls that are running
	peakActivePuts  int // highest value of activePuts so far
	putErr          error
	getErrs         map[chunk.Hash]error
	putGate         chan struct{} // if non-nil, put waits for this channel
}

func newMemChunkStore() *memChunkStore {
	return &memChunkStore{chunks: map[chunk.Hash][]byte{}, getErrs: map[chunk.Hash]error{}}
}

func (m *memChunkStore) put(ctx context.Context, b []byte) (chunk.Hash, error) {
	m.mu.Lock()
	m.activePuts++
	m.peakActivePuts = max(m.peakActivePuts, m.activePuts)
	err := m.putErr
	m.mu.Unlock()
	if m.putGate != nil {
		select {
		case <-m.putGate:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	h := chunk.Sum(b)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.activePuts--
	m.chunks[h] = append([]byte(nil), b...)
	return h, err
}

func (m *memChunkStore) get(ctx context.Context, h chunk.Hash) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requestedHashes = append(m.requestedHashes, h)
	if err := m.getErrs[h]; err != nil {
		return nil, err
	}
	b, ok := m.chunks[h]
	if !ok {
		return nil, chunk.ErrMissing
	}
	return b, ctx.Err()
}

// randomBytes returns n deterministic pseudo-random bytes in which no two chunks are equal.
func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(n)}).Read(b[:min(n, chunk.MaxSize)])
	for at := 0; at < n; at += chunk.MaxSize {
		if at > 0 {
			copy(b[at:], b[:chunk.MaxSize])
		}
		b[at] = byte(at / chunk.MaxSize)
	}
	return b
}

// mustBuild builds a Content from b, stores its chunks in m and validates the result.
func mustBuild(t *testing.T, m *memChunkStore, b []byte) Content {
	t.Helper()
	c, err := Build(t.Context(), newShortReader(b), m.put)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	return c
}
