package appliance

import "redhen/appliance/system/backup/usb"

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
