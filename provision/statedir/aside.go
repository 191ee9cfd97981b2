package statedir

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// AsideName returns the name under which a damaged file is kept. It sorts behind all earlier ones of
// that file, whatever the clock shows: the last one is what a box heals from.
func AsideName(path string, now time.Time) string {
	at := max(now.UnixMilli(), 0)
	earlier, _ := Glob(path + DotDamaged + "*") // then the clock decides
	for _, name := range earlier {
		if n, err := strconv.ParseInt(strings.TrimPrefix(name, path+DotDamaged), 10, 64); err == nil {
			at = max(at, n+1)
		}
	}
	return fmt.Sprintf("%s%s%013d", path, DotDamaged, at)
}
