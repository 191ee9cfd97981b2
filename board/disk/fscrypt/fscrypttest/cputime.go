package fscrypttest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// KernelWorkerTime returns the processor time of the kernel's worker threads, which decrypt the
// blocks that are read from a disk. The sum drops when a thread exits.
func KernelWorkerTime() (total time.Duration) {
	threads, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range threads {
		if name, _ := os.ReadFile(dir + "/comm"); strings.HasPrefix(string(name), "kworker") {
			var spent time.Duration
			stats, _ := os.ReadFile(dir + "/schedstat")
			fmt.Sscan(string(stats), &spent)
			total += spent
		}
	}
	return total
}
