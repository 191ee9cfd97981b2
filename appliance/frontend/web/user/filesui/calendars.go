package filesui

import "redhen/appliance/files/space"

// checkNotCalendarData returns an error if the entry at filePath is, or contains, calendar or
// address book data.
func (p pathRequest) checkNotCalendarData(filePath string) error {
	filePath, err := space.Clean(filePath)
	if err != nil || p.album != nil || p.site != nil {
		return err
	}
	return p.cfg.Organizer.FileGuard(p.fs).CheckChange(p.R.Context(), filePath)
}

// moveEntry moves or renames a file or folder, unless it belongs to a calendar or address book.
func (p pathRequest) moveEntry(from, to string) (space.WriteResult, error) {
	if err := p.checkNotCalendarData(from); err != nil {
		return space.WriteResult{}, err
	}
	return p.fs.Move(p.R.Context(), from, to, space.MoveOptions{})
}

// removeEntry deletes a file or folder, unless it belongs to a calendar or address book.
func (p pathRequest) removeEntry(filePath string) (space.WriteResult, error) {
	if err := p.checkNotCalendarData(filePath); err != nil {
		return space.WriteResult{}, err
	}
	return p.fs.Remove(p.R.Context(), filePath, space.WriteOptions{})
}
