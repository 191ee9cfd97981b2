package testkit

import (
	"os"
	"path/filepath"
)

// RepositoryPath returns the path of a file that is given relative to the top of the repository. It
// works from the folder of any package, and panics outside the repository.
func RepositoryPath(name string) string {
	const maxDepth = 16
	up := "."
	for range maxDepth {
		if _, err := os.Stat(filepath.Join(up, "go.mod")); err == nil {
			return filepath.Join(up, filepath.FromSlash(name))
		}
		up = filepath.Join(up, "..")
	}
	panic("testkit: the working directory is outside the repository")
}
