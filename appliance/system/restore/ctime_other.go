//go:build !linux

package restore

// fileCtime returns zero. Boxes run on Linux, and copies are not detected on other systems.
func fileCtime(string) int64 { return 0 }
