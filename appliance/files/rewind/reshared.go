package rewind

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A user who chooses to share a deleted or moved file again agrees to share its earlier content. If that
// content is missing, the rewind keeps newer content, which may be private.

// maxNumberedNames limits the search for a free name at a former place.
const maxNumberedNames = 1000

// formerPlace says where an item was before a rewind that is to change its content or to remove it.
type formerPlace struct {
	step    *catalog.RewindStep
	path    string         // empty if the item was in the trash
	folders []formerFolder // from the top down
}

// findFormerPlaces returns the places of the items that the rewind could share with their newer content.
// It does so even if no content is missing yet, because a house can go offline during the rewind, and
// the rewind can be interrupted. It stops at the first error, because the rewind must not start without
// all places.
func (sp Space) findFormerPlaces(ctx context.Context, r Request, steps []*catalog.RewindStep) (places []formerPlace, _ error) {
	sharesAgain := r.Reopen.Deleted || r.Reopen.Moved
	if !sharesAgain {
		return nil, nil
	}
	for _, s := range steps {
		if !changesContent(s) && s.Kind != catalog.Remove {
			continue
		}
		if isSingleRemoval(s) { // the file stays in its folder, whose former path may now be another folder's
			continue
		}
		places = append(places, formerPlace{step: s})
	}
	lookups, lookupCtx := errgroup.WithContext(ctx)
	lookups.SetLimit(space.MaxConcurrentWrites)
	for i := range places {
		lookups.Go(func() error {
			if err := lookupCtx.Err(); err != nil {
				return err
			}
			item, err := sp.files().Locate(lookupCtx, places[i].step.Node[:])
			places[i].path = item.Path
			return ignoreNotFound(err)
		})
	}
	if err := lookups.Wait(); err != nil {
		return nil, err
	}
	return places, sp.findFormerFolders(ctx, places)
}

// hasNewerContent reports whether a live item still has the content that the rewind was to replace or remove.
func (former formerPlace) hasNewerContent(item space.Info) bool {
	return former.step.Kind == catalog.Remove || item.VersionID == former.step.BaseVersion
}

// isAt reports whether the item has its former name in the folder dir. An item that the rewind was to
// remove is kept as a conflict copy, so its name does not count.
func (former formerPlace) isAt(item space.Info, dir string) bool {
	if former.path == "" || path.Dir(item.Path) != dir {
		return false
	}
	return former.step.Kind == catalog.Remove || path.Base(item.Path) == path.Base(former.path)
}

// putBackNewerContent returns the items that still have their newer content to their former places, and
// corrects their paths in kept. An error does not stop the handling of the other items.
func (sp Space) putBackNewerContent(ctx context.Context, places []formerPlace, kept *catalog.RewindGroup) error {
	nodes, _ := sp.findFolderNodes(ctx, places) // putBack repeats a lookup that has failed here
	mayHaveLeft := make([]bool, len(places))
	err := forEachConcurrently(places, func(i int, former formerPlace) error {
		item, err := sp.files().Locate(ctx, former.step.Node[:])
		if err == nil && former.hasNewerContent(item) {
			mayHaveLeft[i] = !former.isAt(item, path.Dir(former.path)) || !former.hasSameFolders(nodes)
		}
		return ignoreNotFound(err)
	})
	// The items move in turn, because one can contain another, or need the same name.
	folders := folderPaths{}
	for i, former := range places {
		if mayHaveLeft[i] {
			err = cmp.Or(err, sp.putBack(ctx, former, folders, kept))
		}
	}
	return err
}

// putBack returns one item to its former place, and numbers its name if that is taken. It looks the item
// up again, because the item may have moved with its folder.
func (sp Space) putBack(ctx context.Context, former formerPlace, folders folderPaths, kept *catalog.RewindGroup) error {
	item, err := sp.files().Locate(ctx, former.step.Node[:])
	if err != nil || !former.hasNewerContent(item) {
		return ignoreNotFound(err)
	}
	if former.path == "" {
		_, err := sp.files().Remove(ctx, item.Path, space.WriteOptions{})
		return err
	}
	dir, err := sp.ensureFormerFolder(ctx, former, folders)
	if err != nil || former.isAt(item, dir) {
		return err
	}
	movedTo, err := createWithFreeName(dir, path.Base(former.path), func(to string) error {
		_, err := sp.files().Move(ctx, item.Path, to, space.MoveOptions{})
		return err
	})
	if err != nil {
		return err
	}
	if i := slices.Index(kept.Paths, item.Path); i >= 0 {
		kept.Paths[i] = movedTo
	}
	return nil
}

// createWithFreeName calls create with the path of name in dir, and then with its numbered variants while
// the name is taken. It returns the last path.
func createWithFreeName(dir, name string, create func(p string) error) (string, error) {
	for n := 1; n < maxNumberedNames; n++ {
		p := space.Join(dir, space.NumberedName(name, n))
		if err := create(p); !errors.Is(err, space.ErrExists) && !errors.Is(err, space.ErrNameCollision) {
			return p, err
		}
	}
	return "", space.ErrExists
}
