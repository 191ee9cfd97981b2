package appliance

import (
	"os"
	"strings"

	"redhen/appliance/system/selftest"
	"redhen/appliance/system/wifisetup"
	"redhen/board/kmsg"
)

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
