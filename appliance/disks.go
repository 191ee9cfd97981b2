package appliance

import (
	"context"

	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// sdCardWriter returns the writer that makes SD cards for other boxes by copying the system image
// from which this box has booted. It returns nil if the box does not run from an SD card.
func (a *Appliance) sdCardWriter() apiserver.SDCardWriter {
	card, ok := a.cfg.UpdateConfig.SDCardInstallTarget()
	if !ok {
		return nil
	}
	running := card.RunningSlot()
	return flash.CardWriter{RootFS: a.cfg.MachineFS, RunningSystem: flash.NewRunningSystem(a.cfg.UpdateConfig.RunningRelease, running, card.BootDir, card.RootDevice(running), a.cfg.StateDir)}
}

// dataDiskManager lets the box store its data on an external disk. The data moves to the disk
// during the next boot, while redhen is not running.
type dataDiskManager struct {
	*datadisk.Manager
	updater  *update.Updater
	diskLock *disklock.Manager
}

var _ apiserver.DataDiskManager = (*dataDiskManager)(nil)

// FormatAndAssign implements [apiserver.DataDiskManager]. It restarts the box, and therefore refuses
// while a newly installed release is not yet confirmed, because the restart might roll that release
// back.
func (d *dataDiskManager) FormatAndAssign(ctx context.Context, device, confirmation string) (datadisk.CandidateDisk, error) {
	return d.applyAndRestart(func() (disk datadisk.CandidateDisk, err error) {
		err = d.diskLock.WithClearKey(ctx, func() (err error) { // init needs the key to move the data
			disk, err = d.Manager.FormatAndAssign(ctx, device, confirmation)
			return err
		})
		return disk, err
	})
}

// AdoptDisk implements [web.DiskAdopter].
func (d *dataDiskManager) AdoptDisk(device string) (datadisk.CandidateDisk, error) {
	return d.applyAndRestart(func() (datadisk.CandidateDisk, error) { return d.Manager.AdoptDisk(device) })
}

// applyAndRestart calls apply and requests a restart if it succeeds. It refuses while a newly
// installed release is not yet confirmed, because the restart might roll that release back.
func (d *dataDiskManager) applyAndRestart(apply func() (datadisk.CandidateDisk, error)) (datadisk.CandidateDisk, error) {
	trial, err := d.updater.OnTrial()
	if err != nil {
		return datadisk.CandidateDisk{}, err
	}
	if trial {
		return datadisk.CandidateDisk{}, &flash.RefusedError{Code: string(datadisk.CodeReleaseOnTrial), Message: "This box is still testing a newly installed update. Nothing was changed. Try again in a few minutes."}
	}
	t, err := apply()
	if err == nil {
		d.updater.RequestRestart()
	}
	return t, err
}
