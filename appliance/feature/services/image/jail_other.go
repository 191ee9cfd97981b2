//go:build !linux

package image

// runJailed calls run with dir. Only Linux can change the root directory of one thread.
func runJailed(dir string, run func(dir string) error) error { return run(dir) }
