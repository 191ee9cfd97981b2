package boot

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/health/facts"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/update"
	"redhen/images/update/selfupdate"
)

// restartTurnTTL is how long other boxes wait for a box that restarts to encrypt its data.
const restartTurnTTL = 30 * time.Minute

func diskLockMachine(cfg Config, dir *datadir.Dir) disklock.Machine {
	return disklock.Machine{StateDir: cfg.StateDir, DataDir: dir, Hasher: account.NewHasher(cfg.PasswordHashCost), RouterAddr: cfg.RouterAddr, Logger: cfg.Logger}
}

func newDiskLock(cfg Config, c *core.Core, dir *datadir.Dir) *disklock.Manager {
	return disklock.New(disklock.Config{
		Machine: diskLockMachine(cfg, dir), Node: c.Node, Host: c.Host, Roster: c.Circle.LatestRoster,
		IsRestricted:   func() bool { return c.IsKeyless || c.Release.IsReleaseTooOld },
		SetRestartTurn: func(ctx context.Context, acquire bool) error { return setRestartTurn(ctx, c, acquire) },
		MigrationErr:   cfg.migrationErr,
	})
}

// setRestartTurn acquires or releases the circle's update lock for a step of the migration. It
// refuses while an update is being installed or is on trial, because the step could outlast the trial.
func setRestartTurn(ctx context.Context, c *core.Core, acquire bool) error {
	if !acquire {
		return c.Circle.SetSoftwareUpdateLock(ctx, time.Time{})
	}
	err := acquireRestartTurn(ctx, c)
	if errors.Is(err, circle.ErrOtherBoxUpdating) || errors.Is(err, update.ErrReleaseOnTrial) || errors.Is(err, update.ErrInstallInProgress) {
		return errors.Join(disklock.ErrTurnTaken, err)
	}
	return err
}

func acquireRestartTurn(ctx context.Context, c *core.Core) error {
	release := func() {}
	if u := c.Release.Updater; u != nil {
		if _, err := u.OnTrial(); err != nil {
			c.Log.Warn("cannot read the boot slots, encrypting anyway", "err", err) // the migration survives a rollback
		} else if release, err = u.Reserve(ctx); err != nil {
			return err
		}
	}
	err := c.Circle.SetSoftwareUpdateLock(ctx, c.Node.AgreedTime().Add(restartTurnTTL)) // unlike Reserve, this needs a quorum
	if err != nil {
		release()
	}
	return err
}

// runUpdates runs the release manager, and prepares the disk key for the reboot after an update.
func runUpdates(ctx context.Context, c *core.Core) error {
	err := c.Release.Run(ctx)
	if !errors.Is(err, update.ErrRestartRequired) {
		return err
	}
	if _, ok := c.Config.UpdateConfig.InstallTarget.(selfupdate.ReleaseDir); ok {
		return err // only the process restarts, and the kernel keeps the key
	}
	if err := c.DiskLock.PrepareUpdateRestart(ctx); err != nil {
		c.Log.Warn("cannot prepare the disk key for the restart", "err", err)
	}
	return err
}

// unlockRequests returns the locked boxes that wait for a keeper's approval, for the status report.
func unlockRequests(c *core.Core) (list []facts.UnlockRequest) {
	for _, r := range c.DiskLock.Status().Requests {
		list = append(list, facts.UnlockRequest{Box: r.Box, BoxName: r.BoxName, HouseName: r.HouseName, Cause: string(r.Cause), Since: r.Since})
	}
	return list
}

// unprotectedBoxes names the boxes whose encryption waits for a person, for the status report.
func unprotectedBoxes(c *core.Core) (names []string) {
	s := c.DiskLock.Status()
	for _, b := range s.Boxes {
		if s.Enabled && b.NeedsKeeper() {
			names = append(names, b.BoxName)
		}
	}
	return names
}
