package boot

import (
	"context"
	"log/slog"
	"path/filepath"

	"redhen/appliance/health/status"
	"redhen/appliance/system/selftest"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
)

func isPublicDHTEnabled(dir string) bool {
	return atomicfile.ReadBoolSetting(filepath.Join(dir, statedir.PublicDHTSwitchFile))
}

// SetPublicDHTEnabled enables or disables the use of the public DHT for finding peers, and stores
// the setting.
func (a *Appliance) SetPublicDHTEnabled(on bool) error {
	if err := atomicfile.WriteBoolSetting(filepath.Join(a.cfg.StateDir, statedir.PublicDHTSwitchFile), on); err != nil {
		return err
	}
	a.p2pHost.SetDHTFallback(on && a.cfg.EnableMDNSAndPortMapping) // as at startup, the DHT is used only if EnableMDNSAndPortMapping is set too
	return nil
}

// loadDirectoryOptions reads the options from the stored settings, which a locked box can read too.
// It turns off a directory whose contacts the host rejects: the box must start nevertheless, and
// must not use the default contacts that its keeper has replaced.
func loadDirectoryOptions(stateDir string, log *slog.Logger) p2p.DirectoryOptions {
	settings, _ := bootconfig.Load(newSettingsStore(stateDir)) // firstboot reports unreadable settings
	d := settings.Directories
	o := p2p.DirectoryOptions{
		DisableIPFS: d.IPFS == bootconfig.SwitchOff, IPFSBootstrap: bootconfig.SplitContacts(d.IPFSBootstrap),
		DisableMainline: d.Mainline == bootconfig.SwitchOff, MainlineBootstrap: bootconfig.SplitContacts(d.MainlineBootstrap),
	}
	if err := (p2p.DirectoryOptions{IPFSBootstrap: o.IPFSBootstrap}).Validate(); err != nil {
		log.Warn("turned off the IPFS directory", "err", err)
		o.DisableIPFS, o.IPFSBootstrap = true, nil
	}
	if err := (p2p.DirectoryOptions{MainlineBootstrap: o.MainlineBootstrap}).Validate(); err != nil {
		log.Warn("turned off the Mainline directory", "err", err)
		o.DisableMainline, o.MainlineBootstrap = true, nil
	}
	return o
}

// applyDirectories passes the stored options of the directories to the running host.
func (a *Appliance) applyDirectories() error {
	return a.p2pHost.SetDirectoryOptions(a.cfg.hostConfig(a.boxIdentity.Key, a.boxIdentity.IsKeyless).Directories)
}

// DirectorySettings returns the settings of the public directories.
func (a *Appliance) DirectorySettings() bootconfig.Directories {
	return a.firstBoot.ImportedSettings().Directories
}

// ChangeDirectorySettings stores and applies the fields of change that are not empty. They must be
// in the form that [bootconfig.Directories.Normalize] returns.
func (a *Appliance) ChangeDirectorySettings(change bootconfig.Directories) error {
	if err := a.firstBoot.ChangeDirectories(change); err != nil {
		return err
	}
	return a.applyDirectories()
}

// isOffline reports whether the internet is known to be unreachable. Silent directories do not
// prove that, because some networks block them, so a name lookup must fail too. Only a box that
// boots from a card makes that lookup, of the time server that it uses anyway.
func (a *Appliance) isOffline() bool {
	_, hasCard := a.cfg.UpdateConfig.SDCardInstallTarget()
	if !hasCard || a.cfg.OverrideP2PConfig != nil || !status.AreDirectoriesUnusable(a.p2pHost.DirectoryStatuses()) {
		return false
	}
	_, err := selftest.LookUpTimeServers(context.Background())
	return err != nil
}
