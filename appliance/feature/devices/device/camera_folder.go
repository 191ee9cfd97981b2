package device

import (
	"context"
	"path"
	"strings"
	"sync"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// No request says whether a phone uploads its camera roll or files a scan. A phone's camera folder is
// therefore the one that has most of its newest photos.

const (
	// minPhotosInCameraFolder is how many of a phone's newest photos a camera folder must have.
	minPhotosInCameraFolder = 3
	// searchedTrashEntries is how many of the latest deletions are searched for those photos.
	searchedTrashEntries = 500
)

// FindCameraUploads returns a function that reports whether the file at a path of a user's own space is in
// the camera folder of a phone, and was uploaded by that phone. It reports false if this box cannot tell.
func (t *Tracker) FindCameraUploads(ctx context.Context, own *space.FS) func(path string) bool {
	all, _ := t.load(own.Account()) // after an error, no phone is known
	pathOf := t.newPathFinder(ctx, own)
	phonesByFolder := map[string][]catalog.DeviceID{}
	for id, r := range all.Devices {
		if folder, ok := r.cameraFolder(pathOf); ok {
			phonesByFolder[folder] = append(phonesByFolder[folder], catalog.DeviceID(id))
		}
	}
	return func(file string) bool {
		for _, phone := range phonesByFolder[folderWithoutDate(file)] {
			info, err := own.Stat(ctx, file)
			if err == nil && t.cfg.OpenSpace(own.Identity().Shard).IsCommittedFrom(info.NodeID, phone) {
				return true
			}
		}
		return false
	}
}

// cameraFolder returns the folder that has most of a phone's newest photos.
func (r record) cameraFolder(pathOf func(catalog.NodeID) (string, bool)) (folder string, ok bool) {
	if !r.IsPhoneApp {
		return "", false
	}
	counts := map[string]int{}
	for _, p := range r.Photos {
		if !p.IsDateTaken { // such as a scan
			continue
		}
		if file, ok := pathOf(p.Node); ok {
			counts[folderWithoutDate(file)]++
		}
	}
	for folder, n := range counts {
		if n >= minPhotosInCameraFolder && 2*n > len(r.Photos) {
			return folder, true
		}
	}
	return "", false
}

// newPathFinder returns a function that finds the path of a file. It also finds the former path of a file
// that was deleted recently, because users delete their newest photos most often.
func (t *Tracker) newPathFinder(ctx context.Context, own *space.FS) func(catalog.NodeID) (string, bool) {
	trash := sync.OnceValue(func() []catalog.TrashEntry {
		list, _ := t.cfg.OpenSpace(own.Identity().Shard).ListTrash(ctx, "", searchedTrashEntries) // after an error, no file is found
		return list
	})
	return func(node catalog.NodeID) (string, bool) {
		if file, err := own.Locate(ctx, node[:]); err == nil {
			return file.Path, true
		}
		for _, deleted := range trash() {
			if deleted.Entry.Node == node {
				return path.Join("/", deleted.Path), true
			}
		}
		return "", false
	}
}

// folderWithoutDate returns the folder of a file, without the subfolders that the apps create for the year,
// the month and the day.
func folderWithoutDate(file string) string {
	dir := path.Dir(file)
	for dir != "/" && strings.Trim(path.Base(dir), "0123456789") == "" {
		dir = path.Dir(dir)
	}
	return dir
}
