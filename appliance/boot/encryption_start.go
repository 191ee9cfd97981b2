package boot

import (
	"context"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/identity"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// While a box waits for its disk key or migrates, the fallback server answers. The watchdog of an
// image therefore never takes such a box for hung.

// useClearKey unlocks the data directory if its key is on the disk.
func useClearKey(cfg Config) {
	if err := diskLockMachine(cfg, newDataDir(cfg)).UseClearKey(); err != nil {
		cfg.Logger.Warn("cannot use the clear key", "err", err)
	}
}

func (s *supervisor) newUnlocker() *disklock.Unlocker {
	return disklock.NewUnlocker(diskLockMachine(s.cfg, newDataDir(s.cfg)))
}

// withUnlocker calls fn while the state directory is locked and the fallback server shows code. A
// reset cancels the context of fn.
func (s *supervisor) withUnlocker(ctx context.Context, code degraded.Code, fn func(context.Context, *disklock.Unlocker)) error {
	u := s.newUnlocker()
	s.unlocker.Store(u)
	releaseDir, err := s.showFallback(ctx, degraded.Reason{Code: code})
	defer releaseDir()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func(f *fallbackServer) {
		defer cancel()
		_ = f.waitForReset(ctx) // the next attempt to open the box performs the reset
	}(s.fallbackServer)
	fn(ctx, u)
	return nil
}

// waitForDiskKey returns when another box or a person has supplied the key, or when ctx is done.
func (s *supervisor) waitForDiskKey(ctx context.Context, u *disklock.Unlocker) {
	record := identity.ReadRecord(s.cfg.StateDir)
	members, _ := circle.LoadSavedMembers(s.cfg.StateDir)
	if len(members) == 0 {
		members = record.Members()
	}
	others := slices.DeleteFunc(members, func(m p2p.Member) bool { return m.Box == record.Box })
	u.Wait(ctx, func(key ident.Key) p2p.Config { return s.cfg.HostConfig(key, false) }, others)
}

// migrate does a step of the migration that needs closed storage. If the step fails, the box starts
// as usual and reports the error.
func (s *supervisor) migrate(ctx context.Context) error {
	err := s.withUnlocker(ctx, degraded.CodeEncrypting, func(ctx context.Context, u *disklock.Unlocker) {
		s.cfg.migrationErr = u.Migrate(ctx)
	})
	if err != nil {
		return err
	}
	return s.runTrialStart(ctx)
}

// runTrialStart tests whether another house can unlock this box, unless that is known. A release on
// trial skips the test, which would use up the time that the release has to become healthy.
func (s *supervisor) runTrialStart(ctx context.Context) error {
	if !s.newUnlocker().WantsTrial() || s.isReleaseOnTrial() {
		return nil
	}
	return s.withUnlocker(ctx, degraded.CodeEncrypting, func(ctx context.Context, u *disklock.Unlocker) {
		ctx, cancel := context.WithTimeout(ctx, disklock.TrialTimeout)
		defer cancel()
		s.waitForDiskKey(ctx, u)
	})
}

// keeperNames returns the names of the keepers whose passwords unlock the box.
func (m *machine) keeperNames() []string { return disklock.KeeperNames(m.cfg.StateDir) }

// unlock unlocks a locked box with a password, a recovery code or the disk key.
func (m *machine) unlock(ctx context.Context, secret string) error {
	if m.unlocker == nil || m.unlocker.Load() == nil {
		return disklock.ErrWrongSecret
	}
	return m.unlocker.Load().Unlock(ctx, secret)
}
