//go:build !linux

package restore

// fileCtime returns zero: boxes run on Linux, and elsewhere no copy is detected.
func fileCtime(string) int64 { return 0 }
