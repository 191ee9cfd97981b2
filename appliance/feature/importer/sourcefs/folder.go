package sourcefs

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Folder is a folder of this machine as a Source. Unlike os.DirFS it takes names that are not UTF-8.
type Folder string

var _ Source = Folder("")

// ReadDir lists a folder below it, by name.
func (f Folder) ReadDir(name string) ([]fs.DirEntry, error) {
	return os.ReadDir(filepath.Join(string(f), name))
}

// Open opens a file or folder below it.
func (f Folder) Open(name string) (fs.File, error) { return os.Open(filepath.Join(string(f), name)) }
