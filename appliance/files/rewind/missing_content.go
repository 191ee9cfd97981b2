package rewind

import (
	"cmp"
	"context"
	"errors"
	"path"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/provision/slots"
	"redhen/raftnode/fsm/catalog"
)

// A plan knows only the catalog, which also lists versions whose content is missing. If such a version
// replaced an intact file, the intact content would expire. A version that waits for an offline box or
// an absent backup counts as missing too, because neither may return.

// keepTimeout limits how long each of a rewind's corrections for missing content may take.
const keepTimeout = 30 * time.Minute

// errContentMissing means that a file keeps its content, because its earlier content cannot be read.
var errContentMissing = errors.New("the earlier content is missing")

// files returns a view of the space without access rules.
func (sp Space) files() *space.FS {
	return space.New(space.Config{Store: sp.store, Availability: sp.store, Account: sp.user})
}

// changesContent reports whether a step makes an earlier version of a file current.
func changesContent(s *catalog.RewindStep) bool {
	return s.Kind == catalog.Restore && s.RestoreVersion != s.BaseVersion
}

// applyStep writes a step and reports whether it took effect. It returns errContentMissing instead of
// making a version current that cannot be read.
func (sp Space) applyStep(ctx context.Context, s *catalog.RewindStep) (isApplied bool, _ error) {
	if !changesContent(s) || sp.store.HasAllContents(ctx) {
		return sp.write(ctx, s.Op())
	}
	if s.ToName != "" { // the file must leave the trash before its versions can be read
		undelete := catalog.RewindStep{Kind: catalog.Restore, Node: s.Node, Dir: s.Dir, Name: s.Name, ToDir: s.ToDir, ToName: s.ToName}
		if isApplied, err := sp.write(ctx, undelete.Op()); !isApplied || err != nil {
			return false, err
		}
	}
	err := sp.files().CheckVersionReadable(ctx, sp.pathOf(ctx, s), s.RestoreVersion)
	switch {
	case errors.Is(err, space.ErrContentUnavailable):
		return false, errContentMissing
	case errors.Is(err, space.ErrNotFound): // the file has changed since the plan was made
		return false, nil
	case err != nil:
		return false, err
	}
	return sp.write(ctx, s.Op())
}

func (sp Space) write(ctx context.Context, op catalog.Op) (isApplied bool, _ error) {
	out, _, err := sp.store.Write(ctx, sp.user, op, 0)
	return !out.Status.IsRejected(), space.MapStoreError(err)
}

// applyCorrections corrects the steps for missing content, even if ctx has ended. Each correction has its
// own time limit, so that slow reads in the first one cannot leave newer content shared.
func (sp Space) applyCorrections(ctx context.Context, steps []*catalog.RewindStep, places []formerPlace, kept *catalog.RewindGroup) error {
	ctx = context.WithoutCancel(ctx)
	keepCtx, cancelKeep := context.WithTimeout(ctx, keepTimeout)
	defer cancelKeep()
	err := sp.keepReplacedFiles(keepCtx, steps, kept)

	putBackCtx, cancelPutBack := context.WithTimeout(ctx, keepTimeout)
	defer cancelPutBack()
	return cmp.Or(err, sp.putBackNewerContent(putBackCtx, places, kept))
}

// forEachConcurrently calls fn for all items, even if some calls fail, and returns the first error. At a
// box without a replica, each lookup is a round trip, so that many in turn would exceed keepTimeout.
func forEachConcurrently[T any](items []T, fn func(i int, item T) error) error {
	var group errgroup.Group
	group.SetLimit(space.MaxConcurrentWrites)
	for i, item := range items {
		group.Go(func() error { return fn(i, item) })
	}
	return group.Wait()
}

func ignoreNotFound(err error) error {
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}

// keepReplacedFiles handles the files and folders that were deleted or moved away, and then created again.
// If the earlier item has taken the name back but cannot be read completely, the newer one returns from the
// trash as a conflict copy, and is added to kept. Repeating the rewind keeps that copy in the same way.
// An error does not stop the handling of the other items.
func (sp Space) keepReplacedFiles(ctx context.Context, steps []*catalog.RewindStep, kept *catalog.RewindGroup) error {
	if sp.store.HasAllContents(ctx) {
		return nil
	}
	removed := firstStepsOfRemovedNodes(steps)
	paths := make([]string, len(removed)) // empty for the items that stay in the trash
	readSlots := make(chan struct{}, space.MaxConcurrentWrites)
	err := forEachConcurrently(removed, func(i int, s *catalog.RewindStep) error {
		isMissing, err := sp.lacksContentAt(ctx, s.Dir, catalog.NameBeforeConflict(s.Name), readSlots)
		if err != nil || !isMissing {
			return err
		}
		isApplied, err := sp.undoRemoval(ctx, s)
		if err == nil && isApplied {
			paths[i] = sp.pathOf(ctx, s)
		}
		return err
	})
	keptPaths := map[string]bool{}
	for _, p := range paths {
		if p != "" {
			keptPaths[p] = true
			kept.Add(1, func() string { return p })
		}
	}
	return cmp.Or(err, sp.refillFolders(ctx, steps, keptPaths))
}

// refillFolders brings back the files of other users into the folders that have returned from the trash. A
// plan removes such files singly, so that their authors can restore them.
func (sp Space) refillFolders(ctx context.Context, steps []*catalog.RewindStep, folders map[string]bool) error {
	if len(folders) == 0 {
		return nil
	}
	return forEachConcurrently(steps, func(_ int, s *catalog.RewindStep) error {
		if !isSingleRemoval(s) {
			return nil
		}
		dir, err := sp.files().Locate(ctx, s.Dir[:])
		if err == nil && isWithinAny(dir.Path, folders) {
			_, err = sp.undoRemoval(ctx, s)
		}
		return ignoreNotFound(err)
	})
}

// isSingleRemoval reports whether a step removes another user's file from a folder that a later step removes.
func isSingleRemoval(s *catalog.RewindStep) bool { return s.Kind == catalog.Remove && s.EmptiesDir() }

// isWithinAny reports whether the absolute path p is one of the folders, or lies below one.
func isWithinAny(p string, folders map[string]bool) bool {
	for ; p != "/"; p = path.Dir(p) {
		if folders[p] {
			return true
		}
	}
	return false
}

// undoRemoval restores the node of a step to the place that it had before that step.
func (sp Space) undoRemoval(ctx context.Context, s *catalog.RewindStep) (isApplied bool, _ error) {
	undelete := catalog.RewindStep{Kind: catalog.Restore, Node: s.Node, ToDir: s.Dir, ToName: s.Name}
	return sp.write(ctx, undelete.Op())
}

// firstStepsOfRemovedNodes returns the first step of each node that the steps remove. That step has the
// node's place before the rewind, whereas the removal may have a temporary name.
func firstStepsOfRemovedNodes(steps []*catalog.RewindStep) (first []*catalog.RewindStep) {
	isRemoved := map[catalog.NodeID]bool{}
	for _, s := range steps {
		if s.Kind == catalog.Remove {
			isRemoved[s.Node] = true
		}
	}
	for _, s := range steps {
		if isRemoved[s.Node] {
			first = append(first, s)
			delete(isRemoved, s.Node)
		}
	}
	return first
}

// lacksContentAt reports whether a name in a directory belongs to a file that cannot be read, or to a
// folder with such a file. It ignores the case of the name. The semaphore readSlots limits how many files
// in folders all concurrent calls check at once.
func (sp Space) lacksContentAt(ctx context.Context, dir catalog.NodeID, name string, readSlots chan struct{}) (bool, error) {
	err := sp.checkReadableAt(ctx, dir, name, readSlots)
	switch {
	case errors.Is(err, space.ErrContentUnavailable):
		return true, nil
	case errors.Is(err, space.ErrNotFound):
		return false, nil
	}
	return false, err
}

func (sp Space) checkReadableAt(ctx context.Context, dir catalog.NodeID, name string, readSlots chan struct{}) error {
	files, dirPath := sp.files(), "/"
	if dir != catalog.RootNodeID {
		info, err := files.Locate(ctx, dir[:])
		if err != nil {
			return err
		}
		dirPath = info.Path
	}
	entry, err := sp.store.LookupName(ctx, dirPath[1:], name)
	if entry == nil {
		return space.MapStoreError(err)
	}
	p := space.Join(dirPath, entry.Name)
	if !entry.IsDir {
		return files.CheckReadable(ctx, p)
	}
	return sp.checkFolderReadable(ctx, p, readSlots)
}

// checkFolderReadable checks the files below a folder concurrently. [space.ErrContentUnavailable] takes
// precedence over the errors of other files.
func (sp Space) checkFolderReadable(ctx context.Context, folder string, readSlots chan struct{}) error {
	var checks errgroup.Group
	var isMissing atomic.Bool
	var listErr error
	files := sp.files()
	for file, err := range files.Find(ctx, folder, catalog.FileQuery{}) {
		if isMissing.Load() {
			break
		}
		if err == nil {
			err = slots.Acquire(ctx, readSlots)
		}
		if err != nil {
			listErr = ignoreNotFound(err)
			break
		}
		checks.Go(func() error {
			defer func() { <-readSlots }()
			err := files.CheckReadable(ctx, file.Path)
			if errors.Is(err, space.ErrContentUnavailable) {
				isMissing.Store(true)
			}
			return ignoreNotFound(err)
		})
	}
	checkErr := checks.Wait()
	if isMissing.Load() {
		return space.ErrContentUnavailable
	}
	return cmp.Or(checkErr, listErr)
}
