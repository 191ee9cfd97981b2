package wifisetup

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/appliance/system/firstboot"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
	"redhen/provision/bootconfig"
)

const paperPassword = "k7m2xq9wfd"

// testHome is a box with one radio in a home. It implements wifi.Radio and wifi.Hotspot.
type testHome struct {
	*Controller
	t       *testing.T
	hotspot hotspot.Config

	mu                  sync.Mutex // guards the fields below
	hasCable, hasKeeper bool
	joinedSSID          string
	phones              int
	hotspotState        string // "closed", "open network", or the password
}

func (h *testHome) with(fn func()) { h.mu.Lock(); defer h.mu.Unlock(); fn() }

func (h *testHome) Scan(context.Context) ([]wifi.ScanResult, error) {
	return []wifi.ScanResult{{SSID: "Attic", Security: wifi.SecurityWPA2}}, nil
}
func (h *testHome) Join(n wifi.Network, _ wifi.Security) error {
	h.with(func() { h.joinedSSID = n.SSID })
	return nil
}
func (h *testHome) Leave() error                   { h.with(func() { h.joinedSSID = "" }); return nil }
func (h *testHome) Link() (l wifi.Link, err error) { h.with(func() { l.SSID = h.joinedSSID }); return }
func (h *testHome) SetCountry(string) error        { return nil }
func (h *testHome) Name() string                   { return h.hotspot.SSID }
func (h *testHome) NumClients() (n int)            { h.with(func() { n = h.phones }); return }

func (h *testHome) Run(ctx context.Context) error {
	password := h.hotspot.Password()
	if password == "" {
		password = "open network"
	}
	h.with(func() { h.hotspotState = password })
	<-ctx.Done()
	h.with(func() { h.hotspotState = "closed" })
	return nil
}

func (h *testHome) addrs(string) (a homeAddrs) {
	h.with(func() {
		if h.hasCable {
			a.cable = netip.MustParseAddr("192.168.1.20")
		}
		if h.joinedSSID != "" {
			a.wifi = netip.MustParseAddr("192.168.1.21")
		}
	})
	return a
}

// startHome starts a box with the given card. It must be called in a synctest bubble.
func startHome(t *testing.T, isGift, hasCable, hasWifi bool) *testHome {
	s, window := bootconfig.Settings{HotspotPassword: paperPassword}, 15*time.Minute
	if isGift {
		s.ClaimCodeHash, window = bootconfig.HashClaimCode("ABCD-2345"), 0
	}
	if hasWifi {
		s.WifiNetworks = []bootconfig.WifiNetwork{{SSID: "Attic", Passphrase: "correct horse"}}
	}
	store := bootconfig.FileStore(filepath.Join(t.TempDir(), "seed.toml"))
	if err := bootconfig.Save(store, s); err != nil {
		t.Fatal(err)
	}
	h := &testHome{t: t, hasCable: hasCable, hotspotState: "closed"}
	h.Controller = New(Config{
		Hardware:  Hardware{NewHotspot: func(c hotspot.Config) wifi.Hotspot { h.hotspot = c; return h }},
		MachineFS: fstest.MapFS{}, FirstBoot: firstboot.Open(firstboot.Config{ImportedSettingsStore: store}),
		MayHaveKeeper: func() (has bool) { h.with(func() { has = h.hasKeeper }); return }, CodelessClaimWindow: func() time.Duration { return window },
	})
	h.homeAddrs = h.addrs
	cfg := h.managerConfig(h, "wlan0")
	cfg.HasEthernetLink = func() bool { return h.addrs("").cable.IsValid() }
	go wifi.New(cfg).Run(t.Context())
	return h
}

// expectAfter waits for d, and then checks the hotspot and the joined network.
func (h *testHome) expectAfter(d time.Duration, hotspotState, joinedSSID string) {
	h.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hotspotState != hotspotState || h.joinedSSID != joinedSSID {
		h.t.Fatalf("hotspot %q and Wi-Fi %q, want %q and %q", h.hotspotState, h.joinedSSID, hotspotState, joinedSSID)
	}
}

// browse loads the start page at the address box from the address phone.
func (h *testHome) browse(phone, box string) {
	r := httptest.NewRequestWithContext(context.WithValue(h.t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(box), Port: 80}), "GET", "http://"+box+"/", nil)
	r.RemoteAddr = phone + ":50000"
	r.Header.Set("Accept", "text/html")
	h.RecordVisits(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), r)
}

// A box that is no gift needs no code for 15 minutes, so an open hotspot would hand it to a
// neighbour.
func TestOffer_OnCableHasPasswordAndLastsUntilClaimed(t *testing.T) {
	for _, isGift := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			h := startHome(t, isGift, true, false)
			h.expectAfter(time.Minute, "closed", "")
			h.expectAfter(2*time.Minute, paperPassword, "")
			h.expectAfter(3*time.Hour, paperPassword, "")
			if url, isPaused := h.HomeURL(); url != "http://192.168.1.20/" || isPaused {
				t.Errorf("home address %q, paused %t", url, isPaused)
			}
			h.with(func() { h.phones, h.hasKeeper = 1, true })
			h.expectAfter(5*time.Minute, paperPassword, "")
			h.expectAfter(maxPhoneWait, "closed", "")
			h.expectAfter(time.Hour, "closed", "")
		})
	}
}

func TestOffer_CableReplacesOpenHotspot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHome(t, false, false, false)
		h.expectAfter(5*time.Minute, "open network", "")
		h.with(func() { h.hasCable = true })
		h.expectAfter(time.Minute, "closed", "")
		h.expectAfter(2*time.Minute, paperPassword, "")
	})
}

func TestOffer_GiftOnWifiPausesOnce(t *testing.T) {
	for name, visit := range map[string]func(*testHome){
		"nobody comes": func(h *testHome) { h.expectAfter(wifiPause, "closed", "Attic") },
		"a phone reads the address": func(h *testHome) {
			h.with(func() { h.phones = 1 })
			h.browse("192.168.77.50", hotspot.BoxIP)
			h.expectAfter(time.Minute, paperPassword, "")
			h.with(func() { h.phones = 0 })
			h.expectAfter(30*time.Second, "closed", "Attic")
		},
		"a phone stays": func(h *testHome) {
			h.with(func() { h.phones = 1 })
			h.expectAfter(wifiPause, paperPassword, "")
			h.expectAfter(maxPhoneWait, "closed", "Attic")
		},
		"the user saves a network": func(h *testHome) {
			h.with(func() { h.phones = 1 })
			h.JoinNetwork("Attic", "another password", false)
			h.expectAfter(30*time.Second, "closed", "Attic")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := startHome(t, true, false, true)
				h.expectAfter(3*time.Minute, "closed", "Attic")
				h.expectAfter(2*time.Minute, paperPassword, "")
				if url, isPaused := h.HomeURL(); url != "http://192.168.1.21/" || !isPaused {
					t.Errorf("home address %q, paused %t", url, isPaused)
				}
				visit(h)
				for range 30 {
					h.expectAfter(time.Minute, "closed", "Attic")
				}
			})
		})
	}
}

func TestOffer_KeepsWifiThatMayBeInUse(t *testing.T) {
	for _, isGift := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			h := startHome(t, isGift, false, true)
			if isGift {
				h.browse("192.168.1.50", "192.168.1.21")
			}
			for range 30 {
				h.expectAfter(time.Minute, "closed", "Attic")
			}
		})
	}
}

func TestOffer_GiftWithCableAndWifiUsesRadioForHotspot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHome(t, true, true, true)
		h.expectAfter(3*time.Minute, paperPassword, "")
		h.with(func() { h.hasCable = false })
		h.expectAfter(time.Minute, "closed", "Attic")
	})
}
