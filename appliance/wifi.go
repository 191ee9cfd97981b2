package appliance

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"redhen/appliance/frontend/web/admin/wifiui"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/board/panel"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
	"redhen/provision/qr"
	"redhen/provision/seed"
)

// radioPollInterval is how often a box looks for its radio: a driver may come late.
const radioPollInterval = 10 * time.Second

// WifiConfig is what a machine has for Wi-Fi. Open is needed.
type WifiConfig struct {
	// OpenRadio opens the radio, fs.ErrNotExist while there is none.
	OpenRadio func() (r wifi.Radio, iface string, err error)
	// NewDHCPClient gets and keeps an address on an interface; nil: somebody else does.
	NewDHCPClient func(iface string) func(context.Context) error
	// WatchUSBSticks shows each USB stick that is plugged in as a folder, until ctx ends; nil: nobody does.
	WatchUSBSticks func(ctx context.Context, onMount func(dir string)) error
	// NewHotspot makes the network that the box opens itself; nil: it opens none.
	NewHotspot func(c hotspot.Config) wifi.Hotspot
}

// wifiController is the radio of a box, for its pages and its report.
type wifiController struct {
	*Appliance
	connManager atomic.Pointer[wifi.Manager] // nil without a radio
	startTime   time.Time
}

var _ wifiui.WifiController = (*wifiController)(nil)

// runWifi keeps the radio on a network that the box knows, until ctx ends.
func (a *Appliance) runWifi(ctx context.Context) error {
	if a.wifiControl == nil {
		return nil
	}
	for logged := false; ; logged = true {
		radio, iface, err := a.cfg.Wifi.OpenRadio()
		if err == nil {
			k := wifi.New(a.wifiControl.managerConfig(radio, iface))
			a.wifiControl.connManager.Store(k)
			return k.Run(ctx)
		}
		if !logged && !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn("no radio", "err", err)
		}
		t := time.NewTimer(radioPollInterval)
		select {
		case <-ctx.Done():
			t.Stop()
			return nil
		case <-t.C:
		}
	}
}

func (a *wifiController) managerConfig(radio wifi.Radio, iface string) wifi.Config {
	cfg := wifi.Config{
		Radio: radio, Networks: func() []wifi.Network { return configuredNetworks(a.firstBoot.Seed()) }, NetworksChanged: a.firstBoot.Changed,
		Country: a.Country, HasEthernetLink: func() bool { return wifi.HasEthernetLink(a.cfg.MachineFS) }, Logger: a.log,
	}
	if a.cfg.Wifi.NewDHCPClient != nil {
		cfg.RunDHCP = a.cfg.Wifi.NewDHCPClient(iface)
	}
	if a.cfg.Wifi.NewHotspot != nil {
		a.firstBoot.HotspotPassword() // the name is made of it
		cfg.Hotspot = a.cfg.Wifi.NewHotspot(hotspot.Config{
			Iface: iface, SSID: a.firstBoot.Seed().HotspotSSID(), Password: a.hotspotPassword, Country: a.Country, Logger: a.log,
		})
	}
	return cfg
}

// Country implements wifiui.WifiController: what was said of the radio, or else of a network.
func (a *wifiController) Country() string {
	s := a.firstBoot.Seed()
	country := s.Country
	for _, w := range s.Wifi {
		country = cmp.Or(country, w.Country)
	}
	return country
}

// SetCountry implements wifiui.WifiController.
func (a *wifiController) SetCountry(typed string) (invalid seed.WifiField) {
	country, invalid := seed.ParseCountry(typed)
	if invalid == "" {
		a.firstBoot.SetCountry(country)
	}
	return invalid
}

// hotspotPassword is that of the box's own network. Of a fresh box it is open as long as that may
// be claimed without a code: nobody is known to have the password either.
func (a *wifiController) hotspotPassword() string {
	if !a.mayHaveKeeper() && time.Since(a.startTime) < a.codelessClaimWindow() {
		return ""
	}
	return a.firstBoot.HotspotPassword()
}

// importWifiFromUSB takes over the networks on each USB stick that is plugged in.
func (a *Appliance) importWifiFromUSB(ctx context.Context) error {
	if a.cfg.Wifi == nil || a.cfg.Wifi.WatchUSBSticks == nil {
		return nil
	}
	return a.cfg.Wifi.WatchUSBSticks(ctx, func(dir string) { a.firstBoot.ImportUSBStick(seed.DirVolume(dir)) })
}

// showHotspotOnScreen shows how to get onto the network that the box has opened, in place of where
// its pages are: they are there alone.
func (a *wifiController) showHotspotOnScreen(tr *i18n.Translator, s *panel.ScreenContent) {
	state, _ := a.State()
	if state.HotspotSSID == "" {
		return
	}
	password := a.hotspotPassword()
	s.StatusText = hotspotInstructions(tr, state, password)
	joinPayload := "WIFI:T:WPA;S:" + state.HotspotSSID + ";P:" + password + ";;" // as phones read it; no sign needs quoting
	if password == "" {
		joinPayload = "WIFI:T:nopass;S:" + state.HotspotSSID + ";;"
	}
	s.Address.Value, s.QR = hotspot.PortalURL, nil
	if code, err := qr.Encode(joinPayload); err == nil {
		s.QR = code
	}
}

// hotspotInstructions says what to do with a box that is on no network, and why it is on none.
func hotspotInstructions(tr *i18n.Translator, s wifi.State, password string) string {
	text := tr.Translate("screen.setup", "name", s.HotspotSSID, "password", password)
	if password == "" {
		text = tr.Translate("screen.setup.open", "name", s.HotspotSSID)
	}
	if s.Failure == wifi.NoFailure {
		return text
	}
	return tr.Translate("wifi.trouble."+string(s.Failure), "name", s.Network) + " " + text
}

// configuredNetworks are those of the settings, as the radio's keeper has them.
func configuredNetworks(s seed.Seed) (list []wifi.Network) {
	for _, w := range s.Wifi {
		list = append(list, wifi.Network{SSID: w.SSID, Passphrase: string(w.Passphrase), PMK: string(w.PMK), Hidden: w.Hidden, Country: w.Country})
	}
	return list
}

// wifiStatus is how it stands with the radio, for the report. With a cable it is not needed.
func (a *Appliance) wifiStatus() status.Wifi {
	if a.wifiControl == nil || wifi.HasEthernetLink(a.cfg.MachineFS) {
		return status.Wifi{}
	}
	s, _ := a.wifiControl.State()
	return status.Wifi{Network: s.Link.SSID, Signal: s.Link.Signal, JoinError: string(s.Failure), FailedNetwork: s.Network}
}

// State implements wifiui.WifiController.
func (a *wifiController) State() (wifi.State, bool) {
	k := a.connManager.Load()
	if k == nil {
		return wifi.State{}, false
	}
	return k.State(), true
}

// KnownNetworks implements wifiui.WifiController.
func (a *wifiController) KnownNetworks() (names []string) {
	for _, w := range a.firstBoot.Seed().Wifi {
		names = append(names, w.SSID)
	}
	return names
}

// JoinNetwork implements wifiui.WifiController.
func (a *wifiController) JoinNetwork(ssid, password string, hidden bool) (invalid seed.WifiField) {
	w, invalid := seed.NewWifi(ssid, password, "")
	if invalid != "" {
		return invalid
	}
	w.Hidden = hidden
	a.firstBoot.AddWifi(w)
	return ""
}

// ForgetNetwork implements wifiui.WifiController.
func (a *wifiController) ForgetNetwork(ssid string) { a.firstBoot.ForgetWifi(ssid) }

// IsHotspotRequest implements wifiui.WifiController.
func (a *wifiController) IsHotspotRequest(r *http.Request) bool {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if local == nil {
		return false
	}
	at, err := netip.ParseAddrPort(local.String())
	return err == nil && at.Addr().Unmap() == netip.MustParseAddr(hotspot.BoxIP)
}

// withCaptivePortal stands before the doors on the box's own network. Phones look for a page there
// that they know (captive.apple.com, connectivitycheck.gstatic.com, msftconnecttest.com,
// detectportal.firefox.com, …); whatever they ask for by another name leads to the box's
// page, which they then open by themselves. At a box that belongs to somebody, the Wi-Fi
// can be changed there, and nothing else is reached.
func (a *wifiController) withCaptivePortal(next http.Handler, claimed func() bool) http.Handler {
	if a == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.IsHotspotRequest(r) {
			next.ServeHTTP(w, r)
			return
		}
		wifiOnly := r.URL.Path == "/wifi" || strings.HasPrefix(r.URL.Path, "/static/")
		switch {
		case r.Host == hotspot.BoxIP && (wifiOnly || !claimed()):
			next.ServeHTTP(w, r)
		case claimed():
			redirectUncached(w, r, hotspot.PortalURL+"wifi")
		default:
			redirectUncached(w, r, hotspot.PortalURL)
		}
	})
}

// redirectUncached leads to another page, this once.
func redirectUncached(w http.ResponseWriter, r *http.Request, to string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, to, http.StatusFound)
}

// mayHaveKeeper reports whether the box belongs to somebody, or may.
func (a *Appliance) mayHaveKeeper() bool {
	return a.circle == nil || a.circle.IsClaimed() || a.circle.IsStateMissing()
}
