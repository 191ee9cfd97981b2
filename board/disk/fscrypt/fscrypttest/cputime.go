package fscrypttest

import (
	"fmt"
	"io/fs"
	"strings"
	"time"
)

// KernelWorkerTime returns the processor time of the kernel's worker threads, which decrypt the
// blocks that are read from a disk. The sum drops when a thread exits. The threads are visible only
// in the proc file system of the initial PID namespace.
func KernelWorkerTime(proc fs.FS) (total time.Duration) {
	threads, _ := fs.Glob(proc, "[0-9]*")
	for _, dir := range threads {
		if name, _ := fs.ReadFile(proc, dir+"/comm"); strings.HasPrefix(string(name), "kworker") {
			var spent time.Duration
			stats, _ := fs.ReadFile(proc, dir+"/schedstat")
			fmt.Sscan(string(stats), &spent)
			total += spent
		}
	}
	return total
}
