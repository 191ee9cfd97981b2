package appliancetest

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/boot"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/disklock"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

// serve runs the box under [boot.Serve], and returns when the box or its fallback server
// answers. The channel done receives the result of Serve.
func (b *Box) serve(ctx context.Context, cfg boot.Config, done chan<- error) {
	started, markStarted := context.WithCancel(ctx)
	defer markStarted()
	cfg.OnRunning = b.running.Store
	cfg.ListenReason = func(string) (net.Listener, error) { return newPipeListener(), nil }
	go func() {
		defer markStarted()
		done <- boot.Serve(ctx, cfg, func(info boxapi.BoxInfo) error {
			b.isLocked.Store(info.DegradedReason.Code == degraded.CodeLocked)
			markStarted()
			return nil
		})
	}()
	<-started.Done()
	b.IsOpen()
}

// forgetDiskKey does what the kernel does when the machine is turned off.
func (b *Box) forgetDiskKey() {
	b.isLocked.Store(false)
	dir := filepath.Join(b.StateDir, statedir.EncryptedDir)
	if _, err := os.Stat(dir); err != nil || !b.env.cfg.Encryption {
		return
	}
	if err := (fscrypttest.Fake{}).Lock(dir); err != nil {
		b.env.T.Errorf("lock %s: %v", b.Name, err)
	}
}

// ReplaceRouter gives the box's router a hardware address that it has never had.
func (b *Box) ReplaceRouter() { b.RouterNumber.Add(1) }

func (b *Box) routerAddr(context.Context) (net.HardwareAddr, error) {
	return net.HardwareAddr{2, 0, 0, 0, 0, byte(b.RouterNumber.Load())}, nil
}

// IsOpen reports whether the box is running with its data, and updates Box.Appliance.
func (b *Box) IsOpen() bool {
	if b.env.cfg.Encryption {
		b.Appliance = b.running.Load()
	}
	return b.Appliance != nil
}

func (e *Env) refreshBoxes() {
	if e.cfg.Encryption {
		for _, b := range e.boxes {
			b.IsOpen()
		}
	}
}

// IsLocked reports whether the box has started and is waiting for its disk key.
func (b *Box) IsLocked() bool { return b.isLocked.Load() }

// HasClearKey reports whether the box could start without help.
func (b *Box) HasClearKey() bool { return clearkey.Exists(b.StateDir) }

// WaitOpen waits until the box is open, and returns how long that took.
func (b *Box) WaitOpen() time.Duration {
	b.env.T.Helper()
	return b.env.WaitUntil(b.Name+" is open", 3*time.Minute, b.IsOpen)
}

// WaitForLockState waits until the box is open and reports the given state.
func (b *Box) WaitForLockState(want disklock.State) {
	b.env.T.Helper()
	b.env.WaitUntil(b.Name+" is "+string(want), 12*time.Minute, func() bool {
		return b.IsOpen() && b.Core().DiskLock.BoxStatus(b.ID()).State == want
	})
}

// TurnLockingOn turns locking on as the keeper of this box, and returns the recovery code.
func (b *Box) TurnLockingOn() (code string) {
	t := b.env.T
	t.Helper()
	b.env.WaitUntil("locking is available", time.Minute, func() bool { return b.Core().DiskLock.Status().CanEnable })
	keeper, err := b.Circle().Account(b.KeeperLogin)
	if err == nil {
		code, err = b.Core().DiskLock.NewRecoveryCode(t.Context())
	}
	if err == nil {
		err = b.Core().DiskLock.Enable(t.Context(), keeper.ID, code)
	}
	if err != nil {
		t.Fatalf("%s turns locking on: %v", b.Name, err)
	}
	return code
}

// EnableLocking calls TurnLockingOn, and waits until all boxes of that circle are protected.
func (e *Env) EnableLocking(at *Box) (code string) {
	e.T.Helper()
	code = at.TurnLockingOn()
	e.WaitUntil("all boxes are locked", 10*time.Minute, func() bool {
		if !at.IsOpen() {
			return false
		}
		boxes := at.Core().DiskLock.Status().Boxes
		return len(boxes) > 0 && !slices.ContainsFunc(boxes, func(s disklock.BoxStatus) bool { return s.State != disklock.StateLocked })
	})
	return code
}
