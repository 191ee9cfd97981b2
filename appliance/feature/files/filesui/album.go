package filesui

import (
	"errors"
	"net/url"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// AlbumLink is a link to the main page of an album or a shared folder.
type AlbumLink struct{ Title, URL string }

// NewAlbumLink returns the link to an album.
func NewAlbumLink(a album.Album) AlbumLink {
	if a.IsSharedFolder {
		return AlbumLink{a.Title, "/files/" + a.SpaceName}
	}
	return AlbumLink{a.Title, "/albums/" + a.SpaceName}
}

// FindAlbum returns the current user's album that is stored in the named space. It returns nil for
// the user's own files.
func (p *Pages) FindAlbum(q *page.Request, name string) (*album.Album, error) {
	if p.cfg.Albums == nil || name == q.UserSession.LoginName {
		return nil, nil
	}
	a, err := p.cfg.Albums.FindByName(q.UserSession.Account, name)
	return &a, err
}

// SearchAlbums returns the current user's albums whose titles match query.
func (p *Pages) SearchAlbums(q *page.Request, query string) (list []AlbumLink, _ error) {
	if p.cfg.Albums == nil || query == "" {
		return nil, nil
	}
	found, err := p.cfg.Albums.Search(q.UserSession.Account, query)
	for _, a := range found {
		list = append(list, NewAlbumLink(a))
	}
	return list, err
}

// DescribeAlbumSharing says who else is a member of an album, and how many share links lead into
// it.
func (p *Pages) DescribeAlbumSharing(q *page.Request, a album.Album) string {
	if text := p.DescribeFolderShare(q, a); text != "" {
		return text
	}
	links, _ := p.cfg.Albums.CountActiveLinks(a, q.Now()) // an error is unlikely, because the album was just read from the same store
	switch {
	case links == 0:
		return p.describeOtherMembers(q, a)
	case len(a.Members) == 1:
		return q.Translate("album.links", "n", links)
	}
	return p.describeOtherMembers(q, a) + " · " + q.Translate("album.links", "n", links)
}

// describeOtherMembers names the members of an album other than the current user.
func (p *Pages) describeOtherMembers(q *page.Request, a album.Album) string {
	users, _ := p.cfg.Albums.Users() // an error is unlikely, because the album was just read from the same store
	var names []string
	for _, m := range a.Members {
		if m.Account != q.UserSession.Account {
			names = append(names, users.DisplayNames[m.Account])
		}
	}
	if len(names) == 0 {
		return q.Translate("album.private")
	}
	if more := len(names) - 3; more > 1 {
		names = append(names[:3], q.Translate("album.others", "n", more))
	}
	return q.Translate("album.with", "names", q.Translator.JoinList(names))
}

// DescribeOutdatedBoxes describes the boxes whose software is too old for features such as albums
// and permanent deletion, because they support only the first version of the circle's data format
// (level 1). Each description names the box and the keeper to ask for an update.
func (p *Pages) DescribeOutdatedBoxes(q *page.Request) (names []string, _ error) {
	boxes, err := p.cfg.TrashPurger.OutdatedBoxes()
	if len(boxes) == 0 {
		return nil, err
	}
	users := (&pageRequest{p, q}).userNames()
	for _, b := range boxes {
		names = append(names, q.Translate("removed.old.box", "place", q.Translator.FormatBoxAndHouse(b.Name, b.HouseName), "keeper", users[b.KeeperID]))
	}
	return names, nil
}

// albumListingInfo is the additional template data that the directory listing of an album has,
// compared with that of a user's own files.
type albumListingInfo struct {
	MembersText, MembersURL, PhotoGridURL string
	IsSharedFolder                        bool
	// SaveAllURL copies a folder whose owner has left the circle. It is empty for other folders.
	SaveAllURL string
	// DeletedCount is the number of the user's copies that others do not see, because the user has
	// deleted the originals. DeletedURL lists them.
	DeletedCount int
	DeletedURL   string
	// UploadNote is the result of [Pages.DescribeAlbumUploads].
	UploadNote string
}

func (p pathRequest) albumInfo() *albumListingInfo {
	if p.album == nil {
		return nil
	}
	info := &albumListingInfo{
		MembersText: p.DescribeAlbumSharing(p.Request, *p.album), MembersURL: membersURL(*p.album), PhotoGridURL: "/albums/" + p.spaceName,
		IsSharedFolder: p.album.IsSharedFolder,
	}
	if p.album.Share != nil {
		info.MembersText, info.PhotoGridURL = p.Translate("album.whose", "name", p.userNames()[p.album.OwnerID]), ""
	}
	if p.album.IsSharedFolder && p.album.SourceSelection != nil {
		deleted, _ := album.ListDeletedCopies(p.R.Context(), p.fs) // the listing matters more than the note
		info.DeletedCount = len(deleted)
		info.DeletedURL = "/albums/" + p.spaceName + "/deleted"
	}
	info.UploadNote = p.DescribeAlbumUploads(p.Request, *p.album)
	if p.album.IsOwnerRemoved {
		info.SaveAllURL = "/albums/keep?all&space=" + p.spaceName
	}
	return info
}

// rootTitle returns the display name of the root folder.
func (p pathRequest) rootTitle() string {
	if p.album != nil {
		return p.album.Title
	}
	if p.site != nil {
		return p.site.Title
	}
	return p.Translate("files.title")
}

// rootFolderName returns the name that the root folder gets on the user's computer.
func (p pathRequest) rootFolderName() string {
	if p.album != nil {
		return p.album.FolderName
	}
	return p.spaceName
}

// canManage reports whether the user has full control of the space, which includes deleting files
// permanently.
func (p pathRequest) canManage() bool {
	return p.album == nil || p.album.UserPermission == circlestate.PermissionManage
}

// canShare reports whether the user may share the items of this space.
func (p pathRequest) canShare() bool {
	return p.cfg.Albums != nil && p.site == nil && p.canManage()
}

// shareURL returns the URL of the Share sheet for a file or folder, or "" if the user cannot share
// it.
func (p pathRequest) shareURL(path string) string {
	canLink := p.album != nil && p.album.CanCreateLinks(p.UserSession.Account)
	if canLink && p.fs.IsSingleFile() {
		path = "/"
	}
	if !p.canShare() && !canLink || path == "/" && p.album == nil {
		return ""
	}
	return "/share" + p.selectionQuery(path)
}

// fileRequestURL returns the URL of the page that lets guests upload into this folder, or "" if the
// folder is not the user's own. At the top of the user's files, that page creates a folder.
func (p pathRequest) fileRequestURL() string {
	if !p.canShare() || !p.isPersonalSpace() || p.isBelowCalendarData(p.path) || !p.HasPage("/links/ask") {
		return ""
	}
	params := url.Values{"documents": {"on"}}
	if p.path != "/" {
		params.Set("space", p.spaceName)
		params.Set("path", p.path)
	}
	return "/links/ask?" + params.Encode()
}

// selectionQuery returns the query string that selects one file or folder of this space.
func (p pathRequest) selectionQuery(path string) string {
	return "?space=" + url.QueryEscape(p.spaceName) + "&pick=" + url.QueryEscape(path)
}

// handleLiveListing serves live updates of the directory listing of a shared folder, or of a
// Markdown file.
func (r *pageRequest) handleLiveListing() error {
	if r.R.URL.Query().Has("markdown") {
		return r.handleLiveMarkdown()
	}
	if _, err := r.resolvePath(); errors.Is(err, space.ErrNotFound) && r.RedirectScriptPoll("/shared") {
		return nil
	}
	return r.ServeLiveFragment("files", "list", func() (any, <-chan struct{}, error) {
		p, err := r.resolvePath()
		if err != nil {
			return nil, nil, err
		}
		changed := p.fs.Changed()
		body, err := p.buildListingBody()
		return body, changed, err
	})
}
