package rewind

import (
	"context"
	"errors"
	"path"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A plan knows only the catalog, which also lists versions whose content is missing. If such a version
// replaced an intact file, the intact content would expire. A version that waits for an offline box or
// an absent backup counts as missing too, because neither may return.

// keepTimeout limits how long a rewind may take to correct its steps for missing content.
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

// keepReplacedFiles handles the files and folders that were deleted or moved away, and then created again.
// If the earlier item has taken the name back but cannot be read completely, the newer one returns from the
// trash as a conflict copy, and is added to kept. Repeating the rewind keeps that copy in the same way.
func (sp Space) keepReplacedFiles(ctx context.Context, steps []*catalog.RewindStep, kept *catalog.RewindGroup) error {
	if sp.store.HasAllContents(ctx) {
		return nil
	}
	keptPaths := map[string]bool{}
	for _, s := range firstStepsOfRemovedNodes(steps) {
		isMissing, err := sp.lacksContentAt(ctx, s.Dir, catalog.NameBeforeConflict(s.Name))
		if err != nil {
			return err
		}
		if !isMissing {
			continue
		}
		isApplied, err := sp.undoRemoval(ctx, s)
		if err != nil {
			return err
		}
		if isApplied {
			p := sp.pathOf(ctx, s)
			keptPaths[p] = true
			kept.Add(1, func() string { return p })
		}
	}
	return sp.refillFolders(ctx, steps, keptPaths)
}

// refillFolders brings back the files of other users into the folders that have returned from the trash. A
// plan removes such files singly, so that their authors can restore them.
func (sp Space) refillFolders(ctx context.Context, steps []*catalog.RewindStep, folders map[string]bool) error {
	if len(folders) == 0 {
		return nil
	}
	for _, s := range steps {
		if s.Kind != catalog.Remove || !s.EmptiesDir() {
			continue
		}
		dir, err := sp.files().Locate(ctx, s.Dir[:])
		if err == nil && isWithinAny(dir.Path, folders) {
			_, err = sp.undoRemoval(ctx, s)
		}
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return err
		}
	}
	return nil
}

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
// folder with such a file. It ignores the case of the name.
func (sp Space) lacksContentAt(ctx context.Context, dir catalog.NodeID, name string) (bool, error) {
	err := sp.checkReadableAt(ctx, dir, name)
	switch {
	case errors.Is(err, space.ErrContentUnavailable):
		return true, nil
	case errors.Is(err, space.ErrNotFound):
		return false, nil
	}
	return false, err
}

func (sp Space) checkReadableAt(ctx context.Context, dir catalog.NodeID, name string) error {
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
	for file, err := range files.Find(ctx, p, catalog.FileQuery{}) {
		if err == nil {
			err = files.CheckReadable(ctx, file.Path)
		}
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return err
		}
	}
	return nil
}
