// Package sidecar reads what Google and Apple write beside the photos of an export, and
// finds the note of a photo: when it was taken, whether it is a favourite, its albums.
package sidecar

import (
	"path"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"
)

// MaxFileSize bounds a file of notes, in bytes.
const MaxFileSize = 8 << 20

// MaxCaptionBytes bounds a caption, in bytes; a longer one is cut.
const MaxCaptionBytes = 2000

// Metadata is what an export says of a photo.
type Metadata struct {
	// TakenAt is an instant; zero when it is not said.
	TakenAt time.Time
	// IsUploadTime says that Taken is only when the photo was uploaded.
	IsUploadTime bool
	// Favourite is a star or a heart; Removed says that it lay in the bin.
	Favourite, Trashed bool
	// Albums are their titles.
	Albums []string
	// Caption is what somebody wrote below it, at most MaxCaptionBytes bytes.
	Caption string
	// SidecarMissing says that it lies where Google gives each photo a note, and none was found.
	SidecarMissing bool
}

// Index has the notes of an export, whichever part they came from. The zero Book is empty.
// All is read before anything is asked; it is for one caller at a time.
type Index struct {
	takeout takeoutIndex
	icloud  icloudIndex
}

// HasSidecarExtension reports whether a file of that name may have notes.
func HasSidecarExtension(name string) bool {
	ext := strings.ToLower(path.Ext(name))
	return ext == ".json" || ext == ".csv"
}

// AddFile takes in the file at a path, and reports whether it had notes.
func (b *Index) AddFile(file string, content []byte) bool {
	if strings.EqualFold(path.Ext(file), ".csv") {
		return b.icloud.addFile(file, content)
	}
	return b.takeout.addFile(file, content)
}

// Lookup returns the note of the photo or film at a path; it is zero when there is none.
func (b *Index) Lookup(file string) Metadata {
	if n, ok := b.takeout.lookup(file); ok {
		return n
	}
	n := b.icloud.lookup(file)
	n.SidecarMissing = googlePhotosPathPattern.MatchString(file)
	return n
}

// CountUnmatched counts the notes of a Takeout that Of has found for no photo.
func (b *Index) CountUnmatched() (n int) {
	for _, f := range b.takeout {
		for _, matched := range f.matched {
			if !*matched {
				n++
			}
		}
	}
	return n
}

// IsTakeoutIndexPage reports whether the file at a path is the page on which a Takeout lists what it has.
func IsTakeoutIndexPage(file string) bool { return indexPagePattern.MatchString(file) }

// normalizeName is a name as it is compared: Macs take accents apart, and what Windows or a
// shell would stumble over is an underscore in the names of a Takeout.
func normalizeName(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`<>:"/\|?*%&';`, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(name)))
}
