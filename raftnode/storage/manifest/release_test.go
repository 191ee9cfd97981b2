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

// TestOpenWithRelease_ReleasesEachChunkOnceAfterLastUse checks that each chunk is released exactly
// once and is not used afterwards. The release function zeroes the buffer immediately, so a read
// that still used the buffer would return wrong bytes.
func TestOpenWithRelease_ReleasesEachChunkOnceAfterLastUse(t *testing.T) {
	const chunks = 4
	c := Content{Size: chunks * chunk.MaxSize}
	for i := range byte(chunks) {
		c.Chunks = append(c.Chunks, chunk.Hash{i + 1})
	}
	var unreleased atomic.Int64
	r := OpenWithRelease(t.Context(), c, func(_ context.Context, h chunk.Hash) ([]byte, error) {
		unreleased.Add(1)
		return bytes.Repeat(h[:1], chunk.MaxSize), nil
	}, func(b []byte) {
		if unreleased.Add(-1); b[0] == 0 {
			t.Error("given back twice")
		}
		clear(b)
	})
	checkRead := func(from io.Reader, at int64) {
		b := make([]byte, chunk.MaxSize/2)
		if _, err := io.ReadFull(from, b); err != nil || bytes.Count(b, []byte{byte(at/chunk.MaxSize + 1)}) != len(b) {
			t.Errorf("at %d: other bytes, %v", at, err)
		}
	}
	var wg sync.WaitGroup
	for first := range int64(3) {
		wg.Go(func() {
			for i := range int64(2 * chunks) {
				at := (first + i) % chunks * chunk.MaxSize
				checkRead(io.NewSectionReader(r, at, chunk.MaxSize), at)
			}
		})
	}
	for at := int64(0); at < c.Size-chunk.MaxSize; at += chunk.MaxSize / 2 { // the last chunk is only prefetched
		checkRead(r, at)
	}
	wg.Wait()
	if r.Close(); unreleased.Load() != 0 {
		t.Errorf("%d chunks were not given back", unreleased.Load())
	}
}
