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
	// Timeline is the moments of a space, the newest first. It does not change.
	Timeline = timeline.Timeline
	// Photo is one moment.
	Photo = timeline.Photo
	// MonthCount counts the moments of one.
	MonthCount = timeline.MonthRange
	// Filter says which moments are wanted.
	Filter = timeline.Filter
	// DuplicateGroup is files with equal bytes.
	DuplicateGroup = timeline.DuplicateGroup
)

const (
	maxEagerReads    = 64                     // so many new photos are read before they are shown
	eagerReadTimeout = 300 * time.Millisecond // for that long at most
	refetchInterval  = 10 * time.Second       // for facts that nobody had
	fetchTimeout     = 5 * time.Second        // a page waits so long for facts that nothing else would bring
)

// LoadTimeline returns the photos of a space as they are now. It lists only the folders that have
// changed since the last call. A photo whose bytes were not looked at yet stands by its name
// or the time of its file, and moves in a later order.
func (l *Library) LoadTimeline(ctx context.Context, fs *space.FS) (*Timeline, error) {
	c, done := l.acquireSpace(fs)
	defer done()
	o, _, err := l.refreshTimeline(ctx, c, fs, true)
	return o, err
}

// refreshTimeline brings a collection up to date. One that is to be shown gets the facts that are quick to have.
func (l *Library) refreshTimeline(ctx context.Context, c *spaceState, fs *space.FS, forDisplay bool) (*Timeline, *timeline.Tree, error) {
	if err := acquireSem(ctx, c.timelineSem); err != nil {
		return nil, nil, err
	}
	defer releaseSem(c.timelineSem)
	if c.tree != nil && !c.hasReplica && !c.tree.HasDigests() && time.Since(c.treeReadAt) > refetchInterval {
		c.tree = nil // nothing tells this box of changes
	}
	tree, err := timeline.ReadTree(ctx, fs, c.tree)
	if err != nil {
		return nil, nil, fmt.Errorf("list photos: %w", err)
	}
	if tree != c.tree {
		c.tree, c.treeReadAt, c.cachedTimeline, c.metadataRequestedAt = tree, time.Now(), nil, time.Time{}
	}
	l.rebuildIfStale(c)
	if forDisplay && c.cachedTimeline.CountWithoutMetadata() > 0 && time.Since(c.metadataRequestedAt) > refetchInterval {
		l.loadMetadataNow(ctx, c, fs)
		c.metadataRequestedAt = time.Now()
		l.rebuildIfStale(c)
	}
	return c.cachedTimeline, c.tree, nil
}

func (l *Library) rebuildIfStale(c *spaceState) {
	if changes := c.thumbStore().ChangeCount(); c.cachedTimeline == nil || changes != c.storeChangeCount {
		c.cachedTimeline, c.storeChangeCount = timeline.Build(c.tree, c.thumbStore(), l.cfg.Now().Location()), changes
	}
}

// loadMetadataNow gets facts while somebody waits.
func (l *Library) loadMetadataNow(ctx context.Context, c *spaceState, fs *space.FS) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if !c.hasReplica {
		l.fetchFromHolders(ctx, c, slices.Collect(c.cachedTimeline.FilesWithoutMetadata()), thumbsync.OpGetMetadata)
		return
	}
	if l.cfg.Circle != nil {
		if c.cachedTimeline.CountWithoutMetadata() > maxEagerReads {
			return
		}
		ctx, cancel = context.WithTimeout(ctx, eagerReadTimeout)
		defer cancel()
	}
	for f := range c.cachedTimeline.FilesWithoutMetadata() {
		if ctx.Err() == nil {
			l.loadMetadata(ctx, fileVersion{c, f, fs}) // what cannot be read now stands by its name
		}
	}
}
