package maintenance

import (
	"context"
	"errors"

	"redhen/appliance/core"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// dataDiskManager lets the box store its data on an external disk.
type dataDiskManager struct {
	*datadisk.Manager
	updater  *update.Updater
	diskLock *disklock.Manager
}

var _ DataDiskManager = (*dataDiskManager)(nil)

func newDataDiskManager(c *core.Core) *dataDiskManager {
	d := &dataDiskManager{updater: c.Release.Updater, diskLock: c.DiskLock}
	d.Manager = &datadisk.Manager{
		RootFS:       c.Config.MachineFS,
		CardDataDir:  layout.DataPartitionMountDir,
		StateDir:     c.Config.StateDir,
		Box:          string(c.BoxID),
		DiskKey:      c.DiskLock.KeyForDiskMove,
		IsBackupDisk: c.IsDiskInUse,
		Logger:       c.Log,
		Restart: func(ctx context.Context, prepare func() error) error {
			return d.applyAndRestart(func() error { return d.diskLock.WithClearKey(ctx, prepare) }) // init needs the key to copy the rest
		},
	}
	return d
}

// FormatAndAssign implements [DataDiskManager].
func (d *dataDiskManager) FormatAndAssign(ctx context.Context, device, confirmation string) (datadisk.CandidateDisk, error) {
	if _, err := d.diskLock.KeyForDiskMove(ctx); errors.Is(err, disklock.ErrStillEncrypting) {
		return datadisk.CandidateDisk{}, &flash.RefusedError{Code: string(datadisk.CodeEncrypting), Message: "This box is still encrypting its files. Nothing was changed. Try again when that has finished."}
	}
	if err := d.checkNotOnTrial(); err != nil {
		return datadisk.CandidateDisk{}, err
	}
	return d.Manager.FormatAndAssign(ctx, device, confirmation)
}

// AdoptDisk implements [core.DiskAdopter].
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
