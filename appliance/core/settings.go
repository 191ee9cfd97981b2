package core

import (
	"path/filepath"

	"redhen/appliance/health/monitor"
	"redhen/appliance/system/disklock/datadir"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
)

// NewSettingsStore returns the store for the settings that were imported from the card.
func NewSettingsStore(stateDir string) bootconfig.SettingsStore {
	store := bootconfig.FileStore(filepath.Join(stateDir, statedir.BootConfigFile))
	if statedir.DataDir(stateDir) == stateDir {
		return store
	}
	return erasingSettingsStore{store}
}

// erasingSettingsStore overwrites the settings that it replaces. The settings are not encrypted, and
// during a password reset they hold a password that will unlock the box.
type erasingSettingsStore struct{ bootconfig.FileStore }

// Save implements [bootconfig.SettingsStore].
func (s erasingSettingsStore) Save(content []byte) error {
	return datadir.ReplaceSecretFile(string(s.FileStore), content)
}

// CanonicalPath returns dir as an absolute path without symbolic links, the form that the kernel's
// mount table uses. A step that fails is skipped.
func CanonicalPath(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	return dir
}

// freeChunkSpace returns the free bytes on the disk that contains dir, for the chunk store. A disk
// that has used all but its reserved inodes counts as full. The box then rejects new files or
// passes them to other houses, and can still replace its own state files.
func freeChunkSpace(dir string) (int64, error) {
	space, err := monitor.ReadDiskSpace(dir)
	return space.FreeForChunks(), err
}
