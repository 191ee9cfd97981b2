package audiencetext

import (
	"context"
	"path"
	"slices"
	"time"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
)

// noteTimeout limits how long a page waits for a note.
const noteTimeout = 2 * time.Second

// UploadNotes says with whom the photos that the user adds to the named top-level folders, or to
// folders inside them, are shared by a folder share or a link. Partners are left out, because to see
// new photos is the purpose of partner sharing.
func (d Describer) UploadNotes(own *space.FS, folderNames ...string) (notes []string) {
	ctx, cancel := context.WithTimeout(d.q.R.Context(), noteTimeout)
	defer cancel()
	grants, err := d.service.Load(ctx, own)
	if err != nil {
		return []string{d.q.Translate("audience.unknown")}
	}
	for _, name := range folderNames {
		if note := d.UploadNote(grants.ReadersBelow(path.Join("/", name))); note != "" {
			notes = append(notes, note)
		}
	}
	return notes
}

// UploadNote is like [Describer.UploadNotes] for a result of [audience.Grants.ReadersBelow]. It
// returns "" if there are no readers.
func (d Describer) UploadNote(readers audience.Readers) string {
	if len(readers) == 0 {
		return ""
	}
	var folders []string
	for _, r := range readers {
		folders = append(folders, path.Base(r.Path))
	}
	slices.Sort(folders)
	folders = slices.Compact(folders)
	names := d.q.Translator.FormatFileNames(folders[:min(len(folders), maxNamesInLabel)], len(folders)-maxNamesInLabel)
	return d.q.Translate("audience.uploads", "folders", names, "names", d.All(readers))
}

// RequestNote says who else sees what guests upload to a folder. It returns "" if nobody does.
func (d Describer) RequestNote(view *space.FS, dir string) string {
	ctx, cancel := context.WithTimeout(d.q.R.Context(), noteTimeout)
	defer cancel()
	grants, err := d.service.Load(ctx, view)
	if err != nil {
		return d.q.Translate("audience.unknown")
	}
	names := d.All(grants.ReadersBelow(dir))
	if names == "" {
		return ""
	}
	return d.q.Translate("audience.request.shared", "names", names)
}

// ContentNotes says what a user who is about to share or publish some entries may not expect in
// them: the uploads of guests, and the files of other users.
func (d Describer) ContentNotes(view *space.FS, entries ...space.Info) []string {
	return d.describeContents(view, entries, "audience.writers")
}

// AlbumNotes is like [Describer.ContentNotes] for a whole album, to which a photo may have been added
// by somebody other than its owner.
func (d Describer) AlbumNotes(view *space.FS) []string {
	return d.describeContents(view, []space.Info{{Path: "/", IsDir: true}}, "audience.writers.album")
}

func (d Describer) describeContents(view *space.FS, entries []space.Info, writersKey string) (notes []string) {
	folders := slices.DeleteFunc(slices.Clone(entries), func(entry space.Info) bool { return !entry.IsDir })
	if len(folders) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(d.q.R.Context(), noteTimeout)
	defer cancel()
	contents, err := d.service.ExamineContents(ctx, view, folders)
	if err != nil {
		return []string{d.q.Translate("audience.contents.unknown")}
	}
	if contents.HasFileRequest {
		notes = append(notes, d.q.Translate("audience.contents.request"))
	} else if contents.HasGuestFiles {
		notes = append(notes, d.q.Translate("audience.contents.guests"))
	}
	if len(contents.Writers) > 0 {
		notes = append(notes, d.describeWriters(writersKey, contents.Writers))
	}
	return notes
}

// FutureUploadsNote warns a user who is about to share or link one of their own folders that new
// photos arrive there. It returns "" for other folders.
func (d Describer) FutureUploadsNote(folders ...space.Info) string {
	isCameraFolder := func(f space.Info) bool {
		return f.IsDir && audience.NewPhotoFolder(f).HasName(audience.CameraFolderNames())
	}
	if slices.ContainsFunc(folders, isCameraFolder) {
		return d.q.Translate("audience.contents.phone")
	}
	return ""
}
