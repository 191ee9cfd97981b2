package manifest

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"redhen/raftnode/storage/chunk"
)

// appendHashList appends the encoding of a hash list to b. The encoding is the concatenation of the
// hashes.
func appendHashList(b []byte, hs []chunk.Hash) []byte {
	b = slices.Grow(b, len(hs)*len(chunk.Hash{}))
	for _, h := range hs {
		b = append(b, h[:]...)
	}
	return b
}

// parseHashList decodes a hash list that must contain exactly n hashes.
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

// hashListLen returns the number of hashes in the k-th hash list of a valid Content.
func (c Content) hashListLen(k int) int64 {
	return min(int64(HashesPerList), dataChunkCount(c.Size)-int64(k)*int64(HashesPerList))
}

// Walk returns an iterator over the hashes of all chunks that c refers to, in file order. Each hash
// list comes before the data chunks that it lists. A chunk that occurs twice in the file is yielded
// twice. Walk calls get to fetch hash lists.
//
// An invalid Content yields a single error. If a hash list cannot be fetched or decoded, Walk
// yields its hash a second time, together with the error, and skips the chunks that it lists. A
// garbage collector must stop at such an error.
func Walk(ctx context.Context, c Content, get func(context.Context, chunk.Hash) ([]byte, error)) iter.Seq2[chunk.Hash, error] {
	return func(yield func(chunk.Hash, error) bool) {
		if err := c.Validate(); err != nil {
			yield(chunk.Hash{}, err)
			return
		}
		for k, h := range c.Chunks {
			if !yield(h, nil) || c.HashListDepth == 1 && !walkHashList(ctx, c, k, get, yield) {
				return
			}
		}
	}
}

// walkHashList yields the data chunks in the k-th hash list of c. It returns false if yield ends
// the iteration.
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
