package albumsui

import (
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/frontend/page"
)

// Overview is what the Shared tab shows of a user's albums and shared folders.
type Overview struct {
	// Albums holds the newest albums that are not private, and Folders the first shared folders by
	// title.
	Albums, Folders  []AlbumTile
	HasMoreFolders   bool
	HasDeletedAlbums bool
	HasDeletedShares bool // a folder that is shared with the user is in its owner's trash
	HasAddedPhotos   bool // the user may have photos to take back from albums
	// UnavailableReason explains why albums cannot be created at the moment, if that is so.
	UnavailableReason string
	CopyJobMessages   []page.Flash
}

// Overview returns some albums and shared folders of the current user.
func (p *Pages) Overview(r *page.Request, maxAlbums, maxFolders int) (Overview, error) {
	q := &pageRequest{p, r}
	shared, err := q.listSharedAlbums(maxAlbums)
	if err != nil {
		return Overview{}, err
	}
	folders, err := q.listFolders()
	if err != nil {
		return Overview{}, err
	}
	folderTiles, err := q.folderTiles(folders[:min(len(folders), maxFolders)])
	if err != nil {
		return Overview{}, err
	}
	deletedShares, err := q.albums.ListDeletedShares(q.UserSession.Account)
	if err != nil {
		return Overview{}, err
	}
	deleted, err := q.albums.ListRestorable(q.UserSession.Account)
	return Overview{
		Albums:            q.buildTiles(shared),
		Folders:           folderTiles,
		HasMoreFolders:    len(folders) > maxFolders,
		HasDeletedAlbums:  len(deleted) > 0,
		UnavailableReason: q.describeUnavailability(q.albums.CheckCanCommit()),
		CopyJobMessages:   q.copyJobs.statusMessages(r, ""),
		HasAddedPhotos:    q.hasAddedPhotos(),
		HasDeletedShares:  len(deletedShares) > 0,
	}, err
}

// listSharedAlbums returns up to limit of the newest photo albums that are not private.
func (pr *pageRequest) listSharedAlbums(limit int) (shared []album.Album, _ error) {
	const albumsPerRead = 32
	summaries, err := pr.albums.ListSummaries(pr.UserSession.Account)
	if err != nil {
		return nil, err
	}
	summaries = slices.DeleteFunc(summaries, func(s album.Summary) bool { return s.IsSharedFolder })
	for part := range slices.Chunk(summaries, albumsPerRead) {
		albums, err := pr.albums.Expand(pr.UserSession.Account, part)
		if err != nil {
			return nil, err
		}
		for _, a := range albums {
			if len(shared) == limit {
				return shared, nil
			}
			if len(a.Members) > 1 || pr.hasActiveLinks(a) {
				shared = append(shared, a)
			}
		}
	}
	return shared, nil
}

func (pr *pageRequest) hasActiveLinks(a album.Album) bool {
	n, _ := pr.albums.CountActiveLinks(a, pr.Now()) // an error is unlikely, because the album was just read from the same store
	return n > 0
}
