package render

import (
	"container/list"
	"sync"

	"redhen/provision/ident"
)

// key names something that was worked out from a site. It names all that went into it, so
// nothing in the cache is ever out of date.
type key struct {
	site ident.ShardID
	// what it is, of which version of a file or digest of a folder, and for which address
	what, of, at string
}

// sized is what can be kept.
type sized interface {
	// Size is about how many bytes it holds on to.
	Size() int
}

type kept struct {
	key   key
	value sized
	bytes int
}

// keptBytes is about what an entry takes beside its value.
const keptBytes = 400

// cache keeps what was asked for last.
type cache struct {
	limit int // bytes

	mu    sync.Mutex // guards what follows
	bytes int
	byKey map[key]*list.Element
	order list.List // of kept, the last used in front
}

func newCache(limit int) *cache { return &cache{limit: limit, byKey: map[key]*list.Element{}} }

// get returns nil for what is not there.
func (c *cache) get(k key) sized {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byKey[k]
	if e == nil {
		return nil
	}
	c.order.MoveToFront(e)
	return e.Value.(kept).value
}

func (c *cache) put(k key, value sized) {
	entry := kept{k, value, keptBytes + len(k.at) + value.Size()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey[k] != nil {
		return
	}
	c.byKey[k] = c.order.PushFront(entry)
	for c.bytes += entry.bytes; c.bytes > c.limit; {
		last := c.order.Remove(c.order.Back()).(kept)
		delete(c.byKey, last.key)
		c.bytes -= last.bytes
	}
}
