package importer

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/storage/manifest"
)

// spreadVisibility gives each item the strictest visibility among its companions and duplicates.
// It repeats until nothing changes, because a duplicate may have companions of its own.
func (s *scanner) spreadVisibility() {
	byContent, byShot := map[manifest.Fingerprint]photometa.Visibility{}, map[*shot]photometa.Visibility{}
	for changed := true; changed; {
		changed = false
		for _, it := range s.items {
			v := max(it.metadata.Visibility, byContent[it.fingerprint], byShot[it.shot])
			it.metadata.Visibility = v
			if v > byShot[it.shot] {
				byShot[it.shot], changed = v, true
			}
			if it.fingerprint.Size > 0 && v > byContent[it.fingerprint] {
				byContent[it.fingerprint], changed = v, true
			}
		}
	}
}

// mergeLeftOut makes an item count as left out of Photos only if its duplicate does too, because people
// often leave out a folder that repeats their library. A copy in an album follows its original.
func (it *mediaItem) mergeLeftOut(duplicate *mediaItem) {
	if it.isAlbumCopy == duplicate.isAlbumCopy {
		it.IsLeftOut = it.IsLeftOut && duplicate.IsLeftOut
	} else if it.isAlbumCopy {
		it.IsLeftOut = duplicate.IsLeftOut
	}
}

// archiveLeftOut archives the new shots that the source leaves out of Photos. In the month folders they
// would otherwise appear in the timeline, and reach everybody with whom the user shares all photos.
func (s *scanner) archiveLeftOut() {
	isShownOrStored := func(it *mediaItem) bool { return !it.IsLeftOut || it.matchInStore != nil }
	for _, it := range s.items {
		if !slices.ContainsFunc(it.shot.files, isShownOrStored) {
			it.metadata.Visibility = max(it.metadata.Visibility, photometa.Archived)
		}
	}
}

// findHiddenSources records the uploaded files and zip files that contain hidden photos. It must run
// before duplicates are dropped.
func (s *scanner) findHiddenSources() {
	s.hiddenSources = map[string]bool{}
	for _, it := range s.items {
		if it.isHidden() && s.IsSourceInDestinationStore && !s.CannotHide {
			s.hiddenSources[it.SourceName()] = true
		}
	}
}

// hideSources marks the files in hiddenSources as hidden. They stay among the user's files after the
// import, where a link to their folder would otherwise reveal the hidden photos.
func (c *copier) hideSources(ctx context.Context) error {
	for name := range c.hiddenSources {
		info, err := fs.Stat(c.Source, name)
		if err == nil {
			err = hideFile(ctx, c.DestinationStore, name, info.Size())
		}
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return err
		}
	}
	return nil
}

func hideFile(ctx context.Context, store Store, path string, size int64) error {
	return store.AddMissingMetadata(ctx, IncomingFile{Path: path, Size: size, Visibility: photometa.Hidden})
}

// visibility returns the section to which the files of the shot go. If an earlier import has already
// applied the export's choice, only the stored files count, because the user may have moved them.
func (sh *shot) visibility() photometa.Visibility {
	var exported, applied, stored photometa.Visibility
	for _, it := range sh.files {
		exported = max(exported, it.metadata.Visibility)
		if h := it.matchInStore; h != nil {
			applied, stored = max(applied, h.ImportedVisibility), max(stored, h.Visibility)
		}
	}
	if applied >= exported {
		return stored
	}
	return max(exported, stored)
}

// resolveVisibility sets the final visibility of each item. If the destination cannot hide photos,
// it drops the hidden items. Archived items are imported, because the archive is not private.
func (s *scanner) resolveVisibility() {
	for _, it := range s.items {
		it.metadata.Visibility = it.shot.visibility()
		if it.isHidden() && !it.isFromExport { // in redhen, a hidden photo returns to its albums when it is unhidden
			it.metadata.AlbumTitles = nil
		}
		if it.isHidden() && s.CannotHide {
			if it.state, s.WithheldCount = stateDropped, s.WithheldCount+1; s.WithheldCount <= MaxListedFiles {
				s.WithheldPaths = append(s.WithheldPaths, collation.DisplayName(it.Path))
			}
		}
	}
	s.removeDroppedItems()
}

// needsVisibility reports whether an import has to move the file to the section v.
func (f ExistingFile) needsVisibility(v photometa.Visibility) bool {
	return v > max(f.Visibility, f.ImportedVisibility)
}

func (it *mediaItem) isHidden() bool { return it.metadata.Visibility == photometa.Hidden }

func (it *mediaItem) isArchived() bool { return it.metadata.Visibility == photometa.Archived }
