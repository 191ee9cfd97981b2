package album

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// uploadFolderName is the top-level folder of a user's own space that gets the originals of the photos
// which the user uploads into albums.
const uploadFolderName = "Album uploads"

// IsInUploadFolder reports whether a clean path of a user's own space is below a folder that
// [OwnLibrary.ChooseFolder] may choose.
func IsInUploadFolder(path string) bool {
	top, _, isBelow := strings.Cut(path[1:], "/")
	name, _, _ := strings.Cut(top, " (")
	return isBelow && strings.EqualFold(name, uploadFolderName)
}

// OwnLibrary puts the photos of albums into the library of one user. It is safe for concurrent use.
type OwnLibrary struct {
	albums Albums
	own    *space.FS
	photos *photolib.Library
}

// OwnLibrary returns the library in own, which is a user's view of their own space. If photos is nil,
// a photo is not recognised by its content.
func (albums Albums) OwnLibrary(own *space.FS, photos *photolib.Library) *OwnLibrary {
	return &OwnLibrary{albums, own, photos}
}

// IsPhotoAlbum reports whether a is an album, as opposed to a shared folder or a shared file.
func (a Album) IsPhotoAlbum() bool { return a.Share == nil && !a.IsSharedFolder }

// UploadFolder is the folder of a user's own space that gets photos from albums. It need not exist.
type UploadFolder struct {
	Path string
	// Readers lists the others who see the photos in it. They would see them in any new folder too.
	Readers audience.Readers
}

// ChooseFolder returns the first of "Album uploads", "Album uploads (2)" and so on that has no readers.
// If even a new folder would have some, it returns the first that gives nobody further access.
func (l *OwnLibrary) ChooseFolder(ctx context.Context) (UploadFolder, error) {
	var candidates []UploadFolder
	for n := 1; ; n++ {
		name := space.NumberedName(uploadFolderName, n)
		existing, err := l.own.StatAnyCase(ctx, "/", name)
		isNew := errors.Is(err, space.ErrNotFound)
		switch {
		case isNew:
			existing.Path = "/" + name
		case err != nil:
			return UploadFolder{}, err
		case !existing.IsDir:
			continue
		}
		readers, err := l.otherReaders(ctx, space.Info{Path: path.Join(existing.Path, "photo.jpg"), Author: l.own.Account()})
		if err != nil {
			return UploadFolder{}, err
		}
		candidates = append(candidates, UploadFolder{existing.Path, readers})
		if isNew || len(readers) == 0 {
			first := slices.IndexFunc(candidates, func(f UploadFolder) bool { return readers.IncludesAll(f.Readers) })
			return candidates[first], nil
		}
	}
}

// otherReaders returns who else sees a photo of the library, which need not exist yet.
func (l *OwnLibrary) otherReaders(ctx context.Context, photo space.Info) (audience.Readers, error) {
	grants, err := l.albums.Audience().LoadFor(ctx, l.own, photo)
	if err != nil {
		return nil, err
	}
	return grants.Readers(photo).Without(l.own.Account()), nil
}

// IsOffline reports whether no box with the library responds. It may take until ctx ends.
func (l *OwnLibrary) IsOffline(ctx context.Context) bool {
	_, err := l.own.Stat(ctx, "/")
	return errors.Is(err, space.ErrUnreachable)
}

func (l *OwnLibrary) ensureFolder(ctx context.Context) (string, error) {
	folder, err := l.ChooseFolder(ctx)
	if err != nil {
		return "", fmt.Errorf("choose a folder in the library: %w", err)
	}
	return l.own.EnsureFolder(ctx, folder.Path)
}

// findContents returns the photos in the library that have one of the contents.
func (l *OwnLibrary) findContents(ctx context.Context, contents ...manifest.Fingerprint) (map[manifest.Fingerprint][]space.Info, error) {
	if l.photos == nil {
		return nil, nil
	}
	return l.photos.FindContents(ctx, l.own, contents)
}

// Stage is [space.FS.Stage] for [OwnLibrary.AddToAlbum].
func (l *OwnLibrary) Stage(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return l.own.Stage(ctx, r)
}

// OpenStaged opens content that [OwnLibrary.Stage] has stored.
func (l *OwnLibrary) OpenStaged(ctx context.Context, c manifest.Content) io.ReadCloser {
	return l.own.OpenStaged(ctx, c)
}

// AddToAlbum is like [space.FS.AddUnique] for an uploaded photo and the user's view of an album. It
// first adds the photo to the library, unless that has it already and shows it to no more people than
// [UploadFolder.Readers]. The album thus never holds the only copy. It can be repeated after an error.
func (l *OwnLibrary) AddToAlbum(ctx context.Context, album *space.FS, dst string, c manifest.Content, modTime time.Time) (space.WriteResult, error) {
	src, err := l.addOriginal(ctx, path.Base(dst), c, modTime)
	if err != nil {
		return space.WriteResult{}, err
	}
	if src.Info.IsWithheld() { // the copy would disappear at once
		return space.WriteResult{}, &space.CodedError{Cause: space.ErrExists, Code: "hidden-photo"}
	}
	added, err := addCopy(ctx, album, l.own, src.Info.Path, dst, copiedProps)
	if err != nil {
		return added, err
	}
	if added.SameContentExisted {
		return added, l.link(ctx, album, added.Info, src.Info.Path)
	}
	if !src.SameContentExisted {
		added.DurableCopyCount = min(added.DurableCopyCount, src.DurableCopyCount)
	}
	return added, nil
}

func (l *OwnLibrary) addOriginal(ctx context.Context, name string, c manifest.Content, modTime time.Time) (space.WriteResult, error) {
	folder, err := l.ChooseFolder(ctx)
	if err != nil {
		return space.WriteResult{}, fmt.Errorf("choose a folder in the library: %w", err)
	}
	found, err := l.findContents(ctx, c.Fingerprint())
	if err != nil {
		return space.WriteResult{}, err
	}
	for _, existing := range found[c.Fingerprint()] {
		readers, err := l.otherReaders(ctx, existing)
		if err != nil {
			return space.WriteResult{}, err
		}
		// Further readers would get the user's edits in the album, and a member could delete the original.
		if folder.Readers.IncludesAll(readers) {
			return l.own.KeepExisting(ctx, existing, c)
		}
	}
	dir, err := l.own.EnsureFolder(ctx, folder.Path)
	if err != nil {
		return space.WriteResult{}, err
	}
	return l.own.AddUnique(ctx, space.Join(dir, name), c, modTime)
}

// link makes the library's file at src the original of a file in an album. It does nothing if that
// file has an original, is somebody else's, or cannot be changed by the user.
func (l *OwnLibrary) link(ctx context.Context, album *space.FS, file space.Info, src string) error {
	if HasOriginal(file.Props) || !audience.WriterOf(file).Is(l.own.Account()) || album.ReadOnly() {
		return nil
	}
	info, err := l.own.Stat(ctx, src)
	if err != nil {
		return err
	}
	if value := l.albums.describeOriginal(l.own, info, false); value != nil {
		_, err = album.SetProps(ctx, file.Path, map[string][]byte{space.OriginalProp: value}, space.WriteOptions{})
	}
	return err
}
