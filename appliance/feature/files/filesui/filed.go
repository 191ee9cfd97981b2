package filesui

import (
	"context"
	"path"
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/hook"
)

// maxNamedFiled is how many files, and how many folders, [Pages.WarnOfFiledFiles] names.
const maxNamedFiled = 10

// CameraUploadFinder returns a function that reports whether a phone has put the file at a path of a
// user's own space into the folder for its camera roll.
type CameraUploadFinder func(ctx context.Context, own *space.FS) func(path string) bool

// RecognizeCameraUploads makes the pages treat the files that find reports as photos, and not as filed
// documents. It must be called before the box runs.
func (p *Pages) RecognizeCameraUploads(find CameraUploadFinder) {
	hook.Set("filesui.RecognizeCameraUploads", &p.findCameraUploads, find)
}

// WarnOfFiledFiles names those files of a user's own space that lie outside the folders where photos
// arrive, and their folders. Such a file may be a document that the user has filed, so a page for photos
// must ask before deleting it. The result is "" if there is none.
func (p *Pages) WarnOfFiledFiles(ctx context.Context, q *page.Request, own *space.FS, paths []string) string {
	isCameraUpload := func(string) bool { return false }
	if p.findCameraUploads != nil {
		isCameraUpload = p.findCameraUploads(ctx, own)
	}
	var names, dirs []string
	for _, file := range paths {
		// mutant: delete a filed document with a photo without asking
		if audience.IsInCameraFolder(file) || album.IsInUploadFolder(file) || isCameraUpload(file) {
			continue
		}
		names = append(names, path.Base(file))
		dirs = append(dirs, path.Dir(file)[1:])
	}
	if len(names) == 0 {
		return ""
	}
	dirs = slices.Compact(slices.Sorted(slices.Values(dirs)))
	if dirs[0] == "" {
		dirs[0] = q.Translate("files.title")
	}
	return q.Translate("filed.deleted", "n", len(dirs), "names", formatFirstNames(q, names), "folders", formatFirstNames(q, dirs))
}

func formatFirstNames(q *page.Request, names []string) string {
	n := min(len(names), maxNamedFiled)
	return q.Translator.FormatFileNames(names[:n], len(names)-n)
}
