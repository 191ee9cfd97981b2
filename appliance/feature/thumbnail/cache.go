package thumbnail

import (
	"container/list"
	"slices"
	"sync"
)

// entryBytes is about what an entry takes beside its picture.
const entryBytes = 256

// key names a small picture, or the fact that a version has none.
type key struct {
	version string
	size    Size
}

// none names the fact that there is no picture of about this size. A photo that is too much
// for a whole screen may still bring a copy along that fills a list.
func (k key) none() key {
	const brought = 256 // pixels
	if max(k.size.Width, k.size.Height) > brought {
		return key{k.version, Size{Width: brought}}
	}
	return key{version: k.version}
}

type entry struct {
	key  key
	jpeg []byte
}

// cache keeps the pictures that were asked for last.
type cache struct {
	limit int // bytes

	mu    sync.Mutex // guards what follows
	bytes int
	byKey map[key]*list.Element
	order list.List // of entry, the last used in front
}

func newCache(limit int) *cache { return &cache{limit: limit, byKey: map[key]*list.Element{}} }

// get returns a picture; nil, if it is known that there is none.
func (c *cache) get(k key) (jpeg []byte, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range []key{k, k.none(), {version: k.version}} {
		if e, ok := c.byKey[k]; ok {
			c.order.MoveToFront(e)
			return e.Value.(entry).jpeg, true
		}
	}
	return nil, false
}

// put keeps a picture; nil says that the version has none. One that would push
// out more than a quarter of the others is not kept.
func (c *cache) put(k key, jpeg []byte) {
	if jpeg == nil {
		k = k.none()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, twice := c.byKey[k]; twice || len(jpeg) > c.limit/4 {
		return
	}
	c.byKey[k] = c.order.PushFront(entry{k, slices.Clone(jpeg)}) // without the room to spare behind it
	for c.bytes += entryBytes + len(jpeg); c.bytes > c.limit; {
		old := c.order.Remove(c.order.Back()).(entry)
		delete(c.byKey, old.key)
		c.bytes -= entryBytes + len(old.jpeg)
	}
}
