package boot

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/handovers"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/feature/merges"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/feature/splits"
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/web"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// pairingFeature creates a circle, admits boxes to it, and prepares gifts.
func (a *Appliance) pairingFeature() feature {
	c, hint := a.circle, a.releaseManager.RequiredReleaseHint
	return feature{
		operations: slices.Concat(
			ops.Pairing{Circle: c, Inviter: c.Inviter(), RejoinManager: a.rejoinManager, Diagnoser: a.p2pHost, RequiredVersionHint: hint}.Operations(),
			gifts.Gifts{Circle: c, Partners: a.partners, SDCardWriter: a.sdCardWriter(), RequiredVersionHint: hint, Logger: a.log}.Operations(),
		),
		pages:    pagesOf(&gifts.Pages{Preparer: c, Flasher: a.sdCardWriter()}),
		services: []service{{name: "invitations", run: c.Inviter().Run}},
	}
}

// hasOwnKeeper reports whether a user has ever claimed this box. A gift that has joined its circle
// is only in its giver's care until the recipient claims it with the printed code.
func (a *Appliance) hasOwnKeeper() bool {
	return a.circle.WasEverClaimed() && !(a.circle.IsUnclaimedGift() && a.firstBoot.HasClaimCode())
}

// giftDefaults returns the settings that a gift inherits from this box.
func (a *Appliance) giftDefaults() bootconfig.Settings {
	return bootconfig.Settings{
		TimeZone:    a.timeZoneName(),
		Directories: a.DirectorySettings(),
		GiftHints:   bootconfig.GiftHints{InviterAddress: a.p2pHost.TypedAddr(a.boxIdentity.ID), DirectoryNodes: a.p2pHost.DirectoryNodes()},
	}
}

// timeZoneName returns the IANA name of the box's time zone. It returns "" if the zone has no name
// or is UTC, which means that nobody has set it.
func (m *machine) timeZoneName() string {
	name := m.localTime().Location().String()
	if name == "Local" {
		target, _ := os.Readlink("/etc/localtime") // without the link, the zone has no name
		_, name, _ = strings.Cut(target, "zoneinfo/")
	}
	if strings.HasSuffix(name, "UTC") || strings.HasPrefix(name, "/") { // $TZ may name a file
		return ""
	}
	return name
}

// recoveryFeature continues a circle without the boxes that it has lost, and lets them return.
func (a *Appliance) recoveryFeature() feature {
	a.pages.RecoveryPages = &losthouse.Pages{Circle: a.circle, RejoinManager: a.rejoinManager, StatusReporter: a.statusMonitor}
	return feature{
		operations: slices.Concat(
			losthouse.Removals{Circle: a.circle, Status: a.statusMonitor}.Operations(),
			maintenance.Retirement{Circle: a.circle, Retirer: a.circle}.Operations(),
			losthouse.Takeovers{Circle: a.circle, Status: a.statusMonitor, RejoinManager: a.rejoinManager}.Operations(),
		),
		services: []service{
			{name: "rejoin", run: a.rejoinManager.Run, outlivesRequests: true},
			{name: "roster sync", run: a.staleRosterSyncer.Run, outlivesRequests: true},
		},
	}
}

func (a *Appliance) newSplitManager() *circlesplit.Manager {
	return circlesplit.New(circlesplit.Config{
		BoxKey: a.boxIdentity.Key, RaftNode: a.raftNode, Host: a.p2pHost, CircleLookup: a.circle, StatusReporter: a.statusMonitor, SupportedFormatLevel: a.releaseManager.GuaranteedFormatLevel, Now: a.raftNode.AgreedTime, Logger: a.log,
	})
}

// splitFeature splits a circle in two.
func (a *Appliance) splitFeature() feature {
	return feature{
		operations: splits.Splits{Circle: a.circle, Manager: a.splitManager}.Operations(),
		pages:      pagesOf(&splits.Pages{SplitManager: a.splitManager, Albums: a.Albums(), FactoryReset: a.maintenancePages.FactoryReset}),
		services:   []service{{name: "circle split", run: a.splitManager.Run}},
	}
}

func (a *Appliance) openMergeCoordinator() {
	a.mergeCoordinator = circlemerge.New(circlemerge.Config{
		BoxKey: a.boxIdentity.Key, RaftNode: a.raftNode, Host: a.p2pHost, Circle: a.circle, RejoinManager: a.rejoinManager, Vault: a.gateway.Vault, Logger: a.log,
		HasBackups:     func() bool { return len(a.backups.Targets()) > 0 },
		HasRentedRelay: func() bool { return len(a.allRentedRelays()) > 0 },
		PublicName: func() string {
			names := a.gateway.DomainManager.HostNames()
			return append(names, "")[0]
		},
	})
}

// mergeFeature merges two circles.
func (a *Appliance) mergeFeature() feature {
	return feature{
		operations: merges.Merges{Circle: a.circle, Coordinator: a.mergeCoordinator}.Operations(),
		pages:      a.pagesWithKey(&merges.Pages{Coordinator: a.mergeCoordinator}),
		services:   []service{{name: "circle merge", run: a.mergeCoordinator.Run}},
	}
}

func (a *Appliance) openHandover() {
	if a.boxIdentity.IsKeyless { // a keyless box cannot sign anything or reach its peers
		return
	}
	a.handoverManager = handover.New(handover.Config{
		BoxKey: a.boxIdentity.Key, StateFile: filepath.Join(a.dataPath, statedir.InheritanceWaitFile), RaftNode: a.raftNode, Circle: a.circle, Authenticator: a.authenticator,
		Now: a.raftNode.AgreedTime, InheritanceDelay: a.cfg.InheritanceDelay, Logger: a.log,
	})
}

// recordUserActivity tells the handover manager that a user has authenticated in person. That shows
// that the user is alive, and so cancels any request to inherit their box.
func (a *Appliance) recordUserActivity(id ident.AccountID) {
	if a.handoverManager != nil {
		a.handoverManager.RecordSignOfLife(id)
	}
}

// handoverFeature transfers a box to a new keeper.
func (a *Appliance) handoverFeature() feature {
	m := a.handoverManager
	if m == nil {
		return feature{}
	}
	codes := web.NewClaimPolicy("", 0, nil).WithAltCode(m.CheckPresenceCode)
	return feature{
		operations: handovers.Handovers{Circle: a.circle, Manager: m}.Operations(),
		pages:      pagesOf(&handovers.Pages{HandoverManager: m, CodeChecker: codes, IsPresenceCodeShownInTerminal: a.releaseManager.Updater == nil}),
		services:   []service{{name: "handover", run: m.Run, outlivesRequests: true}},
	}
}
