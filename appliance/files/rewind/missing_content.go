package rewind

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A plan knows only the catalog, which also lists versions whose content is missing. If such a version
// replaced an intact file, the intact content would expire. A version that waits for an offline box or
// an absent backup counts as missing too, because neither may return.

// keepTimeout limits how long a rewind may take to keep and to list the newer files after its last step.
const keepTimeout = 30 * time.Minute

// maxConcurrentChecks limits how many contents are checked at once, which may fetch them from a backup.
const maxConcurrentChecks = 8

// files returns a view of the space without access rules.
func (sp Space) files() *space.FS {
	return space.New(space.Config{Store: sp.store, Availability: sp.store, Account: sp.user})
}

// changesContent reports whether a step makes an earlier version of a file current.
func changesContent(s *catalog.RewindStep) bool {
	return s.Kind == catalog.Restore && s.RestoreVersion != s.BaseVersion
}

// planReadable plans a rewind whose steps make only readable contents current. It also returns the steps
// that it has dropped for that reason, one for each file.
func (sp Space) planReadable(ctx context.Context, r Request) (p Preview, steps, missing []*catalog.RewindStep, err error) {
	opt := planOptions{withSteps: true}
	p, steps, err = sp.plan(ctx, r, opt)
	if err != nil || !slices.ContainsFunc(steps, changesContent) || sp.store.HasAllContents(ctx) {
		return p, steps, nil, err
	}
	opt.listsContents = true // only now, because an older box cannot make such a plan
	isChecked := map[catalog.NodeID]bool{}
	for {
		// p.Request skips what has changed since the first plan.
		if p, steps, err = sp.plan(ctx, p.Request, opt); err != nil {
			return p, nil, nil, err
		}
		found, err := sp.findMissingContents(ctx, steps, isChecked)
		if err != nil || len(found) == 0 {
			return p, steps, missing, err
		}
		missing = append(missing, found...)
		for _, s := range found {
			opt.missingContents = append(opt.missingContents, s.Node)
		}
	}
}

// findMissingContents returns the steps that give a file a content that cannot be read. It skips
// the files in isChecked, and adds the others to it.
func (sp Space) findMissingContents(ctx context.Context, steps []*catalog.RewindStep, isChecked map[catalog.NodeID]bool) (missing []*catalog.RewindStep, _ error) {
	isMissing := make([]bool, len(steps))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentChecks)
	for i, s := range steps {
		if s.Content == nil || isChecked[s.Node] {
			continue
		}
		isChecked[s.Node] = true
		group.Go(func() error {
			err := sp.files().CheckContentReadable(ctx, *s.Content)
			if isMissing[i] = errors.Is(err, space.ErrContentUnavailable); isMissing[i] {
				return ctx.Err()
			}
			return err
		})
	}
	err := group.Wait()
	for i, s := range steps {
		if isMissing[i] {
			missing = append(missing, s)
		}
	}
	return missing, err
}

// reportMissing adds the files whose earlier content is missing to res, according to where they are now.
func (sp Space) reportMissing(ctx context.Context, missing []*catalog.RewindStep, res *Result) error {
	for _, s := range missing {
		info, err := sp.files().Locate(ctx, s.Node[:])
		switch {
		case errors.Is(err, space.ErrNotFound):
			res.DamagedInTrash.Add(1, func() string { return "/" + s.Name })
		case err != nil:
			return err
		default:
			res.Damaged.Add(1, func() string { return info.Path })
		}
	}
	return nil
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
