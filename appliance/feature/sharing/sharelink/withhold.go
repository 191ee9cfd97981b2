package sharelink

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"path"
	"regexp"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/redact"
)

// Errors with which a link that hides locations withholds a file.
var (
	// ErrCannotRedactLocation indicates that a photo or video is in a format from which the location
	// metadata cannot be removed.
	ErrCannotRedactLocation = errors.New("sharelink: cannot remove location metadata")
	// ErrSidecar indicates that the file holds the metadata or a preview of a photo or video.
	ErrSidecar = errors.New("sharelink: sidecar may contain a location")
)

// checkSafeUnredacted returns nil if a file that cannot be redacted may be served unchanged.
func (v *Visit) checkSafeUnredacted(ctx context.Context, file *space.File) error {
	info := file.Info()
	head, err := io.ReadAll(io.NewSectionReader(file, 0, min(info.Size, redact.ScanLen)))
	if err != nil {
		return err
	}
	if redact.IsMedia(info.Name, head) || isPhotoExport(info.Name, head) {
		return ErrCannotRedactLocation
	}
	class := redact.ClassifyText(info.Name, head)
	isSidecar := class == redact.SidecarText
	if class == redact.TextWithCoordinates {
		isSidecar, err = v.isNamedAfterPhoto(ctx, info.Path)
	}
	if isSidecar {
		return ErrSidecar
	}
	return err
}

// isPhotoExport reports whether a file is a ZIP file from Google Takeout or iCloud, judging by its name
// or that of its first entry. The import page uploads such files into the Photos folder.
func isPhotoExport(name string, head []byte) bool {
	const nameLengthOffset, nameOffset = 26, 30 // PKWARE's APPNOTE, section 4.3.7
	if len(head) < nameOffset || string(head[:4]) != "PK\x03\x04" {
		return false
	}
	nameEnd := nameOffset + int(binary.LittleEndian.Uint16(head[nameLengthOffset:]))
	isZipName := strings.EqualFold(path.Ext(name), ".zip") // office documents are ZIP files too
	return isZipName && exportNamePattern.MatchString(name) || exportNamePattern.Match(head[nameOffset:min(nameEnd, len(head))])
}

var exportNamePattern = regexp.MustCompile(`^(?:takeout-\d{8}T|Takeout/|[^/]*iCloud)`)

// folderPhotoNames holds the names of the photos and videos in one folder, in lower case, with and
// without their extensions.
type folderPhotoNames struct {
	dir   string
	names map[string]bool
}

// isNamedAfterPhoto reports whether a file such as "a.gpx" or "a.mp4.gpx" has a photo or video such
// as "a.mp4" in its folder. It remembers the last folder, because a ZIP download asks for many files.
func (v *Visit) isNamedAfterPhoto(ctx context.Context, filePath string) (bool, error) {
	stem := func(name string) string { return strings.ToLower(strings.TrimSuffix(name, path.Ext(name))) }
	dir, name := space.Split(filePath)
	if v.photoNames.dir != dir {
		list, err := v.spaceFS.List(ctx, dir)
		if err != nil {
			return false, err
		}
		names := map[string]bool{}
		for _, info := range list {
			if !info.IsDir && photometa.IsPhotoOrVideo(info.Name) {
				names[stem(info.Name)], names[strings.ToLower(info.Name)] = true, true
			}
		}
		v.photoNames = folderPhotoNames{dir, names}
	}
	return v.photoNames.names[stem(name)], nil
}
