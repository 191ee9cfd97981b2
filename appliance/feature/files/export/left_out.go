package export

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
)

// A folder whose switch "Show in Photos" is off is exported with an empty .nomedia file. That keeps its
// photos out of Photos, and out of "Share all photos", when the folder is uploaded or imported again.

// markIfLeftOut adds that file to the entries of the folder dir, if the folder needs one.
func (s Space) markIfLeftOut(ctx context.Context, dir string, entries []Entry) ([]Entry, error) {
	folder, err := s.FS.Stat(ctx, dir)
	hasMarker := slices.ContainsFunc(entries, func(e Entry) bool { return strings.EqualFold(e.Name, audience.NoMediaName) })
	if err != nil || hasMarker || !isSwitchedOff(folder) {
		return entries, err
	}
	return append(entries, Entry{
		Path:    path.Join(folder.Path, audience.NoMediaName),
		Name:    audience.NoMediaName,
		ModTime: folder.CreatedAt,
		OpenListed: func(context.Context) (io.ReadCloser, error) {
			content, _, err := OpenBytes(nil)
			return content, err
		},
	}), nil
}

// isGeneratedMarker reports whether markIfLeftOut adds a file at the path p, which the space lacks.
func (s Space) isGeneratedMarker(ctx context.Context, p string) bool {
	if path.Base(p) != audience.NoMediaName {
		return false
	}
	folder, err := s.FS.Stat(ctx, path.Dir(p))
	return err == nil && isSwitchedOff(folder)
}

func isSwitchedOff(folder space.Info) bool { return audience.NewPhotoFolder(folder).IsLeftOut() }
