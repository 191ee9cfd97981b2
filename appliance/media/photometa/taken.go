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

// Prop is the property of a file that has a date which a person or an import said.
// It counts more than the bytes and the name. Format writes its value.
const Prop = "redhen:taken"

const layout = "2006-01-02T15:04:05"

// Format returns the value of Prop for the clock that t shows in its own zone.
func Format(t time.Time) []byte { return []byte(t.Format(layout)) }

// Parse reads what Format wrote.
func Parse(value []byte) (time.Time, bool) {
	if len(value) == 0 {
		return time.Time{}, false
	}
	t, err := time.Parse(layout, string(value))
	return t, err == nil
}

// Wall returns the clock that t shows in its own zone, as UTC.
func Wall(t time.Time) time.Time {
	_, ahead := t.Zone()
	return t.UTC().Add(time.Duration(ahead) * time.Second)
}

// Facts are what a file tells of itself. What it does not tell is zero.
type Facts struct {
	// When is the clock on the wall there, as UTC fields.
	When time.Time
	// Universal says that When is true UTC instead: most films do not tell their zone.
	Universal bool
	// Width and Height are in pixels, of the picture when it stands upright.
	Width, Height int
	// Length is how long a film plays.
	Length time.Duration
	// Turn is the orientation of Exif, 1 to 8, which a Small picture needs to stand upright.
	Turn int
	// Small is where a small JPEG of the picture lies in the file.
	Small Span
}

// Span is a part of a file, in bytes.
type Span struct{ At, Size int64 }

// Of returns the facts of a file: JPEG, HEIC, AVIF, PNG, WebP, GIF, TIFF and the raw files
// that are one, MP4 and QuickTime. Where the bytes have no date, or cannot be read, the name's counts.
func Of(name string, r io.ReaderAt, size int64) Facts {
	var f Facts
	left := maxReads
	all := part{r: r, size: max(size, 0), reads: &left}
	switch head := all.bytes(0, 12); {
	case head == nil:
	case bytes.HasPrefix(head, []byte("\xff\xd8")):
		f.jpeg(all)
	case bytes.HasPrefix(head, []byte("\x89PNG")):
		f.png(all)
	case bytes.HasPrefix(head, []byte("GIF8")):
		f.Width, f.Height = int(le.Uint16(head[6:])), int(le.Uint16(head[8:]))
	case string(head[:4]) == "RIFF" && string(head[8:]) == "WEBP":
		f.webp(all)
	case string(head[:2]) == "II" || string(head[:2]) == "MM":
		f.tiff(all)
	default:
		f.iso(all)
	}
	if min(f.Width, f.Height) <= 0 || max(f.Width, f.Height) > maxSide {
		f.Width, f.Height = 0, 0
	}
	named, _ := OfName(name)
	return f.Or(named)
}

// Or returns the facts with the date of a name, which may be zero, where that is the better one:
// where they have none, or do not know their zone while the name shows the same moment in one.
func (f Facts) Or(named time.Time) Facts {
	apart := named.Sub(f.When).Abs()
	// Zones are quarters of an hour apart. Phones name a film when it begins, and date it when it ends.
	const quarter, slack = 15 * time.Minute, time.Minute
	inZone := apart <= 14*time.Hour+f.Length+slack && (apart-apart.Round(quarter)).Abs() <= f.Length+slack
	if !named.IsZero() && (f.When.IsZero() || f.Universal && inZone) {
		f.When, f.Universal = named, false
	}
	return f
}

const maxSide = 1 << 20

// stand makes the size that of the upright picture.
func (f *Facts) stand() {
	if f.Turn >= 5 {
		f.Width, f.Height = f.Height, f.Width
	}
}

// likely leaves out what cameras write whose clock was never set.
func likely(t time.Time) bool {
	unset := t.Year() == 1904 || t.Year() == 1970 && t.YearDay() == 1
	return t.Year() >= 1826 && t.Year() < 2100 && !unset
}
