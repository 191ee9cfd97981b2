package core

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/statedir"
)

// Peers stores and applies the settings that say how the box finds its peers outside the circle:
// public directories and rented relays.
type Peers struct{ core *Core }

// Peers returns the settings for finding peers.
func (c *Core) Peers() Peers { return Peers{c} }

// IsPublicDHTEnabled reports whether the box with the state directory dir may use the public DHT.
func IsPublicDHTEnabled(dir string) bool {
	return atomicfile.ReadBoolSetting(filepath.Join(dir, statedir.PublicDHTSwitchFile))
}

// SetPublicDHTEnabled enables or disables the use of the public DHT for finding peers, and stores
// the setting.
func (p Peers) SetPublicDHTEnabled(on bool) error {
	if err := atomicfile.WriteBoolSetting(filepath.Join(p.core.Config.StateDir, statedir.PublicDHTSwitchFile), on); err != nil {
		return err
	}
	p.core.Host.SetDHTFallback(on && p.core.Config.EnableMDNSAndPortMapping) // as at startup, the DHT is used only if EnableMDNSAndPortMapping is set too
	return nil
}

// LoadDirectoryOptions reads the options from the stored settings, which a locked box can read too.
// It turns off a directory whose contacts the host rejects: the box must start nevertheless, and
// must not use the default contacts that its keeper has replaced.
func LoadDirectoryOptions(stateDir string, log *slog.Logger) p2p.DirectoryOptions {
	settings, _ := bootconfig.Load(NewSettingsStore(stateDir)) // firstboot reports unreadable settings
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

// ApplyDirectories passes the stored options of the directories to the running host.
func (p Peers) ApplyDirectories() error {
	return p.core.Host.SetDirectoryOptions(p.core.Config.HostConfig(p.core.Key, p.core.IsKeyless).Directories)
}

// DirectorySettings returns the settings of the public directories.
func (p Peers) DirectorySettings() bootconfig.Directories {
	return p.core.FirstBoot.ImportedSettings().Directories
}

// ChangeDirectorySettings stores and applies the fields of change that are not empty. They must be
// in the form that [bootconfig.Directories.Normalize] returns.
func (p Peers) ChangeDirectorySettings(change bootconfig.Directories) error {
	if err := p.core.FirstBoot.ChangeDirectories(change); err != nil {
		return err
	}
	return p.ApplyDirectories()
}

// loadRentedRelays reads the stored list of rented relays. It skips malformed lines and treats an
// unreadable file as empty.
func loadRentedRelays(dir string, log *slog.Logger) (list []addrbook.RentedRelay) {
	b, err := atomicfile.ReadWithBackup(filepath.Join(dir, statedir.RentedRelaysFile), 4<<10)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read relay list, treating it as empty", "err", err)
	}
	for line := range strings.Lines(string(b)) {
		r, err := addrbook.ParseRentedRelay(strings.TrimSpace(line))
		if err != nil {
			log.Warn("skipped invalid relay entry", "err", err)
			continue
		}
		list = append(list, r)
	}
	return list
}

// RentedRelays returns the rented relays that a keeper has entered in the web UI.
func (p Peers) RentedRelays() []addrbook.RentedRelay {
	return loadRentedRelays(p.core.Config.StateDir, p.core.Log)
}

// SetRentedRelays stores the rented relays through which the circle can be reached, and starts to
// use them. They are used in addition to the relays in Config.
func (p Peers) SetRentedRelays(relays []addrbook.RentedRelay) error {
	var lines strings.Builder
	for _, r := range relays {
		lines.WriteString(r.String() + "\n")
	}
	if err := atomicfile.WriteWithBackup(filepath.Join(p.core.Config.StateDir, statedir.RentedRelaysFile), []byte(lines.String())); err != nil {
		return err
	}
	p.ApplyRelays()
	return nil
}

// ApplyRelays makes the box use the relays that have invited the circle, those in Config and those
// that a keeper has entered. A box without its key cannot prove to a relay that it is a member.
func (p Peers) ApplyRelays() {
	if !p.core.IsKeyless {
		p.core.Host.SetExcludedRentedRelays(p.core.Gateway.DomainManager.RemovedRelays())
		p.core.Host.SetRentedRelays(p.AllRentedRelays(), p.core.Circle.EncodedRosterChain)
	}
}

// AllRentedRelays returns the relays that [Peers.ApplyRelays] uses.
func (p Peers) AllRentedRelays() (list []addrbook.RentedRelay) {
	for _, r := range slices.Concat(p.core.Gateway.DomainManager.InvitedRelayAddrs(), p.core.Config.RentedRelays, p.RentedRelays()) {
		if !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	return list
}
