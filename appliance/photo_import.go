package appliance

import (
	"io/fs"
	"path/filepath"
	"slices"

	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/frontend/web/user/importui"
	"redhen/board/disk"
	"redhen/board/removable"
	"redhen/board/usbwatch"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/statedir"
)

// importMountDir is where a box mounts a disk that photos are brought in from.
const importMountDir = "/run/redhen/guest"

// openImporter makes the porter, and returns what the pages need of it. Only a box that runs from
// its card looks at disks: those of any other machine are its administrator's.
func (a *Appliance) openImporter() importui.Config {
	var pages importui.Config
	open := func(string) (jobs.Disk, error) { return nil, fs.ErrNotExist }
	if a.dataDisks != nil {
		removableDisks := &removable.Disks{Root: a.cfg.MachineFS, DeviceDir: "/dev", MountDir: importMountDir, IsInUse: a.isExcludedFromImport}
		pages.ListVolumes = removableDisks.List
		open = func(id string) (jobs.Disk, error) { return removableDisks.Open(id) }
	}
	a.importJobs = jobs.Open(jobs.Config{
		StateFile: filepath.Join(a.cfg.Dir, statedir.ImportJobsFile), OpenSpace: a.spaceProvider().Space, OpenDisk: open, Now: a.localTime, Logger: a.log,
	})
	pages.Jobs = a.importJobs
	return pages
}

// isExcludedFromImport reports whether a disk is in use, or has the data of a box: its chunks are other people's photos.
// The look for settings that every new stick gets is no use.
func (a *Appliance) isExcludedFromImport(d disk.Disk) bool {
	mountPoint, used := flash.FindDiskUse(a.cfg.MachineFS, d)
	return used && mountPoint != usbwatch.MountDir || slices.ContainsFunc(d.Parts, func(p disk.Partition) bool { return p.Label == layout.DataPartitionLabel })
}
