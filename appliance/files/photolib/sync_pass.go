package photolib

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/thumbsync"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/provision/slots"
	"redhen/raftnode/fsm/catalog"
)

// syncPass describes one pass over a space: a scan for photos, followed by loading the metadata and
// thumbnails that the scan found missing.
type syncPass struct {
	spaceChanged     <-chan struct{} // closed when the space changes after the scan
	rootFolderDigest catalog.Digest  // hash that changes with any content of the space
	startedAt        time.Time
	scanDuration     time.Duration // how long the scan took
	failedCount      int           // files whose thumbnail could not be obtained or whose entry could not be corrected
	retryReason      error         // a failure that may go away without a change to the space
	backupErr        error         // why the backup is not asked again in this pass
	isComplete       bool          // no metadata or thumbnail is missing, and no thumbnail awaits erasure
}

var (
	errRescanNeeded = errors.New("rescan needed for newer photos")
	errNoFreeSpace  = errors.New("no free space for thumbnails")
)

// The number of files that are requested from other boxes in one batch.
const (
	metadataBatchSize  = 500
	thumbnailBatchSize = 32
)

// runSyncPass scans a space once, erases obsolete thumbnails, and obtains the missing metadata and
// thumbnails. It does nothing if the previous pass, last, left no work undone and the space has not
// changed since.
func (l *Library) runSyncPass(ctx context.Context, fs *space.FS, last syncPass) (r syncPass, err error) {
	r = syncPass{spaceChanged: fs.Changed(), startedAt: time.Now()}
	top, err := fs.Stat(ctx, "/")
	if err != nil {
		return r, err
	}
	if r.rootFolderDigest = top.DirDigest; last.isComplete && r.rootFolderDigest == last.rootFolderDigest && r.rootFolderDigest != (catalog.Digest{}) {
		r.isComplete = true
		return r, nil
	}
	c, done := l.acquireSpace(fs)
	defer done()
	if !c.hasReplica {
		return r, nil
	}
	all, tree, retained, err := l.scanSpace(ctx, c, fs, &r)
	if err != nil {
		return r, err
	}
	r.backupErr = l.loadMetadataFromBackup(ctx, c, tree)
	if err := l.loadAllMetadata(ctx, c, fs, all, r); err != nil {
		return r, err
	}
	all, tree, err = l.refreshTimeline(ctx, c, fs, false) // rebuild, because the new metadata determines the order and the duplicates
	if err != nil {
		return r, err
	}
	all.LookUpPlaces()
	if err = l.obtainAllThumbnails(ctx, c, fs, all, &r); err != nil && !errors.Is(err, errNoFreeSpace) {
		return r, err
	}
	backfillErr := l.backfill(ctx, c, fs, tree, &r) // last, so that new photos do not wait for an old library
	if backfillErr == nil && err == nil && all.CountWithOutdatedMetadata() > 0 {
		// The new metadata may have separated files, which now need thumbnails of their own.
		if all, _, err = l.refreshTimeline(ctx, c, fs, false); err == nil {
			err = l.obtainAllThumbnails(ctx, c, fs, all, &r)
		}
	}
	err = cmp.Or(backfillErr, err, r.retryReason, r.backupErr)
	r.isComplete = err == nil && r.failedCount+retained+all.CountWithoutMetadata() == 0
	return r, err
}

// recordFailure notes that the work on one file has to be repeated, unless err is nil or permanent.
func (p *syncPass) recordFailure(err error) {
	if err != nil && !errors.Is(err, ErrNoThumbnail) {
		p.failedCount++
	}
	if errors.Is(err, thumbnail.ErrRetryLater) || errors.Is(err, errNoFreeSpace) {
		p.retryReason = err
	}
}

// scanSpace returns the photo timeline of a space and erases obsolete thumbnails from its thumbnail
// store. retained is nonzero if some thumbnails may have to be erased later, for example those of
// files in the trash. Only one space is scanned at a time, because otherwise all spaces would be
// read at once at startup.
func (l *Library) scanSpace(ctx context.Context, c *spaceState, fs *space.FS, r *syncPass) (all *Timeline, tree *timeline.Tree, retained int, err error) {
	if err := slots.Acquire(ctx, l.scanSem); err != nil {
		return nil, nil, 0, err
	}
	defer releaseSem(l.scanSem)
	start := time.Now()
	all, tree, err = l.refreshTimeline(ctx, c, fs, false)
	if err != nil {
		return nil, nil, 0, err
	}
	if retained, err = l.sweepThumbnails(ctx, c, fs, tree, r.spaceChanged); err != nil {
		return nil, nil, 0, err
	}
	r.scanDuration = time.Since(start)
	if c.thumbStore().NeedsCompaction() && l.cfg.HasFreeSpace() {
		if err := c.thumbStore().Compact(ctx); err != nil && ctx.Err() == nil {
			l.cfg.Logger.Warn("cannot compact thumbnail store", "shard", c.id.Shard, "err", err)
		}
	}
	return all, tree, retained, nil
}

// checkInterrupted returns an error if this pass of loading a space's photo metadata and thumbnails
// should stop, because ctx is done or because the space has changed and is due for a new scan.
func (p *syncPass) checkInterrupted(ctx context.Context) error {
	select {
	case <-p.spaceChanged:
		if time.Since(p.startedAt) > max(minPassDurationBeforeRescan, scanPauseFactor*p.scanDuration) {
			return errRescanNeeded
		}
	default:
	}
	return ctx.Err()
}

// loadAllMetadata loads the metadata that a timeline lacks, from other boxes if possible and
// otherwise from the files.
func (l *Library) loadAllMetadata(ctx context.Context, c *spaceState, fs *space.FS, all *Timeline, r syncPass) error {
	return forEachBatch(all.FilesWithoutMetadata(), metadataBatchSize, func(files []timeline.File) error {
		l.fetchFromHolders(ctx, c, files, thumbsync.OpGetMetadata)
		for _, f := range files {
			j := fileVersion{c, f, fs}
			l.scheduler.runBackground(ctx, j.cacheKey(false), func(ctx context.Context) error { // an unreadable file is retried after the next change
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

// obtainAllThumbnails obtains the thumbnails that a timeline lacks, and records failures in r.
func (l *Library) obtainAllThumbnails(ctx context.Context, c *spaceState, fs *space.FS, all *Timeline, r *syncPass) error {
	wanted := func(yield func(timeline.File) bool) {
		for f, size := range all.FilesWithoutThumbnail() {
			if e, _ := c.thumbStore().Get(f.Key); e.ThumbnailState != thumbstore.StateGenerated && !isUndecodable(e, f.Path, size) && !yield(f) {
				return
			}
		}
	}
	if err := l.restoreThumbnails(ctx, c, wanted, r); err != nil {
		return err
	}
	return forEachBatch(wanted, thumbnailBatchSize, func(files []timeline.File) error {
		if l.cfg.HasFreeSpace() {
			l.fetchFromHolders(ctx, c, files, thumbsync.OpGetThumbnails)
		}
		for _, f := range files {
			if !l.cfg.HasFreeSpace() {
				return errNoFreeSpace
			}
			j := fileVersion{c, f, fs}
			jpeg, err := l.obtainThumbnail(ctx, j, thumbsync.OpGenerate)
			if e, _ := c.thumbStore().Get(f.Key); err == nil && e.ThumbnailState != thumbstore.StateGenerated { // the thumbnail was only cached in memory, because the disk was full
				l.storeThumbnail(j, e, jpeg)
			}
			r.recordFailure(err)
			if err := r.checkInterrupted(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// forEachBatch calls fn with batches of up to n files, and stops at the first error.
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

// sweepThumbnails erases the thumbnails of file versions that are neither in tree, the latest
// listing of the space's photos, nor restorable from the trash. The trash does not list the
// contents of a deleted folder, so a version is assumed to be in such a folder if it went missing
// within a day of the folder's deletion. retained is the number of missing versions whose
// thumbnails were kept.
//
// The channel changed is closed once the space differs from tree. In that case nothing is erased
// and retained is 1.
func (l *Library) sweepThumbnails(ctx context.Context, c *spaceState, fs *space.FS, tree *timeline.Tree, changed <-chan struct{}) (retained int, err error) {
	stale := c.staleEntries.update(tree, c.thumbStore())
	inTree := func(key thumbstore.Key) bool { return !stale[key] }
	var trashed trashIndex
	if len(stale) > 0 {
		if trashed, err = loadTrashIndex(ctx, fs); err != nil {
			return 0, err
		}
	}
	select {
	case <-changed: // tree is outdated, so files added or moved since would look deleted
		return 1, nil
	default:
		return c.thumbStore().Sweep(l.cfg.Now(), inTree, trashed.mayContain), nil
	}
}

// trashIndex describes the files and folders that can be restored from the trash.
type trashIndex struct {
	files               map[thumbstore.Key]bool
	folderDeletionTimes []time.Time // when each folder was deleted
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
				r.files[thumbstore.KeyForVersion(g.VersionID)] = true
			}
		}
		if cursor == "" {
			return r, cmp.Or(err, ctx.Err())
		}
	}
}

// mayContain reports whether the trash may contain the file version key, which was first found
// missing from the space at missingSince.
func (t trashIndex) mayContain(key thumbstore.Key, missingSince time.Time) bool {
	return t.files[key] || slices.ContainsFunc(t.folderDeletionTimes, func(at time.Time) bool {
		return missingSince.Sub(at) > -time.Hour && missingSince.Sub(at) < 24*time.Hour
	})
}
