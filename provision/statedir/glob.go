package statedir

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Glob is like [filepath.Glob], but treats only the last path element as a pattern. The name of a
// state directory may contain pattern characters.
func Glob(path string) ([]string, error) {
	dir := filepath.Dir(path)
	names, err := fs.Glob(os.DirFS(dir), filepath.Base(path))
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, err
}
