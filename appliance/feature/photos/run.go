package photos

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Run makes and fetches the prints of the spaces that are held here, and the pictures that
// people will look at next, until ctx ends. While nothing changes it does nothing.
func (l *Library) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer l.closeAllSpaces()
	defer all.Wait()
	all.Go(func() { l.runPrefetcher(ctx) })
	workers := map[ident.ShardID]func(){}
	for ctx.Err() == nil {
		var circleChanged <-chan struct{}
		if l.cfg.Circle != nil {
			circleChanged = l.cfg.Circle.CircleChanged()
			l.reconcileWorkers(ctx, workers)
		}
		select {
		case <-circleChanged:
			sleepContext(ctx, debounceDelay)
		case <-ctx.Done():
		}
	}
	for _, stopWorker := range workers {
		stopWorker()
	}
	return nil
}

// reconcileWorkers has each held space tended, and no other; tended has what ends that, and waits.
func (l *Library) reconcileWorkers(ctx context.Context, workers map[ident.ShardID]func()) {
	held, err := l.cfg.Circle.LocalSpaces()
	if err != nil {
		return // it is not known now
	}
	for id, stopWorker := range workers {
		if !slices.Contains(held, id) {
			stopWorker()
			delete(workers, id)
		}
	}
	for _, id := range held {
		if workers[id] == nil {
			ctx, stop := context.WithCancel(ctx)
			var running sync.WaitGroup
			running.Go(func() { l.maintainSpace(ctx, l.cfg.Circle.ReadOnlyView(id)) })
			workers[id] = func() { stop(); running.Wait() }
		}
	}
	l.removeStaleStores(held)
}

// removeStaleStores removes the prints of spaces that are held no more.
func (l *Library) removeStaleStores(held []ident.ShardID) {
	files, _ := os.ReadDir(l.cfg.Dir) // there may be none
	for _, f := range files {
		name, _, _ := strings.Cut(f.Name(), ".")
		id, err := ident.ParseShardID(name)
		if err != nil || slices.Contains(held, id) {
			continue
		}
		l.mu.Lock()
		l.evictSpace(l.spaces[space.Identity{Shard: id}])
		l.mu.Unlock()
		if err := os.Remove(filepath.Join(l.cfg.Dir, f.Name())); err != nil {
			l.cfg.Logger.Warn("prints of another space stay", "shard", id, "err", err)
		}
	}
}

func (l *Library) closeAllSpaces() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, c := range l.spaces {
		l.evictSpace(c)
	}
}

const (
	debounceDelay   = 2 * time.Second  // after a change: more may come
	rescanInterval  = 30 * time.Second // in long work, for newer photos
	scanPauseFactor = 10               // it pauses so many times as long as it took to find what to do

	minRetryDelay = time.Minute // after an error; it doubles
	maxRetryDelay = 6 * time.Hour
)

// maintainSpace keeps the prints of one space up with it, until ctx ends. News wake it, too: a copy
// that is yet to be made here tells of no change.
func (l *Library) maintainSpace(ctx context.Context, fs *space.FS) {
	var last syncPass
	for wait, retryDelay := debounceDelay, minRetryDelay; sleepContext(ctx, wait); {
		circleChanged := l.cfg.Circle.CircleChanged()
		r, err := l.runSyncPass(ctx, fs, last)
		last, wait = r, max(debounceDelay, scanPauseFactor*r.scanDuration)
		var retry <-chan time.Time
		switch {
		case errors.Is(err, errRescanNeeded) || ctx.Err() != nil:
			continue
		case err != nil:
			l.cfg.Logger.Debug("prints wait", "shard", fs.Identity().Shard, "err", err)
			retry, retryDelay = time.After(retryDelay), min(2*retryDelay, maxRetryDelay)
		default:
			retryDelay = minRetryDelay
		}
		select {
		case <-r.changed:
		case <-circleChanged:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// sleepContext reports whether ctx has lasted for so long.
func sleepContext(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
