// Package disklock manages the key with which a box encrypts its data. Keeping data matters more
// than hiding it, so a box stays locked only while another house has just shown that it can unlock
// the box. A [Manager] enforces that on a running box, and an [Unlocker] gets the key at a start.
//
// # Terms
//
//   - The disk key encrypts the data directory of one box. It never changes.
//   - A key slot is the disk key, encrypted with a keeper's password or the circle's recovery code.
//   - The clear key is an unencrypted copy of the disk key. While it exists, the box is not locked.
//   - The unlock identity is the network key of a locked box, whose box key is encrypted.
//   - A router tag is a keyed hash of the router's hardware address. It shows that a box is at home.
//   - In a trial start, a box asks other houses for its key although it has the clear key.
package disklock

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/unlock"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/provision/slots"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

const (
	checkInterval  = 10 * time.Minute // between two requests of an open box for its own key
	maxUnhelped    = time.Hour        // without a right answer, until the box writes its clear key
	requestTimeout = 10 * time.Second
	maxRetryDelay  = time.Minute
	// migrationRetryDelay is how long a box serves after a failed migration before it stops again.
	migrationRetryDelay = 6 * time.Hour
)

// ErrRestartToMigrate means that the box must close its storage and call [Unlocker.Migrate].
var ErrRestartToMigrate = fmt.Errorf("migrate to encrypted storage: %w", raftnode.ErrRestartRequired)

// ErrTurnTaken means that an update, or the restart of another box, must finish first.
var ErrTurnTaken = errors.New("box must wait for its turn to restart")

// Machine is what both a running and a locked box provide. All fields are required.
type Machine struct {
	StateDir   string
	DataDir    *datadir.Dir
	Hasher     *account.Hasher
	RouterAddr func(context.Context) (net.HardwareAddr, error)
	Logger     *slog.Logger
}

// Config configures a [Manager]. All fields but MigrationErr are required.
type Config struct {
	Machine
	Node   *raftnode.Node
	Host   *p2p.Host
	Roster func() *roster.State // the newest roster that the box knows
	// IsRestricted reports whether the box runs in a mode in which it cannot use its circle state.
	IsRestricted func() bool
	// SetRestartTurn acquires or releases the right to restart, which one box has at a time.
	// Its errors include [ErrTurnTaken].
	SetRestartTurn func(ctx context.Context, acquire bool) error
	// MigrationErr is the error of the [Unlocker.Migrate] that preceded this start.
	MigrationErr error
}

// Manager encrypts and locks a running box, and unlocks the boxes of other houses. It is safe for
// concurrent use.
type Manager struct {
	cfg       Config
	peers     *peerKeys
	throttler *throttle.Throttler
	startedAt time.Time
	wake      chan struct{}
	events    chan circlestate.Command
	settings  atomic.Pointer[settings]  // changed only while busy is held
	report    atomic.Pointer[boxRecord] // the result of the last reconcile; nil before the first

	busy          chan struct{} // a semaphore that guards the fields below
	key           *fscrypt.Key  // nil until the box has a disk key
	slots         keySlots
	routerTag     []byte
	tagHashes     [][32]byte
	isHelped      bool      // the last check got the right answer
	helpedAt      time.Time // the last right answer, or the start
	helpDetail    string    // why the last check failed
	turnDetail    string    // why the last round could not take the turn to restart
	nextCheck     time.Time
	checkDelay    time.Duration
	holdsClearKey bool // the next start needs the clear key
	supportErr    error
	probedAt      time.Time
	nextEvent     *circlestate.Command // taken from events, but not logged yet
}

// New returns a Manager, which answers other boxes at once. The data directory must be unlocked.
func New(cfg Config) *Manager {
	m := &Manager{
		cfg: cfg, peers: openPeerKeys(cfg.StateDir, cfg.Logger), throttler: throttle.New(throttle.Config{}),
		startedAt: time.Now(), helpedAt: time.Now(), wake: make(chan struct{}, 1), busy: make(chan struct{}, 1),
		key: storedKey(cfg.Machine), slots: load[keySlots](cfg.StateDir, statedir.KeySlotsFile),
		events: make(chan circlestate.Command, maxQueuedEvents),
	}
	m.settings.Store(new(load[settings](cfg.StateDir, statedir.LockStateFile)))
	unlock.Serve(cfg.Host, func(r unlock.Request) unlock.Response {
		m.peers.mirror(m.readCircle, cfg.Host.Self()) // a theft report counts even while Run is busy
		return m.peers.answer(r)
	})
	return m
}

// Run keeps the box in line with the keepers' choices until ctx is done. Its only error is
// [ErrRestartToMigrate]. Run sets no timer while locking is off.
func (m *Manager) Run(ctx context.Context) error {
	var mover sync.WaitGroup
	defer mover.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	mover.Go(func() { m.moveAndWipe(ctx) })
	var retryDelay time.Duration
	for ctx.Err() == nil {
		changed := m.cfg.Node.CircleChanged()
		m.busy <- struct{}{}
		err := m.reconcile(ctx)
		due := m.nextTimer()
		<-m.busy
		var retry <-chan time.Time
		switch {
		case errors.Is(err, ErrRestartToMigrate):
			return ErrRestartToMigrate
		case err != nil:
			m.cfg.Logger.Debug("disk lock step failed, retrying", "err", err)
			retryDelay = backOff(retryDelay)
			retry = time.After(retryDelay)
		default:
			retryDelay = 0
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-m.wake:
		case <-due:
		case <-retry:
		}
	}
	return nil
}

func backOff(last time.Duration) time.Duration { return min(max(2*last, time.Second), maxRetryDelay) }

// nextTimer returns a channel that fires when the next check or the clear key is due.
func (m *Manager) nextTimer() <-chan time.Time {
	if !m.settings.Load().wantsLock() {
		return nil
	}
	delay := checkInterval
	if m.key != nil {
		delay = time.Until(m.nextCheck)
	}
	if left := maxUnhelped - time.Since(m.helpedAt); left > 0 {
		delay = min(delay, left)
	}
	return time.After(delay)
}

// moveAndWipe does the background part of the migration.
func (m *Manager) moveAndWipe(ctx context.Context) {
	if m.cfg.IsRestricted() {
		return
	}
	if err := m.cfg.DataDir.Run(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, datadir.ErrRestartNeeded) {
		m.cfg.Logger.Error("cannot finish encrypting", "err", err)
	}
	m.wakeUp()
}

func (m *Manager) wakeUp() { sleep.Wake(m.wake) }

// runCommand calls fn between two rounds of Run, and triggers the next round.
func (m *Manager) runCommand(ctx context.Context, fn func() error) error {
	if err := slots.Acquire(ctx, m.busy); err != nil {
		return err
	}
	defer func() { <-m.busy; m.wakeUp() }()
	return fn()
}

// connectedBoxes returns the boxes that are connected under their own keys, and are therefore open.
func (m *Manager) connectedBoxes() (boxes []ident.BoxID) {
	for _, l := range m.cfg.Host.LinkStatuses() {
		if l.State != p2p.LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}
