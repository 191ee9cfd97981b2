package boot

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/board/kmsg"
	"redhen/provision/roster"
	"redhen/provision/statedir"
)

// statusFeature reports the state of the box and its circle, and restarts or resets the box.
func (a *Appliance) statusFeature() feature {
	return feature{
		operations: slices.Concat(
			a.systemOperations(a.BoxInfo, a.statusIfKnown),
			ops.Waits{Node: a.raftNode}.Operations(),
			ops.Status{Circle: a.circle, Source: a.statusMonitor}.Operations(),
		),
		services: []service{
			{name: "status", run: a.statusMonitor.Run},
			{name: "supply voltage", run: a.voltageWatcher.Run, restrictedModes: modeAny},
		},
	}
}

// systemOperations returns the operations that a box has even if it cannot start.
func (m *machine) systemOperations(info func() boxapi.BoxInfo, report func(context.Context) status.Report) []ops.Operation {
	return ops.System{
		BoxInfo: info, Status: report, Log: m.cfg.SystemLog, Power: m.cfg.Power, Unlock: m.unlock, KeeperNames: m.keeperNames,
		Reset: func() error { return m.archiveAndReset(info().DegradedReason) },
	}.Operations()
}

// statusIfKnown returns the status report, or the zero report if the box is degraded, outdated or in
// no circle.
func (a *Appliance) statusIfKnown(ctx context.Context) (r status.Report) {
	if !a.releaseManager.IsReleaseTooOld && a.DegradedReason().IsZero() && a.circle.IsClaimed() {
		r, _ = a.statusMonitor.Report(ctx) // on error, the status is unknown
	}
	return r
}

// newVoltageWatcher returns the component that counts the drops of the supply voltage.
func newVoltageWatcher(cfg Config) *monitor.VoltageWatcher {
	return &monitor.VoltageWatcher{MachineFS: cfg.MachineFS, KernelLog: kmsg.Read, File: filepath.Join(cfg.StateDir, statedir.VoltageDropsFile), Logger: cfg.Logger}
}

// readHardware returns the condition of the machine, for the status report.
func (m *machine) readHardware() facts.Hardware {
	h := monitor.ReadHardware(m.cfg.MachineFS, canonicalPath(m.cfg.StateDir))
	h.VoltageDrops = m.voltageWatcher.Drops()
	return h
}

// rejoinStatus tells the status monitor whether this box was removed from the circle, which removed
// boxes want to rejoin, and whether the circle's history has diverged.
func (a *Appliance) rejoinStatus() (removed *facts.Expulsion, rejoining []facts.RejoinRequest, diverged *facts.SplitBrain) {
	if o := a.rejoinManager.OwnRemoval(); o != nil {
		removed = &facts.Expulsion{Since: o.RemovedAt, ReadmitAtBoxName: o.ReportingBoxName, ReadmitAtHouseName: o.ReportingHouseName, NeedsUpdate: o.IsReleaseTooOld}
	}
	for _, r := range a.rejoinManager.PendingRequests() {
		rejoining = append(rejoining, facts.RejoinRequest{BoxName: r.BoxName, HouseName: r.HouseName, Since: r.FirstRequestedAt, NeedsUpdate: r.IsReleaseTooOld})
	}
	if p := a.rejoinManager.Fork(); p != nil {
		diverged = &facts.SplitBrain{Since: p.Since, ThisSideHouses: p.ThisSideHouseNames, OtherSideHouses: p.OtherSideHouseNames, ChosenHouse: p.ChosenSideHouseName}
	}
	return removed, rejoining, diverged
}

// exclusionStatus returns, for the status monitor, when this box split from the circle or was
// reported stolen, and which of the two happened. It returns nil if neither did.
func (a *Appliance) exclusionStatus() *facts.Departure {
	self, _ := a.circle.LatestRoster().Box(a.boxIdentity.ID)
	if !self.Status.IsLockedOut() {
		return nil
	}
	return &facts.Departure{Since: time.UnixMilli(self.LeftAt), DeclaredStolen: self.Status == roster.StatusStolen}
}

// sdCardProblems returns the problems with the SD card, for the status report.
func (a *Appliance) sdCardProblems() (all []facts.Translatable) {
	for _, p := range a.firstBoot.State().CardProblems {
		all = append(all, p)
	}
	return all
}

// releaseStatus describes the running release and a newer one, for the status report.
func (a *Appliance) releaseStatus() facts.Release {
	u := a.releaseManager.Updater
	if u == nil {
		return facts.Release{}
	}
	running, now := u.RunningRelease(), time.Now()
	return facts.Release{Name: running.ReleaseName, IsYearOld: update.IsYearOld(running, now), AvailableName: u.Announcement(now)}
}
