package filesui

import (
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// SharedFoldersPath is the page that lists all shared folders and files of a user.
const SharedFoldersPath = "/shared/folders"

// listSharedFolders returns the shared folders of which the current user is the owner or a member.
func (r *pageRequest) listSharedFolders(isWanted func(album.Summary) bool) ([]album.Album, error) {
	if r.cfg.Albums == nil {
		return nil, nil
	}
	return r.cfg.Albums.Select(r.UserSession.Account, func(s album.Summary) bool { return s.IsSharedFolder && isWanted(s) })
}

// addSharedFolderRows adds the user's shared folders to the folders at the start of body.Entries,
// and sorts them all by name. In search results it adds only those whose titles match. It reads
// only the circle state, so it does not wait for a shared folder that is offline. It adds at most one
// page of rows.
func (p pathRequest) addSharedFolderRows(body *listingBody) {
	wanted := collation.ParseQuery(body.SearchQuery)
	isWanted := func(s album.Summary) bool { return body.SearchQuery == "" || wanted.Matches(s.Title) }
	folders, _ := p.listSharedFolders(isWanted) // the user's own files are listed even if the circle state is unreadable
	if len(folders) == 0 {
		return
	}
	if len(folders) > rowsPerPage && p.HasPage(SharedFoldersPath) {
		collation.Sort(folders, func(a album.Album) string { return a.Title })
		folders = folders[:rowsPerPage]
		body.AllSharedFoldersURL = SharedFoldersPath
	}
	users := p.userNames()
	var rows []entryRow
	for _, a := range folders {
		in := pathRequest{pageRequest: p.pageRequest, spaceName: a.SpaceName}
		row := entryRow{DisplayName: a.Title, PageURL: in.urlFor("/files", "/"), ZipURL: in.zipURL("/"), Kind: "folder", IsDir: true, ReadOnly: true,
			MembersURL: membersURL(a), Subtitle: p.Translate("album.whose", "name", users[a.OwnerID])}
		in.album = &a
		row.RewindURL = in.rewindURL("/")
		row.CanStar, row.IsStarred = true, p.sharedStars().Has(a, space.Info{})
		if a.IsSharedFile() {
			row.Kind, row.IsDir = IconKindOf(a), false
		}
		if a.OwnerID == p.UserSession.Account {
			row.Subtitle = p.DescribeAlbumSharing(p.Request, a)
		}
		rows = append(rows, row)
		body.MatchingAlbums = slices.DeleteFunc(body.MatchingAlbums, func(l AlbumLink) bool { return l == NewAlbumLink(a) })
	}
	files := slices.IndexFunc(body.Entries, func(l entryRow) bool { return !l.IsDir })
	if files < 0 {
		files = len(body.Entries)
	}
	body.Entries = slices.Insert(body.Entries, files, rows...)
	sorted := body.Entries[:files+len(rows)]
	collation.Sort(sorted, func(l entryRow) string { return l.DisplayName })
	rank := map[bool]int{false: 1} // shared files follow the folders
	slices.SortStableFunc(sorted, func(a, b entryRow) int { return rank[a.IsDir] - rank[b.IsDir] })
}
