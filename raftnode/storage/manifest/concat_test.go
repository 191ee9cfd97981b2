package manifest

import (
	"context"
	"encoding/binary"
	"strings"
	"sync/atomic"
	"testing"

	"redhen/raftnode/storage/chunk"
)

func TestConcat_EqualsBuildAndReusesAlignedChunks(t *testing.T) {
	const mib = chunk.MaxSize
	for _, tc := range []struct {
		sizes []int
		puts  int64
	}{
		{nil, 0},
		{[]int{3, 0, 4}, 0},
		{[]int{MaxInlineSize, 1}, 1},
		{[]int{mib, 0, 2 * mib}, 0},
		{[]int{mib, 5}, 1},
		{[]int{mib, mib + 5, mib, 7}, 2},
	} {
		m, data, end := newMemChunkStore(), randomBytes(4*mib), 0
		var parts []Content
		for _, size := range tc.sizes {
			parts, end = append(parts, mustBuild(t, m, data[end:end+size])), end+size
		}
		var puts atomic.Int64
		leading, rest := Concat(t.Context(), parts, m.get)
		got, err := BuildAfter(t.Context(), leading, rest, func(ctx context.Context, b []byte) (chunk.Hash, error) {
			puts.Add(1)
			return m.put(ctx, b)
		})
		rest.Close()
		if err != nil || !got.Equal(mustBuild(t, m, data[:end])) || puts.Load() != tc.puts {
			t.Errorf("parts %v: %d bytes after %d puts, %v", tc.sizes, got.Size, puts.Load(), err)
		}
	}
}

func TestConcat_JoinsHashLists(t *testing.T) {
	m := newMemChunkStore()
	chunkRange := func(from, to int) Content {
		c, err := BuildAfter(t.Context(), func(yield func(chunk.Hash, error) bool) {
			for i := from; i < to && yield(chunk.Hash(binary.BigEndian.AppendUint32(make([]byte, 28), uint32(i))), nil); i++ {
			}
		}, strings.NewReader(""), m.put)
		if err != nil || c.Validate() != nil || c.Size != int64(to-from)*chunk.MaxSize {
			t.Fatalf("chunks %d to %d: %d bytes, %v", from, to, c.Size, err)
		}
		return c
	}
	parts := []Content{chunkRange(0, 5), chunkRange(5, HashesPerList+9), chunkRange(HashesPerList+9, 2*HashesPerList)}
	leading, rest := Concat(t.Context(), parts, m.get)
	defer rest.Close()
	if got, err := BuildAfter(t.Context(), leading, rest, m.put); err != nil || !got.Equal(chunkRange(0, 2*HashesPerList)) {
		t.Errorf("joined %d bytes, %v", got.Size, err)
	}
}
