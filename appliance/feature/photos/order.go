package photos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/files/space"
)

// What pages need of package order, where each is described.
type (
	// Order is the moments of a space, the newest first. It does not change.
	Order = timeline.Order
	// Photo is one moment.
	Photo = timeline.Photo
	// Month counts the moments of one.
	Month = timeline.Month
	// Filter says which moments are wanted.
	Filter = timeline.Filter
	// Group is files with equal bytes.
	Group = timeline.Group
)

const (
	fewFiles = 64                     // so many new photos are read before they are shown
	aMoment  = 300 * time.Millisecond // for that long at most
	askAgain = 10 * time.Second       // for facts that nobody had
	askFor   = 5 * time.Second        // a page waits so long for facts that nothing else would bring
)

// Order returns the photos of a space as they are now. It lists only the folders that have
// changed since the last call. A photo whose bytes were not looked at yet stands by its name
// or the time of its file, and moves in a later order.
func (l *Library) Order(ctx context.Context, fs *space.FS) (*Order, error) {
	c, done := l.use(fs)
	defer done()
	o, _, err := l.order(ctx, c, fs, true)
	return o, err
}

// order brings a collection up to date. One that is to be shown gets the facts that are quick to have.
func (l *Library) order(ctx context.Context, c *collection, fs *space.FS, shown bool) (*Order, *timeline.Tree, error) {
	if err := enter(ctx, c.busy); err != nil {
		return nil, nil, err
	}
	defer leave(c.busy)
	if c.tree != nil && !c.held && !c.tree.Sure() && time.Since(c.read) > askAgain {
		c.tree = nil // nothing tells this box of changes
	}
	tree, err := timeline.Read(ctx, fs, c.tree)
	if err != nil {
		return nil, nil, fmt.Errorf("list photos: %w", err)
	}
	if tree != c.tree {
		c.tree, c.read, c.order, c.asked = tree, time.Now(), nil, time.Time{}
	}
	l.build(c)
	if shown && c.order.Unread() > 0 && time.Since(c.asked) > askAgain {
		l.learnNow(ctx, c, fs)
		c.asked = time.Now()
		l.build(c)
	}
	return c.order, c.tree, nil
}

func (l *Library) build(c *collection) {
	if changes := c.shelf().Changes(); c.order == nil || changes != c.knows {
		c.order, c.knows = timeline.Build(c.tree, c.shelf(), l.cfg.Now().Location()), changes
	}
}

// learnNow gets facts while somebody waits.
func (l *Library) learnNow(ctx context.Context, c *collection, fs *space.FS) {
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	if !c.held {
		l.fetch(ctx, c, slices.Collect(c.order.Unknown()), thumbsync.Facts)
		return
	}
	if l.cfg.Circle != nil {
		if c.order.Unread() > fewFiles {
			return
		}
		ctx, cancel = context.WithTimeout(ctx, aMoment)
		defer cancel()
	}
	for f := range c.order.Unknown() {
		if ctx.Err() == nil {
			l.learn(ctx, job{c, f, fs}) // what cannot be read now stands by its name
		}
	}
}
