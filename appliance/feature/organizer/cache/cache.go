// Package cache remembers values in bounded memory.
package cache

import "sync"

// Cache holds values up to a weight. It forgets by chance: were it the oldest, a calendar
// that is a little too large would find nothing each time that it is read through.
// It may be used from many goroutines.
type Cache[K comparable, V any] struct {
	mu        sync.Mutex // guards what follows
	remaining int        // the weight that may still come
	values    map[K]weightedValue[V]
}

type weightedValue[V any] struct {
	value  V
	weight int
}

// New returns one with room for so much weight.
func New[K comparable, V any](capacity int) *Cache[K, V] {
	return &Cache[K, V]{remaining: capacity, values: map[K]weightedValue[V]{}}
}

// Get returns the value of a key, if it is still there.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, ok := c.values[key]
	return w.value, ok
}

// Add makes room for a value; a key that has one keeps it.
func (c *Cache[K, V]) Add(key K, value V, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, exists := c.values[key]; exists {
		return
	}
	for k, w := range c.values {
		if c.remaining >= weight {
			break
		}
		delete(c.values, k)
		c.remaining += w.weight
	}
	if c.remaining >= weight {
		c.values[key], c.remaining = weightedValue[V]{value, weight}, c.remaining-weight
	}
}
