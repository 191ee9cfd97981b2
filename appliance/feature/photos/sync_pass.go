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

// syncPass is one look at a space, and the work that it showed.
type syncPass struct {
	changed      <-chan struct{} // closed when the space is no longer as it was at the look
	digest       catalog.Digest  // of the space
	startedAt    time.Time
	scanDuration time.Duration // how long the look took
	complete     bool          // nothing was left to do, or to wipe later
}

var (
	errRescanNeeded = errors.New("newer photos come first")
	errNoFreeSpace  = errors.New("no room for prints")
)

// Files of which other boxes are asked at once.
const (
	metadataBatchSize  = 500
	thumbnailBatchSize = 32
)

// SyncNow does now what Run does in time: it reads the facts of all photos of a space that is
// held here, gets their prints, and wipes those of what was removed for good.
func (l *Library) SyncNow(ctx context.Context, fs *space.FS) error {
	for {
		if _, err := l.runSyncPass(ctx, fs, syncPass{}); !errors.Is(err, errRescanNeeded) {
			return err
		}
	}
}

func (l *Library) runSyncPass(ctx context.Context, fs *space.FS, last syncPass) (r syncPass, err error) {
	r = syncPass{changed: fs.Changed(), startedAt: time.Now()}
	top, err := fs.Stat(ctx, "/")
	if err != nil {
		return r, err
	}
	if r.digest = top.Digest; last.complete && r.digest == last.digest && r.digest != (catalog.Digest{}) {
		r.complete = true
		return r, nil
	}
	c, done := l.acquireSpace(fs)
	defer done()
	if !c.hasReplica {
		return r, nil
	}
	all, retained, err := l.scanSpace(ctx, c, fs, &r)
	if err != nil {
		return r, err
	}
	if err := l.loadAllMetadata(ctx, c, fs, all, r); err != nil {
		return r, err
	}
	if all, _, err = l.refreshTimeline(ctx, c, fs, false); err != nil { // the facts have told what is newest, and what is a copy
		return r, err
	}
	failed, err := l.obtainAllThumbnails(ctx, c, fs, all, r)
	r.complete = err == nil && failed+retained+all.CountWithoutMetadata() == 0
	return r, err
}

// scanSpace returns the order, and sweeps the shelf by it. Spaces take turns: at a start all are read.
func (l *Library) scanSpace(ctx context.Context, c *spaceState, fs *space.FS, r *syncPass) (all *Timeline, retained int, err error) {
	if err := acquireSem(ctx, l.scanSem); err != nil {
		return nil, 0, err
	}
	defer releaseSem(l.scanSem)
	start := time.Now()
	all, tree, err := l.refreshTimeline(ctx, c, fs, false)
	if err != nil {
		return nil, 0, err
	}
	if retained, err = l.sweepThumbnails(ctx, c, fs, tree, r.changed); err != nil {
		return nil, 0, err
	}
	r.scanDuration = time.Since(start)
	if c.thumbStore().NeedsCompaction() && l.cfg.HasFreeSpace() {
		if err := c.thumbStore().Compact(ctx); err != nil && ctx.Err() == nil {
			l.cfg.Logger.Warn("prints stay as they are", "shard", c.id.Shard, "err", err)
		}
	}
	return all, retained, nil
}

// checkInterrupted says why the work of a round ends here.
func (r syncPass) checkInterrupted(ctx context.Context) error {
	select {
	case <-r.changed:
		if time.Since(r.startedAt) > max(rescanInterval, scanPauseFactor*r.scanDuration) {
			return errRescanNeeded
		}
	default:
	}
	return ctx.Err()
}

// loadAllMetadata gets the facts that an order lacked: from other boxes, else from the bytes.
func (l *Library) loadAllMetadata(ctx context.Context, c *spaceState, fs *space.FS, all *Timeline, r syncPass) error {
	return forEachBatch(all.FilesWithoutMetadata(), metadataBatchSize, func(files []timeline.File) error {
		l.fetchFromHolders(ctx, c, files, thumbsync.OpGetMetadata)
		for _, f := range files {
			j := fileVersion{c, f, fs}
			l.scheduler.runBackground(ctx, j.cacheKey(false), func(ctx context.Context) error { // what cannot be read is tried at the next change
				_, err := l.loadMetadata(ctx, j)
				return err
			})
			if err := r.checkInterrupted(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// obtainAllThumbnails gets the prints that an order lacked, and counts those that it could not.
func (l *Library) obtainAllThumbnails(ctx context.Context, c *spaceState, fs *space.FS, all *Timeline, r syncPass) (failed int, err error) {
	wanted := func(yield func(timeline.File) bool) {
		for f, size := range all.FilesWithoutThumbnail() {
			if e, _ := c.thumbStore().Get(f.Key); e.State != thumbstore.StateGenerated && !isUndecodable(e, f.Path, size) && !yield(f) {
				return
			}
		}
	}
	err = forEachBatch(wanted, thumbnailBatchSize, func(files []timeline.File) error {
		if l.cfg.HasFreeSpace() {
			l.fetchFromHolders(ctx, c, files, thumbsync.OpGetThumbnails)
		}
		for _, f := range files {
			if !l.cfg.HasFreeSpace() {
				return errNoFreeSpace
			}
			j := fileVersion{c, f, fs}
			jpeg, err := l.obtainThumbnail(ctx, j, thumbsync.OpGenerate)
			if e, _ := c.thumbStore().Get(f.Key); err == nil && e.State != thumbstore.StateGenerated { // it waited in memory for room
				l.storeThumbnail(j, e, jpeg)
			} else if err != nil && !errors.Is(err, ErrNoThumbnail) {
				failed++
			}
			if err := r.checkInterrupted(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	return failed, err
}

// forEachBatch calls fn with n files at a time, until it fails.
func forEachBatch(files func(func(timeline.File) bool), n int, fn func([]timeline.File) error) error {
	var batch []timeline.File
	for f := range files {
		if batch = append(batch, f); len(batch) == n {
			if err := fn(batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	if len(batch) == 0 {
		return nil
	}
	return fn(batch)
}

// sweepThumbnails wipes the prints of what is not in a tree, and cannot come back. Nothing tells what is
// in a removed folder: a version may be if it was missed within a day of when that was removed.
func (l *Library) sweepThumbnails(ctx context.Context, c *spaceState, fs *space.FS, tree *timeline.Tree, changed <-chan struct{}) (retained int, err error) {
	keys := tree.Keys()
	inTree := func(key thumbstore.Key) bool {
		_, ok := slices.BinarySearch(keys, key)
		return ok
	}
	var trashed trashIndex
	if c.thumbStore().HasStaleEntries(inTree) {
		if trashed, err = loadTrashIndex(ctx, fs); err != nil {
			return 0, err
		}
	}
	select {
	case <-changed: // what came or moved meanwhile only seems to be missing
		return 1, nil
	default:
		return c.thumbStore().Sweep(l.cfg.Now(), inTree, trashed.mayContain), nil
	}
}

// trashIndex is what can come back.
type trashIndex struct {
	files               map[thumbstore.Key]bool
	folderDeletionTimes []time.Time // when each was removed
}

func loadTrashIndex(ctx context.Context, fs *space.FS) (r trashIndex, err error) {
	r.files = map[thumbstore.Key]bool{}
	for cursor := ""; ; {
		var page []space.TrashItem
		page, cursor, err = fs.ListTrash(ctx, cursor, 1000)
		for _, g := range page {
			if g.IsDir {
				r.folderDeletionTimes = append(r.folderDeletionTimes, g.DeletedAt)
			} else {
				r.files[thumbstore.KeyForVersion(g.Version)] = true
			}
		}
		if cursor == "" {
			return r, cmp.Or(err, ctx.Err())
		}
	}
}

func (r trashIndex) mayContain(key thumbstore.Key, missingSince time.Time) bool {
	return r.files[key] || slices.ContainsFunc(r.folderDeletionTimes, func(at time.Time) bool {
		return missingSince.Sub(at) > -time.Hour && missingSince.Sub(at) < 24*time.Hour
	})
}
