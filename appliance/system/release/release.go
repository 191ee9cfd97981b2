// Package release keeps the software of a box in step with its circle. It lets one box update at a
// time, fetches releases from peers, and judges whether the box is healthy after an update. It also
// tells the circle which format level, the version of the stored and sent data, the box can read.
//
// Package update does the installation itself.
package release

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"sync"

	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/health/monitor"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// Config configures a [Manager].
type Config struct {
	UpdaterConfig *update.Config // where the box installs releases; nil disables updates
	Dir           string         // state directory
	DataDir       string         // the directory of the files that an encrypted box encrypts
	CanaryPeriod  time.Duration  // how long a release must run well on a peer before this box installs it; 0 means [update.DefaultCanaryPeriod]
	PollInterval  time.Duration  // time between checks of the peers' releases; 0 means 10 minutes
	Logger        *slog.Logger
}

// BoxComponents holds the components of the box that a [Manager] uses. All fields are required.
type BoxComponents struct {
	RaftNode      *raftnode.Node
	P2PHost       *p2p.Host
	Circle        *circle.Circle
	Rejoiner      *rejoin.Manager
	StatusMonitor *monitor.Monitor
	Identity      func() Identity
	// CheckServing returns an error if the box is degraded (unable to run normally) or its web UI
	// does not respond.
	CheckServing func(context.Context) error
	// HasUnsavedData is [update.AutoUpdateConfig.HasUnsavedData].
	HasUnsavedData func() bool
}

// Identity names the box in the event log, and says whether it can write to that log.
type Identity struct {
	ID                    ident.BoxID
	BoxName, HouseName    string
	IsClaimed, IsDegraded bool
}

// Manager keeps the release of one box in step with its circle.
type Manager struct {
	// Updater installs releases. It is nil if updates are disabled.
	Updater *update.Updater
	// IsReleaseTooOld is set by [Manager.CheckAtStartup] if the box must wait for an update.
	IsReleaseTooOld bool

	cfg                     Config
	components              BoxComponents
	wasReleaseOnTrial       atomic.Bool    // whether the running release could still be rolled back when isReleaseOnTrial last checked
	unreportedUpdateAttempt *updateAttempt // the update that preceded this start, if its outcome is not in the event log
	attemptFileMu           sync.Mutex     // serializes the writing and the removal of the file that records the last update attempt
}

// New returns a Manager, which must be given the components of the box through [Manager.AttachComponents]
// before anything runs. That is a separate step because creating the components in [BoxComponents] requires
// the callbacks from [Manager.Hooks].
func New(config Config) *Manager {
	m := &Manager{cfg: config}
	if m.cfg.UpdaterConfig == nil {
		return m
	}
	cfg := *m.cfg.UpdaterConfig
	cfg.CheckHealth, cfg.Logger, cfg.OnInstalled = m.CheckHealth, m.cfg.Logger, m.saveUpdateAttempt
	cfg.UpdateFileDir, cfg.SetUpdateLease = filepath.Join(m.cfg.Dir, statedir.UpdatesDir), m.SetUpdateLock
	cfg.AddedKeysFile = filepath.Join(m.cfg.DataDir, statedir.UpdateKeysFile)
	cfg.CircleFormatLevel = func() uint64 {
		agreed, _, err := m.components.Circle.FormatLevels()
		if err != nil {
			m.cfg.Logger.Warn("cannot read the circle's format level", "err", err)
			return layout.FormatLevel // assume that the circle uses the data format version of the running release
		}
		return agreed
	}
	cfg.Keeper = func() ident.AccountID {
		if members := m.components.Circle.Roster(); members != nil {
			box, _ := members.Box(m.components.Circle.BoxID())
			return box.KeeperID
		}
		return ""
	}
	m.Updater = update.New(cfg)
	return m
}

// AttachComponents gives the manager the components of the box, and starts to offer releases to peers.
func (m *Manager) AttachComponents(box BoxComponents) {
	if m.components = box; m.Updater == nil {
		return
	}
	m.components.P2PHost.Handle(update.Protocol, p2p.AllowDeparted, m.Updater.HandleStream) // a box that was removed from the circle may need a newer release in order to rejoin
	t, ok := m.loadUpdateAttempt()
	if !ok {
		return
	}
	m.unreportedUpdateAttempt = &t
	if t.ReleaseNumber != m.cfg.UpdaterConfig.RunningRelease.ReleaseNumber { // another release is running, so the update was rolled back; record that without waiting for the event log
		if _, err := m.Updater.RecordReleaseFailure(t.ReleaseNumber, t.At); err != nil {
			m.cfg.Logger.Warn("cannot record failed release", "err", err)
		}
	}
}

// updateLockTTL is how long an update may take before another box may start one.
const updateLockTTL = 30 * time.Minute

// SetUpdateLock acquires or releases the circle-wide lock that lets only one box update at a time.
// If the circle is unreachable, no other box can acquire the lock either. This box then proceeds
// unless it knows that another box holds the lock, so that an isolated box can still be updated.
func (m *Manager) SetUpdateLock(ctx context.Context, acquire bool) error {
	if !m.components.Circle.IsClaimed() || m.needsUpdateToParticipate() {
		return nil
	}
	var until time.Time
	if acquire {
		until = time.Now().Add(updateLockTTL)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := m.components.Circle.SetSoftwareUpdateLock(ctx, until)
	if errors.Is(err, circle.ErrOtherBoxUpdating) {
		return err
	}
	if err != nil {
		m.cfg.Logger.Warn("cannot acquire or release update lease", "take", acquire, "err", err)
	}
	return nil
}

// RunAutoUpdateFromPeers installs releases that have run well on other boxes, until ctx is done.
func (m *Manager) RunAutoUpdateFromPeers(ctx context.Context) error {
	if m.Updater == nil {
		return nil
	}
	return m.Updater.RunAutoUpdate(ctx, update.AutoUpdateConfig{
		OnlinePeers: m.ReachablePeers, CanaryPeriod: m.cfg.CanaryPeriod, PollInterval: m.cfg.PollInterval, IsUpdateRequired: m.needsUpdateToParticipate,
		HasUnsavedData: m.components.HasUnsavedData,
		HasKeeper:      func() bool { return m.IsReleaseTooOld || m.components.Circle.IsClaimed() },
		OpenStream: func(ctx context.Context, box ident.BoxID) (p2p.Stream, error) {
			return m.components.P2PHost.Open(ctx, box, update.Protocol)
		},
		RequiresManualApproval: func() bool {
			settings, err := m.components.Circle.BoxSettings()
			return err != nil && !m.IsReleaseTooOld || settings.NoAutoUpdate
		},
	})
}

// Run confirms a newly installed release once the box is healthy, so that it is not rolled back,
// and records the outcome of the last update in the event log. It returns
// [update.ErrRestartRequired] when another release has been installed.
func (m *Manager) Run(ctx context.Context) error {
	if m.Updater == nil {
		return nil
	}
	if m.IsReleaseTooOld { // a release that is too old for the circle cannot write to the event log
		return m.Updater.Run(ctx)
	}
	reportCtx, cancel := context.WithCancel(ctx)
	reportDone := make(chan struct{})
	go func() { // ends when reportCtx is done
		defer close(reportDone)
		m.reportUpdateOutcome(reportCtx)
	}()
	defer func() { cancel(); <-reportDone }()
	return m.Updater.Run(ctx)
}

// ReachablePeers returns the peers to which this box is connected.
func (m *Manager) ReachablePeers() (boxes []ident.BoxID) {
	for _, l := range m.components.P2PHost.LinkStatuses() {
		if l.State != p2p.LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}
