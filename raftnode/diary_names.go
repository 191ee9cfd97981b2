package raftnode

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// tellEvery is the longest pause between two rows of the diary that name files.
const tellEvery = 5 * time.Minute

// untold is the names of files to which something happened, until the diary has them.
type untold struct {
	news chan struct{}

	mu    sync.Mutex
	names map[tiding][]string
}

type tiding struct {
	fate  circlestate.Fate
	whose ident.AccountID
}

func (u *untold) add(t tiding, names ...string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.names == nil {
		u.names = map[tiding][]string{}
	}
	u.names[t] = append(u.names[t], names...)
	select {
	case u.news <- struct{}{}:
	default:
	}
}

func (u *untold) take() map[tiding][]string {
	u.mu.Lock()
	defer u.mu.Unlock()
	names := u.names
	u.names = nil
	return names
}

// run writes them into the diary: at once, and ever more seldom while more come, so
// that a thousand photos do not push everything else out of it.
func (dy *diary) run(ctx context.Context) {
	var began, last time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-dy.untold.news:
		}
		if time.Since(last) > time.Minute {
			began = time.Now()
		}
		for t, names := range dy.untold.take() {
			if t.fate != circlestate.RoomMade { // a file may have been saved many times
				slices.Sort(names)
				names = slices.Compact(names)
			}
			c := circlestate.Command{Diary: circlestate.Named{Fate: t.fate, Whose: t.whose, Names: names}.Entry()}
			rand.Read(c.ID[:])
			for _, err := dy.settler.Command(ctx, c); err != nil && ctx.Err() == nil; _, err = dy.settler.Command(ctx, c) {
				dy.log.Debug("diary", "err", err)
				pause(ctx, retryMax)
			}
		}
		pause(ctx, min(time.Second+time.Since(began)/4, tellEvery))
		last = time.Now()
	}
}
