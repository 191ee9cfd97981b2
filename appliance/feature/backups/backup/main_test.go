//go:build long

package backup_test

import (
	"os"
	"testing"
	"time"

	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/usb"
	"redhen/appliance/feature/backups/usb/usbtest"
	"redhen/board/removable"
	"redhen/provision/ident"
	"redhen/provision/testtier"
)

// TestMain is outside package backup, because package usb imports that.
func TestMain(m *testing.M) {
	backup.PlugInDisk = func(volumeID, dir string, uptime func() time.Duration) backup.Driver {
		hardware := new(usbtest.Hardware)
		hardware.PlugIn(volumeID, removable.ExFAT, dir)
		targets := &usb.Targets{
			Disks:  usb.NewDisks(hardware),
			Circle: func() ident.CircleID { return "circle" },
			Uptime: uptime,
		}
		return targets.Driver()
	}
	os.Exit(testtier.RunSimulations(m))
}
