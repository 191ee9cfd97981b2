package photometa

import (
	"fmt"
	"strconv"
	"strings"
)

// Names of the file properties that describe a photo, in addition to [TakenAtProp].
const (
	// CaptionProp holds the caption that a user or an import has set.
	CaptionProp = "redhen:caption"
	// AlbumsProp holds the titles of the albums that contained an imported photo at its source, as a
	// JSON array.
	AlbumsProp = "redhen:albums"
	// PeopleProp holds the names that an export gave for the people in a photo, as [Keywords].
	PeopleProp = "redhen:people"
	// LocationProp holds the location that an export gave for a photo whose content has none, in the
	// form of [Location.ISO6709].
	LocationProp = "redhen:location"
	// RotationProp holds the [Rotation] that a user has set.
	RotationProp = "redhen:rotation"
	// VisibilityProp holds the [Visibility] of a photo that is archived or hidden.
	VisibilityProp = "redhen:visibility"
)

// VisibilityMinFormatLevel is the format level from which [VisibilityProp] may be set. A box that
// supports only a lower level would show the photo in its timeline.
const VisibilityMinFormatLevel = 3

// Visibility is the section of a photo library in which a photo appears. Higher values are stricter.
type Visibility uint8

// The sections of a photo library.
const (
	Visible Visibility = iota // the main timeline
	Archived
	Hidden
)

// FormatVisibility encodes a value of [VisibilityProp]. The result for Visible is nil, which removes
// the property.
func FormatVisibility(v Visibility) []byte {
	switch v {
	case Visible:
		return nil
	case Archived:
		return []byte("archived")
	}
	return []byte("hidden")
}

// ParseVisibility decodes a value of [VisibilityProp]. An unknown value counts as Hidden.
func ParseVisibility(value []byte) Visibility {
	switch string(value) {
	case "":
		return Visible
	case "archived":
		return Archived
	}
	return Hidden
}

// IsHidden reports whether the properties of a file mark it as a hidden photo.
func IsHidden(props map[string][]byte) bool { return ParseVisibility(props[VisibilityProp]) == Hidden }

// DeletedVisibility is the value of [VisibilityProp] for a copy in an album whose original has been
// deleted. [ParseVisibility] treats it as Hidden.
const DeletedVisibility = "deleted"

// IsOriginalDeleted reports whether the properties of a file have [DeletedVisibility].
func IsOriginalDeleted(props map[string][]byte) bool {
	return string(props[VisibilityProp]) == DeletedVisibility
}

// The values of [VisibilityProp] for a photo that has come back from a backup, and that stays hidden
// until its owner shares it again. [ParseVisibility] treats them as Hidden, in every release. A merge
// keeps the value that sorts last, so they sort after "archived" and before "deleted" and "hidden".
const (
	broughtBackVisible  = "brought-back"
	broughtBackArchived = "brought-back-archived"
)

// FormatBroughtBack encodes a value of [VisibilityProp] for a photo that a backup has with the
// visibility v, and that may have been hidden or deleted since.
func FormatBroughtBack(v Visibility) []byte {
	switch v {
	case Visible:
		return []byte(broughtBackVisible)
	case Archived:
		return []byte(broughtBackArchived)
	}
	return FormatVisibility(v)
}

// ParseBroughtBack reports whether the properties of a file have a value of [FormatBroughtBack], and
// returns the visibility that the file gets when it is shared again.
func ParseBroughtBack(props map[string][]byte) (_ Visibility, isBroughtBack bool) {
	switch string(props[VisibilityProp]) {
	case broughtBackVisible:
		return Visible, true
	case broughtBackArchived:
		return Archived, true
	}
	return Hidden, false
}

// IsBroughtBack reports whether a file is hidden only because it has come back from a backup.
func IsBroughtBack(props map[string][]byte) bool {
	_, isBroughtBack := ParseBroughtBack(props)
	return isBroughtBack
}

// Rotation counts the clockwise quarter turns that users have given a photo, in addition to its Exif
// orientation. The count keeps growing past a full turn. An image URL that contains the count is
// therefore not reused for another orientation.
type Rotation uint8

// QuarterTurns returns the effective number of clockwise quarter turns, from 0 to 3.
func (r Rotation) QuarterTurns() int { return int(r % 4) }

// FormatRotation encodes a value of [RotationProp] for a file of the given size.
func FormatRotation(r Rotation, size int64) []byte { return fmt.Appendf(nil, "%d %d", r, size) }

// ParseRotation decodes a value that [FormatRotation] encoded. It returns zero if the value is
// invalid or was set for a file of another size. Such a file has been overwritten, for example by an
// editor that has rotated the pixels.
func ParseRotation(value []byte, size int64) Rotation {
	turns, sizeText, ok := strings.Cut(string(value), " ")
	if !ok || sizeText != strconv.FormatInt(size, 10) {
		return 0
	}
	n, err := strconv.ParseUint(turns, 10, 8)
	if err != nil {
		return 0
	}
	return Rotation(n)
}
