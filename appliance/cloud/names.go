package cloud

import (
	"net/url"

	"redhen/appliance/preview"
	"redhen/appliance/space"
)

// providers says what the search field of the phones can find.
func (q *request) providers() (any, error) {
	return []any{object{"id": "files", "name": q.words().Say("nav.files"), "order": 0}}, nil
}

// maxByName is how many files that field shows.
const maxByName = 100

// byName answers it.
func (q *request) byName() (any, error) {
	found, _, err := q.who.Files.Search(q.r.Context(), q.r.URL.Query().Get("term"), maxByName)
	entries := []any{}
	for _, info := range found {
		dir, _ := space.Split(info.Path)
		page := url.URL{Path: "/files/" + q.who.Login + info.Path}
		entry := object{
			"title": info.Name, "subline": dir, "resourceUrl": q.origin() + page.EscapedPath(), "thumbnailUrl": "", "icon": "", "rounded": false,
			"attributes": object{"fileId": q.fileID(info.Node), "path": info.Path},
		}
		if info.Dir {
			entry["icon"] = "icon-folder"
		} else if preview.Can(info.Name, info.Size) {
			entry["thumbnailUrl"] = q.origin() + "/index.php/core/preview?x=128&y=128&fileId=" + q.fileID(info.Node)
		}
		entries = append(entries, entry)
	}
	return object{"name": q.words().Say("nav.files"), "isPaginated": false, "entries": entries, "cursor": nil}, err
}
