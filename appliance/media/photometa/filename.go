package photometa

import (
	"cmp"
	"path"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/media/filetype"
)

// MediaKind distinguishes photos from videos and other files.
type MediaKind uint8

// The media kinds.
const (
	NotMedia   MediaKind = iota
	StillPhoto           // a photo in a directly viewable format
	RawPhoto             // a photo stored as raw sensor data
	Video
)

// KindOf classifies a file by its extension. Hidden files are NotMedia, because macOS leaves files
// such as "._IMG_1.JPG" next to photos.
func KindOf(name string) MediaKind {
	if strings.HasPrefix(path.Base(name), ".") {
		return NotMedia
	}
	switch filetype.KindOf(name) {
	case filetype.StillPhoto:
		return StillPhoto
	case filetype.RawPhoto:
		return RawPhoto
	case filetype.VideoClip:
		return Video
	}
	return NotMedia
}

// IsPhotoOrVideo reports whether the file name is that of a photo or a video.
func IsPhotoOrVideo(name string) bool { return KindOf(name) != NotMedia }

// NameDate returns the date in a file name, such as "IMG_20240713_153012.jpg", "2024-07-13
// 15.30.12.jpg" or "IMG-20240713-WA0004.jpg". The year must come first.
func NameDate(name string) Date {
	name = path.Base(name)
	for i := range len(name) {
		if !isDigit(name[i]) || i > 0 && isDigit(name[i-1]) {
			continue
		}
		if d := parseLeadingDate(nameScanner(name[i:])); d.Source != NoDate {
			d.IsUTC = d.Source == DateFromNameTime && isNamedInUTC(name[:i], name[i:])
			return d
		}
	}
	return parseUnixMilliName(strings.TrimSuffix(name, path.Ext(name)))
}

// isNamedInUTC reports whether a file was named by a Pixel phone or by OneDrive's camera upload for
// iOS, which both use UTC. The name is split at the start of its date.
func isNamedInUTC(prefix, rest string) bool {
	const timeLength = len("20240713_153012345")
	return strings.HasSuffix(prefix, "PXL_") || strings.HasSuffix(prefix, "pxl_") || strings.Index(rest, "_iOS") == timeLength
}

// parseLeadingDate parses the date, and the time of day if there is one, at the start of s.
func parseLeadingDate(s nameScanner) Date {
	year := s.readNumber(4)
	separator := s.skipChars("-_. ", 1)
	month := s.readNumber(2)
	if s.skipChars("-_. ", 1) != separator {
		return Date{}
	}
	day := s.readNumber(2)
	noon := time.Date(year, time.Month(month), day, 12, 0, 0, 0, time.UTC)
	if year < 1900 || year > 2099 || int(noon.Month()) != month || noon.Day() != day || separator == "" && year < 1990 {
		return Date{}
	}
	since, hasTime := s.parseTimeOfDay()
	switch t := noon.Add(since - 12*time.Hour); {
	case hasTime && isPlausibleDate(t):
		return Date{Unix: t.Unix(), Source: DateFromNameTime}
	case hasTime || s.countDigits() > 0:
		return Date{}
	}
	return Date{Unix: noon.Unix(), Source: DateFromNameDay}
}

// parseUnixMilliName parses a file name that consists of Unix milliseconds. Some messaging apps
// create such names.
func parseUnixMilliName(stem string) Date {
	for _, prefix := range []string{"FB_IMG_", "mmexport", "wx_camera_", "IMG_", ""} {
		digits, ok := strings.CutPrefix(stem, prefix)
		if !ok || len(digits) != 13 {
			continue
		}
		if ms, err := strconv.ParseInt(digits, 10, 64); err == nil && 12e11 < ms && ms < 21e11 {
			return Date{Unix: ms / 1000, Source: DateFromNameTime, IsUTC: true}
		}
	}
	return Date{}
}

// nameScanner is the unparsed remainder of a file name.
type nameScanner string

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

// countDigits returns the number of digits at the start of s.
func (s nameScanner) countDigits() (n int) {
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

// readNumber consumes n digits and returns their value. It returns -1 if there are fewer digits.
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

// skipChars consumes up to limit leading characters that occur in chars, and returns them.
func (s *nameScanner) skipChars(chars string, limit int) nameScanner {
	n := min(limit, len(*s)-len(strings.TrimLeft(string(*s), chars)))
	skipped := (*s)[:n]
	*s = (*s)[n:]
	return skipped
}

// timeWords lists the words between the date and the time in the names of screenshots and WhatsApp
// downloads, in several languages. The value is "AM" or "PM" if the word has that meaning.
var timeWords = map[string]string{
	"": "", "T": "", "t": "", "at": "", "um": "", "om": "", "alle": "", "ore": "", "a las": "", "a la(s)": "",
	"à": "", "a\u0300": "", "às": "", "a\u0300s": "", "à(s)": "", "kl": "", "klo": "", "o": "", "v": "", "в": "", "о": "", "saat": "",
	"上午": "AM", "下午": "PM", "午前": "AM", "午後": "PM", "오전": "AM", "오후": "PM",
}

// skipTimeWord consumes the text before the next digit if it consists of separators and one of the
// timeWords. It returns the word.
func (s *nameScanner) skipTimeWord() string {
	n := max(0, strings.IndexAny(string(*s), "0123456789"))
	word := strings.Trim(string((*s)[:n]), "-_., \u00a0")
	if _, ok := timeWords[word]; !ok {
		return ""
	}
	*s = (*s)[n:]
	return word
}

// parseTimeOfDay parses the time that follows a date, such as "_153012", " at 3.30.12 PM", " um
// 15.30.12" or "-15h30m12s".
func (s nameScanner) parseTimeOfDay() (time.Duration, bool) {
	word := s.skipTimeWord()
	hour := s.readNumber(min(2, s.countDigits()))
	s.skipChars("-_.: h", 1)
	minute := s.readNumber(2)
	s.skipChars("-_.: m", 1)
	second := s.readNumber(2)
	if s.countDigits() > 3 { // too many digits for milliseconds, so this is not a time
		return 0, false
	}
	hour = to24Hour(hour, cmp.Or(timeWords[word], strings.TrimLeft(string(s), " _-\u202f")))
	ok := min(hour, minute, second) >= 0 && hour < 24 && minute < 60 && second < 60
	return time.Duration((hour*60+minute)*60+second) * time.Second, ok
}
