package thumbnail

import (
	"container/list"
	"slices"
	"sync"
)

// entryOverheadBytes is about what an entry takes beside its picture.
const entryOverheadBytes = 256

// cacheKey names a small picture, or the fact that a version has none.
type cacheKey struct {
	version string
	size    Size
}

// failureKey names the fact that there is no picture of about this size. A photo that is too much
// for a whole screen may still bring a copy along that fills a list.
func (k cacheKey) failureKey() cacheKey {
	const embeddedPreviewSide = 256 // pixels
	if max(k.size.Width, k.size.Height) > embeddedPreviewSide {
		return cacheKey{k.version, Size{Width: embeddedPreviewSide}}
	}
	return cacheKey{version: k.version}
}

type cacheEntry struct {
	key  cacheKey
	jpeg []byte
}

// lruCache keeps the pictures that were asked for last.
type lruCache struct {
	maxBytes int // bytes

	mu        sync.Mutex // guards what follows
	usedBytes int
	byKey     map[cacheKey]*list.Element
	lruList   list.List // of entry, the last used in front
}

func newLRUCache(maxBytes int) *lruCache {
	return &lruCache{maxBytes: maxBytes, byKey: map[cacheKey]*list.Element{}}
}

// get returns a picture; nil, if it is known that there is none.
func (c *lruCache) get(k cacheKey) (jpeg []byte, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range []cacheKey{k, k.failureKey(), {version: k.version}} {
		if e, ok := c.byKey[k]; ok {
			c.lruList.MoveToFront(e)
			return e.Value.(cacheEntry).jpeg, true
		}
	}
	return nil, false
}

// put keeps a picture; nil says that the version has none. One that would push
// out more than a quarter of the others is not kept.
func (c *lruCache) put(k cacheKey, jpeg []byte) {
	if jpeg == nil {
		k = k.failureKey()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, exists := c.byKey[k]; exists || len(jpeg) > c.maxBytes/4 {
		return
	}
	c.byKey[k] = c.lruList.PushFront(cacheEntry{k, slices.Clone(jpeg)}) // without the room to spare behind it
	for c.usedBytes += entryOverheadBytes + len(jpeg); c.usedBytes > c.maxBytes; {
		old := c.lruList.Remove(c.lruList.Back()).(cacheEntry)
		delete(c.byKey, old.key)
		c.usedBytes -= entryOverheadBytes + len(old.jpeg)
	}
}
