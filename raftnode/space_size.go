package raftnode

import (
	"context"
	"path"
	"sync"

	"redhen/raftnode/fsm/catalog"
)

// maxCachedDirSizes is the maximum number of directories per space whose size is cached.
const maxCachedDirSizes = 1 << 16

// dirSizeCache caches the total size of the files below each directory. The catalog does not
// maintain these totals, because a directory created at format level 1 has none, so its total would
// wrongly start at zero.
type dirSizeCache struct {
	changeLog *catalog.ChangeLog // nil unless the sizes count all files

	mu    sync.Mutex
	byDir map[catalog.NodeID]dirSize
}

type dirSize struct {
	digest catalog.Digest
	bytes  int64
}

// Size returns the size in bytes of a file, or of all files below a directory. It lists only the
// directories that have changed since this box last summed them, by an amount that it does not know.
func (s *Space) Size(ctx context.Context, path string) (int64, error) {
	return sizeAt(ctx, s, &s.dirSizeCache, path)
}

// treeReader is a [Space] or a [Folder].
type treeReader interface {
	Stat(ctx context.Context, path string) (catalog.Entry, error)
	List(ctx context.Context, path, after string, limit int) ([]catalog.Entry, error)
}

func sizeAt(ctx context.Context, s treeReader, cache *dirSizeCache, path string) (int64, error) {
	e, err := s.Stat(ctx, path)
	if err != nil {
		return 0, err
	}
	return treeSize(ctx, s, cache, path, e)
}

func treeSize(ctx context.Context, s treeReader, cache *dirSizeCache, dirPath string, e catalog.Entry) (bytes int64, err error) {
	if !e.IsDir {
		return e.Size, nil
	}
	if bytes, ok := cache.get(e); ok {
		return bytes, nil
	}
	for after, more := "", true; more; {
		list, err := s.List(ctx, dirPath, after, maxListRows)
		if err != nil {
			return 0, err
		}
		for _, child := range list {
			n, err := treeSize(ctx, s, cache, path.Join(dirPath, child.Name), child)
			if err != nil {
				return 0, err
			}
			bytes, after = bytes+n, child.Name
		}
		more = len(list) == maxListRows
	}
	if now, err := s.Stat(ctx, dirPath); err == nil && now.SubtreeDigest == e.SubtreeDigest { // cache the sum only if the directory did not change during the listing
		cache.put(e, bytes)
	}
	return bytes, nil
}

func (c *dirSizeCache) get(dir catalog.Entry) (int64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, ok := c.byDir[dir.Node]
	if !ok || known.digest == dir.SubtreeDigest {
		return known.bytes, ok
	}
	growth, ok := c.changeLog.SizeChange(dir.Node, known.digest, dir.SubtreeDigest)
	if ok {
		c.byDir[dir.Node] = dirSize{dir.SubtreeDigest, known.bytes + growth}
	}
	return known.bytes + growth, ok
}

func (c *dirSizeCache) put(dir catalog.Entry, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byDir == nil || len(c.byDir) >= maxCachedDirSizes {
		c.byDir = map[catalog.NodeID]dirSize{}
	}
	c.byDir[dir.Node] = dirSize{dir.SubtreeDigest, bytes}
}
