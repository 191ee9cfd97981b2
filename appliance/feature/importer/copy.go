package importer

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
)

// Several files are under way at once, for each waits for the other houses: so many that hold
// manifest.InFlight chunks, or smallOnes in the place of each.
const (
	copiers   = 4
	smallOnes = 16
	smallSize = 256 << 10
)

// Copy brings in what waits, the newest first. What cannot be read is named, and passed over.
// After an error, such as space.ErrFull or ErrGone, it may be called again. cfg is as for Look,
// but its Source may have been opened anew.
func (p *Plan) Copy(ctx context.Context, cfg Config) error {
	cfg.validate()
	c := &copying{Config: cfg, Plan: p}
	p.Lacks, p.wanted = 0, 0
	err := c.all(ctx)
	if errors.Is(err, space.ErrFull) {
		err = cmp.Or(p.measure(ctx, cfg), err)
		p.Lacks = max(p.Lacks, 1)
		cfg.Tell(p.Tally)
	}
	return cmp.Or(ctx.Err(), err)
}

// Wanted is how many bytes of room Copy needs to get any further, after space.ErrFull.
func (p *Plan) Wanted() int64 { return p.wanted }

type copying struct {
	Config
	mu sync.Mutex // guards the Plan
	*Plan
}

// all copies in rounds, so that no older file takes the last room from a newer one.
func (c *copying) all(ctx context.Context) error {
	for c.Work() {
		room, err := c.Store.Room(ctx)
		if err != nil {
			return err
		}
		before := c.Came
		c.wanted = 0
		// Files under way count twice for a moment, so a round that got somewhere is followed by another.
		if err := c.round(ctx, c.fitting(room)); err != nil && (!errors.Is(err, space.ErrFull) || c.Came == before) {
			return err
		}
	}
	return nil
}

// fitting returns the newest items with work that fit into the room, and at least one.
func (c *copying) fitting(room int64) (items []*item) {
	for _, it := range c.items {
		if it.state != waits && !it.gains {
			continue
		}
		if it.state == waits && !c.shares(it) {
			if room -= it.Size; room < 0 && len(items) > 0 {
				break
			}
		}
		items = append(items, it)
	}
	return items
}

func (c *copying) round(ctx context.Context, items []*item) error {
	group, going := errgroup.WithContext(ctx)
	memory := semaphore.NewWeighted(copiers * smallOnes)
	for _, it := range items {
		weight := int64(smallOnes)
		if it.Size <= smallSize {
			weight = 1
		}
		if memory.Acquire(going, weight) != nil {
			break
		}
		group.Go(func() error {
			defer memory.Release(weight)
			switch {
			case going.Err() != nil:
				return nil
			case it.gains:
				return c.complete(ctx, it)
			}
			return c.one(ctx, it) // what is under way ends, whatever becomes of the others
		})
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

func (c *copying) one(ctx context.Context, it *item) error {
	var stored error
	unread := c.reading(it, func(r *sourcefs.Reader) error {
		stored = c.Store.Put(ctx, c.arrival(it), r.Whole())
		return r.Err()
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case unread != nil:
		if err := cmp.Or(ctx.Err(), c.miss(c.Config, it.Path, unread)); err != nil {
			return err
		}
		it.state = dropped
	case stored != nil:
		c.wanted = max(c.wanted, it.Size)
		return stored
	default:
		it.state, c.Came, c.CameBytes = came, c.Came+1, c.CameBytes+it.Size
	}
	c.Waits, c.WaitBytes = c.Waits-1, c.WaitBytes-it.Size
	c.Tell(c.Tally)
	return nil
}

// Bounds of what is kept with a photo.
const maxAlbums, maxTitle, maxFolder = 40, 200, 1000

// noted returns the item with what only the export tells of it.
func (it *item) noted() Arrival {
	a := Arrival{Path: it.at, Size: it.Size, Favourite: it.note.Favourite, Caption: it.note.Caption}
	for _, title := range it.note.Albums[:min(len(it.note.Albums), maxAlbums)] {
		a.Albums = append(a.Albums, strings.ToValidUTF8(title[:min(len(title), maxTitle)], ""))
	}
	if it.said {
		a.Taken = it.when
	}
	return a
}

func (c *copying) arrival(it *item) Arrival {
	a := it.noted()
	a.ModTime, a.From, a.Shared = it.ModTime, c.Tally.ID, c.shares(it)
	if w := it.when; !w.IsZero() && (it.Zip() != "" || !it.note.Taken.IsZero()) { // in an export the time is that of the packing
		a.ModTime = time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), w.Second(), 0, c.Zone)
	}
	if !space.CanKeep(a.ModTime) {
		a.ModTime = time.Time{}
	}
	if folder := it.Folder(); it.note.Taken.IsZero() && folder != "." {
		a.Folder = strings.ToValidUTF8(folder[max(0, len(folder)-maxFolder):], "")
	}
	return a
}
