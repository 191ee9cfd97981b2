package account

import (
	"sync"
	"time"
)

// maxReplayEntries bounds what a once remembers.
const maxReplayEntries = 1024

// replayGuard lets each thing happen once at this box. It is in memory: a box that restarts forgets.
type replayGuard struct {
	now func() time.Time

	mu        sync.Mutex           // guards done
	usedUntil map[string]time.Time // until when each would hold
}

func newReplayGuard(now func() time.Time) *replayGuard {
	return &replayGuard{now: now, usedUntil: map[string]time.Time{}}
}

// tryUse reports whether what holds until then has not happened yet; now it has.
func (o *replayGuard) tryUse(key string, expires time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.now()
	for w, t := range o.usedUntil {
		if now.After(t) {
			delete(o.usedUntil, w)
		}
	}
	if _, used := o.usedUntil[key]; used || len(o.usedUntil) >= maxReplayEntries {
		return false
	}
	o.usedUntil[key] = expires
	return true
}

// wasUsed reports whether it happened.
func (o *replayGuard) wasUsed(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, used := o.usedUntil[key]
	return used
}
