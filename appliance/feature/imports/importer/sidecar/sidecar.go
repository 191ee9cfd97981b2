// Package sidecar reads the metadata files (sidecars) that Google Takeout and Apple iCloud store
// next to the photos of an export. It finds the metadata of a photo: when it was taken, whether it
// is a favourite, and which albums contain it.
package sidecar

import (
	"path"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"redhen/appliance/media/photometa"
)

// MaxFileSize limits the size of a sidecar file, in bytes.
const MaxFileSize = 8 << 20

// MaxCaptionBytes limits the length of a caption. Longer captions are truncated.
const MaxCaptionBytes = 2000

// Metadata is the information that an export provides about a photo.
type Metadata struct {
	// TakenAt is an absolute time. It is zero if the export gives none.
	TakenAt time.Time
	// IsUploadTime is true if TakenAt is only the time at which the photo was uploaded.
	IsUploadTime bool
	// IsFavourite is true if the photo has a star or a heart. Trashed is true if the photo was in the
	// trash.
	IsFavourite, IsTrashed bool
	// Visibility is Hidden for Google's locked folder and Apple's hidden photos, and Archived for
	// Google's archive.
	Visibility photometa.Visibility
	// AlbumTitles are the titles of the albums that contain the photo.
	AlbumTitles []string
	// Caption is the photo's caption, at most MaxCaptionBytes long.
	Caption string
	// People holds the names of the people in the photo.
	People photometa.Keywords
	// Location is where the photo was taken. It is zero if the export gives none.
	Location photometa.Location
	// IsSidecarMissing is true if the photo is in a folder in which Google gives every photo a
	// sidecar, but none was found.
	IsSidecarMissing bool
}

// Index holds the sidecar metadata from all parts of an export. The zero value is empty and ready
// to use. All files must be added before the first lookup. An Index is not safe for concurrent use.
type Index struct {
	takeout takeoutIndex
	icloud  icloudIndex
}

// HasSidecarExtension reports whether name ends in .json or .csv, as the metadata files (sidecars)
// of a photo export do.
func HasSidecarExtension(name string) bool {
	ext := strings.ToLower(path.Ext(name))
	return ext == ".json" || ext == ".csv"
}

// AddFile adds the file with the given path and content to the index, and reports whether it was a
// sidecar.
func (index *Index) AddFile(file string, content []byte) bool {
	if strings.EqualFold(path.Ext(file), ".csv") {
		return index.icloud.addFile(file, content)
	}
	return index.takeout.addFile(file, content)
}

// Lookup returns the metadata of the photo or video at a path. The result is zero if there is none.
func (index *Index) Lookup(file string) Metadata {
	n, ok := index.takeout.lookup(file)
	if ok {
		return n
	}
	apple := index.icloud.lookup(file)
	apple.IsSidecarMissing, apple.Visibility = n.IsSidecarMissing, max(apple.Visibility, n.Visibility)
	apple.IsTrashed = apple.IsTrashed || n.IsTrashed
	return apple
}

// CountUnmatchedSidecars returns the number of Takeout sidecars and of rows in iCloud's tables that
// Lookup has not matched to any photo.
func (index *Index) CountUnmatchedSidecars() int {
	n := len(index.icloud.unmatchedNames)
	for _, f := range index.takeout.folders {
		for _, matched := range f.isMatchedByName {
			if !*matched {
				n++
			}
		}
	}
	return n
}

// IsTakeoutIndexPage reports whether the file at a path is the HTML page that lists the contents of
// a Takeout.
func IsTakeoutIndexPage(file string) bool { return indexPagePattern.MatchString(file) }

// normalizeName returns the form in which names are compared. It composes accents, because macOS
// decomposes them. It also replaces the characters that are unsafe on Windows or in a shell with
// underscores, as Takeout does in file names.
func normalizeName(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`<>:"/\|?*%&';`, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(name)))
}
