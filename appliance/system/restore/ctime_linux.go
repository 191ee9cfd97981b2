package restore

import "syscall"

// fileCtime returns the ctime of a file, which no copy can preserve. It returns zero if the file
// does not exist.
func fileCtime(path string) int64 {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return 0
	}
	return st.Ctim.Nano()
}
