package boot

import (
	"context"
	"io/fs"
	"path/filepath"

	"redhen/appliance/feature/imports"
	"redhen/appliance/feature/imports/importer/jobs"
	"redhen/appliance/feature/imports/importui"
	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/board/usbwatch"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// photosFeature shows the photos and videos of users.
func (a *Appliance) photosFeature() feature {
	shared := a.frontendServices
	a.pages.PhotoPages = &photosui.Pages{Library: shared.photoLibrary, SpaceOpener: a.spaceProvider, FilePages: a.pages.FilePages, Albums: new(a.Albums()), Reactions: shared.reactions}
	a.pages.PhotoPages.ReadOnlySpace = a.spaceProvider.ReadOnlySpace
	return feature{services: []service{{name: "photos", run: shared.photoLibrary.Run}}}
}

// minFreeSpaceForThumbnails is the free space, in bytes, that thumbnails must leave for users'
// files.
const minFreeSpaceForThumbnails = 128 << 20

// newPhotoLibrary returns the photo library of the box. If the box has lost its key, the library
// neither stores thumbnails on disk nor exchanges them with peers.
func (a *Appliance) newPhotoLibrary() *photolib.Library {
	cfg := photolib.Config{ThumbnailGenerator: a.frontendServices.thumbnailGenerator, Now: a.localTime, Logger: a.log}
	cfg.FormatLevel = func() uint64 { return a.raftNode.CircleFormatLevel() }
	cfg.PersonalSpaceOwner = func(id space.Identity) (ident.AccountID, error) { return a.Albums().PersonalSpaceOwner(id.Shard) }
	cfg.SetCopiesHidden = func(ctx context.Context, fs *space.FS, paths []string, hidden bool) error {
		return a.Albums().SetCopiesHidden(ctx, fs, paths, hidden)
	}
	if !a.boxIdentity.IsKeyless {
		cfg.ThumbnailDir, cfg.HasFreeSpace = filepath.Join(a.dataPath, statedir.ThumbnailsDir), func() bool { return a.chunkStore.AvailableBytes() > minFreeSpaceForThumbnails }
		cfg.SpaceLocator, cfg.Box, cfg.Net = a.spaceProvider.SpaceLocator(), a.boxIdentity.ID, a.peerTransport
	}
	return photolib.New(cfg)
}

// importMountDir is where a box mounts a removable disk to import photos from it.
const importMountDir = "/run/redhen/guest"

// importFeature imports photos. Only a box that runs from its SD card offers disks to import from.
// On any other machine the disks belong to the administrator.
func (a *Appliance) importFeature() feature {
	f := feature{operations: imports.Imports{Circle: a.circle, Spaces: a.spaceProvider, LanguagePrefs: a.languagePrefs, Audit: a.auditLog}.Operations()}
	if !a.servesHTTP() || a.boxIdentity.IsKeyless {
		return f
	}
	pages := &importui.Pages{Spaces: a.spaceProvider, Users: a.circle, Status: a.statusMonitor, DescribeUploadReaders: a.describeUploadReaders}
	open := func(string) (jobs.RemovableDisk, error) { return nil, fs.ErrNotExist }
	if a.dataDisks != nil {
		removableDisks := &removable.Disks{RootFS: a.cfg.MachineFS, DeviceDir: "/dev", MountDir: importMountDir, IsDiskInUse: a.isExcludedFromImport}
		pages.ListVolumes = removableDisks.ListVolumes
		open = func(id string) (jobs.RemovableDisk, error) { return removableDisks.Open(id) }
	}
	manager := jobs.Open(jobs.Config{
		StateFile: filepath.Join(a.dataPath, statedir.PhotoImportJobsFile), OpenSpace: a.spaceProvider.Space, OpenDisk: open, Now: a.localTime, Logger: a.log,
		FormatLevel: a.raftNode.CircleFormatLevel,
	})
	pages.Jobs = manager
	f.pages, f.jobs = pagesOf(pages), append(f.jobs, manager.Run)
	return f
}

// isExcludedFromImport reports whether photos must not be imported from disk d, because it is in
// use or is the data disk of a box, which contains other users' photos. The box briefly mounts
// every new USB stick to look for settings, and that mount does not count as use.
func (a *Appliance) isExcludedFromImport(d disk.Disk) bool {
	mountPoint, used := flash.FindDiskUse(a.cfg.MachineFS, d)
	return used && mountPoint != usbwatch.MountDir || datadisk.HasDataPartition("/dev", d)
}

// describeUploadReaders calls the file pages, which may be created after the pages that need them.
func (a *Appliance) describeUploadReaders(q *page.Request, folderNames ...string) []string {
	return a.pages.FilePages.DescribeUploadReaders(q, folderNames...)
}
