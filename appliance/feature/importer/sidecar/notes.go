// Package sidecar reads what Google and Apple write beside the photos of an export, and
// finds the note of a photo: when it was taken, whether it is a favourite, its albums.
package sidecar

import (
	"path"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"
)

// MaxSize bounds a file of notes, in bytes.
const MaxSize = 8 << 20

// MaxCaption bounds a caption, in bytes; a longer one is cut.
const MaxCaption = 2000

// Note is what an export says of a photo.
type Note struct {
	// Taken is an instant; zero when it is not said.
	Taken time.Time
	// Guessed says that Taken is only when the photo was uploaded.
	Guessed bool
	// Favourite is a star or a heart; Removed says that it lay in the bin.
	Favourite, Removed bool
	// Albums are their titles.
	Albums []string
	// Caption is what somebody wrote below it, at most MaxCaption bytes.
	Caption string
	// Lost says that it lies where Google gives each photo a note, and none was found.
	Lost bool
}

// Book has the notes of an export, whichever part they came from. The zero Book is empty.
// All is read before anything is asked; it is for one caller at a time.
type Book struct {
	takeout takeout
	icloud  icloud
}

// MayBe reports whether a file of that name may have notes.
func MayBe(name string) bool {
	ending := strings.ToLower(path.Ext(name))
	return ending == ".json" || ending == ".csv"
}

// Read takes in the file at a path, and reports whether it had notes.
func (b *Book) Read(file string, content []byte) bool {
	if strings.EqualFold(path.Ext(file), ".csv") {
		return b.icloud.read(file, content)
	}
	return b.takeout.read(file, content)
}

// Of returns the note of the photo or film at a path; it is zero when there is none.
func (b *Book) Of(file string) Note {
	if n, ok := b.takeout.of(file); ok {
		return n
	}
	n := b.icloud.of(file)
	n.Lost = ofGoogle.MatchString(file)
	return n
}

// Unasked counts the notes of a Takeout that Of has found for no photo.
func (b *Book) Unasked() (n int) {
	for _, f := range b.takeout {
		for _, asked := range f.asked {
			if !*asked {
				n++
			}
		}
	}
	return n
}

// IsIndex reports whether the file at a path is the page on which a Takeout lists what it has.
func IsIndex(file string) bool { return index.MatchString(file) }

// folded is a name as it is compared: Macs take accents apart, and what Windows or a
// shell would stumble over is an underscore in the names of a Takeout.
func folded(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`<>:"/\|?*%&';`, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(name)))
}
