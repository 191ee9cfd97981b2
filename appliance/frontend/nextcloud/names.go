package nextcloud

import (
	"context"
	"net/url"

	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/raftnode/fsm/circlestate"
)

// providers says what the search field of the phones can find.
func (q *request) providers() (any, error) {
	return []any{object{"id": "files", "name": q.words().Say("nav.files"), "order": 0}}, nil
}

// maxByName is how many files that field shows.
const maxByName = 100

// byName answers it.
func (q *request) byName() (any, error) {
	term := q.r.URL.Query().Get("term")
	found, err := q.gather(true, func(ctx context.Context, m mounts.Mount) ([]space.Info, error) {
		found, _, err := m.Files.Search(ctx, term, maxByName)
		return found, err
	})
	entries := []any{}
	for _, info := range found[:min(len(found), maxByName)] {
		dir, _ := space.Split(info.Place())
		name := q.who.Login
		if info.In.IsAlbum() {
			name = circlestate.AlbumName(info.In.Space)
		}
		page := url.URL{Path: "/files/" + name + info.Path}
		entry := object{
			"title": info.Name, "subline": dir, "resourceUrl": q.origin() + page.EscapedPath(), "thumbnailUrl": "", "icon": "", "rounded": false,
			"attributes": object{"fileId": info.In.ID(info.Node), "path": info.Place()},
		}
		if info.Dir {
			entry["icon"] = "icon-folder"
		} else if thumbnail.Can(info.Name, info.Size) {
			entry["thumbnailUrl"] = q.origin() + "/index.php/core/preview?x=128&y=128&fileId=" + info.In.ID(info.Node)
		}
		entries = append(entries, entry)
	}
	return object{"name": q.words().Say("nav.files"), "isPaginated": false, "entries": entries, "cursor": nil}, err
}
