package photometa

import (
	"path"
	"strconv"
	"strings"
	"time"
)

// Kind tells photos from films.
type Kind uint8

// The kinds.
const (
	None  Kind = iota
	Still      // a photo that is ready to be looked at
	Raw        // a photo as the sensor saw it
	Film
)

// KindOf goes by the ending of a name. Hidden files are None: a Mac leaves "._IMG_1.JPG" beside a photo.
func KindOf(name string) Kind {
	if strings.HasPrefix(path.Base(name), ".") {
		return None
	}
	switch strings.ToLower(path.Ext(name)) {
	case ".jpg", ".jpeg", ".jpe", ".jfif", ".heic", ".heif", ".hif", ".avif", ".webp", ".png", ".gif", ".tif", ".tiff":
		return Still
	case ".dng", ".cr2", ".cr3", ".nef", ".nrw", ".arw", ".orf", ".rw2", ".raf", ".pef", ".srw":
		return Raw
	case ".mp4", ".m4v", ".mov", ".3gp", ".3g2", ".webm", ".mkv", ".avi", ".mts", ".m2ts", ".mpg", ".mpeg", ".wmv":
		return Film
	}
	return None
}

// Is reports whether a file of that name is a photo or a film.
func Is(name string) bool { return KindOf(name) != None }

// OfName returns the date in a name, the year first: "IMG_20240713_153012.jpg",
// "2024-07-13 15.30.12.jpg". A day alone, "IMG-20240713-WA0004.jpg", is its noon.
func OfName(name string) (time.Time, bool) {
	name = path.Base(name)
	for i := range len(name) {
		if !isDigit(name[i]) || i > 0 && isDigit(name[i-1]) {
			continue
		}
		if t, ok := dateAt(rest(name[i:])); ok {
			return t, true
		}
	}
	return counted(strings.TrimSuffix(name, path.Ext(name)))
}

// dateAt reads the date with which a text begins.
func dateAt(s rest) (time.Time, bool) {
	year := s.number(4)
	between := s.skip("-_. ", 1)
	month := s.number(2)
	if s.skip("-_. ", 1) != between {
		return time.Time{}, false
	}
	day := s.number(2)
	noon := time.Date(year, time.Month(month), day, 12, 0, 0, 0, time.UTC)
	if year < 1900 || year > 2099 || int(noon.Month()) != month || noon.Day() != day || between == "" && year < 1990 {
		return time.Time{}, false
	}
	more := s.digits()
	if since, ok := s.timeOfDay(); ok {
		return noon.Add(since - 12*time.Hour), true
	}
	return noon, more == 0
}

// counted reads names that count the milliseconds since 1970, as some messengers make them.
func counted(stem string) (time.Time, bool) {
	for _, before := range []string{"FB_IMG_", "mmexport", "wx_camera_", "IMG_", ""} {
		digits, ok := strings.CutPrefix(stem, before)
		if ms, err := strconv.ParseInt(digits, 10, 64); ok && err == nil && len(digits) == 13 && 12e11 < ms && ms < 21e11 {
			return time.Unix(ms/1000, 0).UTC(), true
		}
	}
	return time.Time{}, false
}

// rest is what is left of a name.
type rest string

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

// digits counts those with which it begins.
func (s rest) digits() (n int) {
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

// number takes n digits; -1 when there are fewer.
func (s *rest) number(n int) (v int) {
	if n == 0 || s.digits() < n {
		return -1
	}
	for i := range n {
		v = 10*v + int((*s)[i]-'0')
	}
	*s = (*s)[n:]
	return v
}

// skip takes up to most of some letters, and returns them.
func (s *rest) skip(letters string, most int) rest {
	n := min(most, len(*s)-len(strings.TrimLeft(string(*s), letters)))
	skipped := (*s)[:n]
	*s = (*s)[n:]
	return skipped
}

// timeOfDay reads what follows a date: "_153012", " at 3.30.12 PM", " um 15.30.12", "-15h30m12s".
func (s rest) timeOfDay() (time.Duration, bool) {
	s.skip("-_., Tatum", 4)
	hour := s.number(min(2, s.digits()))
	s.skip("-_.: h", 1)
	minute := s.number(2)
	s.skip("-_.: m", 1)
	second := s.number(2)
	if s.digits() > 3 { // more than milliseconds: it is a number
		return 0, false
	}
	half := strings.ToUpper(strings.TrimLeft(string(s), " _-\u202f"))
	if strings.HasPrefix(half, "PM") && 0 < hour && hour < 12 {
		hour += 12
	} else if strings.HasPrefix(half, "AM") && hour == 12 {
		hour = 0
	}
	ok := min(hour, minute, second) >= 0 && hour < 24 && minute < 60 && second < 60
	return time.Duration((hour*60+minute)*60+second) * time.Second, ok
}
