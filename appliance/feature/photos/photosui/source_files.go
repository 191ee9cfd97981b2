package photosui

import (
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/frontend/page"
)

// LocateSelection returns the files of photos in the user's timeline, with their live videos and raw
// files. The paths in own are those of the user's own files.
func (p *Pages) LocateSelection(q *page.Request, picks []string) (own []string, others []album.SourceFile, _ error) {
	v, err := p.newRequest(q, q.UserSession.LoginName)
	if err != nil {
		return nil, nil, err
	}
	files, err := v.locatePhotos(picks)
	for _, f := range files {
		if f.fs == v.spaceFS {
			own = append(own, f.path)
		} else {
			others = append(others, album.SourceFile{FS: f.fs, Path: f.path})
		}
	}
	return own, others, err
}
