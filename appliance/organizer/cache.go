package organizer

import "sync"

// A cache holds values up to a weight. It forgets by chance: were it the oldest, a calendar
// that is a little too large would find nothing each time that it is read through.
type cache[K comparable, V any] struct {
	mu     sync.Mutex // guards what follows
	room   int        // the weight that may still come
	values map[K]weighed[V]
}

type weighed[V any] struct {
	value  V
	weight int
}

func newCache[K comparable, V any](room int) *cache[K, V] {
	return &cache[K, V]{room: room, values: map[K]weighed[V]{}}
}

func (c *cache[K, V]) get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, ok := c.values[key]
	return w.value, ok
}

// add keeps the value that a key has already.
func (c *cache[K, V]) add(key K, value V, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, there := c.values[key]; there {
		return
	}
	for k, w := range c.values {
		if c.room >= weight {
			break
		}
		delete(c.values, k)
		c.room += w.weight
	}
	if c.room >= weight {
		c.values[key], c.room = weighed[V]{value, weight}, c.room-weight
	}
}
