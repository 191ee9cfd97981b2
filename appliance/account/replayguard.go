package account

import (
	"encoding/base64"
	"maps"
	"sync"
	"time"
)

// maxReplayGuardEntries is the maximum number of entries in a replayGuard.
const maxReplayGuardEntries = 1024

// replayGuard lets each key be used only once on this box. It is held in memory, so a restart
// clears it.
type replayGuard struct {
	now func() time.Time

	mu        sync.Mutex           // guards usedUntil
	usedUntil map[string]time.Time // the time at which each used key expires
}

func newReplayGuard(now func() time.Time) *replayGuard {
	return &replayGuard{now: now, usedUntil: map[string]time.Time{}}
}

// tokenKey returns the key for a verified token in base64. It consists of the decoded bytes, because
// the decoder accepts many spellings of a token, for example with line breaks.
func tokenKey(text string) string {
	b, _ := base64.RawURLEncoding.DecodeString(text) // the verification has decoded it before
	return string(b)
}

// tryUse marks a key as used until it expires. It returns false if the key has been used already or
// the guard is full.
func (g *replayGuard) tryUse(key string, expires time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	maps.DeleteFunc(g.usedUntil, func(_ string, t time.Time) bool { return now.After(t) })
	if _, used := g.usedUntil[key]; used || len(g.usedUntil) >= maxReplayGuardEntries {
		return false
	}
	g.usedUntil[key] = expires
	return true
}

// wasUsed reports whether a key has been used.
func (g *replayGuard) wasUsed(key string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, used := g.usedUntil[key]
	return used
}
