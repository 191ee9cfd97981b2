// Package export presents a user's data as trees of plain files, under the names that the user
// knows. The ZIP downloads of the web UI and the API behind "redhen export" both read these trees.
//
// What redhen stores about a file outside its content, such as a photo's caption, goes into a
// sidecar: an XMP file that the reader of a tree saves next to the file.
//
// This package knows files and albums. Other features add their data with [Source.SetSection], and
// read it from a backup with a [BackupReader].
package export

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// Tree is a read-only tree of files. Its root is "/", and all other paths come from its entries.
type Tree interface {
	// List returns the entries of a folder. If the last one has HasMore, the caller must call List
	// again, with that entry's path as after.
	List(ctx context.Context, dir, after string) ([]Entry, error)
	// Open returns the content of a file or of its sidecar, and the size. The content is an
	// [io.ReadSeeker], unless the size is unknown and therefore -1.
	Open(ctx context.Context, path string, sidecar bool) (io.ReadCloser, int64, error)
}

// Entry is a file or a folder of a [Tree].
type Entry struct {
	Path, Name string
	IsDir      bool
	Size       int64
	ModTime    time.Time
	VersionID  string
	HasMore    bool
	HasSidecar bool
	// NodeID is zero unless the entry is in the catalog of a space.
	NodeID catalog.NodeID
	// SaveAs is the name to use instead of Name, if the sidecar of another file needs that name.
	SaveAs string
	// OpenListed opens the listed version of a stored file, even if the file has been edited since.
	// It is nil for a folder, and for a generated file.
	OpenListed func(context.Context) (io.ReadCloser, error)
	// Sidecar returns the file's sidecar. It is nil unless the listing is enough to generate that.
	Sidecar func() []byte
}

// Space is the tree of a user's files, an album, a shared folder or a site.
type Space struct {
	FS *space.FS
	// Album is nil unless the space is an album or a shared folder.
	Album *album.Album
	// AlbumTitle, if it is not empty, goes into the sidecar of each photo and video. The tree then also
	// has the album's description as a text file.
	AlbumTitle string
	// OmitsHidden leaves out the hidden photos that anyone other than HiddenOwner has added.
	OmitsHidden bool
	HiddenOwner ident.AccountID
	// IsSite leaves out all sidecars, because publishing the export again would make them public.
	IsSite bool
	// IsUpright applies the rotation of each photo to its orientation tag.
	IsUpright bool

	source *Source
}

// List implements [Tree].
func (s Space) List(ctx context.Context, dir, _ string) ([]Entry, error) {
	if err := s.FS.CheckComplete(); err != nil {
		return nil, err
	}
	infos, err := s.FS.List(ctx, dir)
	if err != nil {
		return nil, err
	}
	userSidecars := map[string]bool{} // by path without the suffix
	for _, i := range infos {
		if stem, ok := strings.CutSuffix(strings.ToLower(i.Path), photometa.SidecarSuffix); ok {
			userSidecars[stem] = true
		}
	}
	entries, entriesErr := s.entries(ctx, slices.DeleteFunc(infos, s.omits), func(p string) bool {
		p = strings.ToLower(p)
		return userSidecars[p] || userSidecars[strings.TrimSuffix(p, path.Ext(p))]
	})
	entries, descriptionErr := s.addDescription(ctx, dir, entries)
	entries, err = s.markIfLeftOut(ctx, dir, entries)
	return entries, cmp.Or(entriesErr, descriptionErr, err)
}

// OmitOthersHidden makes the photos that anyone other than user has hidden in an album unreadable.
func (s *Space) OmitOthersHidden(user ident.AccountID) {
	s.OmitsHidden, s.HiddenOwner = s.Album != nil && !s.Album.IsSharedFolder, user
}

func (s Space) omits(i space.Info) bool {
	return s.OmitsHidden && i.IsWithheld() && (s.HiddenOwner == "" || i.Author != s.HiddenOwner)
}

// Entries describes files and folders that are to be saved in one folder. After an error, the entries
// are still complete, except that files with only hearts or comments have no sidecar.
func (s Space) Entries(ctx context.Context, infos []space.Info) ([]Entry, error) {
	return s.entries(ctx, infos, func(string) bool { return true })
}

func (s Space) entries(ctx context.Context, infos []space.Info, mayHaveUserSidecar func(path string) bool) (list []Entry, err error) {
	var reactions map[string]album.ReactionCounts
	if s.Album != nil {
		reactions, err = s.source.reactions().CountsByPath(ctx, s.FS.Account(), s.Album.SpaceName)
	}
	sidecarNames := map[string]bool{}
	for n, i := range infos {
		e := Entry{Path: i.Path, Name: i.Name, IsDir: i.IsDir, Size: i.Size, ModTime: i.ModTime, VersionID: i.ETag(), NodeID: i.NodeID}
		if e.ModTime.IsZero() {
			e.ModTime = i.CreatedAt
		}
		if !i.IsDir {
			e.OpenListed = versionOpener(s.FS, i.Path, i.VersionID)
		}
		if s.IsUpright && photolib.RotationOf(i).QuarterTurns() != 0 {
			if upright := photolib.ListUpright(ctx, s.FS, i); upright.Version != "" {
				e.VersionID, e.Size, e.OpenListed = upright.Version, upright.Size, upright.Open
			} else {
				e.OpenListed = nil // the reader of the tree must find the size with Open
			}
		}
		e.HasSidecar = !s.IsSite && !i.IsDir && filetype.KindOf(i.Name) != filetype.Sidecar && (!s.annotations(i).IsZero() || reactions[i.Path] != album.ReactionCounts{})
		if e.HasSidecar && err == nil && reactions[i.Path] == (album.ReactionCounts{}) && i.Props[photometa.RotationProp] == nil && !mayHaveUserSidecar(i.Path) {
			e.Sidecar = func() []byte { return s.annotations(infos[n]).Sidecar(0, nil) }
		}
		if list = append(list, e); e.HasSidecar {
			sidecarNames[strings.ToLower(i.Name)+photometa.SidecarSuffix] = true
		}
	}
	for i, e := range list {
		if sidecarNames[strings.ToLower(e.Name)] {
			list[i].SaveAs = e.Name + photometa.OriginalSuffix
		}
	}
	return list, err
}

func versionOpener(files *space.FS, p string, version catalog.WriteID) func(context.Context) (io.ReadCloser, error) {
	return func(ctx context.Context) (io.ReadCloser, error) {
		file, err := files.OpenListed(ctx, p, version)
		if err != nil {
			return nil, err
		}
		return file, nil
	}
}

// annotations returns what the properties of a file say about it.
func (s Space) annotations(i space.Info) photometa.Annotations {
	_, star, _ := strings.Cut(string(i.Props[space.FavouriteProp]), "\n")
	a := photometa.Annotations{
		Caption: string(i.Props[photometa.CaptionProp]), Location: photometa.ParseISO6709(string(i.Props[photometa.LocationProp])),
		IsDateGuessed: bytes.Equal(i.Props[photometa.TakenAtProp], i.Props[photometa.GuessedDateProp]),
		IsFavourite:   slices.Contains([]string{"1", "true"}, strings.TrimSpace(star)), AlbumTitles: timeline.ImportedAlbums(i),
		Visibility: visibility.SectionOf(i.Props), QuarterTurns: photometa.ParseRotation(i.Props[photometa.RotationProp], i.Size).QuarterTurns(),
	}
	a.IsAlbumCopy, a.People = s.Album != nil || s.AlbumTitle != "", photometa.Keywords(i.Props[photometa.PeopleProp]).Of(photometa.Person)
	a.TakenAt, _ = photometa.ParseTakenAt(i.Props[photometa.TakenAtProp])
	if s.AlbumTitle != "" && photometa.IsPhotoOrVideo(i.Name) && !slices.Contains(a.AlbumTitles, s.AlbumTitle) {
		a.AlbumTitles = append(a.AlbumTitles, s.AlbumTitle)
	}
	return a
}

// Open implements [Tree].
func (s Space) Open(ctx context.Context, p string, sidecar bool) (io.ReadCloser, int64, error) {
	file, err := s.FS.Open(ctx, p)
	if errors.Is(err, space.ErrNotFound) && !sidecar && s.isGeneratedMarker(ctx, p) {
		return OpenBytes(nil)
	}
	if errors.Is(err, space.ErrNotFound) && !sidecar {
		if entry, content, _ := s.descriptionFile(ctx); content != nil && entry.Path == p {
			return OpenBytes(content)
		}
	}
	if err != nil {
		return nil, 0, err
	} else if s.HiddenOwner != "" && s.omits(file.Info()) {
		file.Close()
		return nil, 0, space.ErrNotFound
	}
	content, err := photolib.DownloadContent(file, s.IsUpright)
	switch {
	case err != nil:
		file.Close()
		return nil, 0, err
	case !sidecar && content.IsRotated:
		return seekableFile{content, file}, content.Size, nil
	case !sidecar:
		return file, file.Size(), nil
	}
	defer file.Close()
	a, orientation := s.annotations(file.Info()), 0
	a.IsFileRotated = content.IsRotated
	if err := s.addReactions(ctx, &a, p); err != nil {
		return nil, 0, err
	}
	if a.QuarterTurns != 0 {
		orientation = photometa.ReadMetadata("", file, file.Size()).Orientation
	}
	stem := strings.TrimSuffix(p, path.Ext(p))
	for _, name := range []string{p + ".xmp", p + ".XMP", stem + ".xmp", stem + ".XMP"} {
		if user, err := s.FS.Open(ctx, name); err == nil { // the export also saves or reports the user's sidecar itself
			defer user.Close()
			return OpenBytes(a.Sidecar(orientation, user))
		}
	}
	return OpenBytes(a.Sidecar(orientation, nil))
}

// addReactions adds the hearts and comments of a file in an album.
func (s Space) addReactions(ctx context.Context, a *photometa.Annotations, p string) error {
	if s.Album == nil {
		return nil
	}
	file, err := s.source.reactions().ForFile(ctx, s.FS.Account(), s.Album.SpaceName, p)
	if err != nil {
		return err
	}
	list, err := file.ListAllReactions(ctx)
	for _, id := range list.HeartedBy {
		a.HeartedBy, a.IsFavourite = append(a.HeartedBy, s.source.nameOf(id)), a.IsFavourite || id == s.FS.Account()
	}
	for _, c := range list.Comments {
		a.Comments = append(a.Comments, fmt.Sprintf("%s %s: %s", c.CreatedAt.UTC().Format(time.RFC3339), s.source.nameOf(c.AuthorID), c.Text))
	}
	return err
}

// seekableFile combines the methods of a file from separate values.
type seekableFile struct {
	io.ReadSeeker
	io.Closer
}

// OpenStream returns a file of unknown size whose content write generates.
func OpenStream(ctx context.Context, write func(context.Context, io.Writer) error) (io.ReadCloser, int64, error) {
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(ctx, w)) }()
	return r, -1, nil
}

// OpenBytes returns a file with the content b.
func OpenBytes(b []byte) (io.ReadCloser, int64, error) {
	return seekableFile{bytes.NewReader(b), io.NopCloser(nil)}, int64(len(b)), nil
}
