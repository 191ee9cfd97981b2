package manifest

import (
	"bytes"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"

	"redhen/raftnode/storage/chunk"
)

// What is given back is spoilt at once: a read that still looked at it would show.
func TestEachChunkIsGivenBackOnceAndThenLeftAlone(t *testing.T) {
	const chunks = 4
	c := Content{Size: chunks * chunk.Size}
	for i := range byte(chunks) {
		c.Chunks = append(c.Chunks, chunk.Hash{i + 1})
	}
	var lent atomic.Int64
	r := Borrow(t.Context(), c, func(_ context.Context, h chunk.Hash) ([]byte, error) {
		lent.Add(1)
		return bytes.Repeat(h[:1], chunk.Size), nil
	}, func(b []byte) {
		if lent.Add(-1); b[0] == 0 {
			t.Error("given back twice")
		}
		clear(b)
	})
	reads := func(from io.Reader, at int64) {
		b := make([]byte, chunk.Size/2)
		if _, err := io.ReadFull(from, b); err != nil || bytes.Count(b, []byte{byte(at/chunk.Size + 1)}) != len(b) {
			t.Errorf("at %d: other bytes, %v", at, err)
		}
	}
	var others sync.WaitGroup
	for first := range int64(3) {
		others.Go(func() {
			for i := range int64(2 * chunks) {
				at := (first + i) % chunks * chunk.Size
				reads(io.NewSectionReader(r, at, chunk.Size), at)
			}
		})
	}
	for at := int64(0); at < c.Size-chunk.Size; at += chunk.Size / 2 { // the last one is fetched, and never read
		reads(r, at)
	}
	others.Wait()
	if r.Close(); lent.Load() != 0 {
		t.Errorf("%d chunks were not given back", lent.Load())
	}
}
