package boot

import (
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/usb"
	"redhen/provision/ident"
)

// newUSBDisks returns the disks that can take backups. It returns nil unless the box runs from its SD
// card, because the disks of any other machine belong to its administrator.
func (a *Appliance) newUSBDisks() *usb.Disks {
	if a.cfg.USBHardware != nil {
		return usb.NewDisks(a.cfg.USBHardware)
	} else if a.dataDisks != nil {
		return usb.NewDisks(&usb.Machine{RootFS: a.cfg.MachineFS, MountDir: "/run/redhen/backup"})
	}
	return nil
}

// backupDisksFeature backs up to the USB disks that keepers have chosen.
func (a *Appliance) backupDisksFeature() feature {
	if a.usbDisks == nil {
		return feature{}
	}
	targets := &usb.Targets{
		Disks: a.usbDisks, Service: a.backups, Box: a.boxIdentity.ID, Uptime: a.totalUptime,
		Circle: func() ident.CircleID { return a.circle.Roster().Circle() },
	}
	a.backups.Register(backup.Disk, targets.Driver())
	return feature{services: []service{{name: "backup disks", run: targets.Run}}}
}

// usbVolumeName returns the name of a plugged-in volume, or "" if there is no volume with that ID.
func (a *Appliance) usbVolumeName(id string) string {
	if a.usbDisks == nil {
		return ""
	}
	return a.usbDisks.VolumeName(id)
}

// isBackupDisk keeps a flashed box from erasing a backup disk for another purpose.
func (a *Appliance) isBackupDisk(name string) bool {
	return a.usbDisks.HasTarget(name, a.backups.Targets())
}
