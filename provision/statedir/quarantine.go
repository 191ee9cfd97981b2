package statedir

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// QuarantinePath returns the name under which a damaged file is kept. It sorts behind all earlier ones of
// that file, whatever the clock shows: the last one is what a box heals from.
func QuarantinePath(path string, now time.Time) string {
	millis := max(now.UnixMilli(), 0)
	earlier, _ := Glob(path + SuffixQuarantined + "*") // then the clock decides
	for _, name := range earlier {
		if n, err := strconv.ParseInt(strings.TrimPrefix(name, path+SuffixQuarantined), 10, 64); err == nil {
			millis = max(millis, n+1)
		}
	}
	return fmt.Sprintf("%s%s%013d", path, SuffixQuarantined, millis)
}
