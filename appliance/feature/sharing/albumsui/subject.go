package albumsui

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// maxPreviewThumbnails is the number of thumbnails that the preview of a subject shows.
const maxPreviewThumbnails = 4

var errNothingSelected = errors.New("nothing is selected")

// shareSubject is what a user is about to share or to add to an album: an entire album or shared
// folder, or some photos, files and folders.
type shareSubject struct {
	fileSelection
	folderSharing
	// Album is the album that is shared or that holds the selected items. It is nil for the user's
	// own files.
	Album        *album.Album
	IsWholeAlbum bool
	// IsOnlyPhotos is true if the subject consists of photos and videos. Copies of those go into an
	// album, and copies of anything else go into a shared folder.
	IsOnlyPhotos bool
	// Heading and Caption describe the subject. DefaultTitle names an album of copies.
	Heading, Caption, DefaultTitle string
	// ThumbnailURLs preview the subject. Without them, the preview is the icon IconKind.
	ThumbnailURLs []string
	IconKind      string

	items              []space.Info  // the entries at PickedPaths
	pathsToCopy        []string      // the paths to copy, which for a single folder are those of its children
	itemsDigest        [16]byte      // identifies items
	earlierShareAlbums []album.Album // the albums that were created to share the same items
}

// loadSubjectToShare is like loadSubject, but chooses a default title that none of the user's albums
// has. A subject that was shared before keeps its title, because that album is reused.
func (pr *pageRequest) loadSubjectToShare(c fileSelection) (*shareSubject, error) {
	s, err := pr.loadSubject(c)
	if err != nil || s.IsWholeAlbum || len(s.earlierShareAlbums) > 0 {
		return s, err
	}
	all, err := pr.albums.ListForUser(pr.UserSession.Account)
	s.DefaultTitle = unusedTitle(s.DefaultTitle, all)
	return s, err
}

// loadSubject looks up and describes the selection c. In an album, an empty selection or the root
// folder stands for the entire album.
func (pr *pageRequest) loadSubject(c fileSelection) (s *shareSubject, err error) {
	s = &shareSubject{fileSelection: c}
	if s.Album, err = pr.photoPages.FilePages.FindAlbum(pr.Request, c.SpaceName); err != nil {
		return nil, err
	}
	switch hasRoot := slices.Contains(c.PickedPaths, "/"); {
	case s.Album != nil && (hasRoot || len(c.PickedPaths) == 0 && !c.IsPhotoSelection && !pr.R.Form.Has("in")):
		pr.describeAlbum(s)
		return s, nil
	case hasRoot:
		return nil, space.ErrNotFound
	case len(c.expandedPaths) == 0:
		return nil, errNothingSelected
	}
	if c.IsPhotoSelection { // leave out the photos that were deleted or hidden after the user selected them
		timeline, err := c.loadTimeline()
		if err != nil {
			return nil, err
		}
		s.PickedPaths = slices.DeleteFunc(slices.Clone(c.PickedPaths), func(p string) bool { _, ok := photosui.FindShareable(timeline, p); return !ok })
		if len(s.PickedPaths) == 0 {
			return nil, errNothingSelected
		}
	}
	if s.items, err = album.StatAll(pr.R.Context(), c.fs, s.PickedPaths); err != nil {
		return nil, err
	}
	if s.pathsToCopy, _, err = pr.expandSingleFolder(c); err != nil {
		return nil, err
	}
	s.itemsDigest = album.SelectionDigest(s.items)
	if s.earlierShareAlbums, err = pr.albums.FindBySelection(pr.UserSession.Account, s.itemsDigest); err != nil {
		return nil, err
	}
	if err := pr.loadFolderSharing(s); err != nil {
		return nil, err
	}
	return s, pr.describeItems(s)
}

// unusedTitle returns title, with a number such as "(2)" appended if one of the albums already has
// that title. It appends no number that would make the title too long.
func unusedTitle(title string, albums []album.Album) string {
	candidate := title
	for n := 2; slices.ContainsFunc(albums, func(a album.Album) bool { return a.Title == candidate }); n++ {
		candidate = fmt.Sprintf("%s (%d)", title, n)
	}
	if sharedspace.TruncateTitle(candidate) != candidate {
		return title
	}
	return candidate
}

func (pr *pageRequest) describeAlbum(s *shareSubject) {
	tile := pr.buildTiles([]album.Album{*s.Album})[0]
	s.IsWholeAlbum, s.PickedPaths, s.IsOnlyPhotos = true, nil, !s.Album.IsSharedFolder
	s.Heading, s.Caption, s.IconKind = s.Album.Title, tile.PhotoCountText, stringIf(s.IsOnlyPhotos, "picture", "folder")
	if s.IsDocument = s.Album.IsSharedFile(); s.IsDocument {
		s.IconKind = tile.FileIcon
	}
	if tile.ThumbnailURL != "" {
		s.ThumbnailURLs = []string{tile.ThumbnailURL}
	}
}

func (pr *pageRequest) describeItems(s *shareSubject) error {
	s.IsOnlyPhotos = s.IsPhotoSelection || len(s.pathsToCopy) > 0 && !slices.ContainsFunc(s.pathsToCopy, func(p string) bool {
		return !photometa.IsPhotoOrVideo(p) && !filetype.IsSystemFile(path.Base(p))
	})
	var names []string
	for _, info := range s.items {
		names = append(names, collation.DisplayName(info.Name))
		if !info.IsDir && photometa.IsPhotoOrVideo(info.Name) && len(s.ThumbnailURLs) < maxPreviewThumbnails {
			s.ThumbnailURLs = append(s.ThumbnailURLs, escapePath("/print/"+s.SpaceName+info.Path))
		}
	}
	first, n := s.items[0], len(s.items)
	kind, _ := filetype.FromName(first.Name)
	s.Heading, s.DefaultTitle, s.IconKind = names[0], names[0], stringIf(first.IsDir, "folder", string(kind.Category))
	switch {
	case s.IsOnlyPhotos && !first.IsDir:
		dates, err := pr.describeDates(s)
		if err != nil {
			return err
		}
		s.Heading, s.Caption, s.DefaultTitle = pr.Translate("album.count", "n", n), dates, cmp.Or(dates, names[0])
		if n == 1 && photometa.KindOf(first.Name) == photometa.Video {
			s.Heading = pr.Translate("photo.film")
		}
	case n > 1:
		s.Heading, s.Caption = pr.Translate("share.items", "n", n), pr.Translator.FormatFileNames(names[:min(n, 3)], max(n-3, 0))
		s.DefaultTitle = pr.Translate("share.title.more", "name", names[0], "n", n-1)
	case !first.IsDir:
		s.Caption = pr.Translator.FormatBytes(first.Size)
	}
	s.DefaultTitle = cmp.Or(sharedspace.TruncateTitle(s.DefaultTitle), pr.Translator.FormatLongDate(pr.Now()))
	return nil
}

// describeDates returns the day, or the range of days, months or years, in which the selected photos
// were taken. The result is empty if none of them is in the timeline.
func (pr *pageRequest) describeDates(s *shareSubject) (string, error) {
	timeline, err := s.loadTimeline()
	if err != nil {
		return "", err
	}
	var times []time.Time
	for _, p := range s.PickedPaths {
		if ph, ok := photosui.FindShareable(timeline, p); ok {
			times = append(times, ph.TakenAt)
		}
	}
	if len(times) == 0 {
		return "", nil
	}
	first, last := slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)
	switch lastDay := pr.Translator.FormatLongDate(last); {
	case first.Year() != last.Year():
		return fmt.Sprintf("%d–%d", first.Year(), last.Year()), nil
	case first.Month() != last.Month():
		return fmt.Sprintf("%s – %s %d", pr.Translator.MonthName(first.Month()), pr.Translator.MonthName(last.Month()), last.Year()), nil
	case first.Day() != last.Day():
		return pr.Translate("share.title.days", "day", first.Day(), "date", lastDay), nil
	default:
		return lastDay, nil
	}
}

// canShare reports whether the user may share the subject. In an album, only managers may.
func (s *shareSubject) canShare() bool {
	return s.Album == nil || s.Album.UserPermission == circlestate.PermissionManage
}

// IsLinkedDirectly reports whether a share link can point to the selection itself. Several selected
// items must first be copied into an album, to which the link then points.
func (s *shareSubject) IsLinkedDirectly() bool { return len(s.items) <= 1 }

// linkTarget returns the target of a link to the subject itself. It returns false for several
// items.
func (s *shareSubject) linkTarget() (linksui.Target, bool) {
	if s.IsWholeAlbum {
		return wholeAlbumTarget(*s.Album), true
	}
	return linksui.Target{SpaceName: s.SpaceName, Path: s.items[0].Path, NodeID: s.items[0].NodeID}, s.IsLinkedDirectly()
}

// subjectPageURL returns a page that shows the subject.
func (s *shareSubject) subjectPageURL() string {
	switch {
	case s.Album != nil:
		return filesui.NewAlbumLink(*s.Album).URL
	case s.IsPhotoSelection:
		return "/"
	}
	return escapePath("/files/" + s.SpaceName + path.Dir(s.items[0].Path))
}
