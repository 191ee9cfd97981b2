package maintenance

import (
	"os"
	"strings"

	"redhen/appliance/core"
	"redhen/appliance/feature/maintenance/selftest"
	"redhen/appliance/system/wifisetup"
	"redhen/board/kmsg"
)

// newSelfTester returns the component that checks the hardware of this box.
func newSelfTester(c *core.Core) *selftest.Tester {
	cfg := selftest.Config{
		StateDir:      core.CanonicalPath(c.Config.StateDir),
		BootDir:       c.Config.BootDir,
		MachineFS:     c.Config.MachineFS,
		Updater:       c.Release.Updater,
		FreeSpace:     c.Config.FreeSpace,
		Network:       func() selftest.Network { return selfTestNetwork(c) },
		ConnectToSelf: selftest.ConnectOverLoopback,
		KernelLog:     kmsg.Read,
		PrivateNames:  func() []string { return privateNames(c) },
		Logger:        c.Log,
	}
	if card, ok := c.Config.UpdateConfig.SDCardInstallTarget(); ok {
		cfg.Card = &card
		if c.Config.OverrideP2PConfig == nil { // a box on a simulated network contacts no real server
			cfg.InternetClockOffset = selftest.QueryInternetClock
		}
	}
	if c.Config.OverrideP2PConfig != nil { // a box on a simulated network opens no real socket
		cfg.ConnectToSelf = selftest.ConnectInMemory
	}
	if c.Wifi != nil {
		cfg.Wifi = c.Wifi.State
	}
	return selftest.New(cfg)
}

func selfTestNetwork(c *core.Core) selftest.Network {
	return selftest.Network{
		HasAddress: c.Config.OverrideP2PConfig != nil || wifisetup.HasAddress(),
		PeerCount:  len(c.Host.LinkStatuses()),
		PeerClocks: c.Node.PeerClocks(),
	}
}

// privateNames returns the names of this machine, its circle, its users and its Wi-Fi networks.
func privateNames(c *core.Core) []string {
	box := c.BoxInfo()
	host, _ := os.Hostname() // empty if it is unknown
	names := []string{box.CircleName, box.HouseName, box.Name, host}
	accounts, _ := c.Circle.Accounts() // a box without a circle has none
	for _, user := range accounts {
		names = append(names, user.LoginName, user.FullName)
		names = append(names, strings.Fields(user.FullName)...)
	}
	if c.Wifi != nil {
		names = append(names, c.Wifi.KnownNetworks()...)
	}
	return names
}
