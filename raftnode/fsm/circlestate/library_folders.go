package circlestate

import (
	"bytes"
	"errors"
	"slices"
)

// LibraryFoldersMinFormatLevel is the format level from which a circle stores
// [ShareMember.Folders].
const LibraryFoldersMinFormatLevel = 5

// MaxLibraryFolders is the maximum number of IDs, and of names, in a [LibraryFolders].
const MaxLibraryFolders = 100

// LibraryFolders is the owner's choice of the folders whose photos a member of a library share may
// view. The zero value chooses none. A nil pointer means that the owner has not chosen yet, and
// allows all folders.
type LibraryFolders struct {
	// IsAll chooses all folders, including later ones. The other fields are then empty.
	IsAll bool `cbor:"1,keyasint,omitempty"`
	// IDs holds the catalog node IDs of folders, each of which includes its subfolders. The zero ID
	// stands for the files that are in no folder.
	IDs [][16]byte `cbor:"2,keyasint,omitempty"`
	// Names chooses the top-level folders with these names, so that a folder can be chosen before it
	// exists.
	Names []string `cbor:"3,keyasint,omitempty"`
	// IsPaused means that a loss of files has withdrawn the owner's choice. The fields above are then
	// empty, so the member gets no photos until the owner chooses again.
	IsPaused bool `cbor:"4,keyasint,omitempty"`
	// BeforePause is the choice that a pause has withdrawn. It grants nothing, and is only proposed to
	// the owner. It requires [ResumableLibraryMinFormatLevel].
	BeforePause *LibraryFolders `cbor:"5,keyasint,omitempty"`
}

// IsLimited reports whether some folders are not chosen. f may be nil.
func (f *LibraryFolders) IsLimited() bool { return f != nil && !f.IsAll }

// intersect returns a choice that allows only what both f and o allow. Either may be nil. The circle
// state does not know which folder contains which, so it keeps only the folders that both name.
func (f *LibraryFolders) intersect(o *LibraryFolders) *LibraryFolders {
	if f == nil || o.IsLimited() && !f.IsLimited() {
		return o
	}
	if !o.IsLimited() {
		return f
	}
	if f.IsPaused || o.IsPaused {
		return f.intersectPaused(o)
	}
	return &LibraryFolders{IDs: commonElements(f.IDs, o.IDs), Names: commonElements(f.Names, o.Names)}
}

func commonElements[T comparable](a, b []T) (both []T) {
	for _, x := range a {
		if slices.Contains(b, x) {
			both = append(both, x)
		}
	}
	return both
}

func (f *LibraryFolders) check() error {
	if f == nil {
		return nil
	}
	namesFolders := len(f.IDs)+len(f.Names) > 0
	isContradictory := f.IsAll && namesFolders || f.IsPaused && (f.IsAll || namesFolders)
	if max(len(f.IDs), len(f.Names)) > MaxLibraryFolders || isContradictory {
		return errOutOfBounds
	}
	if f.BeforePause != nil && (!f.IsPaused || f.BeforePause.IsPaused) {
		return errOutOfBounds
	}
	errs := []error{f.BeforePause.check()}
	for _, name := range f.Names {
		errs = append(errs, checkText(name))
	}
	return errors.Join(errs...)
}

func (m ShareMember) hasChosenFolders() bool { return m.Folders != nil }

func (s MergeBundleSpace) hasChosenFolders() bool {
	return slices.ContainsFunc(s.Shares, func(s Share) bool { return slices.ContainsFunc(s.Members, ShareMember.hasChosenFolders) })
}

// equal compares two rights by value, which == does not do for Folders.
func (m ShareMember) equal(o ShareMember) bool { return bytes.Equal(encode(m), encode(o)) }

// withoutChosenFolders returns the right that a circle below [LibraryFoldersMinFormatLevel] stores
// in place of m. Such a circle cannot limit a library, so a limited right ends.
func (m ShareMember) withoutChosenFolders() ShareMember {
	if m.Folders.IsLimited() {
		return ShareMember{Account: m.Account}
	}
	m.Folders = nil
	return m
}
