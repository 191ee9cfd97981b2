package boot

import (
	"errors"
	"os"
	"slices"
	"strings"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/system/restore"
	"redhen/appliance/system/selftest"
	"redhen/appliance/system/wifisetup"
	"redhen/board/kmsg"
	"redhen/provision/bootconfig"
)

// maintenanceFeature updates, tests and retires the box, and manages its disks and addresses.
func (a *Appliance) maintenanceFeature() feature {
	c := a.circle
	pages := &maintenance.Pages{
		Membership: c, ExternalPeerConfig: a, Circle: c, StatusReporter: a.statusMonitor,
		SelfTester: a.selfTester, PeerPort: c.PeerPort, FactoryResetter: a, ClaimGuard: a.claimGuard,
	}
	services := []service{
		{name: "retirement", run: c.ResumeRetire},
		{name: "restore detection", run: a.restoreDetector.Run},
		{name: "update", run: a.runUpdates, restrictedModes: modeUpdateOnly},
		{name: "updates from peers", run: a.releaseManager.RunAutoUpdateFromPeers, restrictedModes: modeUpdateOnly},
		{name: "self-test", run: a.selfTester.Run},
	}
	updates, disks := ops.Updates{Circle: c, Logger: a.log}, maintenance.DataDisks{Logger: a.log}
	if u := a.releaseManager.Updater; u != nil {
		updates.Installer, pages.Updater = u, u
	}
	if d := a.dataDisks; d != nil {
		disks.Manager, pages.DataDiskSelector = d, d
		services = append(services, service{name: "disk move", run: d.Run})
	}
	a.maintenancePages = pages
	return feature{pages: pagesOf(pages), services: services, operations: slices.Concat(
		maintenance.Addresses{Circle: c}.Operations(),
		maintenance.Directories{Host: a.p2pHost, Store: a}.Operations(),
		maintenance.Maintenance{Circle: c, Node: a.raftNode, Status: a.statusMonitor, MarkRestored: a.restoreDetector.MarkRestored}.Operations(),
		maintenance.Drills{Runner: a.drillRunner}.Operations(),
		maintenance.SelfTests{Tester: a.selfTester}.Operations(),
		updates.Operations(),
		disks.Operations(),
	)}
}

// openSelfTester opens the component that checks the hardware of this box.
func (a *Appliance) openSelfTester() {
	cfg := selftest.Config{
		StateDir: canonicalPath(a.cfg.StateDir), BootDir: a.cfg.BootDir, MachineFS: a.cfg.MachineFS, Updater: a.releaseManager.Updater,
		FreeSpace: a.cfg.FreeSpace, Network: a.selfTestNetwork, KernelLog: kmsg.Read, PrivateNames: a.privateNames, Logger: a.log,
	}
	if card, ok := a.cfg.UpdateConfig.SDCardInstallTarget(); ok {
		cfg.Card = &card
		if a.cfg.OverrideP2PConfig == nil { // a box on a simulated network contacts no real server
			cfg.InternetClockOffset = selftest.QueryInternetClock
		}
	}
	if a.wifiController != nil {
		cfg.Wifi = a.wifiController.State
	}
	a.selfTester = selftest.New(cfg)
}

func (a *Appliance) selfTestNetwork() selftest.Network {
	return selftest.Network{
		HasAddress: a.cfg.OverrideP2PConfig != nil || wifisetup.HasAddress(),
		PeerCount:  len(a.p2pHost.LinkStatuses()), PeerClocks: a.raftNode.PeerClocks(),
	}
}

// privateNames returns the names of this machine, its circle, its users and its Wi-Fi networks.
func (a *Appliance) privateNames() []string {
	box := a.BoxInfo()
	host, _ := os.Hostname() // empty if it is unknown
	names := []string{box.CircleName, box.HouseName, box.Name, host}
	accounts, _ := a.circle.Accounts() // a box without a circle has none
	for _, user := range accounts {
		names = append(names, user.LoginName, user.FullName)
		names = append(names, strings.Fields(user.FullName)...)
	}
	if a.wifiController != nil {
		names = append(names, a.wifiController.KnownNetworks()...)
	}
	return names
}

// openRestoreDetector opens the component that detects whether this box's data was restored from a
// backup. A keeper can also report a restore by putting a flag file on the SD card. That file is
// read here, so that the restore is known before any sync client gets a response.
func (a *Appliance) openRestoreDetector() {
	if a.cfg.BootDir != "" {
		reported, err := bootconfig.ConsumeRestoredFlagFile(bootconfig.DirVolume(a.cfg.BootDir))
		if reported {
			err = errors.Join(err, restore.MarkRestoredOffline(a.cfg.StateDir))
		}
		if reported && err != nil {
			a.log.Warn("cannot process the restore marker on the card", "err", err)
		}
	}
	a.restoreDetector = restore.Open(restore.Config{Box: a.boxIdentity.ID, StateDir: a.cfg.StateDir, RaftNode: a.raftNode, Logger: a.log})
}
