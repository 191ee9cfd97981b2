// Package photometa tells when a photo or film was taken and how large it is: from a few
// of its bytes, else from its name. It decodes no picture.
//
// A time here is the clock on the wall where the camera was, written as if that were
// UTC: no zone moves a photo to another day.
package photometa

import (
	"bytes"
	"io"
	"time"
)

// TakenAtProp is the property of a file that has a date which a person or an import said.
// It counts more than the bytes and the name. Format writes its value.
const TakenAtProp = "redhen:taken"

const takenAtLayout = "2006-01-02T15:04:05"

// FormatTakenAt returns the value of Prop for the clock that t shows in its own zone.
func FormatTakenAt(t time.Time) []byte { return []byte(t.Format(takenAtLayout)) }

// ParseTakenAt reads what Format wrote.
func ParseTakenAt(value []byte) (time.Time, bool) {
	if len(value) == 0 {
		return time.Time{}, false
	}
	t, err := time.Parse(takenAtLayout, string(value))
	return t, err == nil
}

// WallClockAsUTC returns the clock that t shows in its own zone, as UTC.
func WallClockAsUTC(t time.Time) time.Time {
	_, zoneOffset := t.Zone()
	return t.UTC().Add(time.Duration(zoneOffset) * time.Second)
}

// Metadata are what a file tells of itself. What it does not tell is zero.
type Metadata struct {
	// TakenAt is the clock on the wall there, as UTC fields.
	TakenAt time.Time
	// IsUTC says that When is true UTC instead: most films do not tell their zone.
	IsUTC bool
	// Width and Height are in pixels, of the picture when it stands upright.
	Width, Height int
	// Duration is how long a film plays.
	Duration time.Duration
	// Orientation is the orientation of Exif, 1 to 8, which a Small picture needs to stand upright.
	Orientation int
	// Thumbnail is where a small JPEG of the picture lies in the file.
	Thumbnail ByteRange
}

// ByteRange is a part of a file, in bytes.
type ByteRange struct{ Offset, Size int64 }

// ReadMetadata returns the facts of a file: JPEG, HEIC, AVIF, PNG, WebP, GIF, TIFF and the raw files
// that are one, MP4 and QuickTime. Where the bytes have no date, or cannot be read, the name's counts.
func ReadMetadata(name string, r io.ReaderAt, size int64) Metadata {
	var f Metadata
	readsLeft := maxReadsPerFile
	file := fileSection{r: r, size: max(size, 0), readsLeft: &readsLeft}
	switch head := file.readBytes(0, 12); {
	case head == nil:
	case bytes.HasPrefix(head, []byte("\xff\xd8")):
		f.parseJPEG(file)
	case bytes.HasPrefix(head, []byte("\x89PNG")):
		f.parsePNG(file)
	case bytes.HasPrefix(head, []byte("GIF8")):
		f.Width, f.Height = int(littleEndian.Uint16(head[6:])), int(littleEndian.Uint16(head[8:]))
	case string(head[:4]) == "RIFF" && string(head[8:]) == "WEBP":
		f.parseWebP(file)
	case string(head[:2]) == "II" || string(head[:2]) == "MM":
		f.parseTIFF(file)
	default:
		f.parseISOBMFF(file)
	}
	if min(f.Width, f.Height) <= 0 || max(f.Width, f.Height) > maxDimension {
		f.Width, f.Height = 0, 0
	}
	nameDate, _ := DateFromName(name)
	return f.WithNameDate(nameDate)
}

// WithNameDate returns the facts with the date of a name, which may be zero, where that is the better one:
// where they have none, or do not know their zone while the name shows the same moment in one.
func (f Metadata) WithNameDate(nameDate time.Time) Metadata {
	diff := nameDate.Sub(f.TakenAt).Abs()
	// Zones are quarters of an hour apart. Phones name a film when it begins, and date it when it ends.
	const quarter, slack = 15 * time.Minute, time.Minute
	inZone := diff <= 14*time.Hour+f.Duration+slack && (diff-diff.Round(quarter)).Abs() <= f.Duration+slack
	if !nameDate.IsZero() && (f.TakenAt.IsZero() || f.IsUTC && inZone) {
		f.TakenAt, f.IsUTC = nameDate, false
	}
	return f
}

const maxDimension = 1 << 20

// applyOrientation makes the size that of the upright picture.
func (f *Metadata) applyOrientation() {
	if f.Orientation >= 5 {
		f.Width, f.Height = f.Height, f.Width
	}
}

// isPlausibleDate leaves out what cameras write whose clock was never set.
func isPlausibleDate(t time.Time) bool {
	unset := t.Year() == 1904 || t.Year() == 1970 && t.YearDay() == 1
	return t.Year() >= 1826 && t.Year() < 2100 && !unset
}
