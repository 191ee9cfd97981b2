package firstboot

import "redhen/provision/bootconfig"

// ChangeDirectories stores the fields of change that are not empty. If that fails, the settings
// stay as they were.
func (s *Setup) ChangeDirectories(change bootconfig.Directories) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.importedSettings
	next.Directories = change.MergeOver(next.Directories)
	if err := bootconfig.Save(s.cfg.ImportedSettingsStore, next); err != nil {
		return err
	}
	s.importedSettings = next
	return nil
}
