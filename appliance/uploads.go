package appliance

import (
	"path/filepath"

	"redhen/appliance/files/upload"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
)

// uploadManagers tracks the resumable uploads of a box. Guests have their own manager, so that
// they cannot use up the limits of the users.
type uploadManagers struct{ users, guests *upload.Manager }

// openUploadManagers restores the unfinished uploads. It must run before garbage collection starts.
func openUploadManagers(stateDir string) uploadManagers {
	dir := filepath.Join(stateDir, statedir.UploadsDir)
	return uploadManagers{
		users:  upload.OpenManager(dir, statedir.UserUploadPrefix, nil),
		guests: upload.OpenManager(dir, statedir.GuestUploadPrefix, nil),
	}
}

func (m uploadManagers) visitChunks(visit func(chunk.Hash)) {
	m.users.VisitChunks(visit)
	m.guests.VisitChunks(visit)
}
