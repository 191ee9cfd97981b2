package restore

import "syscall"

// changeTime returns the ctime of a file, which no copy can preserve, or zero without the file.
func changeTime(path string) int64 {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return 0
	}
	return st.Ctim.Nano()
}
