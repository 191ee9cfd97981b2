package statedir

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Glob is filepath.Glob for a path of which only the last element is a pattern: a state directory may have any name.
func Glob(path string) ([]string, error) {
	dir := filepath.Dir(path)
	names, err := fs.Glob(os.DirFS(dir), filepath.Base(path))
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, err
}
