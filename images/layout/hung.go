package layout

import (
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// EncodeHangMarker returns what is to stand at Hung.
func EncodeHangMarker(at time.Time) []byte { return []byte(strconv.FormatInt(at.Unix(), 10) + "\n") }

// ReadHangMarker returns when redhen was ended last since it did not answer; false where it was
// not since the box started, and not restarted for that either.
func ReadHangMarker(root fs.FS) (at time.Time, hung bool) {
	b, err := ReadSmallFile(root, HangMarkerPath[1:])
	if err != nil {
		return time.Time{}, false
	}
	s, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	return time.Unix(s, 0), err == nil
}
