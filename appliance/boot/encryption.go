package boot

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/encryption"
	"redhen/appliance/health/facts"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/update"
	"redhen/images/update/selfupdate"
)

// encryptionFeature encrypts the disks of the circle's boxes.
func (a *Appliance) encryptionFeature() feature {
	return feature{
		operations: encryption.Encryption{Circle: a.circle, Manager: a.diskLock}.Operations(),
		pages:      a.pagesWithKey(&encryption.Pages{Manager: a.diskLock}),
		services:   []service{{name: "disk lock", run: a.diskLock.Run, restrictedModes: modeAny}},
	}
}

// restartTurnTTL is how long other boxes wait for a box that restarts to encrypt its data.
const restartTurnTTL = 30 * time.Minute

func diskLockMachine(cfg Config, dir *datadir.Dir) disklock.Machine {
	return disklock.Machine{StateDir: cfg.StateDir, DataDir: dir, Hasher: account.NewHasher(cfg.PasswordHashCost), RouterAddr: cfg.RouterAddr, Logger: cfg.Logger}
}

func (a *Appliance) openDiskLock() error {
	a.diskLock = disklock.New(disklock.Config{
		Machine: diskLockMachine(a.cfg, a.dataDir), Node: a.raftNode, Host: a.p2pHost, Roster: a.circle.LatestRoster,
		IsRestricted:   func() bool { return a.boxIdentity.IsKeyless || a.releaseManager.IsReleaseTooOld },
		SetRestartTurn: a.setRestartTurn, MigrationErr: a.cfg.migrationErr,
	})
	return nil
}

// setRestartTurn acquires or releases the circle's update lock for a step of the migration. It
// refuses while an update is being installed or is on trial, because the step could outlast the trial.
func (a *Appliance) setRestartTurn(ctx context.Context, acquire bool) error {
	if !acquire {
		return a.circle.SetSoftwareUpdateLock(ctx, time.Time{})
	}
	err := a.acquireRestartTurn(ctx)
	if errors.Is(err, circle.ErrOtherBoxUpdating) || errors.Is(err, update.ErrReleaseOnTrial) || errors.Is(err, update.ErrInstallInProgress) {
		return errors.Join(disklock.ErrTurnTaken, err)
	}
	return err
}

func (a *Appliance) acquireRestartTurn(ctx context.Context) error {
	release := func() {}
	if u := a.releaseManager.Updater; u != nil {
		if _, err := u.OnTrial(); err != nil {
			a.log.Warn("cannot read the boot slots, encrypting anyway", "err", err) // the migration survives a rollback
		} else if release, err = u.Reserve(ctx); err != nil {
			return err
		}
	}
	err := a.circle.SetSoftwareUpdateLock(ctx, a.raftNode.AgreedTime().Add(restartTurnTTL)) // unlike Reserve, this needs a quorum
	if err != nil {
		release()
	}
	return err
}

// runUpdates runs the release manager, and prepares the disk key for the reboot after an update.
func (a *Appliance) runUpdates(ctx context.Context) error {
	err := a.releaseManager.Run(ctx)
	if !errors.Is(err, update.ErrRestartRequired) {
		return err
	}
	if _, ok := a.cfg.UpdateConfig.InstallTarget.(selfupdate.ReleaseDir); ok {
		return err // only the process restarts, and the kernel keeps the key
	}
	if err := a.diskLock.PrepareUpdateRestart(ctx); err != nil {
		a.log.Warn("cannot prepare the disk key for the restart", "err", err)
	}
	return err
}

// unlockRequests returns the locked boxes that wait for a keeper's approval, for the status report.
func (a *Appliance) unlockRequests() (list []facts.UnlockRequest) {
	for _, r := range a.diskLock.Status().Requests {
		list = append(list, facts.UnlockRequest{Box: r.Box, BoxName: r.BoxName, HouseName: r.HouseName, Cause: string(r.Cause), Since: r.Since})
	}
	return list
}

// unprotectedBoxes names the boxes whose encryption waits for a person, for the status report.
func (a *Appliance) unprotectedBoxes() (names []string) {
	s := a.diskLock.Status()
	for _, b := range s.Boxes {
		if s.Enabled && b.NeedsKeeper() {
			names = append(names, b.BoxName)
		}
	}
	return names
}
