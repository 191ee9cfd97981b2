package boot

import (
	"path/filepath"
	"slices"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
	"redhen/appliance/system/disklock/datadir"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
)

func newDataDir(cfg Config) *datadir.Dir {
	return datadir.New(datadir.Config{StateDir: cfg.StateDir, Driver: cfg.Fscrypt, WipeFreeSpace: cfg.WipeFreeSpace, Logger: cfg.Logger})
}

// openDataDir locates the circle's data. It returns [datadir.ErrLocked] if the data is locked, before
// any component could mistake the unreadable files for those of a new or a damaged box.
func (a *Appliance) openDataDir() (err error) {
	a.dataDir = newDataDir(a.cfg)
	if a.dataPath, err = a.dataDir.Open(); err == nil && a.dataPath != a.cfg.StateDir {
		a.repairedStateFiles = slices.DeleteFunc(a.repairedStateFiles, func(name string) bool {
			k, _ := statedir.KindOf(name)
			return k.IsEncrypted() // an original that the migration had begun to erase was not corrupt
		})
		a.repairStateFiles(a.dataPath)
	}
	return err
}

// freeSpace returns the bytes that are available for chunks, including those that the migration to
// encrypted storage will give back.
func (a *Appliance) freeSpace() (int64, error) { return a.dataDir.FreeSpace(a.cfg.FreeSpace) }

// diskSpace is like freeSpace, but describes the whole disk for the status report.
func (a *Appliance) diskSpace() (space facts.DiskSpace, err error) {
	free, err := a.dataDir.FreeSpace(func() (_ int64, err error) {
		space, err = monitor.ReadDiskSpace(a.cfg.StateDir)
		return space.Free, err
	})
	space.Free = free
	return space, err
}

// repairStateFiles repairs the corrupt state files in dir from their backup copies before any
// component reads them.
func (a *Appliance) repairStateFiles(dir string) {
	repaired, err := atomicfile.RepairStateFiles(dir)
	if err != nil {
		a.log.Warn("cannot repair state files", "err", err) // not fatal, because each component copes with a corrupt state file
	}
	if len(repaired) > 0 {
		a.log.Warn("repaired corrupt state files", "files", repaired)
	}
	a.repairedStateFiles = append(a.repairedStateFiles, repaired...)
}

// newSettingsStore returns the store for the settings that were imported from the card.
func newSettingsStore(stateDir string) bootconfig.SettingsStore {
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
