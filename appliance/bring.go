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

// guestDir is where a box mounts a disk that photos are brought in from.
const guestDir = "/run/redhen/guest"

// openBring makes the porter, and returns what the pages need of it. Only a box that runs from
// its card looks at disks: those of any other machine are its administrator's.
func (a *Appliance) openBring() importui.Config {
	var pages importui.Config
	open := func(string) (jobs.Disk, error) { return nil, fs.ErrNotExist }
	if a.disks != nil {
		guests := &removable.Disks{Root: a.cfg.Machine, Dev: "/dev", Dir: guestDir, Own: a.noGuest}
		pages.Disks = guests.List
		open = func(id string) (jobs.Disk, error) { return guests.Open(id) }
	}
	a.porter = jobs.Open(jobs.Config{
		File: filepath.Join(a.cfg.Dir, statedir.Imports), Space: a.spaces().Space, Open: open, Now: a.now, Logger: a.log,
	})
	pages.Porter = a.porter
	return pages
}

// noGuest reports whether a disk is in use, or has the data of a box: its chunks are other people's photos.
// The look for settings that every new stick gets is no use.
func (a *Appliance) noGuest(d disk.Disk) bool {
	where, used := flash.InUse(a.cfg.Machine, d)
	return used && where != usbwatch.Dir || slices.ContainsFunc(d.Parts, func(p disk.Part) bool { return p.Label == layout.DataLabel })
}
