package appliance

import (
	"context"
	"slices"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// openOperations creates the registry through which commands and pages administer the box.
func (a *Appliance) openOperations() {
	c, spaces, monitor := a.circle, a.spaceProvider, a.statusMonitor
	updates, disks := ops.Updates{Circle: c, Logger: a.log}, ops.DataDisks{Logger: a.log}
	if a.releaseManager.Updater != nil {
		updates.Installer = a.releaseManager.Updater
	}
	if a.dataDisks != nil {
		disks.Manager = a.dataDisks
	}
	a.operations = ops.NewRegistry(ops.Config{Circle: c, Restriction: a.restriction})
	a.operations.Add(slices.Concat(
		a.systemOperations(a.BoxInfo, a.statusIfKnown),
		ops.Status{Circle: c, Source: monitor}.Operations(),
		ops.Accounts{Circle: c, Spaces: spaces}.Operations(),
		ops.Pairing{Circle: c, Inviter: c.Inviter(), RejoinManager: a.rejoinManager, Diagnoser: a.p2pHost, RequiredVersionHint: a.releaseManager.RequiredReleaseHint}.Operations(),
		ops.Gifts{Circle: c, SDCardWriter: a.sdCardWriter(), RequiredVersionHint: a.releaseManager.RequiredReleaseHint, Logger: a.log}.Operations(),
		ops.Quotas{Circle: c, Status: monitor}.Operations(),
		ops.Traffic{Tracker: a.trafficTracker}.Operations(),
		ops.Addresses{Circle: c}.Operations(),
		ops.Directories{Host: a.p2pHost, Store: a}.Operations(),
		ops.Domains{Manager: a.gateway}.Operations(),
		ops.Files{Circle: c, Spaces: spaces, Buckets: a.Buckets(), Export: a.ExportSource(), Logger: a.log}.Operations(),
		ops.Imports{Circle: c, Spaces: spaces, LanguagePrefs: a.languagePrefs}.Operations(),
		ops.Rewinds{Service: a.rewindService}.Operations(),
		ops.Buckets{Circle: c, Buckets: a.Buckets()}.Operations(),
		ops.Sites{Circle: c, Sites: a.Sites()}.Operations(),
		ops.Services{Circle: c, Console: a.serviceConsole(), Move: a.serviceHost.Move}.Operations(),
		ops.Maintenance{Node: a.raftNode, Status: monitor, MarkRestored: a.restoreDetector.MarkRestored}.Operations(),
		ops.Drills{Runner: a.drillRunner}.Operations(),
		ops.SelfTests{Tester: a.selfTester}.Operations(),
		ops.Removals{Circle: c, Status: monitor}.Operations(),
		ops.Takeovers{Circle: c, Status: monitor, RejoinManager: a.rejoinManager}.Operations(),
		ops.Splits{Circle: c, Manager: a.splitManager}.Operations(),
		ops.Encryption{Circle: c, Manager: a.diskLock}.Operations(),
		updates.Operations(),
		disks.Operations(),
	)...)
	if a.handoverManager != nil {
		a.operations.Add(ops.Handovers{Circle: c, Manager: a.handoverManager}.Operations()...)
	}
	if a.mergeCoordinator != nil {
		a.operations.Add(ops.Merges{Coordinator: a.mergeCoordinator}.Operations()...)
	}
}

// Operations returns the operations through which commands and pages administer the box.
func (a *Appliance) Operations() *ops.Registry { return a.operations }

func (a *Appliance) apiServer() apiserver.Server {
	return apiserver.Server{Operations: a.operations, Logger: a.log}
}

// systemOperations returns the operations that a box has even if it cannot start.
func (m *machine) systemOperations(info func() api.BoxInfo, report func(context.Context) status.Report) []ops.Operation {
	return ops.System{
		BoxInfo: info, Status: report, Log: m.cfg.SystemLog, Power: m.cfg.Power, Unlock: m.unlock, KeeperNames: m.keeperNames,
		Reset: func() error { return m.archiveAndReset(info().DegradedReason) },
	}.Operations()
}

// restriction implements [ops.Config.Restriction].
func (a *Appliance) restriction(ctx context.Context) (api.Modes, error) {
	if a.releaseManager.IsReleaseTooOld {
		return api.WhenOutdated, &i18n.Error{Key: "ops.outdated", StableCode: "too-old"}
	}
	return restrictionFor(a.degradedReasonAfterReplay(ctx))
}

// restrictionFor returns the restricted modes of a box that may be degraded, and the error for the
// operations that do not work in them.
func restrictionFor(reason degraded.Reason) (api.Modes, error) {
	if reason.IsZero() {
		return 0, nil
	}
	modes := api.WhenDegraded
	if reason.CanReadFiles() {
		modes |= api.WhenReadOnly
	}
	if reason.Code == degraded.CodeLocked {
		modes |= api.WhenLocked
	}
	if reason.IsFixedByReset() {
		modes |= api.WhenResettable
	}
	return modes, api.DegradedError(reason)
}

// statusIfKnown returns the status report, or the zero report if the box is degraded, outdated or in
// no circle.
func (a *Appliance) statusIfKnown(ctx context.Context) (r status.Report) {
	if !a.releaseManager.IsReleaseTooOld && a.DegradedReason().IsZero() && a.circle.IsClaimed() {
		r, _ = a.statusMonitor.Report(ctx) // on error, the status is unknown
	}
	return r
}
