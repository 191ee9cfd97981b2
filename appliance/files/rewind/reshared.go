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

// mustGetBack reports whether a live item has newer content, and has left the place.
func (former formerPlace) mustGetBack(item space.Info) bool {
	if former.step.Kind == catalog.Remove { // it is kept as a conflict copy, in a folder that may have moved
		return former.path == "" || path.Dir(item.Path) != path.Dir(former.path)
	}
	return item.VersionID == former.step.BaseVersion && item.Path != former.path
}

// putBackNewerContent returns the items that still have their newer content to their former places, and
// corrects their paths in kept. An error does not stop the handling of the other items.
func (sp Space) putBackNewerContent(ctx context.Context, places []formerPlace, kept *catalog.RewindGroup) error {
	places, folderErr := sp.avoidReplacedFolders(ctx, places)
	mustMove := make([]bool, len(places))
	err := forEachConcurrently(places, func(i int, former formerPlace) error {
		item, err := sp.files().Locate(ctx, former.step.Node[:])
		mustMove[i] = err == nil && former.mustGetBack(item)
		return ignoreNotFound(err)
	})
	// The items move in turn, because one can contain another, or need the same name.
	for i, former := range places {
		if mustMove[i] {
			err = cmp.Or(err, sp.putBack(ctx, former, kept))
		}
	}
	return cmp.Or(folderErr, err)
}

// putBack returns one item to its former place. It looks the item up again, because the item may have
// moved with its folder.
func (sp Space) putBack(ctx context.Context, former formerPlace, kept *catalog.RewindGroup) error {
	item, err := sp.files().Locate(ctx, former.step.Node[:])
	if err != nil || !former.mustGetBack(item) {
		return ignoreNotFound(err)
	}
	if former.path == "" {
		_, err := sp.files().Remove(ctx, item.Path, space.WriteOptions{})
		return err
	}
	movedTo, err := sp.moveBack(ctx, item.Path, former.path)
	if err != nil {
		return err
	}
	if i := slices.Index(kept.Paths, item.Path); i >= 0 {
		kept.Paths[i] = movedTo
	}
	return nil
}

// moveBack moves an item to a path whose folder the rewind may have moved or removed. It numbers the name
// if that is taken, and returns the new path.
func (sp Space) moveBack(ctx context.Context, from, to string) (string, error) {
	dir, name := space.Split(to)
	dir, err := sp.files().EnsureFolder(ctx, dir) // the folder's name may be taken too, or differ in case
	if err != nil {
		return "", err
	}
	for n := 1; n < maxNumberedNames; n++ {
		to = space.Join(dir, space.NumberedName(name, n))
		_, err := sp.files().Move(ctx, from, to, space.MoveOptions{})
		if !errors.Is(err, space.ErrExists) && !errors.Is(err, space.ErrNameCollision) {
			return to, err
		}
	}
	return "", space.ErrExists
}
