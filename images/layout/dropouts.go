package layout

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// DropoutsFile is the file at the top of the card's data partition in which init records each
// dropout: the disconnection of the data disk or the boot disk from a running box. Each line has
// the time of one dropout, in seconds since 1970.
const DropoutsFile = "disk-dropouts"

// MaxDropouts is the number of dropouts that [DropoutsFile] keeps. Older ones are discarded.
const MaxDropouts = 1000

// ReadDropouts returns the times in [DropoutsFile], in the order in which they were recorded. dir
// is the directory of root at which the data partition is mounted. A file that is missing,
// unreadable or larger than 64 KiB counts as empty, and corrupt lines are skipped.
func ReadDropouts(root fs.FS, dir string) (times []time.Time) {
	b, _ := ReadSmallFile(root, strings.TrimPrefix(dir, "/")+"/"+DropoutsFile)
	for line := range strings.FieldsSeq(string(b)) {
		if seconds, err := strconv.ParseUint(line, 10, 34); err == nil { // 34 bits last until the year 2514
			times = append(times, time.Unix(int64(seconds), 0))
		}
	}
	return times[max(0, len(times)-MaxDropouts):]
}

// EncodeDropouts returns the content of [DropoutsFile] for the last [MaxDropouts] of times.
func EncodeDropouts(times []time.Time) (b []byte) {
	for _, t := range times[max(0, len(times)-MaxDropouts):] {
		b = fmt.Appendln(b, t.Unix())
	}
	return b
}

// DataMountPoints returns the mount points of a box's writable ext4 file systems, in the order in
// which they can be unmounted. The first two are mounted only on a box with a data disk.
func DataMountPoints() []string {
	return []string{NewDiskMountDir, StateDir, DataDiskMountDir, DataPartitionMountDir}
}
