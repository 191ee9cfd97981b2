package nextcloud

import (
	"context"
	"net/url"
	"slices"

	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

// searchProviders lists what the search field of the phone apps can search.
func (q *request) searchProviders() (any, error) {
	return []any{jsonObject{"id": "files", "name": q.translator().Translate("nav.files"), "order": 0}}, nil
}

// maxNameSearchResults is the maximum number of files that the search field shows.
const maxNameSearchResults = 100

// searchByName serves the search field of the phone apps by searching for file names.
func (q *request) searchByName() (any, error) {
	term := q.r.URL.Query().Get("term")
	found, err := q.queryMounts(func(ctx context.Context, m mounts.Mount) ([]space.Info, error) {
		found, _, err := m.Files.Search(ctx, term, maxNameSearchResults)
		return slices.DeleteFunc(found, func(i space.Info) bool { return visibility.IsConcealed(i.Props) }), err
	}, func([]space.Info) mounts.SearchBounds { return mounts.SearchBounds{} })
	entries := []any{}
	for _, info := range found[:min(len(found), maxNameSearchResults)] {
		dir, _ := space.Split(info.TreePath())
		name := q.user.Login
		if info.Mount.IsAlbum() {
			name = circlestate.AlbumSpaceName(info.Mount.SpaceID)
		}
		page := url.URL{Path: "/files/" + name + info.Path}
		entry := jsonObject{
			"title": info.Name, "subline": dir, "resourceUrl": q.origin() + page.EscapedPath(), "thumbnailUrl": "", "icon": "", "rounded": false,
			"attributes": jsonObject{"fileId": info.Mount.FileID(info.NodeID), "path": info.TreePath()},
		}
		if info.IsDir {
			entry["icon"] = "icon-folder"
		} else if thumbnail.MayHaveThumbnail(info.Name, info.Size) {
			entry["thumbnailUrl"] = q.origin() + "/index.php/core/preview?x=128&y=128&fileId=" + info.Mount.FileID(info.NodeID)
		}
		entries = append(entries, entry)
	}
	return jsonObject{"name": q.translator().Translate("nav.files"), "isPaginated": false, "entries": entries, "cursor": nil}, err
}
