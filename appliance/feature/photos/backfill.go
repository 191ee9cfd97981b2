package photos

import (
	"context"

	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/files/space"
)

// backfillMetadata replaces the metadata that an earlier release has read, on this box or on another.
// It takes the new metadata from other boxes if possible, and otherwise from the files. It returns
// the number of entries that are still outdated.
func (l *Library) backfillMetadata(ctx context.Context, c *spaceState, fs *space.FS, all *Timeline, r syncPass) (failed int, err error) {
	err = forEachBatch(all.FilesWithOutdatedMetadata(), metadataBatchSize, func(files []timeline.File) error {
		l.fetchFromHolders(ctx, c, files, thumbsync.OpGetMetadata)
		for _, f := range files {
			j := fileVersion{c, f, fs}
			if l.scheduler.runBackground(ctx, j.cacheKey(false), j.rereadMetadata) != nil {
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

// rereadMetadata reads a file again if its metadata is outdated. The content must be on this box.
func (v fileVersion) rereadMetadata(ctx context.Context) error {
	if e, _ := v.thumbStore().Get(v.Key); !e.IsMetadataOutdated() {
		return nil
	}
	file, err := v.openLocalFile(ctx)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = v.readMetadata(ctx, file)
	return err
}
