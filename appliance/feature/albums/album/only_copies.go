package album

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/visibility"
	"redhen/raftnode/storage/manifest"
)

// OnlyCopies lists the photos and videos of an album that no library is known to have.
type OnlyCopies struct {
	// Own holds those of the user, including the uploads of the user's guests.
	Own []space.Info
	// OtherAuthors lists the other users who have such a file. Their libraries are not searched.
	OtherAuthors []ident.AccountID
}

// HasOriginal reports whether the file of an album that has the given properties follows an original.
func HasOriginal(props map[string][]byte) bool {
	_, ok := originalOf(space.Info{Props: props})
	return ok
}

// FindOnlyCopies returns the only copies among some files of an album, and in some of its folders.
func (l *OwnLibrary) FindOnlyCopies(ctx context.Context, album *space.FS, entries []space.Info) (only OnlyCopies, _ error) {
	var own []space.Info
	visit := func(file space.Info) {
		switch {
		case !photometa.IsPhotoOrVideo(file.Name):
		case file.Author == l.own.Account():
			own = append(own, file)
		case !HasOriginal(file.Props) && !slices.Contains(only.OtherAuthors, file.Author):
			only.OtherAuthors = append(only.OtherAuthors, file.Author)
		}
	}
	for _, entry := range entries {
		if !entry.IsDir {
			visit(entry)
		} else if err := walkFiles(ctx, album, entry.Path, visit); err != nil {
			return OnlyCopies{}, err
		}
	}
	var err error
	// mutant: remove the only copy of a photo from an album without saying so
	only.Own, err = l.missingFromLibrary(ctx, album, own)
	return only, err
}

// missingFromLibrary returns those of the user's files in an album that have neither an original nor
// an identical photo in the library.
func (l *OwnLibrary) missingFromLibrary(ctx context.Context, album *space.FS, files []space.Info) (missing []space.Info, _ error) {
	hasOriginal := make([]bool, len(files))
	contents := make([]manifest.Fingerprint, len(files))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentOriginalLookups)
	for i, file := range files {
		group.Go(func() (err error) {
			hasOriginal[i], err = l.hasIntactOriginal(groupCtx, file)
			if err == nil && !hasOriginal[i] {
				contents[i], err = album.Fingerprint(groupCtx, file.Path)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil || !slices.Contains(hasOriginal, false) {
		return nil, err
	}
	identical, err := l.findContents(ctx, contents...)
	for i, file := range files {
		if _, ok := identical[contents[i]]; !ok && !hasOriginal[i] {
			missing = append(missing, file)
		}
	}
	return missing, err
}

// hasIntactOriginal reports whether the user loses nothing with their file in an album.
func (l *OwnLibrary) hasIntactOriginal(ctx context.Context, file space.Info) (bool, error) {
	o, isCopy := originalOf(file)
	switch {
	case visibility.IsOriginalDeleted(file.Props): // the user has chosen to delete the photo
		return true, nil
	case !isCopy:
		return false, nil
	case o.Space != l.own.Identity().Shard: // the original is in a folder that somebody shares with the user
		return true, nil
	}
	src, err := l.own.Locate(ctx, o.node())
	return err == nil && src.Size == file.Size, ignoreNotFound(err)
}

// Keep copies files of [OnlyCopies.Own] into the library, and lets the album's files follow those
// originals. It can be repeated after an error. Lost files cause a [space.LostFilesError] once all others
// are copied.
func (l *OwnLibrary) Keep(ctx context.Context, album *space.FS, files []space.Info) error {
	if len(files) == 0 {
		return nil
	}
	dir, err := l.ensureFolder(ctx)
	if err != nil {
		return err
	}
	props := append(slices.Clip(copiedPropsWithPlace), photometa.VisibilityProp) // a hidden photo stays hidden
	var lost space.LostFiles
	_, errs := space.WriteConcurrently(files, func(file space.Info) (space.WriteResult, error) {
		saved, err := l.own.AddFromSpace(ctx, album, file.Path, space.Join(dir, file.Name), props...)
		if err != nil {
			return saved, lost.Skip(file.Name, err)
		}
		if l.photos != nil {
			l.photos.CopyThumbnail(ctx, album, file.Path, l.own, saved.Info.Path)
		}
		return saved, l.link(ctx, album, file, saved.Info.Path)
	})
	return cmp.Or(cmp.Or(errs...), lost.Err())
}
