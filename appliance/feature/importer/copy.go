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
// manifest.MaxChunksInFlight chunks, or smallFilesPerSlot in the place of each.
const (
	maxParallelCopies = 4
	smallFilesPerSlot = 16
	maxSmallFileBytes = 256 << 10
)

// Copy brings in what waits, the newest first. What cannot be read is named, and passed over.
// After an error, such as space.ErrFull or ErrSourceGone, it may be called again. cfg is as for Look,
// but its Source may have been opened anew.
func (p *Plan) Copy(ctx context.Context, cfg Config) error {
	cfg.applyDefaults()
	c := &copier{Config: cfg, Plan: p}
	p.ShortfallBytes, p.requiredBytes = 0, 0
	err := c.copyAll(ctx)
	if errors.Is(err, space.ErrFull) {
		err = cmp.Or(p.computeShortfall(ctx, cfg), err)
		p.ShortfallBytes = max(p.ShortfallBytes, 1)
		cfg.OnProgress(p.Stats)
	}
	return cmp.Or(ctx.Err(), err)
}

// RequiredSpace is how many bytes of room Copy needs to get any further, after space.ErrFull.
func (p *Plan) RequiredSpace() int64 { return p.requiredBytes }

type copier struct {
	Config
	mu sync.Mutex // guards the Plan
	*Plan
}

// copyAll copies in rounds, so that no older file takes the last room from a newer one.
func (c *copier) copyAll(ctx context.Context) error {
	for c.HasWork() {
		freeBytes, err := c.Store.FreeSpace(ctx)
		if err != nil {
			return err
		}
		before := c.Imported
		c.requiredBytes = 0
		// Files under way count twice for a moment, so a round that got somewhere is followed by another.
		if err := c.copyBatch(ctx, c.nextBatch(freeBytes)); err != nil && (!errors.Is(err, space.ErrFull) || c.Imported == before) {
			return err
		}
	}
	return nil
}

// nextBatch returns the newest items with work that fit into the room, and at least one.
func (c *copier) nextBatch(freeBytes int64) (items []*mediaItem) {
	for _, it := range c.items {
		if it.state != statePending && !it.needsMetadata {
			continue
		}
		if it.state == statePending && !c.isContentStored(it) {
			if freeBytes -= it.Size; freeBytes < 0 && len(items) > 0 {
				break
			}
		}
		items = append(items, it)
	}
	return items
}

func (c *copier) copyBatch(ctx context.Context, items []*mediaItem) error {
	group, groupCtx := errgroup.WithContext(ctx)
	memory := semaphore.NewWeighted(maxParallelCopies * smallFilesPerSlot)
	for _, it := range items {
		weight := int64(smallFilesPerSlot)
		if it.Size <= maxSmallFileBytes {
			weight = 1
		}
		if memory.Acquire(groupCtx, weight) != nil {
			break
		}
		group.Go(func() error {
			defer memory.Release(weight)
			switch {
			case groupCtx.Err() != nil:
				return nil
			case it.needsMetadata:
				return c.updateMetadata(ctx, it)
			}
			return c.copyItem(ctx, it) // what is under way ends, whatever becomes of the others
		})
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

func (c *copier) copyItem(ctx context.Context, it *mediaItem) error {
	var storeErr error
	readErr := c.withReader(it, func(r *sourcefs.Reader) error {
		storeErr = c.Store.Put(ctx, c.incomingFile(it), r.FullContent())
		return r.Err()
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case readErr != nil:
		if err := cmp.Or(ctx.Err(), c.recordSkipped(c.Config, it.Path, readErr)); err != nil {
			return err
		}
		it.state = stateDropped
	case storeErr != nil:
		c.requiredBytes = max(c.requiredBytes, it.Size)
		return storeErr
	default:
		it.state, c.Imported, c.ImportedBytes = stateImported, c.Imported+1, c.ImportedBytes+it.Size
	}
	c.Pending, c.PendingBytes = c.Pending-1, c.PendingBytes-it.Size
	c.OnProgress(c.Stats)
	return nil
}

// Bounds of what is kept with a photo.
const maxAlbums, maxAlbumTitleBytes, maxSourceFolderBytes = 40, 200, 1000

// sidecarMetadata returns the item with what only the export tells of it.
func (it *mediaItem) sidecarMetadata() IncomingFile {
	a := IncomingFile{Path: it.destPath, Size: it.Size, Favourite: it.metadata.Favourite, Caption: it.metadata.Caption}
	for _, title := range it.metadata.Albums[:min(len(it.metadata.Albums), maxAlbums)] {
		a.Albums = append(a.Albums, strings.ToValidUTF8(title[:min(len(title), maxAlbumTitleBytes)], ""))
	}
	if it.isDateExternal {
		a.TakenAt = it.takenAt
	}
	return a
}

func (c *copier) incomingFile(it *mediaItem) IncomingFile {
	a := it.sidecarMetadata()
	a.ModTime, a.ImportID, a.IsContentStored = it.ModTime, c.Stats.ID, c.isContentStored(it)
	if w := it.takenAt; !w.IsZero() && (it.ZipPath() != "" || !it.metadata.TakenAt.IsZero()) { // in an export the time is that of the packing
		a.ModTime = time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), w.Second(), 0, c.Zone)
	}
	if !space.IsValidFileTime(a.ModTime) {
		a.ModTime = time.Time{}
	}
	if folder := it.Folder(); it.metadata.TakenAt.IsZero() && folder != "." {
		a.SourceFolder = strings.ToValidUTF8(folder[max(0, len(folder)-maxSourceFolderBytes):], "")
	}
	return a
}
