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

// updateAttempt is what statedir.InstalledUpdateFile says.
type updateAttempt struct {
	Release        string        `json:"release"`
	Number         uint64        `json:"number"`
	At             time.Time     `json:"at,omitzero"`
	ReachablePeers []ident.BoxID `json:"links,omitempty"` // that were up before
}

// openUpdater opens the updater, where the box follows releases.
func (a *Appliance) openUpdater() error {
	if a.cfg.Update == nil {
		return nil
	}
	cfg := *a.cfg.Update
	cfg.CheckHealth, cfg.Logger, cfg.OnInstalled = a.checkHealth, a.log, a.saveUpdateAttempt
	cfg.StoreDir, cfg.SetUpdateLease = filepath.Join(a.cfg.Dir, statedir.UpdatesDir), a.setUpdateLock
	cfg.FormatLevel = func() uint64 {
		agreed, _, err := a.circle.FormatLevels()
		if err != nil {
			a.log.Warn("formats of the circle", "err", err)
			return layout.FormatLevel // what runs is not too old
		}
		return agreed
	}
	a.updater = update.New(cfg)
	if _, ok := cfg.CardSystem(); ok {
		a.dataDisks = &dataDiskManager{Manager: &datadisk.Manager{RootFS: a.cfg.MachineFS, CardDataDir: layout.DataDir, StateDir: a.cfg.Dir}, updater: a.updater}
	}
	a.host.Handle(update.Protocol, p2p.AllowDeparted, a.updater.HandleStream) // who was given up may need it to come home
	if t, ok := a.loadUpdateAttempt(); ok && t.Number != cfg.Running.Number { // also where no diary will hear of it
		if _, err := a.updater.RecordFailure(t.Number, t.At); err != nil {
			a.log.Warn("release that did not do well", "err", err)
		}
	}
	return nil
}

// updateLockTTL is how long an update may take until another box may begin with one.
const updateLockTTL = 30 * time.Minute

// setUpdateLock takes the circle's one turn to update a box, or gives it back. Where the circle
// cannot be asked, nobody else gets a turn either, and this box goes ahead unless it knows
// of one that has the turn: whoever is left alone can still be updated.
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

// fetchUpdatesFromPeers takes releases that did well at other boxes, until ctx ends.
func (a *Appliance) fetchUpdatesFromPeers(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	return a.updater.RunAutoUpdate(ctx, update.PeerConfig{
		OnlinePeers: a.reachablePeers, CanaryPeriod: a.cfg.CanaryPeriod, PollInterval: a.cfg.UpdatePollInterval, IsUpdateRequired: a.needsUpdateToParticipate,
		OpenStream: func(ctx context.Context, box ident.BoxID) (p2p.Stream, error) {
			return a.host.Open(ctx, box, update.Protocol)
		},
		IsPinned: func() bool {
			settings, err := a.circle.BoxSettings()
			return err != nil && !a.releaseTooOld || settings.NoAutoUpdate
		},
	})
}

// cardWriter writes cards for others from the slot that runs, nil where there is none.
func (a *Appliance) cardWriter() api.SDCardWriter {
	card, ok := a.cfg.Update.CardSystem()
	if !ok {
		return nil
	}
	running := card.RunningSlot()
	return flash.CardWriter{RootFS: a.cfg.MachineFS, System: flash.NewRunningSystem(a.cfg.Update.Running, running, card.BootDir, card.RootDevice(running), a.cfg.Dir)}
}

// dataDiskManager has the box keep its data on a disk. It moves there at the next start, when
// redhen does not run.
type dataDiskManager struct {
	*datadisk.Manager
	updater *update.Updater
}

var _ api.DataDiskManager = (*dataDiskManager)(nil)

// FormatAndAssign implements api.DataDiskManager. A release on trial that restarts might be given up for that.
func (d *dataDiskManager) FormatAndAssign(ctx context.Context, device, confirmation string) (datadisk.Candidate, error) {
	return d.applyAndRestart(func() (datadisk.Candidate, error) { return d.Manager.FormatAndAssign(ctx, device, confirmation) })
}

// AdoptDisk implements web.DiskAdopter.
func (d *dataDiskManager) AdoptDisk(device string) (datadisk.Candidate, error) {
	return d.applyAndRestart(func() (datadisk.Candidate, error) { return d.Manager.AdoptDisk(device) })
}

func (d *dataDiskManager) applyAndRestart(apply func() (datadisk.Candidate, error)) (datadisk.Candidate, error) {
	trial, err := d.updater.OnTrial()
	if err != nil {
		return datadisk.Candidate{}, err
	}
	if trial {
		return datadisk.Candidate{}, &flash.RefusedError{Code: string(datadisk.CodeReleaseOnTrial), Message: "The release that this box runs has yet to prove itself. Nothing was changed. Try it again in some minutes."}
	}
	t, err := apply()
	if err == nil {
		d.updater.RequestRestart()
	}
	return t, err
}

// runUpdater confirms the release that runs, tells the diary what became of an update,
// and returns update.ErrRestartRequired when one was installed.
func (a *Appliance) runUpdater(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	reportCtx, cancel := context.WithCancel(ctx)
	reportDone := make(chan struct{})
	go func() { // ends with telling
		defer close(reportDone)
		a.reportUpdateOutcome(reportCtx)
	}()
	defer func() { cancel(); <-reportDone }()
	return a.updater.Run(ctx)
}

// saveUpdateAttempt notes what is about to be tried.
func (a *Appliance) saveUpdateAttempt(release string, number uint64) error {
	t := updateAttempt{Release: release, Number: number, At: time.Now(), ReachablePeers: a.reachablePeers()}
	b, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("remember update: %w", err)
	}
	return atomicfile.WriteWithBackup(filepath.Join(a.cfg.Dir, statedir.InstalledUpdateFile), b)
}

// reachablePeers are the boxes in reach.
func (a *Appliance) reachablePeers() (boxes []ident.BoxID) {
	for _, l := range a.host.Links() {
		if l.State != p2p.LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// loadUpdateAttempt returns what was tried last, false when the diary knows already.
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

// eventLogRetryDelay is the pause between two tries to write into the diary.
const eventLogRetryDelay = 10 * time.Second

// reportUpdateOutcome writes into the diary what became of the last update: it waits until the
// circle's records can be written.
func (a *Appliance) reportUpdateOutcome(ctx context.Context) {
	t, ok := a.loadUpdateAttempt()
	if !ok {
		return
	}
	for {
		if a.tryReportUpdateOutcome(ctx, t) {
			atomicfile.RemoveWithBackup(filepath.Join(a.cfg.Dir, statedir.InstalledUpdateFile)) // what stays is said again, which changes nothing
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(eventLogRetryDelay):
		}
	}
}

func (a *Appliance) tryReportUpdateOutcome(ctx context.Context, t updateAttempt) bool {
	trial, err := a.updater.OnTrial()
	info := a.BoxInfo()
	if err != nil || trial || !info.Claimed {
		return err == nil && !trial && info.DegradedReason.IsZero() // a fresh box has no diary
	}
	settings, err := a.circle.BoxSettings()
	event := a.updateOutcomeEvent(t, info, err == nil && settings.NoAutoUpdate) // first: nothing is taken again meanwhile
	if err == nil && settings.UpdatingUntil != 0 && a.circle.SetUpdateLock(ctx, time.Time{}) != nil {
		return false
	}
	return a.statusMonitor.LogEvent(ctx, event) == nil
}

// updateOutcomeEvent is the diary's row of an update. A release that did not do well is tried
// again after a pause, unless the box is pinned to the one that runs.
func (a *Appliance) updateOutcomeEvent(t updateAttempt, info api.BoxInfo, pinned bool) circlestate.Event {
	key := fmt.Sprintf("%s %d", info.ID, t.Number)
	if a.updater.Running().Number == t.Number {
		return status.UpdateEvent(key, info.Name, info.House, t.Release)
	}
	retryDelay, err := a.updater.RecordFailure(t.Number, t.At)
	if err != nil {
		a.log.Warn("release that did not do well", "err", err)
	}
	if pinned {
		retryDelay = 0
	}
	return status.UpdateRollbackEvent(fmt.Sprintf("%s %d", key, t.At.UnixMilli()), info.Name, info.House, t.Release, retryDelay)
}

// The reasons for which a box is not healthy yet.
var (
	errNotServing       = errors.New("the pages do not answer")
	errNotCaughtUp      = errors.New("this box has not caught up")
	errPeersUnreachable = errors.New("no friend is in reach who was before the update")
)

// checkHealth says why the box, after an update, is not yet as well as before: it serves,
// has caught up with what is in reach, and reaches friends again if it did before. One
// is enough: another may have been switched off meanwhile.
func (a *Appliance) checkHealth(ctx context.Context) error {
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
		if slices.ContainsFunc(s.Lagging, func(l status.LaggingReplica) bool { return l.Box == r.Box && l.EntriesBehind > 0 }) {
			return errNotCaughtUp
		}
	}
	return nil
}

// probeWebServer asks the box's own pages, by their address: not every Linux knows the name localhost.
func (a *Appliance) probeWebServer(ctx context.Context) error {
	if a.httpListener == nil {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.Addr()+"/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // by no proxy of the machine
	if err != nil {
		return errNotServing
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errNotServing
	}
	return nil
}
