package thumbnail

import "redhen/provision/lru"

// entryOverheadBytes is the approximate memory that a cache entry uses in addition to its image, in
// bytes.
const entryOverheadBytes = 256

// cacheKey identifies a thumbnail, or the fact that a file version has none.
type cacheKey struct {
	fileVersion string
	size        Size
}

// failureKey returns the key that records that no thumbnail of about this size can be generated.
// Failures are recorded separately for large and small sizes, because a photo that is too large to
// decode for a full screen may still have an embedded preview that is big enough for a file
// listing.
func (k cacheKey) failureKey() cacheKey {
	const embeddedPreviewSide = 256 // pixels
	if max(k.size.Width, k.size.Height) > embeddedPreviewSide {
		return cacheKey{k.fileVersion, Size{Width: embeddedPreviewSide}}
	}
	return cacheKey{fileVersion: k.fileVersion}
}

// lruCache is a least-recently-used cache of thumbnails.
type lruCache struct {
	maxBytes int // total capacity
	entries  *lru.Cache[cacheKey, []byte]
}

func newLRUCache(maxBytes int) *lruCache {
	return &lruCache{maxBytes, lru.New[cacheKey, []byte](maxBytes)}
}

// get returns a cached thumbnail. A nil thumbnail with known set means that none can be generated.
func (c *lruCache) get(k cacheKey) (jpeg []byte, known bool) {
	for _, k := range []cacheKey{k, k.failureKey(), {fileVersion: k.fileVersion}} {
		if jpeg, ok := c.entries.Get(k); ok {
			return jpeg, true
		}
	}
	return nil, false
}

// put caches a thumbnail. A nil thumbnail records that the file version has none. A thumbnail that
// is larger than a quarter of the cache is not stored. The cache keeps jpeg itself, so that other
// caches can share its memory.
func (c *lruCache) put(k cacheKey, jpeg []byte) {
	if jpeg == nil {
		k = k.failureKey()
	}
	if len(jpeg) <= c.maxBytes/4 {
		c.entries.Put(k, jpeg, entryOverheadBytes+len(jpeg))
	}
}
