package photometa

import (
	"fmt"
	"math"
	"regexp"
	"strconv"

	"redhen/appliance/media/tiff"
)

// Location is a position in degrees north and east. The zero Location means that the position is
// unknown, which is also what cameras write when they have no GPS signal.
type Location struct{ Latitude, Longitude float64 }

// newLocation returns the zero Location if a coordinate is out of range or not a number.
func newLocation(latitude, longitude float64) Location {
	if math.Abs(latitude) <= 90 && math.Abs(longitude) <= 180 {
		return Location{latitude, longitude}
	}
	return Location{}
}

// gpsLocation returns the position in the GPS IFD of Exif data (CIPA DC-008, 4.6.6).
func (d tiffIFD) gpsLocation() Location {
	return newLocation(d.gpsCoordinate(tiff.TagGPSLatitude, tiff.TagGPSLatitudeRef, "S"), d.gpsCoordinate(tiff.TagGPSLongitude, tiff.TagGPSLongitudeRef, "W"))
}

// gpsCoordinate returns a coordinate in degrees. The result is negative if the tag refTag has the
// value negativeRef, and NaN if the coordinate is missing.
func (d tiffIFD) gpsCoordinate(tag, refTag uint16, negativeRef string) float64 {
	if d.textTag(refTag) == negativeRef {
		return -d.sexagesimalTag(tag)
	}
	return d.sexagesimalTag(tag)
}

// sexagesimalTag adds up three fractions for degrees or hours, minutes and seconds. It returns NaN
// if the tag is missing.
func (d tiffIFD) sexagesimalTag(tag uint16) (sum float64) {
	at, n := d.lookupTag(tag)
	if n != 3 {
		return math.NaN()
	}
	parts := d.r.ReadInts(at, 24, 4)
	if parts == nil {
		return math.NaN()
	}
	for i, unit := range []float64{1, 60, 3600} {
		if parts[2*i] != 0 { // some cameras write 0/0 for an unused part
			sum += float64(parts[2*i]) / float64(parts[2*i+1]) / unit
		}
	}
	return sum
}

var iso6709Pattern = regexp.MustCompile(`^([+-]\d{1,2}(?:\.\d+)?)([+-]\d{1,3}(?:\.\d+)?)(?:[+/-]|$)`)

// ISO6709 returns the position in the form that [ParseISO6709] reads, or "" if it is unknown or out
// of range.
func (l Location) ISO6709() string {
	if newLocation(l.Latitude, l.Longitude) == (Location{}) {
		return ""
	}
	return fmt.Sprintf("%+010.6f%+011.6f/", l.Latitude, l.Longitude)
}

// ParseISO6709 parses a position such as "+48.8584+002.2945/", which phones write into videos. It
// returns the zero Location if the text is invalid.
func ParseISO6709(text string) Location {
	m := iso6709Pattern.FindStringSubmatch(text)
	if m == nil {
		return Location{}
	}
	latitude, _ := strconv.ParseFloat(m[1], 64) // the pattern matches only valid numbers
	longitude, _ := strconv.ParseFloat(m[2], 64)
	return newLocation(latitude, longitude)
}
