package statedir

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// QuarantinePath returns the path to which a corrupt file is renamed. The name sorts after those of
// all earlier quarantined copies of the same file, even if the clock has gone back. The order
// matters because a box recovers data from the copy that sorts last.
func QuarantinePath(path string, now time.Time) string {
	millis := max(now.UnixMilli(), 0)
	earlier, _ := Glob(path + SuffixQuarantined + "*") // on error, only the clock determines the name
	for _, name := range earlier {
		if n, err := strconv.ParseInt(strings.TrimPrefix(name, path+SuffixQuarantined), 10, 64); err == nil {
			millis = max(millis, n+1)
		}
	}
	return fmt.Sprintf("%s%s%013d", path, SuffixQuarantined, millis)
}
