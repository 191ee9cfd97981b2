package rewind

import (
	"context"
	"errors"
	"path"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// A user who chooses to share a deleted or moved file again agrees to share its earlier content. If that
// content is missing, the file still has newer content, which may be private.

// formerPlace says where a file was before a rewind that is to change its content.
type formerPlace struct {
	step *catalog.RewindStep // changes the content
	path string              // empty if the file was in the trash
}

// findFormerPlaces returns the places of the files that the steps could share with their newer content.
func (sp Space) findFormerPlaces(ctx context.Context, r Request, steps []*catalog.RewindStep) (places []formerPlace, _ error) {
	sharesAgain := r.Reopen.Deleted || r.Reopen.Moved
	if !sharesAgain || sp.store.HasAllContents(ctx) {
		return nil, nil
	}
	for _, s := range steps {
		if !changesContent(s) {
			continue
		}
		file, err := sp.files().Locate(ctx, s.Node[:])
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return nil, err
		}
		places = append(places, formerPlace{step: s, path: file.Path})
	}
	return places, nil
}

// putBackNewerContent returns the files that still have their newer content to their former places, and
// corrects their paths in kept.
func (sp Space) putBackNewerContent(ctx context.Context, places []formerPlace, kept *catalog.RewindGroup) error {
	for _, former := range places {
		file, err := sp.files().Locate(ctx, former.step.Node[:])
		if errors.Is(err, space.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		if file.VersionID != former.step.BaseVersion || file.Path == former.path {
			continue
		}
		if former.path != "" && sp.moveBack(ctx, file.Path, former.path) == nil {
			if i := slices.Index(kept.Paths, file.Path); i >= 0 {
				kept.Paths[i] = former.path
			}
			continue
		}
		// The file was in the trash, or its former name is taken.
		if _, err := sp.files().Remove(ctx, file.Path, space.WriteOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// moveBack moves a file to a path whose folder the rewind may have moved or removed.
func (sp Space) moveBack(ctx context.Context, from, to string) error {
	if _, err := sp.files().EnsureFolder(ctx, path.Dir(to)); err != nil {
		return err
	}
	_, err := sp.files().Move(ctx, from, to, space.MoveOptions{})
	return err
}
