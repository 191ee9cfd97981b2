package account

import (
	"sync"
	"time"
)

// How long the answer to a guess is remembered, and how many answers. A wrong
// guess is remembered longer: a program that was not told of a new password
// repeats the old one for hours, and must not lock its person out.
const (
	correctGuessTTL  = 10 * time.Minute
	wrongGuessTTL    = time.Hour
	maxCachedGuesses = 256
)

// guessCache remembers guesses by a keyed hash of them.
type guessCache struct {
	now func() time.Time

	mu      sync.Mutex // guards list
	entries map[[32]byte]guessResult
}

type guessResult struct {
	correct bool
	expires time.Time
}

func newGuessCache(now func() time.Time) *guessCache {
	return &guessCache{now: now, entries: map[[32]byte]guessResult{}}
}

func (v *guessCache) get(key [32]byte) (correct, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	found, ok := v.entries[key]
	if !ok || !v.now().Before(found.expires) {
		return false, false
	}
	return found.correct, true
}

// put remembers a verdict; when there is no room the one that ends first goes.
func (v *guessCache) put(key [32]byte, correct bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	ttl := wrongGuessTTL
	if correct {
		ttl = correctGuessTTL
	}
	if len(v.entries) >= maxCachedGuesses {
		v.evictEarliestExpiring()
	}
	v.entries[key] = guessResult{correct, v.now().Add(ttl)}
}

func (v *guessCache) evictEarliestExpiring() {
	var first [32]byte
	var expires time.Time
	for key, found := range v.entries {
		if expires.IsZero() || found.expires.Before(expires) {
			first, expires = key, found.expires
		}
	}
	delete(v.entries, first)
}
