package photosui

import (
	"context"
	"errors"
	"maps"
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// confirmRemoval is like removePhotos, but first names the people who would lose the photos, and the
// files that the user has filed outside the folders where photos arrive.
func (v *request) confirmRemoval(o *photolib.Timeline, list []photolib.Photo, next, back string) error {
	question := filesui.AccessQuestion{
		Title:     v.Translate("audience.ask.photos.delete", "n", len(list)),
		Button:    v.Translate("files.remove"),
		CancelURL: back,
		IsOneFile: len(list) == 1,
	}
	if v.album != nil && v.album.Share == nil {
		question.Title = v.Translate("audience.ask.photos.remove", "n", len(list))
		question.Button = v.Translate("album.out")
	}
	question.Compare = func(ctx context.Context, grants *audience.Grants) (audience.Change, error) {
		files, err := v.statItemFiles(ctx, o, list)
		if err != nil {
			return audience.Change{}, err
		}
		return v.FilePages.CompareDeletion(ctx, v.Request, grants, files)
	}
	var paths []string
	for _, ph := range list {
		paths = append(paths, o.ItemPaths(ph.Path)...)
	}
	question.Warn = v.warnOfFiledFiles(paths)
	remove := func() error { return v.removePhotos(o, list, next, back) }
	if v.album == nil || !v.album.IsPhotoAlbum() {
		return v.FilePages.ConfirmAccessChange(v.Request, v.spaceFS, question, remove)
	}
	files, err := v.statItemFiles(v.R.Context(), o, list)
	if err != nil {
		return err
	}
	return v.FilePages.ConfirmRemovalFromAlbum(v.Request, v.spaceFS, question, files, remove)
}

// warnOfFiledFiles returns the [filesui.AccessQuestion.Warn] for deleting the files at paths.
func (v *request) warnOfFiledFiles(paths []string) func(context.Context) (string, error) {
	if v.album != nil {
		return nil
	}
	return func(ctx context.Context) (string, error) {
		warning := v.FilePages.WarnOfFiledFiles(ctx, v.Request, v.spaceFS, paths)
		if warning == "" {
			return "", nil
		}
		return warning + " " + v.Translate("photos.filed.hint"), nil
	}
}

// confirmDuplicateRemoval removes the redundant copies among paths, but first names the people who
// would lose them.
func (v *request) confirmDuplicateRemoval(o *photolib.Timeline, paths []string, back string) error {
	plans, err := v.planDuplicateRemovals(o, paths)
	if err != nil {
		return err
	}
	var removed []string
	for _, plan := range plans {
		for _, c := range plan.removed {
			removed = append(removed, c.Path)
		}
	}
	question := filesui.AccessQuestion{
		Title:     v.Translate("audience.ask.duplicates", "n", len(removed)),
		Button:    v.Translate("files.remove"),
		Warn:      v.warnOfFiledFiles(removed),
		CancelURL: back,
	}
	question.Compare = func(ctx context.Context, grants *audience.Grants) (audience.Change, error) {
		return v.compareDuplicateRemoval(ctx, grants, plans)
	}
	return v.FilePages.ConfirmAccessChange(v.Request, v.spaceFS, question, func() error { return v.removeDuplicates(plans, paths, back) })
}

func (v *request) compareDuplicateRemoval(ctx context.Context, grants *audience.Grants, plans []duplicateRemoval) (audience.Change, error) {
	var shared []space.Info
	var partners audience.Readers
	for _, plan := range plans {
		for _, c := range plan.removed {
			if c.IsShared {
				shared = append(shared, c.Info)
			}
		}
		lost, err := plan.findLosingPartners(ctx, grants)
		if err != nil {
			return audience.Change{}, err
		}
		partners = partners.Union(lost)
	}
	if len(shared) == 0 {
		return audience.Change{Lost: partners}, nil
	}
	change, err := v.FilePages.CompareDeletion(ctx, v.Request, grants, shared)
	others := change.Lost.For(audience.Owner, audience.Member, audience.Link, audience.Site)
	return audience.Change{Lost: others.Union(partners)}, err
}

// findLosingPartners returns the partners who see a removed copy but not the kept one. A partner's
// timeline shows a photo once, so it does not matter which copy stands for it.
func (plan duplicateRemoval) findLosingPartners(ctx context.Context, grants *audience.Grants) (partners audience.Readers, _ error) {
	for _, c := range plan.removed {
		change, err := grants.Delete(ctx, c.Info)
		if err != nil {
			return nil, err
		}
		partners = partners.Union(change.Lost.For(audience.Partner))
	}
	if len(partners) == 0 {
		return nil, nil
	}
	ofKept, err := grants.Delete(ctx, plan.kept.Info) // unlike Readers, it reads the folders above the file
	seeing := ofKept.Lost.For(audience.Partner)
	return slices.DeleteFunc(partners, func(r audience.Reader) bool { return seeing.Includes(r.Account) }), err
}

// confirmMove is like movePhotos, but first names the people who would gain or lose the photos.
func (v *request) confirmMove(o *photolib.Timeline, list []photolib.Photo, m sectionMove, next, back string) error {
	question := filesui.AccessQuestion{
		Title:     v.Translate(m.questionKey, "n", len(list)),
		Button:    v.Translate(m.LabelKey),
		IsOneFile: len(list) == 1,
		CancelURL: back,
	}
	question.Compare = func(ctx context.Context, grants *audience.Grants) (audience.Change, error) {
		files, err := v.statItemFiles(ctx, o, list)
		if err != nil {
			return audience.Change{}, err
		}
		return v.compareMove(ctx, grants, files, m.target)
	}
	return v.FilePages.ConfirmAccessChange(v.Request, v.spaceFS, question, func() error { return v.movePhotos(list, m, next, back) })
}

func (v *request) compareMove(ctx context.Context, grants *audience.Grants, files []space.Info, target photometa.Visibility) (change audience.Change, _ error) {
	for _, file := range files {
		change.Add(grants.SetVisibility(file, target))
	}
	if (target == photometa.Hidden) == (v.visibility == photometa.Hidden) { // archived photos stay in albums
		return change, nil
	}
	inAlbums, err := v.FilePages.ReadersOfCopies(ctx, v.Request, grants, files, album.Album.FollowsHidingOf)
	if target == photometa.Hidden {
		change.Add(audience.Change{Lost: inAlbums})
	} else {
		change.Add(audience.Change{Gained: inAlbums})
	}
	return change, err
}

// statItemFiles returns the existing files of the photos. Their properties hold the date of the
// photo, on which the access of a partner depends.
func (v *request) statItemFiles(ctx context.Context, o *photolib.Timeline, list []photolib.Photo) (files []space.Info, _ error) {
	for _, ph := range list {
		for _, path := range o.ItemPaths(ph.Path) {
			file, err := v.spaceFS.Stat(ctx, path)
			if errors.Is(err, space.ErrNotFound) {
				continue
			} else if err != nil {
				return nil, err
			}
			props := map[string][]byte{}
			maps.Copy(props, file.Props)
			props[photometa.TakenAtProp] = photometa.FormatTakenAt(ph.TakenAt)
			file.Props = props
			files = append(files, file)
		}
	}
	return files, nil
}

// monthOf returns the folder in which a copy of somebody else's photo is saved.
func monthOf(f locatedFile) string { return photosRoot + f.photo.TakenAt.Format("/2006/01") }

// confirmSaving is like saveCopies, but first names the people who would see the copies.
func (v *request) confirmSaving(files []locatedFile, back string) error {
	var folders []string
	for _, f := range files {
		if f.photo.SharedBy != "" && !slices.Contains(folders, monthOf(f)) {
			folders = append(folders, monthOf(f))
		}
	}
	return v.FilePages.ConfirmSaving(v.Request, v.spaceFS, folders, back, func() error { return v.saveCopies(files, back) })
}
