package layout

import (
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// EncodeHangMarker returns the content of the file at HangMarkerPath for a hang at the given time.
func EncodeHangMarker(at time.Time) []byte { return []byte(strconv.FormatInt(at.Unix(), 10) + "\n") }

// ReadHangMarker returns the time at which the init process last killed redhen, or rebooted the
// box, because redhen did not respond. It returns false if no hang has occurred since boot and the
// boot itself was not caused by one.
func ReadHangMarker(root fs.FS) (at time.Time, hung bool) {
	b, err := ReadSmallFile(root, HangMarkerPath[1:])
	if err != nil {
		return time.Time{}, false
	}
	s, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	return time.Unix(s, 0), err == nil
}
