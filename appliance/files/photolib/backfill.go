package photolib

import (
	"context"
	"errors"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/photolib/thumbsync"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
)

func needsBackfill(e thumbstore.Entry) bool { return e.IsMetadataOutdated() || e.NeedsThumbnailCheck }

// awaitsThumbnailCheck reports whether this box may still replace the thumbnail of a file version.
func (v fileVersion) awaitsThumbnailCheck() bool {
	e, _ := v.thumbStore().Get(v.Key)
	return v.hasReplica && e.NeedsThumbnailCheck
}

// backfill corrects the metadata and the thumbnails that an earlier release has produced, on this
// box or on another. It takes new metadata from other boxes if possible, and otherwise from the
// files.
func (l *Library) backfill(ctx context.Context, c *spaceState, fs *space.FS, tree *timeline.Tree, r *syncPass) error {
	if len(c.thumbStore().KeysWhere(func(_ thumbstore.Key, e thumbstore.Entry) bool { return needsBackfill(e) })) == 0 {
		return nil // much faster than looking up each file
	}
	wanted := func(yield func(timeline.File) bool) {
		for f := range tree.Files() {
			if e, known := c.thumbStore().Get(f.Key); known && needsBackfill(e) && !yield(f) {
				return
			}
		}
	}
	return forEachBatch(wanted, metadataBatchSize, func(files []timeline.File) error {
		l.fetchFromHolders(ctx, c, files, thumbsync.OpGetMetadata)
		for _, f := range files {
			j := fileVersion{c, f, fs}
			r.recordFailure(l.scheduler.runBackground(ctx, j.cacheKey(false), func(ctx context.Context) error { return l.backfillFile(ctx, j) }))
			if err := r.checkInterrupted(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// backfillFile corrects the entry of one file version, whose content must be on this box.
func (l *Library) backfillFile(ctx context.Context, j fileVersion) error {
	e, _ := j.thumbStore().Get(j.Key)
	if !needsBackfill(e) {
		return nil
	}
	file, err := j.openLocalFile(ctx)
	if err != nil {
		return err
	}
	defer file.Close()
	if e.IsMetadataOutdated() {
		if _, err := j.readMetadata(ctx, file); err != nil {
			return err
		}
	}
	if !e.NeedsThumbnailCheck {
		return nil
	}
	jpeg, err := l.correctedThumbnail(ctx, j, file)
	if err != nil && !errors.Is(err, ErrNoThumbnail) { // the old thumbnail is better than none
		return err
	}
	return j.thumbStore().UpdateThumbnail(j.Key, jpeg)
}

// correctedThumbnail generates a new thumbnail if an earlier release gave this file the wrong
// colours or orientation. Otherwise it returns nil.
func (l *Library) correctedThumbnail(ctx context.Context, j fileVersion, file *space.File) (_ []byte, err error) {
	defer recoverAsError(&err)
	if isOutdated, err := thumbnail.IsOutdated(file, file.Info().Size); err != nil || !isOutdated {
		return nil, err
	}
	if !l.cfg.HasFreeSpace() {
		return nil, errNoFreeSpace
	}
	jpeg, err := l.cfg.ThumbnailGenerator.Generate(ctx, file, thumbnailSizeFor(j.Path))
	if err != nil {
		return nil, err
	}
	return fitToThumbnail(jpeg)
}
