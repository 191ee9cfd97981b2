package datadir

import (
	"context"
	"path/filepath"
)

// PrepareToReplace prepares an encrypted directory to become that of the stopped, blank box in stateDir.
// It copies the named files of that box, whose other files the next [Dir.Open] will erase. It does
// nothing if the directory is not encrypted.
func (d *Dir) PrepareToReplace(stateDir string, keep ...string) error {
	if !d.hasEncryptedDir() {
		return nil
	}
	return inOrder(
		forEach(keep, func(name string) error {
			return ignoreNotExist(d.copyFile(context.Background(), filepath.Join(stateDir, name), d.inside(name)))
		}),
		func() error { return d.writeStep(stepEraseOriginals) },
	)
}
