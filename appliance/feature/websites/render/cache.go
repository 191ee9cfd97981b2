package render

import (
	"redhen/provision/ident"
	"redhen/provision/lru"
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

// cacheEntryOverhead is the approximate size of a cache entry without its value.
const cacheEntryOverhead = 400

// lruCache is a least-recently-used cache with a size limit.
type lruCache struct {
	entries *lru.Cache[cacheKey, cacheable]
}

func newLRUCache(maxBytes int) lruCache { return lruCache{lru.New[cacheKey, cacheable](maxBytes)} }

// get returns the cached value for k, or nil if there is none.
func (c lruCache) get(k cacheKey) cacheable {
	value, _ := c.entries.Get(k)
	return value
}

func (c lruCache) put(k cacheKey, value cacheable) {
	c.entries.Put(k, value, cacheEntryOverhead+len(k.path)+value.Size())
}
