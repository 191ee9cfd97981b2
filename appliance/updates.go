package appliance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// updateAttempt describes the most recently installed update. It is stored in the file
// [statedir.InstalledUpdateFile].
type updateAttempt struct {
	Release        string        `json:"release"`
	ReleaseNumber  uint64        `json:"number"`
	At             time.Time     `json:"at,omitzero"`
	ReachablePeers []ident.BoxID `json:"links,omitempty"` // the peers that were reachable before the update
}

// openUpdater creates the updater, if updates are enabled.
func (a *Appliance) openUpdater() error {
	if a.cfg.Update == nil {
		return nil
	}
	cfg := *a.cfg.Update
	cfg.CheckHealth, cfg.Logger, cfg.OnInstalled = a.checkHealthAfterUpdate, a.log, a.saveUpdateAttempt
	cfg.StoreDir, cfg.SetUpdateLease = filepath.Join(a.cfg.Dir, statedir.UpdatesDir), a.setUpdateLock
	cfg.CircleFormatLevel = func() uint64 {
		agreed, _, err := a.circle.FormatLevels()
		if err != nil {
			a.log.Warn("formats of the circle", "err", err)
			return layout.FormatLevel // the running release is assumed not to be too old
		}
		return agreed
	}
	a.updater = update.New(cfg)
	if _, ok := cfg.SDCardInstallTarget(); ok {
		a.dataDisks = &dataDiskManager{Manager: &datadisk.Manager{RootFS: a.cfg.MachineFS, CardDataDir: layout.DataDir, StateDir: a.cfg.Dir}, updater: a.updater}
	}
	a.host.Handle(update.Protocol, p2p.AllowDeparted, a.updater.HandleStream)               // a removed box may need a release in order to rejoin
	if t, ok := a.loadUpdateAttempt(); ok && t.ReleaseNumber != cfg.RunningRelease.Number { // record the rollback even if the event log never gets it
		if _, err := a.updater.RecordReleaseFailure(t.ReleaseNumber, t.At); err != nil {
			a.log.Warn("release that did not do well", "err", err)
		}
	}
	return nil
}

// updateLockTTL is how long an update may take before another box may start one.
const updateLockTTL = 30 * time.Minute

// setUpdateLock acquires or releases the circle-wide lock that lets only one box update at a time.
// If the circle is unreachable, no other box can acquire the lock either. This box then proceeds
// unless it knows that another box holds the lock, so that an isolated box can still be updated.
func (a *Appliance) setUpdateLock(ctx context.Context, acquire bool) error {
	if !a.circle.IsClaimed() || a.needsUpdateToParticipate() {
		return nil
	}
	var until time.Time
	if acquire {
		until = time.Now().Add(updateLockTTL)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := a.circle.SetUpdateLock(ctx, until)
	if errors.Is(err, circle.ErrOtherBoxUpdating) {
		return err
	}
	if err != nil {
		a.log.Warn("turn to update", "take", acquire, "err", err)
	}
	return nil
}

// fetchUpdatesFromPeers installs releases that have run well on other boxes, until ctx is done.
func (a *Appliance) fetchUpdatesFromPeers(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	return a.updater.RunAutoUpdate(ctx, update.AutoUpdateConfig{
		OnlinePeers: a.reachablePeers, CanaryPeriod: a.cfg.UpdateCanaryPeriod, PollInterval: a.cfg.UpdatePollInterval, IsUpdateRequired: a.needsUpdateToParticipate,
		OpenStream: func(ctx context.Context, box ident.BoxID) (p2p.Stream, error) {
			return a.host.Open(ctx, box, update.Protocol)
		},
		RequiresManualApproval: func() bool {
			settings, err := a.circle.BoxSettings()
			return err != nil && !a.releaseTooOld || settings.NoAutoUpdate
		},
	})
}

// sdCardWriter returns the writer that makes SD cards for other boxes from the running slot. It
// returns nil if the box does not run from an SD card.
func (a *Appliance) sdCardWriter() api.SDCardWriter {
	card, ok := a.cfg.Update.SDCardInstallTarget()
	if !ok {
		return nil
	}
	running := card.RunningSlot()
	return flash.CardWriter{RootFS: a.cfg.MachineFS, System: flash.NewRunningSystem(a.cfg.Update.RunningRelease, running, card.BootDir, card.RootDevice(running), a.cfg.Dir)}
}

// dataDiskManager lets the box store its data on an external disk. The data moves to the disk
// during the next boot, while redhen is not running.
type dataDiskManager struct {
	*datadisk.Manager
	updater *update.Updater
}

var _ api.DataDiskManager = (*dataDiskManager)(nil)

// FormatAndAssign implements [api.DataDiskManager]. It refuses while a release is on trial, because
// the restart might cause that release to be rolled back.
func (d *dataDiskManager) FormatAndAssign(ctx context.Context, device, confirmation string) (datadisk.CandidateDisk, error) {
	return d.applyAndRestart(func() (datadisk.CandidateDisk, error) { return d.Manager.FormatAndAssign(ctx, device, confirmation) })
}

// AdoptDisk implements [web.DiskAdopter].
func (d *dataDiskManager) AdoptDisk(device string) (datadisk.CandidateDisk, error) {
	return d.applyAndRestart(func() (datadisk.CandidateDisk, error) { return d.Manager.AdoptDisk(device) })
}

// applyAndRestart calls apply and requests a restart if it succeeds. It refuses while a release is
// on trial.
func (d *dataDiskManager) applyAndRestart(apply func() (datadisk.CandidateDisk, error)) (datadisk.CandidateDisk, error) {
	trial, err := d.updater.OnTrial()
	if err != nil {
		return datadisk.CandidateDisk{}, err
	}
	if trial {
		return datadisk.CandidateDisk{}, &flash.RefusedError{Code: string(datadisk.CodeReleaseOnTrial), Message: "The release that this box runs has yet to prove itself. Nothing was changed. Try it again in some minutes."}
	}
	t, err := apply()
	if err == nil {
		d.updater.RequestRestart()
	}
	return t, err
}

// runUpdater confirms the running release and records the outcome of the last update in the event
// log. It returns [update.ErrRestartRequired] when a new release has been installed.
func (a *Appliance) runUpdater(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	reportCtx, cancel := context.WithCancel(ctx)
	reportDone := make(chan struct{})
	go func() { // ends when reportCtx is done
		defer close(reportDone)
		a.reportUpdateOutcome(reportCtx)
	}()
	defer func() { cancel(); <-reportDone }()
	return a.updater.Run(ctx)
}

// saveUpdateAttempt stores which release is about to be tried, and which peers are reachable.
func (a *Appliance) saveUpdateAttempt(release string, number uint64) error {
	t := updateAttempt{Release: release, ReleaseNumber: number, At: time.Now(), ReachablePeers: a.reachablePeers()}
	b, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("remember update: %w", err)
	}
	return atomicfile.WriteWithBackup(filepath.Join(a.cfg.Dir, statedir.InstalledUpdateFile), b)
}

// reachablePeers returns the peers to which this box is connected.
func (a *Appliance) reachablePeers() (boxes []ident.BoxID) {
	for _, l := range a.host.Links() {
		if l.State != p2p.LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// loadUpdateAttempt returns the last update attempt. It returns false if there is none, which is
// also the case once the outcome is in the event log.
func (a *Appliance) loadUpdateAttempt() (t updateAttempt, ok bool) {
	b, err := atomicfile.ReadWithBackup(filepath.Join(a.cfg.Dir, statedir.InstalledUpdateFile), 64<<10)
	if err == nil {
		err = json.Unmarshal(b, &t)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("last update is not known", "err", err)
	}
	return t, err == nil
}

// eventLogRetryDelay is the delay between attempts to write to the event log.
const eventLogRetryDelay = 10 * time.Second

// reportUpdateOutcome records the outcome of the last update in the event log. It retries until the
// circle state can be written or ctx is done.
func (a *Appliance) reportUpdateOutcome(ctx context.Context) {
	t, ok := a.loadUpdateAttempt()
	if !ok {
		return
	}
	for {
		if a.tryReportUpdateOutcome(ctx, t) {
			atomicfile.RemoveWithBackup(filepath.Join(a.cfg.Dir, statedir.InstalledUpdateFile)) // if the file remains, the report is repeated, which is harmless
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(eventLogRetryDelay):
		}
	}
}

// tryReportUpdateOutcome makes one attempt to release the update lock and record the outcome of t.
// It returns true if no further attempt is needed.
func (a *Appliance) tryReportUpdateOutcome(ctx context.Context, t updateAttempt) bool {
	trial, err := a.updater.OnTrial()
	info := a.BoxInfo()
	if err != nil || trial || !info.IsClaimed {
		return err == nil && !trial && info.DegradedReason.IsZero() // an unclaimed box has no event log
	}
	settings, err := a.circle.BoxSettings()
	event := a.updateOutcomeEvent(t, info, err == nil && settings.NoAutoUpdate) // do this first, so that a failed release is not fetched again meanwhile
	if err == nil && settings.UpdatingUntil != 0 && a.circle.SetUpdateLock(ctx, time.Time{}) != nil {
		return false
	}
	return a.statusMonitor.LogEvent(ctx, event) == nil
}

// updateOutcomeEvent returns the event that describes the outcome of an update. A release that
// failed is tried again after a delay, unless the box is pinned to the running release.
func (a *Appliance) updateOutcomeEvent(t updateAttempt, info api.BoxInfo, pinned bool) circlestate.Event {
	key := fmt.Sprintf("%s %d", info.ID, t.ReleaseNumber)
	if a.updater.RunningRelease().Number == t.ReleaseNumber {
		return status.UpdateEvent(key, info.Name, info.House, t.Release)
	}
	retryDelay, err := a.updater.RecordReleaseFailure(t.ReleaseNumber, t.At)
	if err != nil {
		a.log.Warn("release that did not do well", "err", err)
	}
	if pinned {
		retryDelay = 0
	}
	return status.UpdateRollbackEvent(fmt.Sprintf("%s %d", key, t.At.UnixMilli()), info.Name, info.House, t.Release, retryDelay)
}

// The reasons why a box is not yet healthy after an update.
var (
	errWebUINotServing  = errors.New("the pages do not answer")
	errNotCaughtUp      = errors.New("this box has not caught up")
	errPeersUnreachable = errors.New("no friend is in reach who was before the update")
)

// checkHealthAfterUpdate returns an error if the box does not yet work as well as it did before an update. A
// healthy box serves its web UI and has caught up with the reachable replicas. If it reached peers
// before the update, it must reach at least one of them again. One is enough, because others may
// have been switched off in the meantime.
func (a *Appliance) checkHealthAfterUpdate(ctx context.Context) error {
	if a.releaseTooOld {
		return ErrReleaseTooOld
	}
	if why := a.DegradedReason(); !why.IsZero() {
		return fmt.Errorf("the box is stuck: %s", why.Code)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := a.probeWebServer(ctx); err != nil {
		return err
	}
	if !a.circle.IsClaimed() {
		return nil
	}
	if t, ok := a.loadUpdateAttempt(); ok && len(t.ReachablePeers) > 0 {
		up := a.reachablePeers()
		if !slices.ContainsFunc(t.ReachablePeers, func(b ident.BoxID) bool { return slices.Contains(up, b) }) {
			return errPeersUnreachable
		}
	}
	r, err := a.statusMonitor.Report(ctx)
	if err != nil {
		return err
	}
	for _, s := range r.Spaces {
		if slices.ContainsFunc(s.LaggingReplicas, func(l status.LaggingReplica) bool { return l.Box == r.Box && l.EntriesBehind > 0 }) {
			return errNotCaughtUp
		}
	}
	return nil
}

// probeWebServer requests /healthz from the box's own web UI. It uses the IP address, because not
// every Linux system resolves the name localhost.
func (a *Appliance) probeWebServer(ctx context.Context) error {
	if a.httpListener == nil {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.Addr()+"/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // bypasses any proxy that the machine has configured
	if err != nil {
		return errWebUINotServing
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errWebUINotServing
	}
	return nil
}
