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

// radioPollInterval is how often a box looks for its Wi-Fi radio, whose driver may load late.
const radioPollInterval = 10 * time.Second

// WifiConfig gives access to the Wi-Fi facilities of a machine. OpenRadio is required.
type WifiConfig struct {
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
	NewHotspot func(c hotspot.Config) wifi.Hotspot
}

// wifiController exposes the Wi-Fi of a box to the web UI and the status report.
type wifiController struct {
	*Appliance
	connManager atomic.Pointer[wifi.Manager] // nil if there is no radio
	startTime   time.Time
}

var _ wifiui.WifiController = (*wifiController)(nil)

// runWifi keeps the radio connected to a known network until ctx is done.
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
		Radio: radio, KnownNetworks: func() []wifi.Network { return configuredNetworks(a.firstBoot.ImportedSettings()) }, KnownNetworksChanged: a.firstBoot.Changed,
		Country: a.Country, HasEthernetLink: func() bool { return wifi.HasEthernetLink(a.cfg.MachineFS) }, Logger: a.log,
	}
	if a.cfg.Wifi.NewDHCPClient != nil {
		cfg.RunDHCP = a.cfg.Wifi.NewDHCPClient(iface)
	}
	if a.cfg.Wifi.NewHotspot != nil {
		a.firstBoot.HotspotPassword() // generates the password, from which the SSID is derived
		cfg.Hotspot = a.cfg.Wifi.NewHotspot(hotspot.Config{
			Iface: iface, SSID: a.firstBoot.ImportedSettings().HotspotSSID(), Password: a.hotspotPassword, Country: a.Country, Logger: a.log,
		})
	}
	return cfg
}

// Country implements [wifiui.WifiController]. It returns the country that was set for the radio, or
// else the country of the first configured network that has one.
func (a *wifiController) Country() string {
	s := a.firstBoot.ImportedSettings()
	country := s.Country
	for _, w := range s.Wifi {
		country = cmp.Or(country, w.Country)
	}
	return country
}

// SetCountry implements [wifiui.WifiController].
func (a *wifiController) SetCountry(typed string) (invalid seed.WifiField) {
	country, invalid := seed.ParseCountry(typed)
	if invalid == "" {
		a.firstBoot.SetCountry(country)
	}
	return invalid
}

// hotspotPassword returns the password of the setup hotspot. The hotspot of an unclaimed box is
// open for as long as the box can be claimed without a code, because nobody is known to have the
// password either.
func (a *wifiController) hotspotPassword() string {
	if !a.mayHaveKeeper() && time.Since(a.startTime) < a.codelessClaimWindow() {
		return ""
	}
	return a.firstBoot.HotspotPassword()
}

// importWifiFromUSB imports the Wi-Fi networks from each USB stick that is plugged in.
func (a *Appliance) importWifiFromUSB(ctx context.Context) error {
	if a.cfg.Wifi == nil || a.cfg.Wifi.WatchUSBSticks == nil {
		return nil
	}
	return a.cfg.Wifi.WatchUSBSticks(ctx, func(dir string) { a.firstBoot.ImportUSBStick(seed.DirVolume(dir)) })
}

// showHotspotOnScreen changes the screen to show how to join the setup hotspot, if the hotspot is
// up. These instructions replace the usual address, because the web UI is then reachable only
// through the hotspot.
func (a *wifiController) showHotspotOnScreen(tr *i18n.Translator, s *panel.ScreenContent) {
	state, _ := a.State()
	if state.HotspotSSID == "" {
		return
	}
	password := a.hotspotPassword()
	s.StatusText = hotspotInstructions(tr, state, password)
	joinPayload := "WIFI:T:WPA;S:" + state.HotspotSSID + ";P:" + password + ";;" // the QR format that phones read; no character needs escaping
	if password == "" {
		joinPayload = "WIFI:T:nopass;S:" + state.HotspotSSID + ";;"
	}
	s.WebUIAddress.Value, s.QR = hotspot.PortalURL, nil
	if code, err := qr.Encode(joinPayload); err == nil {
		s.QR = code
	}
}

// hotspotInstructions returns the text that explains why a box is on no network and how to join its
// hotspot.
func hotspotInstructions(tr *i18n.Translator, s wifi.State, password string) string {
	text := tr.Translate("screen.setup", "name", s.HotspotSSID, "password", password)
	if password == "" {
		text = tr.Translate("screen.setup.open", "name", s.HotspotSSID)
	}
	if s.JoinFailure == wifi.NoFailure {
		return text
	}
	return tr.Translate("wifi.trouble."+string(s.JoinFailure), "name", s.LastTriedSSID) + " " + text
}

// configuredNetworks converts the networks in the settings to the type that package wifi uses.
func configuredNetworks(s seed.Seed) (list []wifi.Network) {
	for _, w := range s.Wifi {
		list = append(list, wifi.Network{SSID: w.SSID, Passphrase: string(w.Passphrase), PMK: string(w.PMK), Hidden: w.Hidden, Country: w.Country})
	}
	return list
}

// wifiStatus returns the Wi-Fi state for the status report. It returns the zero value if a cable is
// connected, because Wi-Fi is then not needed.
func (a *Appliance) wifiStatus() status.Wifi {
	if a.wifiControl == nil || wifi.HasEthernetLink(a.cfg.MachineFS) {
		return status.Wifi{}
	}
	s, _ := a.wifiControl.State()
	return status.Wifi{Network: s.Link.SSID, SignalStrength: s.Link.SignalStrength, JoinError: string(s.JoinFailure), FailedNetwork: s.LastTriedSSID}
}

// State implements [wifiui.WifiController].
func (a *wifiController) State() (wifi.State, bool) {
	k := a.connManager.Load()
	if k == nil {
		return wifi.State{}, false
	}
	return k.State(), true
}

// KnownNetworks implements [wifiui.WifiController].
func (a *wifiController) KnownNetworks() (names []string) {
	for _, w := range a.firstBoot.ImportedSettings().Wifi {
		names = append(names, w.SSID)
	}
	return names
}

// JoinNetwork implements [wifiui.WifiController].
func (a *wifiController) JoinNetwork(ssid, password string, hidden bool) (invalid seed.WifiField) {
	w, invalid := seed.NewWifi(ssid, password, "")
	if invalid != "" {
		return invalid
	}
	w.Hidden = hidden
	a.firstBoot.AddWifi(w)
	return ""
}

// ForgetNetwork implements [wifiui.WifiController].
func (a *wifiController) ForgetNetwork(ssid string) { a.firstBoot.ForgetWifi(ssid) }

// IsHotspotRequest implements [wifiui.WifiController].
func (a *wifiController) IsHotspotRequest(r *http.Request) bool {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if local == nil {
		return false
	}
	at, err := netip.ParseAddrPort(local.String())
	return err == nil && at.Addr().Unmap() == netip.MustParseAddr(hotspot.BoxIP)
}

// withCaptivePortal acts as a captive portal for requests that arrive through the setup hotspot.
// Phones probe well-known pages there (captive.apple.com, connectivitycheck.gstatic.com,
// msftconnecttest.com, detectportal.firefox.com, …). Every request for another host is redirected
// to the box's page, which the phone then opens on its own. On a claimed box, the hotspot gives
// access only to the Wi-Fi settings.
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

// redirectUncached sends a temporary redirect that must not be cached.
func redirectUncached(w http.ResponseWriter, r *http.Request, to string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, to, http.StatusFound)
}

// mayHaveKeeper reports whether the box has a keeper, or might have one because its circle state is
// unavailable.
func (a *Appliance) mayHaveKeeper() bool {
	return a.circle == nil || a.circle.WasEverClaimed()
}
