// Package photometa extracts the capture time, the dimensions, the location and the camera of a
// photo or video. It reads only a small part of the file and does not decode the image. [BestDate]
// ranks the dates that the content, the name, a sidecar and an export give for a file.
//
// Times in this package are the local wall-clock time of the camera, represented as if it were UTC.
// A time zone conversion therefore never moves a photo to another day.
//
// The package has its own parsers instead of github.com/bep/imagemeta. Version 1.1.1 of that module
// found the date in 310 of 328 dated public sample images. It missed XMP and text chunks in PNG,
// gave up on Exif data with an unknown value type, and does not list RAF, CR3, PSD or videos.
package photometa

import (
	"cmp"
	"io"
	"time"
)

// TakenAtProp is the name of the file property that holds a capture time set by a user or an
// import. The property takes precedence over the file's content and name. [FormatTakenAt] encodes
// its value.
const TakenAtProp = "redhen:taken"

// GuessedDateProp repeats the value of [TakenAtProp] if an import guessed that date, for example from
// the upload time. The two differ once a user has set the date.
const GuessedDateProp = "redhen:guessed-date"

const takenAtLayout = "2006-01-02T15:04:05"

// FormatTakenAt encodes the wall-clock time of t, in t's own zone, as a value of [TakenAtProp].
func FormatTakenAt(t time.Time) []byte { return []byte(t.Format(takenAtLayout)) }

// ParseTakenAt decodes a value that [FormatTakenAt] encoded.
func ParseTakenAt(value []byte) (time.Time, bool) {
	if len(value) == 0 {
		return time.Time{}, false
	}
	t, err := time.Parse(takenAtLayout, string(value))
	return t, err == nil
}

// WallClockAsUTC returns the UTC time whose fields equal the wall-clock time of t in t's own zone.
func WallClockAsUTC(t time.Time) time.Time {
	_, zoneOffset := t.Zone()
	return t.UTC().Add(time.Duration(zoneOffset) * time.Second)
}

// Metadata describes a photo or video. Fields for which the file has no information are zero.
type Metadata struct {
	// TakenAt is the local wall-clock time of the capture, represented as UTC.
	TakenAt time.Time
	// TakenAtIsUTC reports that TakenAt is true UTC rather than local time. Most videos do not record
	// their time zone.
	TakenAtIsUTC bool
	// DateSource says what kind of date TakenAt is. It may be weaker than a capture time.
	DateSource DateSource
	// UTCOffset is the offset of TakenAt from UTC.
	UTCOffset UTCOffset
	// Width and Height are the size of the upright image in pixels.
	Width, Height int
	// Duration is the playing time of a video.
	Duration time.Duration
	// Orientation is the Exif orientation, from 1 to 8. It is needed to display the thumbnail
	// upright.
	Orientation int
	// ThumbnailRange is the location of the embedded JPEG thumbnail in the file.
	ThumbnailRange ByteRange
	// Location is the position of the camera.
	Location Location
	// Camera is the manufacturer and model of the camera, such as "Apple iPhone 15".
	Camera string
	// ContentID is the identifier that the photo and the video of an Apple Live Photo share.
	ContentID string
	// EmbeddedVideo is the location of the MP4 video in the file of a motion photo.
	EmbeddedVideo ByteRange
	// Codec is the compression format of a video.
	Codec VideoCodec
	// Keywords holds the names of people, the keywords, the title and the description.
	Keywords Keywords
}

// Date returns the date of the file as a candidate for [BestDate]. A TakenAt without a DateSource
// counts as the capture time.
func (m Metadata) Date() Date {
	if m.TakenAt.IsZero() {
		return Date{}
	}
	return Date{m.TakenAt.Unix(), cmp.Or(m.DateSource, DateFromCapture), m.TakenAtIsUTC, m.UTCOffset}
}

func (m *Metadata) setDate(d Date) {
	m.TakenAt, m.DateSource, m.TakenAtIsUTC, m.UTCOffset = d.Time(), d.Source, d.IsUTC, d.UTCOffset
}

// ByteRange is a range of bytes in a file.
type ByteRange struct{ Offset, Size int64 }

// ReadMetadata returns the metadata of a photo or video, whose format it recognises by the content.
// The date is the better of those in the content and in the name, according to [BestDate]. The name
// may be empty.
func ReadMetadata(name string, r io.ReaderAt, size int64) Metadata {
	var f Metadata
	file := newFileSection(r, size)
	switch head := file.readBytes(0, 12); {
	case head == nil:
	case f.parseStill(file, head):
	default:
		f.parseContainer(file)
	}
	if min(f.Width, f.Height) <= 0 || max(f.Width, f.Height) > maxDimension {
		f.Width, f.Height = 0, 0
	}
	f.setDate(BestDate(f.Duration, f.Date(), NameDate(name)))
	return f
}

const maxDimension = 1 << 20

// applyOrientation swaps the width and height if the orientation requires it, so that they describe
// the upright image.
func (m *Metadata) applyOrientation() {
	if m.Orientation >= 5 {
		m.Width, m.Height = m.Height, m.Width
	}
}
