package store

import (
	"context"
	"os"
	"path"
)

// maxProbedFiles is how many files of one directory IsPresent tries. A bad sector can take a minute.
const maxProbedFiles = 4

// IsPresent implements [format.Prober]. It reports whether the disk can read any header or object. It
// bypasses the page cache, which can still answer for a disk that was unplugged.
func (r *Reader) IsPresent(ctx context.Context) bool {
	if r.canReadAnyIn(path.Join(r.dir, snapshotsDir)) {
		return true
	}
	for prefix := 0; prefix < 256 && ctx.Err() == nil; prefix++ {
		if r.canReadAnyIn(r.prefixDir(byte(prefix))) {
			return true
		}
	}
	return false
}

func (r *Reader) canReadAnyIn(dir string) bool {
	files, _ := r.fs.ReadDir(dir) // an unreadable directory has no readable file
	for _, file := range files[:min(len(files), maxProbedFiles)] {
		if r.canReadFromDisk(path.Join(dir, file)) {
			return true
		}
	}
	return false
}

func (r *Reader) canReadFromDisk(file string) bool {
	f, err := r.fs.OpenFile(file, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close()
	if cached, ok := f.(interface{ DropCache() error }); ok {
		_ = cached.DropCache() // the read is still worth trying
	}
	n, _ := f.ReadAt(make([]byte, 1), 0)
	return n == 1
}
