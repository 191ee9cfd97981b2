package disklock

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/account/throttle"
	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/unlock"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

const (
	// TrialTimeout is how long a trial start waits for another house.
	TrialTimeout = 2 * time.Minute
	// routerTimeout is how long a locked box looks for its router before it asks without a tag,
	// which alarms the keepers. A box can be connected over IPv6 before DHCP has finished.
	routerTimeout = 30 * time.Second
)

// Unlocker gets the disk key for one start of a box, and does the steps of the migration that need
// closed storage. The caller must have locked the state directory. It is safe for concurrent use.
type Unlocker struct {
	machine       Machine
	throttler     *throttle.Throttler
	needsApproval atomic.Bool
	percent       atomic.Int32
	unlockMu      sync.Mutex      // serializes the attempts to unlock the data directory
	unlocked      context.Context // done once a key has been accepted
	markUnlocked  func()
}

// NewUnlocker returns an Unlocker. It does no I/O.
func NewUnlocker(m Machine) *Unlocker {
	u := &Unlocker{machine: m, throttler: throttle.New(throttle.Config{})}
	u.unlocked, u.markUnlocked = context.WithCancel(context.Background())
	return u
}

// storedKey returns the disk key if the box can read it, and otherwise nil.
func storedKey(m Machine) *fscrypt.Key {
	isRight := func(key fscrypt.Key) bool { return !errors.Is(m.DataDir.Unlock(key), fscrypt.ErrWrongKey) }
	if key, ok := clearkey.Read(m.StateDir); ok && isRight(key) {
		return &key
	}
	if key, ok := toKey(load[[]byte](statedir.DataDir(m.StateDir), statedir.DiskKeyFile)); ok && isRight(key) {
		return &key
	}
	return nil
}

// storeKeyInside stores the disk key in the encrypted directory. When only the process restarts,
// the directory stays unlocked, but the kernel does not reveal the key.
func (m Machine) storeKeyInside(key fscrypt.Key) error {
	return store(filepath.Join(m.StateDir, statedir.EncryptedDir), statedir.DiskKeyFile, key[:])
}

// UseClearKey unlocks a locked data directory if the right clear key is on the disk.
func (m Machine) UseClearKey() error {
	key, ok := clearkey.Read(m.StateDir)
	if !ok {
		return nil
	}
	stage, err := m.DataDir.Stage()
	if err == nil && stage == datadir.Locked {
		err = m.DataDir.Unlock(key)
	}
	return err
}

// routerTag returns nil if the router or the identity is unknown.
func (m Machine) routerTag(ctx context.Context, identity ident.Key) []byte {
	addr, err := m.RouterAddr(ctx)
	if err != nil || identity.IsZero() {
		return nil
	}
	return unlock.RouterTag(identity, addr)
}

// Migrate does the step for which [Manager.Run] has returned [ErrRestartToMigrate]. After an error
// the box can start as usual.
func (u *Unlocker) Migrate(ctx context.Context) error {
	dir := u.machine.DataDir
	stage, err := dir.Stage()
	if err != nil {
		return err
	}
	if stage != datadir.Unencrypted {
		return dir.ReserveFreeSpace(ctx)
	}
	key := storedKey(u.machine)
	if key == nil {
		return ErrNoKey
	}
	return dir.Encrypt(ctx, *key, func(percent int) { u.percent.Store(int32(percent)) })
}

// Percent returns the progress of Migrate.
func (u *Unlocker) Percent() int { return int(u.percent.Load()) }

// NeedsApproval reports whether another box has answered that a keeper must approve this start.
func (u *Unlocker) NeedsApproval() bool { return u.needsApproval.Load() }

// WantsTrial reports whether this start should be a trial start.
func (u *Unlocker) WantsTrial() bool {
	dir := u.machine.StateDir
	if !load[settings](dir, statedir.LockStateFile).WantsTrial || !clearkey.Exists(dir) {
		return false
	}
	stage, err := u.machine.DataDir.Stage()
	return err == nil && stage != datadir.Unencrypted
}

// Unlock unlocks the box with a password, a recovery code or the result of [Manager.DiskKey]. The
// errors include [ErrWrongSecret] and [*ThrottledError].
//
// A box that needs a person may hold the last copy. Except in [ModeAlways], Unlock therefore writes
// the clear key, which the [Manager] erases only once another house has shown that it can help.
func (u *Unlocker) Unlock(ctx context.Context, secret string) error {
	staysUnlocked := load[settings](u.machine.StateDir, statedir.LockStateFile).Mode != ModeAlways
	if key, ok := parseKey(secret); ok {
		if err := u.tryKey(key, staysUnlocked); !errors.Is(err, ErrWrongSecret) {
			return err
		}
	}
	key, err := load[keySlots](u.machine.StateDir, statedir.KeySlotsFile).open(ctx, u.machine.Hasher, u.throttler, secret)
	if err != nil {
		return err
	}
	return u.tryKey(key, staysUnlocked)
}

func (u *Unlocker) tryKey(key fscrypt.Key, writesClearKey bool) error {
	u.unlockMu.Lock()
	defer u.unlockMu.Unlock()
	err := u.machine.DataDir.Unlock(key)
	if errors.Is(err, fscrypt.ErrWrongKey) {
		return ErrWrongSecret
	}
	if err != nil || u.unlocked.Err() != nil { // after the first success, the Manager owns the files
		return err
	}
	if writesClearKey {
		// mutant: lock a box again that was unlocked by hand
		if err := clearkey.Write(u.machine.StateDir, key); err != nil {
			u.machine.Logger.Warn("the next start may need a password again", "err", err)
		}
	}
	_ = u.machine.storeKeyInside(key) // the Manager tries again and reports a failure
	u.markUnlocked()
	return nil
}

// Wait asks the other members for the disk key and answers their requests, until the box is
// unlocked or ctx is done. The function host configures the network for the unlock identity.
func (u *Unlocker) Wait(ctx context.Context, host func(ident.Key) p2p.Config, others []p2p.Member) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(u.unlocked, cancel)()
	for delay := time.Second; ; delay = backOff(delay) {
		err := u.askPeers(ctx, host, others)
		if err == nil || sleep.For(ctx, delay) != nil {
			return
		}
		u.machine.Logger.Warn("cannot ask other boxes for the disk key", "err", err)
	}
}

func (u *Unlocker) askPeers(ctx context.Context, host func(ident.Key) p2p.Config, others []p2p.Member) error {
	slots := load[keySlots](u.machine.StateDir, statedir.KeySlotsFile)
	identity := slots.identity()
	if identity.IsZero() {
		return errors.New("unlock identity is lost")
	}
	peers := openPeerKeys(u.machine.StateDir, u.machine.Logger)
	return unlock.WaitForKey(ctx, unlock.Config{
		Host: host(identity), Members: others, UnlockIdentities: peers.unlockIdentities(), RelayCredentials: slots.RelayCredentials,
		RouterTag: func(ctx context.Context) []byte { return u.waitForRouterTag(ctx, identity) },
		Handler:   peers.answer, OnResponse: u.handleResponse,
	})
}

func (u *Unlocker) waitForRouterTag(ctx context.Context, identity ident.Key) []byte {
	ctx, cancel := context.WithTimeout(ctx, routerTimeout)
	defer cancel()
	for {
		if tag := u.machine.routerTag(ctx, identity); tag != nil || sleep.For(ctx, time.Second/4) != nil {
			return tag
		}
	}
}

func (u *Unlocker) handleResponse(from ident.BoxID, r unlock.Response) (done bool) {
	log := u.machine.Logger.With("peer", from)
	if r.NeedsApproval && !u.needsApproval.Swap(true) {
		log.Warn("a keeper must approve this start")
	}
	key, ok := toKey(r.Key)
	if !ok {
		return false
	}
	if err := u.tryKey(key, false); err != nil {
		log.Warn("cannot use the disk key from another box", "err", err)
		return false
	}
	log.Info("unlocked by another box")
	s := load[settings](u.machine.StateDir, statedir.LockStateFile)
	s.IsTested, s.WantsTrial = true, false
	if err := store(u.machine.StateDir, statedir.LockStateFile, s); err != nil {
		log.Warn("cannot record the trial start", "err", err)
	}
	return true
}
