package photos

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// round is one look at a space, and the work that it showed.
type round struct {
	changed <-chan struct{} // closed when the space is no longer as it was at the look
	digest  catalog.Digest  // of the space
	begun   time.Time
	planned time.Duration // how long the look took
	whole   bool          // nothing was left to do, or to wipe later
}

var (
	errNewer = errors.New("newer photos come first")
	errFull  = errors.New("no room for prints")
)

// Files of which other boxes are asked at once.
const (
	factsAtOnce  = 500
	printsAtOnce = 32
)

// Fill does now what Run does in time: it reads the facts of all photos of a space that is
// held here, gets their prints, and wipes those of what was removed for good.
func (l *Library) Fill(ctx context.Context, fs *space.FS) error {
	for {
		if _, err := l.round(ctx, fs, round{}); !errors.Is(err, errNewer) {
			return err
		}
	}
}

func (l *Library) round(ctx context.Context, fs *space.FS, last round) (r round, err error) {
	r = round{changed: fs.Changed(), begun: time.Now()}
	top, err := fs.Stat(ctx, "/")
	if err != nil {
		return r, err
	}
	if r.digest = top.Digest; last.whole && r.digest == last.digest && r.digest != (catalog.Digest{}) {
		r.whole = true
		return r, nil
	}
	c, done := l.use(fs)
	defer done()
	if !c.held {
		return r, nil
	}
	all, spared, err := l.plan(ctx, c, fs, &r)
	if err != nil {
		return r, err
	}
	if err := l.learnAll(ctx, c, fs, all, r); err != nil {
		return r, err
	}
	if all, _, err = l.order(ctx, c, fs, false); err != nil { // the facts have told what is newest, and what is a copy
		return r, err
	}
	left, err := l.printAll(ctx, c, fs, all, r)
	r.whole = err == nil && left+spared+all.Unread() == 0
	return r, err
}

// plan returns the order, and sweeps the shelf by it. Spaces take turns: at a start all are read.
func (l *Library) plan(ctx context.Context, c *collection, fs *space.FS, r *round) (all *Order, spared int, err error) {
	if err := enter(ctx, l.planning); err != nil {
		return nil, 0, err
	}
	defer leave(l.planning)
	begun := time.Now()
	all, tree, err := l.order(ctx, c, fs, false)
	if err != nil {
		return nil, 0, err
	}
	if spared, err = l.sweep(ctx, c, fs, tree, r.changed); err != nil {
		return nil, 0, err
	}
	r.planned = time.Since(begun)
	if c.shelf().Wasteful() && l.cfg.Room() {
		if err := c.shelf().Compact(ctx); err != nil && ctx.Err() == nil {
			l.cfg.Logger.Warn("prints stay as they are", "shard", c.id.Shard, "err", err)
		}
	}
	return all, spared, nil
}

// goOn says why the work of a round ends here.
func (r round) goOn(ctx context.Context) error {
	select {
	case <-r.changed:
		if time.Since(r.begun) > max(lookAgain, patient*r.planned) {
			return errNewer
		}
	default:
	}
	return ctx.Err()
}

// learnAll gets the facts that an order lacked: from other boxes, else from the bytes.
func (l *Library) learnAll(ctx context.Context, c *collection, fs *space.FS, all *Order, r round) error {
	return inLots(all.Unknown(), factsAtOnce, func(files []timeline.File) error {
		l.fetch(ctx, c, files, thumbsync.Facts)
		for _, f := range files {
			j := job{c, f, fs}
			l.turns.later(ctx, j.picture(false), func(ctx context.Context) error { // what cannot be read is tried at the next change
				_, err := l.learn(ctx, j)
				return err
			})
			if err := r.goOn(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// printAll gets the prints that an order lacked, and counts those that it could not.
func (l *Library) printAll(ctx context.Context, c *collection, fs *space.FS, all *Order, r round) (left int, err error) {
	wanted := func(yield func(timeline.File) bool) {
		for f, size := range all.Unprinted() {
			if e, _ := c.shelf().Get(f.Key); e.State != thumbstore.Printed && !hopeless(e, f.Path, size) && !yield(f) {
				return
			}
		}
	}
	err = inLots(wanted, printsAtOnce, func(files []timeline.File) error {
		if l.cfg.Room() {
			l.fetch(ctx, c, files, thumbsync.Prints)
		}
		for _, f := range files {
			if !l.cfg.Room() {
				return errFull
			}
			j := job{c, f, fs}
			jpeg, err := l.obtain(ctx, j, thumbsync.Make)
			if e, _ := c.shelf().Get(f.Key); err == nil && e.State != thumbstore.Printed { // it waited in memory for room
				l.keepPrint(j, e, jpeg)
			} else if err != nil && !errors.Is(err, ErrNone) {
				left++
			}
			if err := r.goOn(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	return left, err
}

// inLots calls fn with n files at a time, until it fails.
func inLots(files func(func(timeline.File) bool), n int, fn func([]timeline.File) error) error {
	var lot []timeline.File
	for f := range files {
		if lot = append(lot, f); len(lot) == n {
			if err := fn(lot); err != nil {
				return err
			}
			lot = lot[:0]
		}
	}
	if len(lot) == 0 {
		return nil
	}
	return fn(lot)
}

// sweep wipes the prints of what is not in a tree, and cannot come back. Nothing tells what is
// in a removed folder: a version may be if it was missed within a day of when that was removed.
func (l *Library) sweep(ctx context.Context, c *collection, fs *space.FS, tree *timeline.Tree, changed <-chan struct{}) (spared int, err error) {
	keys := tree.Keys()
	there := func(key thumbstore.Key) bool {
		_, ok := slices.BinarySearch(keys, key)
		return ok
	}
	var removed removed
	if c.shelf().Misses(there) {
		if removed, err = removedOf(ctx, fs); err != nil {
			return 0, err
		}
	}
	select {
	case <-changed: // what came or moved meanwhile only seems to be missing
		return 1, nil
	default:
		return c.shelf().Sweep(l.cfg.Now(), there, removed.mayHave), nil
	}
}

// removed is what can come back.
type removed struct {
	files   map[thumbstore.Key]bool
	folders []time.Time // when each was removed
}

func removedOf(ctx context.Context, fs *space.FS) (r removed, err error) {
	r.files = map[thumbstore.Key]bool{}
	for cursor := ""; ; {
		var page []space.Gone
		page, cursor, err = fs.Removed(ctx, cursor, 1000)
		for _, g := range page {
			if g.Dir {
				r.folders = append(r.folders, g.At)
			} else {
				r.files[thumbstore.KeyOf(g.Version)] = true
			}
		}
		if cursor == "" {
			return r, cmp.Or(err, ctx.Err())
		}
	}
}

func (r removed) mayHave(key thumbstore.Key, missed time.Time) bool {
	return r.files[key] || slices.ContainsFunc(r.folders, func(at time.Time) bool {
		return missed.Sub(at) > -time.Hour && missed.Sub(at) < 24*time.Hour
	})
}
