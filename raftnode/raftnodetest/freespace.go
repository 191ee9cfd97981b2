package raftnodetest

import (
	"errors"

	"redhen/raftnode/storage/chunk"
)

// SetFreeSpace leaves the box room for so many more bytes of chunks. Unlike on a full Disk, all
// else can still be written, as it can into the reserve of a real box.
func (b *Box) SetFreeSpace(bytes int64) {
	_, used := b.Chunks.Usage()
	b.maxChunkBytes.Store(max(1, used+bytes))
}

func (b *Box) freeSpace(chunks *chunk.Store) (int64, error) {
	limit := b.maxChunkBytes.Load()
	if limit == 0 {
		return 0, errors.ErrUnsupported
	}
	_, used := chunks.Usage()
	return limit - used, nil
}
