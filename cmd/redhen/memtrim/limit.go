package memtrim

import (
	"io/fs"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// memoryLimitPercent is the percentage of the available memory that the Go runtime may use. The
// rest is left for the kernel's page cache, which caches the box's state files, and for the
// separate processes that decode images.
const memoryLimitPercent = 60

// SetMemoryLimit sets the Go runtime's soft memory limit according to the memory that is available
// to the process. It does nothing if GOMEMLIMIT is set.
func SetMemoryLimit() { ReserveMemory(0) }

// ReserveMemory is like [SetMemoryLimit], but leaves reservedBytes to hosted programs. Each call
// replaces the previous reservation.
func ReserveMemory(reservedBytes int64) {
	if have := availableMemory(os.DirFS("/")); have > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit(have, reservedBytes))
	}
}

// memoryLimit returns the Go runtime's share of the memory that is not reserved. A reservation never
// lowers it below the share on the smallest board, where the collector would run without pause.
func memoryLimit(have, reserved int64) int64 {
	const smallestBoardBytes = 400 << 20
	return max(have-reserved, min(have, smallestBoardBytes)) / 100 * memoryLimitPercent
}

// availableMemory returns the smallest of the machine's memory, the limits of this process's
// cgroups and its data size limit, in bytes. It returns zero if none of them can be read.
func availableMemory(root fs.FS) (least int64) {
	consider := func(file, label string, unit int64) {
		text, _ := fs.ReadFile(root, file) // a missing file sets no limit
		_, rest, _ := strings.Cut(string(text), label)
		number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
		if n, err := strconv.ParseInt(number, 10, 64); err == nil && n > 0 && (least == 0 || n*unit < least) {
			least = n * unit
		}
	}
	consider("proc/meminfo", "MemTotal:", 1<<10)
	consider("proc/self/limits", "Max data size", 1)
	consider("sys/fs/cgroup/memory/memory.limit_in_bytes", "", 1) // cgroup v1, in a container
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	_, group, _ := strings.Cut(string(groups), "0::")
	for group = path.Clean("/" + strings.TrimSpace(group)); ; group = path.Dir(group) {
		if consider(path.Join("sys/fs/cgroup", group, "memory.max"), "", 1); group == "/" {
			return least
		}
	}
}
