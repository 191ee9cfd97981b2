//go:build !linux

package restore

// fileCtime returns zero on systems other than Linux, so a state directory that was restored from a
// copy is not detected there. Boxes run on Linux.
func fileCtime(string) int64 { return 0 }
