package sourcefs

import (
	"io/fs"
	"os"
	"path/filepath"
)

// LocalDir is a folder of this machine as a Source. Unlike os.DirFS it takes names that are not UTF-8.
type LocalDir string

var _ Source = LocalDir("")

// ReadDir lists a folder below it, by name.
func (f LocalDir) ReadDir(name string) ([]fs.DirEntry, error) {
	return os.ReadDir(filepath.Join(string(f), name))
}

// Open opens a file or folder below it.
func (f LocalDir) Open(name string) (fs.File, error) { return os.Open(filepath.Join(string(f), name)) }
