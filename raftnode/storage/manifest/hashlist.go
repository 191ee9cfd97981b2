package manifest

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"redhen/raftnode/storage/chunk"
)

// appendHashList appends a listing: the hashes, one after the other.
func appendHashList(b []byte, hs []chunk.Hash) []byte {
	b = slices.Grow(b, len(hs)*len(chunk.Hash{}))
	for _, h := range hs {
		b = append(b, h[:]...)
	}
	return b
}

// parseHashList reads a listing of exactly n hashes.
func parseHashList(b []byte, n int64) ([]chunk.Hash, error) {
	if int64(len(b)) != n*int64(len(chunk.Hash{})) {
		return nil, fmt.Errorf("%w: listing of %d bytes, want %d hashes", ErrInvalidContent, len(b), n)
	}
	hs := make([]chunk.Hash, n)
	for i := range hs {
		hs[i] = chunk.Hash(b[i*len(chunk.Hash{}):])
	}
	return hs, nil
}

// hashListLen returns how many hashes the k-th listing of a valid Content has.
func (c Content) hashListLen(k int) int64 {
	return min(int64(HashesPerList), dataChunkCount(c.Size)-int64(k)*int64(HashesPerList))
}

// Walk visits every chunk that the Content needs, listings before what they
// list, in the order of the file; a chunk that occurs twice is visited twice. get fetches listings.
// An invalid Content yields one error. A listing that cannot be had is visited a second time, with the
// error, and what it lists is left out: who collects garbage must stop there.
func Walk(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error)) iter.Seq2[chunk.Hash, error] {
	return func(yield func(chunk.Hash, error) bool) {
		if err := c.Validate(); err != nil {
			yield(chunk.Hash{}, err)
			return
		}
		for k, h := range c.Chunks {
			if !yield(h, nil) || c.Depth == 1 && !walkHashList(ctx, c, k, get, yield) {
				return
			}
		}
	}
}

func walkHashList(ctx context.Context, c Content, k int, get func(context.Context, chunk.Hash) ([]byte, error), yield func(chunk.Hash, error) bool) bool {
	b, err := get(ctx, c.Chunks[k])
	if err != nil {
		return yield(c.Chunks[k], fmt.Errorf("walk manifest: %w", err))
	}
	hs, err := parseHashList(b, c.hashListLen(k))
	if err != nil {
		return yield(c.Chunks[k], fmt.Errorf("walk manifest: %w", err))
	}
	for _, h := range hs {
		if !yield(h, nil) {
			return false
		}
	}
	return true
}
