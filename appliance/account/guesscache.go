package account

import (
	"sync"
	"time"
)

// These constants set how long the result of a password guess is cached, and how many results are
// cached. A cached guess does not count against the rate limit again. A wrong guess is cached
// longer, because a client that was not given a new password repeats the old one for hours, and
// would otherwise lock its user out.
const (
	correctGuessTTL  = 10 * time.Minute
	wrongGuessTTL    = time.Hour
	maxCachedGuesses = 256
)

// passwordGuessCache caches the results of password guesses under a keyed hash of each guess.
type passwordGuessCache struct {
	now func() time.Time

	mu      sync.Mutex // guards entries
	entries map[[32]byte]passwordGuessResult
}

type passwordGuessResult struct {
	correct bool
	expires time.Time
}

func newPasswordGuessCache(now func() time.Time) *passwordGuessCache {
	return &passwordGuessCache{now: now, entries: map[[32]byte]passwordGuessResult{}}
}

func (v *passwordGuessCache) get(key [32]byte) (correct, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	found, ok := v.entries[key]
	if !ok || !v.now().Before(found.expires) {
		return false, false
	}
	return found.correct, true
}

// put caches a result. If the cache is full, put evicts the entry that expires first.
func (v *passwordGuessCache) put(key [32]byte, correct bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	ttl := wrongGuessTTL
	if correct {
		ttl = correctGuessTTL
	}
	if len(v.entries) >= maxCachedGuesses {
		v.evictEarliestExpiring()
	}
	v.entries[key] = passwordGuessResult{correct, v.now().Add(ttl)}
}

func (v *passwordGuessCache) evictEarliestExpiring() {
	var first [32]byte
	var expires time.Time
	for key, found := range v.entries {
		if expires.IsZero() || found.expires.Before(expires) {
			first, expires = key, found.expires
		}
	}
	delete(v.entries, first)
}
