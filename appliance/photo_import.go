package appliance

import (
	"io/fs"
	"path/filepath"

	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/frontend/web/user/importui"
	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/board/usbwatch"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/provision/statedir"
)

// importMountDir is where a box mounts a removable disk to import photos from it.
const importMountDir = "/run/redhen/guest"

// openImporter opens the runner of import jobs and returns the configuration of the import pages.
// Only a box that runs from its SD card offers disks to import from. On any other machine the disks
// belong to the administrator.
func (a *Appliance) openImporter() importui.Config {
	var pages importui.Config
	open := func(string) (jobs.RemovableDisk, error) { return nil, fs.ErrNotExist }
	if a.dataDisks != nil {
		removableDisks := &removable.Disks{RootFS: a.cfg.MachineFS, DeviceDir: "/dev", MountDir: importMountDir, IsDiskInUse: a.isExcludedFromImport}
		pages.ListVolumes = removableDisks.ListVolumes
		open = func(id string) (jobs.RemovableDisk, error) { return removableDisks.Open(id) }
	}
	a.importJobs = jobs.Open(jobs.Config{
		StateFile: filepath.Join(a.dataPath, statedir.PhotoImportJobsFile), OpenSpace: a.spaceProvider.Space, OpenDisk: open, Now: a.localTime, Logger: a.log,
		FormatLevel: a.raftNode.CircleFormatLevel,
	})
	pages.Jobs = a.importJobs
	return pages
}

// isExcludedFromImport reports whether photos must not be imported from disk d, because it is in
// use or is the data disk of a box, which contains other users' photos. The box briefly mounts
// every new USB stick to look for settings, and that mount does not count as use.
func (a *Appliance) isExcludedFromImport(d disk.Disk) bool {
	mountPoint, used := flash.FindDiskUse(a.cfg.MachineFS, d)
	return used && mountPoint != usbwatch.MountDir || datadisk.HasDataPartition("/dev", d)
}
