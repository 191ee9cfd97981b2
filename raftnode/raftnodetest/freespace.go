package raftnodetest

import (
	"errors"

	"redhen/raftnode/storage/chunk"
)

// SetFreeSpace limits the box to the given number of additional bytes of chunks. Unlike on a full
// [Disk], all other files can still be written, just as a real box can write them into its reserved
// space.
func (b *Box) SetFreeSpace(bytes int64) {
	_, used := b.Chunks.Usage()
	b.maxChunkBytes.Store(max(1, used+bytes))
}

// freeSpace returns how many more bytes of chunks the box may store, or [errors.ErrUnsupported] if
// no limit is set.
func (b *Box) freeSpace(chunks *chunk.Store) (int64, error) {
	limit := b.maxChunkBytes.Load()
	if limit == 0 {
		return 0, errors.ErrUnsupported
	}
	_, used := chunks.Usage()
	return limit - used, nil
}
