// Package cache provides an in-memory cache with a size limit.
package cache

import "sync"

// Cache holds values up to a total weight and evicts entries at random. If it evicted the oldest
// entry, a calendar that is slightly too large would miss on every item each time it is read in
// full. A Cache is safe for concurrent use.
type Cache[K comparable, V any] struct {
	mu                sync.Mutex // guards the fields below
	remainingCapacity int        // unused capacity, in units of weight
	values            map[K]weightedValue[V]
}

type weightedValue[V any] struct {
	value  V
	weight int
}

// New returns a cache that holds values up to a total weight of capacity.
func New[K comparable, V any](capacity int) *Cache[K, V] {
	return &Cache[K, V]{remainingCapacity: capacity, values: map[K]weightedValue[V]{}}
}

// Get returns the value for key and whether it is still cached.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, ok := c.values[key]
	return w.value, ok
}

// Add stores a value, evicting others if necessary. If the key is already present, its value is not
// replaced.
func (c *Cache[K, V]) Add(key K, value V, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, exists := c.values[key]; exists {
		return
	}
	for k, w := range c.values {
		if c.remainingCapacity >= weight {
			break
		}
		delete(c.values, k)
		c.remainingCapacity += w.weight
	}
	if c.remainingCapacity >= weight {
		c.values[key], c.remainingCapacity = weightedValue[V]{value, weight}, c.remainingCapacity-weight
	}
}
