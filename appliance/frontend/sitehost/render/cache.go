package render

import (
	"container/list"
	"sync"

	"redhen/provision/ident"
)

// cacheKey identifies a value that was computed from a site. It includes all inputs of the
// computation, so a cached value is never stale.
type cacheKey struct {
	site ident.ShardID
	// kind names the kind of cached value. version is the file version or folder digest that the
	// value was computed from. path is the path or URL that the value is for.
	kind, version, path string
	// visibility is set for values that are derived from directory listings.
	visibility visibility
}

// cacheable is a value that can be cached.
type cacheable interface {
	// Size returns the approximate number of bytes that the value retains.
	Size() int
}

type cacheEntry struct {
	key   cacheKey
	value cacheable
	size  int
}

// cacheEntryOverhead is the approximate size of a cache entry without its value.
const cacheEntryOverhead = 400

// lruCache is a least-recently-used cache with a size limit.
type lruCache struct {
	maxBytes int // maximum total size

	mu        sync.Mutex // guards the fields below
	usedBytes int
	byKey     map[cacheKey]*list.Element
	order     list.List // of cacheEntry, most recently used first
}

func newLRUCache(maxBytes int) *lruCache {
	return &lruCache{maxBytes: maxBytes, byKey: map[cacheKey]*list.Element{}}
}

// get returns the cached value for k, or nil if there is none.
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
