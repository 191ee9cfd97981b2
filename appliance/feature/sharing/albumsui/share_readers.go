package albumsui

import (
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
)

// loadCurrentReaders finds the shares, links and partners through which people can already read
// any of the selected items of the user's own space.
func (pr *pageRequest) loadCurrentReaders(s *shareSubject) error {
	grants, err := pr.albums.Audience().LoadFor(pr.R.Context(), s.fs, s.items...)
	if err != nil {
		return err
	}
	shares, err := pr.albums.SharedOrSuspendedByUser(pr.UserSession.Account)
	for _, item := range s.items {
		for _, reader := range grants.Readers(item) {
			s.addReader(reader, shares)
		}
	}
	return err
}

func (s *shareSubject) addReader(reader audience.Reader, shares []album.Album) {
	isOnItem := len(s.items) == 1 && reader.Path == s.items[0].Path
	isOfReader := func(a album.Album) bool { return a.ID == reader.Share }
	switch i := slices.IndexFunc(shares, isOfReader); {
	case i >= 0 && isOnItem:
		s.ownShare = &shares[i]
	case i >= 0 && !slices.ContainsFunc(s.outerShares, isOfReader):
		s.outerShares = append(s.outerShares, shares[i])
	case i < 0 && reader.Reason != audience.Owner && !(isOnItem && reader.Reason == audience.Link):
		s.otherReaders = s.otherReaders.Union(audience.Readers{reader})
	}
}

// fillNotes names the readers that the Share sheet has no row for, and says what sharing the items
// would expose that the user may not expect.
func (pr *pageRequest) fillNotes(b *shareSheetBody) {
	describer := audiencetext.New(pr.Request, pr.albums)
	if b.IsWholeAlbum {
		b.Notes = describeWholeAlbum(describer, b.shareSubject)
		return
	}
	b.OtherReadersText = describer.All(b.otherReaders)
	b.Notes = describer.ContentNotes(b.fs, b.items...)
	if note := describer.FutureUploadsNote(b.items...); note != "" && b.Album == nil {
		b.Notes = append(b.Notes, note)
	}
}

// describeWholeAlbum says whose photos or files, other than the user's, an album or a shared folder
// holds.
func describeWholeAlbum(describer audiencetext.Describer, s *shareSubject) []string {
	switch {
	case !s.canShare() || s.IsDocument:
		return nil
	case s.Album.IsSharedFolder:
		return describer.ContentNotes(s.fs, space.Info{Path: "/", IsDir: true})
	}
	return describer.AlbumNotes(s.fs)
}
