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
	defer l.close()
	defer all.Wait()
	all.Go(func() { l.grant(ctx) })
	tended := map[ident.ShardID]func(){}
	for ctx.Err() == nil {
		var news <-chan struct{}
		if l.cfg.Circle != nil {
			news = l.cfg.Circle.News()
			l.follow(ctx, tended)
		}
		select {
		case <-news:
			pause(ctx, settle)
		case <-ctx.Done():
		}
	}
	for _, end := range tended {
		end()
	}
	return nil
}

// follow has each held space tended, and no other; tended has what ends that, and waits.
func (l *Library) follow(ctx context.Context, tended map[ident.ShardID]func()) {
	held, err := l.cfg.Circle.Held()
	if err != nil {
		return // it is not known now
	}
	for id, end := range tended {
		if !slices.Contains(held, id) {
			end()
			delete(tended, id)
		}
	}
	for _, id := range held {
		if tended[id] == nil {
			ctx, stop := context.WithCancel(ctx)
			var running sync.WaitGroup
			running.Go(func() { l.tend(ctx, l.cfg.Circle.View(id)) })
			tended[id] = func() { stop(); running.Wait() }
		}
	}
	l.clear(held)
}

// clear removes the prints of spaces that are held no more.
func (l *Library) clear(held []ident.ShardID) {
	files, _ := os.ReadDir(l.cfg.Dir) // there may be none
	for _, f := range files {
		name, _, _ := strings.Cut(f.Name(), ".")
		id, err := ident.ParseShardID(name)
		if err != nil || slices.Contains(held, id) {
			continue
		}
		l.mu.Lock()
		l.drop(l.open[space.Identity{Shard: id}])
		l.mu.Unlock()
		if err := os.Remove(filepath.Join(l.cfg.Dir, f.Name())); err != nil {
			l.cfg.Logger.Warn("prints of another space stay", "shard", id, "err", err)
		}
	}
}

func (l *Library) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.over = true
	for _, c := range l.open {
		l.drop(c)
	}
}

const (
	settle    = 2 * time.Second  // after a change: more may come
	lookAgain = 30 * time.Second // in long work, for newer photos
	patient   = 10               // it pauses so many times as long as it took to find what to do

	firstAgain = time.Minute // after an error; it doubles
	lastAgain  = 6 * time.Hour
)

// tend keeps the prints of one space up with it, until ctx ends. News wake it, too: a copy
// that is yet to be made here tells of no change.
func (l *Library) tend(ctx context.Context, fs *space.FS) {
	var last round
	for wait, again := settle, firstAgain; pause(ctx, wait); {
		news := l.cfg.Circle.News()
		r, err := l.round(ctx, fs, last)
		last, wait = r, max(settle, patient*r.planned)
		var later <-chan time.Time
		switch {
		case errors.Is(err, errNewer) || ctx.Err() != nil:
			continue
		case err != nil:
			l.cfg.Logger.Debug("prints wait", "shard", fs.Identity().Shard, "err", err)
			later, again = time.After(again), min(2*again, lastAgain)
		default:
			again = firstAgain
		}
		select {
		case <-r.changed:
		case <-news:
		case <-later:
		case <-ctx.Done():
		}
	}
}

// pause reports whether ctx has lasted for so long.
func pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
