package importer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
)

// UndoResult says what became of the files of an import.
type UndoResult struct {
	// Removed can come back like all that is removed.
	Removed int `json:"removed"`
	// Changed have other bytes by now, and stay.
	Changed int `json:"changed"`
}

// Undo removes what came with an import, wherever it was moved, then its report, and the folders
// of months and years that are empty by that. What was here before stays, and so do copies
// that were made since. It may be begun again. tell hears of each file, and may be nil.
func (f *SpaceStore) Undo(ctx context.Context, id ID, onProgress func(UndoResult)) (done UndoResult, _ error) {
	files, changed, err := f.findImportedFiles(ctx, id)
	if err != nil {
		return done, err
	}
	done.Changed = changed
	var mu sync.Mutex // guards done
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallelCopies * smallFilesPerSlot)
	for _, i := range files {
		group.Go(func() error {
			deleted, err := f.removeIfUnchanged(groupCtx, i)
			mu.Lock()
			defer mu.Unlock()
			if deleted {
				done.Removed++
			}
			if onProgress != nil {
				onProgress(done)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return done, err
	}
	return done, f.cleanUpAfterUndo(ctx, id, files)
}

// findImportedFiles returns the files that have the mark of an import and the bytes that it names. A copy
// has both, too: the oldest is the one that came.
func (f *SpaceStore) findImportedFiles(ctx context.Context, id ID) (files []space.Info, changed int, _ error) {
	oldest := map[string]space.Info{}
	err := f.walkFiles(ctx, "/", func(i space.Info) {
		from, sum := parseImportMarker(i)
		if first, ok := oldest[sum]; from == id && id != "" && (!ok || i.Created.Before(first.Created)) {
			i.Props = nil
			oldest[sum] = i
		}
	})
	if err != nil {
		return nil, 0, err
	}
	for sum, i := range oldest {
		now, err := f.Fingerprint(ctx, i.Path)
		switch {
		case err != nil:
			return nil, 0, err
		case shortChecksum(now) == sum:
			files = append(files, i)
		default:
			changed++
		}
	}
	return files, changed, nil
}

// removeIfUnchanged removes a file or folder if it is as it was.
func (f *SpaceStore) removeIfUnchanged(ctx context.Context, i space.Info) (deleted bool, _ error) {
	var opt space.WriteOptions
	if tag := i.ETag(); tag != "" {
		opt.IfMatch = []string{tag}
	}
	_, err := f.fs.Remove(ctx, i.Path, opt)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrPrecondition) {
		return false, nil
	}
	return err == nil, err
}

func (f *SpaceStore) cleanUpAfterUndo(ctx context.Context, id ID, removed []space.Info) error {
	folders := map[string]bool{}
	for _, i := range removed {
		if monthFolderPattern.MatchString(i.Path) {
			month, _ := space.Split(i.Path)
			year, _ := space.Split(month)
			folders[month], folders[year] = true, true
		}
	}
	for _, dir := range slices.Backward(slices.Sorted(maps.Keys(folders))) {
		if err := f.removeDirIfEmpty(ctx, dir); err != nil {
			return err
		}
	}
	reports, err := f.ListImports(ctx)
	for _, r := range reports {
		if r.ID == id && err == nil {
			_, err = f.removeIfUnchanged(ctx, r.ReportFile)
		}
	}
	return err
}

func (f *SpaceStore) removeDirIfEmpty(ctx context.Context, dir string) error {
	info, err := f.fs.Stat(ctx, dir)
	var list []space.Info
	if err == nil {
		list, err = f.fs.List(ctx, dir)
	}
	if err == nil && len(list) == 0 {
		_, err = f.removeIfUnchanged(ctx, info)
	}
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}
