//go:build !linux

package restore

// changeTime returns zero: boxes run on Linux, and elsewhere no copy is detected.
func changeTime(string) int64 { return 0 }
