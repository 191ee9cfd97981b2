package boot

import (
	"context"
	"errors"

	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// sdCardWriter returns the writer that makes SD cards for other boxes by copying the system image
// from which this box has booted. It returns nil if the box does not run from an SD card.
func (a *Appliance) sdCardWriter() gifts.SDCardWriter {
	card, ok := a.cfg.UpdateConfig.SDCardInstallTarget()
	if !ok {
		return nil
	}
	running := card.RunningSlot()
	return flash.CardWriter{RootFS: a.cfg.MachineFS, IsBackupDisk: a.isBackupDisk, RunningSystem: flash.NewRunningSystem(a.cfg.UpdateConfig.RunningRelease, running, card.BootDir, card.RootDevice(running), a.cfg.StateDir)}
}

// dataDiskManager lets the box store its data on an external disk.
type dataDiskManager struct {
	*datadisk.Manager
	updater  *update.Updater
	diskLock *disklock.Manager
}

var _ maintenance.DataDiskManager = (*dataDiskManager)(nil)

func (a *Appliance) newDataDiskManager() *dataDiskManager {
	d := &dataDiskManager{updater: a.releaseManager.Updater, diskLock: a.diskLock}
	d.Manager = &datadisk.Manager{
		RootFS: a.cfg.MachineFS, CardDataDir: layout.DataPartitionMountDir, StateDir: a.cfg.StateDir, Box: string(a.boxIdentity.ID),
		DiskKey: a.diskLock.KeyForDiskMove, IsBackupDisk: a.isBackupDisk, Logger: a.log,
		Restart: func(ctx context.Context, prepare func() error) error {
			return d.applyAndRestart(func() error { return d.diskLock.WithClearKey(ctx, prepare) }) // init needs the key to copy the rest
		},
	}
	return d
}

// FormatAndAssign implements [maintenance.DataDiskManager].
func (d *dataDiskManager) FormatAndAssign(ctx context.Context, device, confirmation string) (datadisk.CandidateDisk, error) {
	if _, err := d.diskLock.KeyForDiskMove(ctx); errors.Is(err, disklock.ErrStillEncrypting) {
		return datadisk.CandidateDisk{}, &flash.RefusedError{Code: string(datadisk.CodeEncrypting), Message: "This box is still encrypting its files. Nothing was changed. Try again when that has finished."}
	}
	if err := d.checkNotOnTrial(); err != nil {
		return datadisk.CandidateDisk{}, err
	}
	return d.Manager.FormatAndAssign(ctx, device, confirmation)
}

// AdoptDisk implements [web.DiskAdopter].
func (d *dataDiskManager) AdoptDisk(device string) (disk datadisk.CandidateDisk, err error) {
	err = d.applyAndRestart(func() (err error) {
		disk, err = d.Manager.AdoptDisk(device)
		return err
	})
	return disk, err
}

// applyAndRestart calls apply and requests a restart if it succeeds.
func (d *dataDiskManager) applyAndRestart(apply func() error) error {
	err := d.checkNotOnTrial()
	if err == nil {
		err = apply()
	}
	if err == nil {
		d.updater.RequestRestart()
	}
	return err
}

// checkNotOnTrial refuses while a newly installed release is not yet confirmed, because a restart
// might roll that release back.
func (d *dataDiskManager) checkNotOnTrial() error {
	trial, err := d.updater.OnTrial()
	if err == nil && trial {
		return &flash.RefusedError{Code: string(datadisk.CodeReleaseOnTrial), Message: "This box is still testing a newly installed update. Nothing was changed. Try again in a few minutes."}
	}
	return err
}
