package boot

import (
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/feature/eviction"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/quotas"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/api/ops"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
)

// filesFeature lists, exports and rewinds the files of users.
func (a *Appliance) filesFeature() feature {
	shared, source := a.frontendServices, export.Source{Spaces: &a.spaceProvider, Buckets: a.Buckets(), Organizer: a.frontendServices.organizer}
	source.Programs = export.Programs{Services: a.Services(), Space: a.raftNode.Space, TempDir: a.dataPath, HasRoom: a.hasRoom}
	if a.servesHTTP() {
		a.pages.FilePages = filesui.New(filesui.Config{
			SpaceOpener: a.spaceProvider, AccountLister: a.circle, Status: a.statusMonitor, TrashPurger: a.trashPurger(), Authenticator: a.authenticator, Albums: new(a.Albums()), Sites: new(a.Sites()),
			MonotonicNow: time.Now, ThumbnailGenerator: shared.thumbnailGenerator, UploadManager: shared.uploadManager, Organizer: shared.organizer, PhotoLibrary: shared.photoLibrary, Storage: a.spaceProvider,
			Rewind: a.rewindService, Export: source, Buckets: new(a.Buckets()),
		})
	}
	return feature{operations: slices.Concat(
		files.Files{Circle: a.circle, Spaces: a.spaceProvider, Buckets: a.Buckets(), Export: source, Logger: a.log, Audit: a.auditLog}.Operations(),
		files.Rewinds{Service: a.rewindService, Audit: a.auditLog}.Operations(),
	)}
}

// quotaFeature limits the storage and the internet traffic that the box provides.
func (a *Appliance) quotaFeature() feature {
	return feature{
		operations: slices.Concat(
			ops.Quotas{Circle: a.circle, Status: a.statusMonitor}.Operations(),
			quotas.TrafficCaps{Tracker: a.trafficTracker}.Operations(),
		),
		pages:    pagesOf(&quotas.Pages{Circle: a.circle, StatusReporter: a.statusMonitor}),
		services: []service{{name: "traffic cap", run: a.trafficTracker.Run}},
	}
}

// evictionFeature warns users whose files a box is about to delete.
func (a *Appliance) evictionFeature() feature {
	return feature{pages: pagesOf(&eviction.Pages{Node: a.raftNode, StatusReporter: a.statusMonitor, FilePages: a.pages.FilePages})}
}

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
