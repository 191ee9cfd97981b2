// Package lru provides an in-memory cache that evicts the least recently used entries.
package lru

import (
	"container/list"
	"sync"
)

// Cache holds values up to a total size, in a unit that the caller chooses. It is safe for
// concurrent use.
type Cache[K comparable, V any] struct {
	capacity int

	mu    sync.Mutex // guards the fields below
	used  int
	byKey map[K]*list.Element
	order list.List // of *entry, most recently used first
}

type entry[K comparable, V any] struct {
	key   K
	value V
	size  int
}

// New returns an empty cache with the given total size.
func New[K comparable, V any](capacity int) *Cache[K, V] {
	return &Cache[K, V]{capacity: capacity, byKey: map[K]*list.Element{}}
}

// Get returns the value for key, if there is one, and marks it as recently used.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byKey[key]
	if !ok {
		return value, false
	}
	c.order.MoveToFront(e)
	return e.Value.(*entry[K, V]).value, true
}

// Put replaces the value for key, and evicts other entries to make room. A value that is larger
// than the whole cache is not stored.
func (c *Cache[K, V]) Put(key K, value V, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, ok := c.byKey[key]; ok {
		c.remove(old)
	}
	if size > c.capacity {
		return
	}
	c.byKey[key] = c.order.PushFront(&entry[K, V]{key, value, size})
	for c.used += size; c.used > c.capacity; {
		c.remove(c.order.Back())
	}
}

// DeleteFunc deletes the values for which del returns true. del must not use the cache.
func (c *Cache[K, V]) DeleteFunc(del func(V) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.byKey {
		if del(e.Value.(*entry[K, V]).value) {
			c.remove(e)
		}
	}
}

// Len returns the number of entries.
func (c *Cache[K, V]) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.byKey)
}

func (c *Cache[K, V]) remove(e *list.Element) {
	old := c.order.Remove(e).(*entry[K, V])
	delete(c.byKey, old.key)
	c.used -= old.size
}
