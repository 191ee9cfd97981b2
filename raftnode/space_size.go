package raftnode

import (
	"context"
	"path"
	"sync"

	"redhen/raftnode/fsm/catalog"
)

// maxSums is of how many directories of a space the bytes are remembered.
const maxSums = 1 << 16

// sums remembers the bytes below directories. No catalog has them: a directory of level 1 would begin at zero.
type sums struct {
	mu    sync.Mutex
	known map[catalog.NodeID]dirSum
}

type dirSum struct {
	digest catalog.Digest
	bytes  int64
}

// Size returns the bytes of a file, or of all files below a directory. Only directories
// are listed for it whose digests have changed since they were counted here.
func (s *Space) Size(ctx context.Context, path string) (int64, error) {
	e, err := s.Stat(ctx, path)
	if err != nil {
		return 0, err
	}
	return s.size(ctx, path, e)
}

func (s *Space) size(ctx context.Context, at string, e catalog.Entry) (bytes int64, err error) {
	if !e.IsDir {
		return e.Size, nil
	}
	if bytes, ok := s.sums.get(e); ok {
		return bytes, nil
	}
	for after, more := "", true; more; {
		list, err := s.List(ctx, at, after, maxList)
		if err != nil {
			return 0, err
		}
		for _, inside := range list {
			n, err := s.size(ctx, path.Join(at, inside.Name), inside)
			if err != nil {
				return 0, err
			}
			bytes, after = bytes+n, inside.Name
		}
		more = len(list) == maxList
	}
	if now, err := s.Stat(ctx, at); err == nil && now.Digest == e.Digest { // else the sum is of no one state
		s.sums.put(e, bytes)
	}
	return bytes, nil
}

func (z *sums) get(dir catalog.Entry) (int64, bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	known, ok := z.known[dir.Node]
	return known.bytes, ok && known.digest == dir.Digest
}

func (z *sums) put(dir catalog.Entry, bytes int64) {
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.known == nil || len(z.known) >= maxSums {
		z.known = map[catalog.NodeID]dirSum{}
	}
	z.known[dir.Node] = dirSum{dir.Digest, bytes}
}
