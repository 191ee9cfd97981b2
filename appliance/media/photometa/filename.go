package photometa

import (
	"path"
	"strconv"
	"strings"
	"time"
)

// MediaKind tells photos from films.
type MediaKind uint8

// The kinds.
const (
	NotMedia   MediaKind = iota
	StillPhoto           // a photo that is ready to be looked at
	RawPhoto             // a photo as the sensor saw it
	Video
)

// KindOf goes by the ending of a name. Hidden files are None: a Mac leaves "._IMG_1.JPG" beside a photo.
func KindOf(name string) MediaKind {
	if strings.HasPrefix(path.Base(name), ".") {
		return NotMedia
	}
	switch strings.ToLower(path.Ext(name)) {
	case ".jpg", ".jpeg", ".jpe", ".jfif", ".heic", ".heif", ".hif", ".avif", ".webp", ".png", ".gif", ".tif", ".tiff":
		return StillPhoto
	case ".dng", ".cr2", ".cr3", ".nef", ".nrw", ".arw", ".orf", ".rw2", ".raf", ".pef", ".srw":
		return RawPhoto
	case ".mp4", ".m4v", ".mov", ".3gp", ".3g2", ".webm", ".mkv", ".avi", ".mts", ".m2ts", ".mpg", ".mpeg", ".wmv":
		return Video
	}
	return NotMedia
}

// IsPhotoOrVideo reports whether a file of that name is a photo or a film.
func IsPhotoOrVideo(name string) bool { return KindOf(name) != NotMedia }

// DateFromName returns the date in a name, the year first: "IMG_20240713_153012.jpg",
// "2024-07-13 15.30.12.jpg". A day alone, "IMG-20240713-WA0004.jpg", is its noon.
func DateFromName(name string) (time.Time, bool) {
	name = path.Base(name)
	for i := range len(name) {
		if !isDigit(name[i]) || i > 0 && isDigit(name[i-1]) {
			continue
		}
		if t, ok := parseLeadingDate(nameScanner(name[i:])); ok {
			return t, true
		}
	}
	return parseUnixMilliName(strings.TrimSuffix(name, path.Ext(name)))
}

// parseLeadingDate reads the date with which a text begins.
func parseLeadingDate(s nameScanner) (time.Time, bool) {
	year := s.readNumber(4)
	separator := s.skipChars("-_. ", 1)
	month := s.readNumber(2)
	if s.skipChars("-_. ", 1) != separator {
		return time.Time{}, false
	}
	day := s.readNumber(2)
	noon := time.Date(year, time.Month(month), day, 12, 0, 0, 0, time.UTC)
	if year < 1900 || year > 2099 || int(noon.Month()) != month || noon.Day() != day || separator == "" && year < 1990 {
		return time.Time{}, false
	}
	more := s.countDigits()
	if since, ok := s.parseTimeOfDay(); ok {
		return noon.Add(since - 12*time.Hour), true
	}
	return noon, more == 0
}

// parseUnixMilliName reads names that count the milliseconds since 1970, as some messengers make them.
func parseUnixMilliName(stem string) (time.Time, bool) {
	for _, prefix := range []string{"FB_IMG_", "mmexport", "wx_camera_", "IMG_", ""} {
		digits, ok := strings.CutPrefix(stem, prefix)
		if ms, err := strconv.ParseInt(digits, 10, 64); ok && err == nil && len(digits) == 13 && 12e11 < ms && ms < 21e11 {
			return time.Unix(ms/1000, 0).UTC(), true
		}
	}
	return time.Time{}, false
}

// nameScanner is what is left of a name.
type nameScanner string

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

// countDigits counts those with which it begins.
func (s nameScanner) countDigits() (n int) {
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

// readNumber takes n digits; -1 when there are fewer.
func (s *nameScanner) readNumber(n int) (v int) {
	if n == 0 || s.countDigits() < n {
		return -1
	}
	for i := range n {
		v = 10*v + int((*s)[i]-'0')
	}
	*s = (*s)[n:]
	return v
}

// skipChars takes up to most of some letters, and returns them.
func (s *nameScanner) skipChars(chars string, limit int) nameScanner {
	n := min(limit, len(*s)-len(strings.TrimLeft(string(*s), chars)))
	skipped := (*s)[:n]
	*s = (*s)[n:]
	return skipped
}

// parseTimeOfDay reads what follows a date: "_153012", " at 3.30.12 PM", " um 15.30.12", "-15h30m12s".
func (s nameScanner) parseTimeOfDay() (time.Duration, bool) {
	s.skipChars("-_., Tatum", 4)
	hour := s.readNumber(min(2, s.countDigits()))
	s.skipChars("-_.: h", 1)
	minute := s.readNumber(2)
	s.skipChars("-_.: m", 1)
	second := s.readNumber(2)
	if s.countDigits() > 3 { // more than milliseconds: it is a number
		return 0, false
	}
	suffix := strings.ToUpper(strings.TrimLeft(string(s), " _-\u202f"))
	if strings.HasPrefix(suffix, "PM") && 0 < hour && hour < 12 {
		hour += 12
	} else if strings.HasPrefix(suffix, "AM") && hour == 12 {
		hour = 0
	}
	ok := min(hour, minute, second) >= 0 && hour < 24 && minute < 60 && second < 60
	return time.Duration((hour*60+minute)*60+second) * time.Second, ok
}
