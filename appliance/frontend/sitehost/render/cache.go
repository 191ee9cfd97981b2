package render

import (
	"container/list"
	"sync"

	"redhen/provision/ident"
)

// cacheKey names something that was worked out from a site. It names all that went into it, so
// nothing in the cache is ever out of date.
type cacheKey struct {
	site ident.ShardID
	// kind it is, of which version of a file or digest of a folder, and for which address
	kind, version, path string
}

// cacheable is what can be kept.
type cacheable interface {
	// Size is about how many bytes it holds on to.
	Size() int
}

type cacheEntry struct {
	key   cacheKey
	value cacheable
	size  int
}

// cacheEntryOverhead is about what an entry takes beside its value.
const cacheEntryOverhead = 400

// lruCache keeps what was asked for last.
type lruCache struct {
	maxBytes int // bytes

	mu        sync.Mutex // guards what follows
	usedBytes int
	byKey     map[cacheKey]*list.Element
	order     list.List // of kept, the last used in front
}

func newLRUCache(maxBytes int) *lruCache {
	return &lruCache{maxBytes: maxBytes, byKey: map[cacheKey]*list.Element{}}
}

// get returns nil for what is not there.
func (c *lruCache) get(k cacheKey) cacheable {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byKey[k]
	if e == nil {
		return nil
	}
	c.order.MoveToFront(e)
	return e.Value.(cacheEntry).value
}

func (c *lruCache) put(k cacheKey, value cacheable) {
	entry := cacheEntry{k, value, cacheEntryOverhead + len(k.path) + value.Size()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey[k] != nil {
		return
	}
	c.byKey[k] = c.order.PushFront(entry)
	for c.usedBytes += entry.size; c.usedBytes > c.maxBytes; {
		last := c.order.Remove(c.order.Back()).(cacheEntry)
		delete(c.byKey, last.key)
		c.usedBytes -= last.size
	}
}
