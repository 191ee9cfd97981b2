package i18n

import (
	"io/fs"
	"os"
	"path"
)

// The tests of this package check the messages of all features, without linking any of them.
func init() {
	for name, folder := range featureFolders() {
		AddMessages(name, folder)
	}
}

// featureFolders returns the folders of messages by the name of their feature.
func featureFolders() map[string]fs.FS {
	folders := map[string]fs.FS{}
	dirs, _ := fs.Glob(os.DirFS("../feature"), "*/messages") // the pattern is valid
	for _, dir := range dirs {
		folders[path.Dir(dir)] = os.DirFS("../feature/" + dir)
	}
	return folders
}
