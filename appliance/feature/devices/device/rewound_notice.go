package device

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// The home page asks for the rewound photos each time it loads, and finding them can mean reading all
// names of a space. A result is therefore reused for minRewoundCacheAge, and for rewoundCacheFactor
// times as long as it took to get.
const (
	minRewoundCacheAge = 3 * time.Second
	rewoundCacheFactor = 50
)

// cachedRewound is a recent result of [Tracker.rewoundFiles].
type cachedRewound struct {
	files  []catalog.RewoundFile
	readAt time.Time
	maxAge time.Duration
}

// recentRewoundFiles is like rewoundFiles, but may return an earlier result.
func (t *Tracker) recentRewoundFiles(ctx context.Context, id ident.ShardID) []catalog.RewoundFile {
	t.mu.Lock()
	cached := t.rewoundCache[id]
	t.mu.Unlock()
	start := t.cfg.Now()
	if start.Sub(cached.readAt).Abs() < cached.maxAge {
		return cached.files
	}
	if files, err := t.rewoundFiles(ctx, id); err == nil {
		cached.files = files
	}
	cached.readAt = t.cfg.Now()
	cached.maxAge = max(minRewoundCacheAge, rewoundCacheFactor*cached.readAt.Sub(start))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rewoundCache[id] = cached
	return cached.files
}

// LastRewoundAt returns when a rewind last removed a photo of a device, or of [FormerDevices], that is
// neither back nor reviewed. The time is in Unix milliseconds, and zero if there is no such photo.
func (t *Tracker) LastRewoundAt(ctx context.Context, id ident.AccountID, device string) (last int64) {
	acc, err := t.account(id)
	if err != nil || !t.HasFormatLevel() {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	var files []catalog.RewoundFile
	for _, shard := range append(t.ledger.get(device).Activity.OtherSpaces, acc.PersonalSpace) {
		files = append(files, t.recentRewoundFiles(ctx, shard)...)
	}
	for _, p := range slices.Concat(t.openRewound(files, acc, device), t.openProblems(ctx, acc, device)) {
		if p.Kind == Rewound {
			last = max(last, p.At)
		}
	}
	return last
}
