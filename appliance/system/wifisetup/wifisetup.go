// Package wifisetup gets a box onto a network. It joins the Wi-Fi networks that the SD card, a USB
// stick or a user has named, opens a setup hotspot if that fails, and diagnoses why a box has no
// internet connection.
package wifisetup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/system/firstboot"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
	"redhen/provision/bootconfig"
	"redhen/provision/sleep"
)

// radioPollInterval is how often a box looks for its Wi-Fi radio, whose driver may load late.
const radioPollInterval = 10 * time.Second

// Hardware gives access to the Wi-Fi facilities of a machine. OpenRadio is required.
type Hardware struct {
	// OpenRadio opens the Wi-Fi radio. It returns fs.ErrNotExist while there is none.
	OpenRadio func() (r wifi.Radio, iface string, err error)
	// NewDHCPClient returns a function that obtains and renews an IP address on an interface. If it
	// is nil, other software does that.
	NewDHCPClient func(iface string) func(context.Context) error
	// WatchUSBSticks calls onMount with the directory of each USB stick that is plugged in, until
	// ctx is done. If it is nil, USB sticks are ignored.
	WatchUSBSticks func(ctx context.Context, onMount func(dir string)) error
	// NewHotspot creates the setup hotspot, a network that the box opens itself. If it is nil, the
	// box opens no hotspot.
	NewHotspot func(cfg hotspot.Config) wifi.Hotspot
}

// Config configures a [Controller]. All fields are required.
type Config struct {
	Hardware  Hardware
	MachineFS fs.FS            // /sys and /proc, rooted at /
	FirstBoot *firstboot.Setup // stores the known networks and the hotspot's password
	// MayHaveKeeper reports whether a user has taken ownership of the box, or may have done so.
	// The giver of a gift does not count.
	MayHaveKeeper func() bool
	// CodelessClaimWindow returns for how long after startup a user can take ownership of a new box
	// without entering a code.
	CodelessClaimWindow func() time.Duration
	Logger              *slog.Logger
}

// Controller manages the Wi-Fi of a box for the web UI, the screen and the status report. A nil
// Controller stands for a box that does not manage Wi-Fi, and supports Run, ImportFromUSB and Status.
type Controller struct {
	cfg         Config
	connManager atomic.Pointer[wifi.Manager] // nil if there is no radio
	startTime   time.Time
	offer       hotspotOffer
	homeAddrs   func(radio string) homeAddrs
}

// New returns a controller. It uses the radio only once Run is called.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, startTime: time.Now(), homeAddrs: currentHomeAddrs}
}

// Run keeps the radio connected to a known network until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	if c == nil {
		return nil
	}
	for logged := false; ; logged = true {
		radio, iface, err := c.cfg.Hardware.OpenRadio()
		if err == nil {
			k := wifi.New(c.managerConfig(radio, iface))
			c.connManager.Store(k)
			return k.Run(ctx)
		}
		if !logged && !errors.Is(err, fs.ErrNotExist) {
			c.cfg.Logger.Warn("cannot open wifi radio", "err", err)
		}
		if sleep.For(ctx, radioPollInterval) != nil {
			return nil
		}
	}
}

func (c *Controller) managerConfig(radio wifi.Radio, iface string) wifi.Config {
	cfg := wifi.Config{
		Radio: radio, KnownNetworks: func() []wifi.Network { return configuredNetworks(c.cfg.FirstBoot.ImportedSettings()) }, KnownNetworksChanged: c.cfg.FirstBoot.Changed,
		Country: c.Country, HasEthernetLink: func() bool { return wifi.HasEthernetLink(c.cfg.MachineFS) }, Logger: c.cfg.Logger,
	}
	if c.cfg.Hardware.NewDHCPClient != nil {
		cfg.RunDHCP = c.cfg.Hardware.NewDHCPClient(iface)
	}
	if c.cfg.Hardware.NewHotspot != nil {
		c.cfg.FirstBoot.HotspotPassword() // generates the hotspot's password if there is none yet, because the SSID is derived from it
		cfg.Hotspot = c.cfg.Hardware.NewHotspot(hotspot.Config{
			Iface: iface, SSID: c.cfg.FirstBoot.ImportedSettings().HotspotSSID(), Password: c.HotspotPassword, Country: c.Country, Logger: c.cfg.Logger,
		})
		cfg.WantsHotspot = func() bool {
			return c.offer.update(offerFacts{
				homeAddrs: c.homeAddrs(iface), awaitsKeeper: !c.cfg.MayHaveKeeper(),
				isGift: c.cfg.FirstBoot.HasClaimCode(), hasPhone: c.isOffered() && cfg.Hotspot.NumClients() > 0,
			})
		}
	}
	return cfg
}

// Country returns the country that was set for the radio, or
// else the country of the first configured network that has one.
func (c *Controller) Country() string {
	s := c.cfg.FirstBoot.ImportedSettings()
	country := s.WifiCountry
	for _, w := range s.WifiNetworks {
		country = cmp.Or(country, w.Country)
	}
	return country
}

// SetCountry stores the Wi-Fi country code that a user typed, and returns "". If the code is
// invalid, it stores nothing and returns the name of the country field.
func (c *Controller) SetCountry(typed string) (invalid bootconfig.WifiField) {
	country, invalid := bootconfig.ParseCountry(typed)
	if invalid == "" {
		c.cfg.FirstBoot.SetCountry(country)
	}
	return invalid
}

// HotspotPassword returns the password of the setup hotspot, or "" if the hotspot should be an open
// network. The hotspot of a box without a keeper is open for as long after startup as a user can
// take ownership of the box without entering a code. A user who has no such code cannot be assumed
// to know the hotspot's password either. A box that has a network never offers an open hotspot,
// because a neighbour could claim the box through it.
func (c *Controller) HotspotPassword() string {
	if !c.isOffered() && !c.cfg.MayHaveKeeper() && time.Since(c.startTime) < c.cfg.CodelessClaimWindow() {
		return ""
	}
	return c.cfg.FirstBoot.HotspotPassword()
}

// ImportFromUSB imports the Wi-Fi networks from each USB stick that is plugged in.
func (c *Controller) ImportFromUSB(ctx context.Context) error {
	if c == nil || c.cfg.Hardware.WatchUSBSticks == nil {
		return nil
	}
	return c.cfg.Hardware.WatchUSBSticks(ctx, func(dir string) { c.cfg.FirstBoot.ImportUSBStick(bootconfig.DirVolume(dir)) })
}

// configuredNetworks converts the networks in the settings to the type that package wifi uses.
func configuredNetworks(s bootconfig.Settings) (list []wifi.Network) {
	for _, w := range s.WifiNetworks {
		list = append(list, wifi.Network{SSID: w.SSID, Passphrase: string(w.Passphrase), PMK: string(w.PMK), Hidden: w.Hidden, Country: w.Country})
	}
	return list
}

// Status returns the Wi-Fi state for the status report. It returns the zero value if a cable is
// connected, because Wi-Fi is then not needed.
func (c *Controller) Status() facts.Wifi {
	if c == nil || wifi.HasEthernetLink(c.cfg.MachineFS) {
		return facts.Wifi{}
	}
	s, _ := c.State()
	return facts.Wifi{NetworkName: s.CurrentLink.SSID, SignalStrength: s.CurrentLink.SignalStrength, JoinError: string(s.JoinFailure), FailedNetworkName: s.LastTriedSSID}
}

// State returns the state of the connection, or false if the box has no radio.
func (c *Controller) State() (wifi.State, bool) {
	k := c.connManager.Load()
	if k == nil {
		return wifi.State{}, false
	}
	return k.State(), true
}

// KnownNetworks returns the names of the networks that the box may join.
func (c *Controller) KnownNetworks() (names []string) {
	for _, w := range c.cfg.FirstBoot.ImportedSettings().WifiNetworks {
		names = append(names, w.SSID)
	}
	return names
}

// JoinNetwork adds a Wi-Fi network to those that the box may join. If the SSID or the password is
// invalid, it adds nothing and returns which of them is invalid.
func (c *Controller) JoinNetwork(ssid, password string, hidden bool) (invalid bootconfig.WifiField) {
	w, invalid := bootconfig.NewWifiNetwork(ssid, password, "")
	if invalid != "" {
		return invalid
	}
	w.Hidden = hidden
	c.offer.with(func() { c.offer.isOpen = c.offer.isOpen && !c.offer.isWifiPaused }) // ends a pause, so that the box can join
	c.cfg.FirstBoot.AddWifi(w)
	return ""
}

// ForgetNetwork removes a network from the known ones.
func (c *Controller) ForgetNetwork(ssid string) { c.cfg.FirstBoot.ForgetWifi(ssid) }

// IsHotspotRequest reports whether a request arrived through the setup hotspot.
func (c *Controller) IsHotspotRequest(r *http.Request) bool { return hotspot.IsRequest(r) }
