package photolib

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"redhen/appliance/files/photolib/thumbsync"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/provision/slots"
)

// Aliases for the types of package timeline that the web pages need. They are documented there.
type (
	// Timeline is the list of a space's photos, newest first. It is immutable.
	Timeline = timeline.Timeline
	// Photo is one photo or video together with its companion files, such as a Live Photo video or
	// a raw file.
	Photo = timeline.Photo
	// Filter selects photos.
	Filter = timeline.Filter
	// SearchLabels holds the camera names and albums that a search needs.
	SearchLabels = timeline.SearchLabels
)

const (
	maxEagerMetadataReads    = 64                     // with more unread photos than this, a page is shown without reading their metadata first
	eagerMetadataReadTimeout = 300 * time.Millisecond // how long a page waits while the metadata of new photos is read
	refetchInterval          = 10 * time.Second       // delay before missing metadata or a listing is requested again
	outdatedRefetchInterval  = 5 * time.Minute        // delay before metadata from an earlier release is requested again
	metadataFetchTimeout     = 5 * time.Second        // how long a page waits for metadata that no background scan will load
)

// LoadTimeline returns the current photos of a space, except those that are hidden or archived (see
// [timeline.Timeline.Section]). It reads only the files that have changed since the previous
// call. A photo whose content has not been read yet is dated by its name or its modification time,
// and may move in a later timeline. For a personal space it returns the owner's photo library; see
// [timeline.Timeline.Containing] for the other photos.
func (l *Library) LoadTimeline(ctx context.Context, fs *space.FS) (*Timeline, error) {
	c, done := l.acquireSpace(fs)
	defer done()
	o, _, err := l.refreshTimeline(ctx, c, fs, true)
	return o, err
}

// refreshTimeline brings the photo timeline of a space up to date and returns it with the file tree
// from which it was built. If forDisplay is true, a user is waiting, and it also loads the missing
// photo metadata that is quickly available.
func (l *Library) refreshTimeline(ctx context.Context, c *spaceState, fs *space.FS, forDisplay bool) (*Timeline, *timeline.Tree, error) {
	if err := slots.Acquire(ctx, c.timelineSem); err != nil {
		return nil, nil, err
	}
	defer releaseSem(c.timelineSem)
	if c.tree != nil && !c.hasReplica && !c.tree.HasDigests() && time.Since(c.treeReadAt) > refetchInterval {
		c.tree = nil // list the files again: without a replica, this box is not notified of changes
	}
	owner, err := l.ownerOf(fs)
	if err != nil {
		return nil, nil, fmt.Errorf("look up the owner of photos: %w", err)
	}
	tree, err := timeline.ReadTree(ctx, fs, owner, c.tree)
	if err != nil {
		return nil, nil, fmt.Errorf("list photos: %w", err)
	}
	if tree != c.tree {
		earlier, hadAllMetadata := c.tree, c.cachedTimeline != nil && c.cachedTimeline.CountWithoutMetadata() == 0
		c.tree, c.treeReadAt, c.cachedTimeline, c.metadataRequestedAt = tree, time.Now(), nil, time.Time{}
		if forDisplay && earlier != nil && hadAllMetadata {
			// Load the metadata of a few new photos first, so that the timeline is built only once.
			if files := tree.NewFilesWithoutMetadata(earlier, c.thumbStore()); len(files) > 0 && len(files) <= maxEagerMetadataReads {
				l.loadMetadataNow(ctx, c, fs, slices.Values(files), len(files))
			}
		}
	}
	l.rebuildIfStale(c)
	if forDisplay && c.cachedTimeline.CountWithoutMetadata() > 0 && time.Since(c.metadataRequestedAt) > refetchInterval {
		l.loadMetadataNow(ctx, c, fs, c.cachedTimeline.FilesWithoutMetadata(), c.cachedTimeline.CountWithoutMetadata())
		l.rebuildIfStale(c)
	}
	if forDisplay && !c.hasReplica && c.cachedTimeline.CountWithOutdatedMetadata() > 0 && time.Since(c.outdatedRequestedAt) > outdatedRefetchInterval {
		l.refetchOutdated(ctx, c)
	}
	return c.cachedTimeline, c.tree, nil
}

func (l *Library) rebuildIfStale(c *spaceState) {
	if changes := c.thumbStore().ChangeCount(); c.cachedTimeline == nil || changes != c.storeChangeCount {
		c.cachedTimeline, c.storeChangeCount = c.latestTimeline.Load().Update(c.tree, c.thumbStore(), l.cfg.Now().Location()), changes
		c.latestTimeline.Store(c.cachedTimeline)
	}
}

// loadMetadataNow loads the metadata of files, of which there are count, while a user is waiting.
func (l *Library) loadMetadataNow(ctx context.Context, c *spaceState, fs *space.FS, files iter.Seq[timeline.File], count int) {
	defer func() { c.metadataRequestedAt = time.Now() }()
	ctx, cancel := context.WithTimeout(ctx, metadataFetchTimeout)
	defer cancel()
	if !c.hasReplica {
		l.fetchFromHolders(ctx, c, slices.Collect(files), thumbsync.OpGetMetadata)
		return
	}
	if l.cfg.SpaceLocator != nil {
		if count > maxEagerMetadataReads {
			return
		}
		ctx, cancel = context.WithTimeout(ctx, eagerMetadataReadTimeout)
		defer cancel()
	}
	for f := range files {
		if ctx.Err() == nil {
			l.loadMetadata(ctx, fileVersion{c, f, fs}) // a photo that cannot be read now is dated by its name
		}
	}
}

// refetchOutdated asks the boxes that store the space for newer metadata than they sent earlier. A
// box that does not store the space has no background scan that would fetch it.
func (l *Library) refetchOutdated(ctx context.Context, c *spaceState) {
	ctx, cancel := context.WithTimeout(ctx, metadataFetchTimeout)
	defer cancel()
	l.fetchFromHolders(ctx, c, slices.Collect(c.cachedTimeline.FilesWithOutdatedMetadata()), thumbsync.OpGetMetadata)
	c.outdatedRequestedAt = time.Now()
	l.rebuildIfStale(c)
}
