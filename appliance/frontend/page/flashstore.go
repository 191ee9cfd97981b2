package page

import (
	"crypto/rand"
	"sync"
	"time"

	"redhen/provision/ident"
)

// FlashStore keeps small things in memory for the next page of one person: what just
// happened, a ticket, a password that is shown once. Their addresses do not tell
// what they are, and nobody else can look.
type FlashStore struct {
	now func() time.Time

	mu    sync.Mutex // guards items and order
	items map[string]flashItem
	order []string // oldest first
}

type flashItem struct {
	owner   ident.AccountID
	expires time.Time
	value   any
}

// MaxFlashItems bounds the things on it: the oldest go.
const MaxFlashItems = 1000

// NewFlashStore returns an empty one; now is the time.
func NewFlashStore(now func() time.Time) *FlashStore {
	return &FlashStore{now: now, items: map[string]flashItem{}}
}

// Put keeps a thing for its owner and returns its ID.
func (s *FlashStore) Put(owner ident.AccountID, value any, ttl time.Duration) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.order) >= MaxFlashItems {
		delete(s.items, s.order[0])
		s.order = s.order[1:]
	}
	id := rand.Text()
	s.items[id] = flashItem{owner, s.now().Add(ttl), value}
	s.order = append(s.order, id)
	return id
}

// Delete forgets a thing.
func (s *FlashStore) Delete(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.items, id)
}

// GetFlash returns a thing of the owner that is still there; it stays.
func GetFlash[T any](s *FlashStore, owner ident.AccountID, id string) (value T, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	item, found := s.items[id]
	if !found || item.owner != owner || s.now().After(item.expires) {
		return value, false
	}
	value, ok = item.value.(T)
	return value, ok
}
