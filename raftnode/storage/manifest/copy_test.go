package manifest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/storage/chunk"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestCopyTo_WritesRangesAndStopsAtABadChunk(t *testing.T) {
	for _, size := range []int64{5, 2*chunk.MaxSize + 9} {
		m, want := newMemChunkStore(), randomBytes(int(size))
		c := mustBuild(t, m, want)
		r := Open(t.Context(), c, m.get)
		defer r.Close()
		r.Seek(1, io.SeekStart)
		var got bytes.Buffer
		for _, step := range [][2]int64{{0, 0}, {size - 3, size - 3}, {100, 2}, {100, 0}} {
			if n, err := r.CopyTo(&got, step[0]); n != step[1] || err != nil {
				t.Errorf("copy %d of %d bytes: got %d, %v; want %d", step[0], size, n, err, step[1])
			}
		}
		if !bytes.Equal(got.Bytes(), want[1:]) {
			t.Errorf("%d bytes: the copy differs", size)
		}
		if len(c.Chunks) == 0 {
			continue
		}
		damaged := Open(t.Context(), c, func(ctx context.Context, h chunk.Hash) ([]byte, error) {
			if h == c.Chunks[1] {
				return nil, chunk.ErrDamaged
			}
			return m.get(ctx, h)
		})
		defer damaged.Close()
		if n, err := damaged.CopyTo(io.Discard, size); n != chunk.MaxSize || !errors.Is(err, chunk.ErrDamaged) {
			t.Errorf("the second chunk is damaged: got %d bytes, %v", n, err)
		}
	}
}

// TestCopyTo_CopiesNothingAndPrefetchesOnlySlowChunks counts what a download costs. Fast chunks need
// one buffer, which the writer gets as it is. Slow ones load while their predecessor is written.
func TestCopyTo_CopiesNothingAndPrefetchesOnlySlowChunks(t *testing.T) {
	for loadTime, wantBuffers := range map[time.Duration]int64{0: 1, 20 * time.Millisecond: 2} {
		synctest.Test(t, func(t *testing.T) {
			const chunks = 8
			data := make([]byte, chunk.MaxSize)
			var inUse, loads atomic.Int64
			r := OpenWithRelease(t.Context(), Content{Size: chunks * chunk.MaxSize, Chunks: make([]chunk.Hash, chunks)}, func(context.Context, chunk.Hash) ([]byte, error) {
				inUse.Add(1)
				loads.Add(1)
				time.Sleep(loadTime)
				return data, nil
			}, func([]byte) { inUse.Add(-1) })
			var offset, buffers, writes int64
			_, err := r.CopyTo(writerFunc(func(b []byte) (int, error) {
				if synctest.Wait(); &b[0] != &data[offset%chunk.MaxSize] {
					t.Errorf("the bytes at %d were copied", offset)
				}
				offset, buffers = offset+int64(len(b)), max(buffers, inUse.Load())
				writes++
				return len(b), nil
			}), r.Size())
			if r.Close(); err != nil || buffers != wantBuffers || loads.Load() != chunks || inUse.Load() != 0 {
				t.Errorf("chunks take %v: %d buffers, %d loads, %d not released, %v", loadTime, buffers, loads.Load(), inUse.Load(), err)
			}
			if writes != chunks+1 {
				t.Errorf("chunks take %v: %d writes, want two for the first chunk and one for each other", loadTime, writes)
			}
		})
	}
}
