package appliance

import (
	"context"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/board/wifi"
)

// fakeRadio is a Wi-Fi radio that sees a single network, named Attic.
type fakeRadio struct {
	mu             sync.Mutex // guards the fields below
	joinedNetworks chan string
	connectedSSID  string

	countryUpdates chan string // receives each country that is set
}

func (r *fakeRadio) Scan(context.Context) ([]wifi.ScanResult, error) {
	return []wifi.ScanResult{{SSID: "Attic", Security: wifi.SecurityWPA2, SignalStrength: -5000}}, nil
}

func (r *fakeRadio) Join(n wifi.Network, _ wifi.Security) error {
	key, err := n.PairwiseMasterKey()
	if err != nil {
		return err
	}
	ssid := n.SSID
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connectedSSID = ssid
	r.joinedNetworks <- ssid + "/" + string(key)
	return nil
}

func (r *fakeRadio) Leave() error { return nil }

func (r *fakeRadio) Link() (wifi.Link, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return wifi.Link{SSID: r.connectedSSID}, nil
}

func (r *fakeRadio) SetCountry(country string) error {
	r.countryUpdates <- country
	return nil
}

// The box joins the networks that the SD card lists, uses a precomputed key unchanged, and reports
// no Wi-Fi problem.
func TestWifi_JoinsNetworkFromCard(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.BootDir = t.TempDir()
	content := "name: Attic\npassword: " + strings.Repeat("41", 32) + "\n"
	if err := os.WriteFile(filepath.Join(cfg.BootDir, "redhen-wifi.txt"), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	radio := &fakeRadio{joinedNetworks: make(chan string, 10), countryUpdates: make(chan string, 10)}
	cfg.Wifi = &WifiConfig{OpenRadio: func() (wifi.Radio, string, error) { return radio, "wlan0", nil }}
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if invalid := a.wifiControl.SetCountry("gb"); invalid != "" || a.wifiControl.Country() != "GB" {
		t.Errorf("wrong %q, and the box is in %q", invalid, a.wifiControl.Country())
	}
	ctx, cancel := context.WithCancel(context.Background())
	b := &testBox{a, cancel, make(chan error, 1)}
	go func() { b.runResult <- a.Run(ctx) }()
	t.Cleanup(func() { b.stop(t) })
	select {
	case got := <-radio.joinedNetworks:
		if got != "Attic/"+strings.Repeat("A", 32) {
			t.Errorf("joined %q", got)
		}
	case <-time.After(testTimeout):
		t.Fatal("nothing was joined")
	}
	select {
	case got := <-radio.countryUpdates:
		if got != "GB" {
			t.Errorf("the radio is in %q", got)
		}
	default: // the country is set before the radio joins
		t.Error("the radio does not hear where it is")
	}
	if got := a.wifiStatus(); got.JoinError != "" {
		t.Errorf("trouble: %s", got.JoinError)
	}
	cfg = testConfig(t.TempDir())
	cfg.Wifi = &WifiConfig{OpenRadio: func() (wifi.Radio, string, error) { return nil, "", fs.ErrNotExist }}
	if a, err = Open(cfg); err != nil {
		t.Fatal(err)
	}
	ctx, cancel = context.WithCancel(t.Context())
	cancel()
	if err := a.Run(ctx); err != nil || a.wifiStatus() != (status.Wifi{}) {
		t.Errorf("without a radio: %v", err)
	}
}

// The screen of a box without a network explains how to join the box's setup hotspot.
func TestHotspotInstructions_ExplainHowToJoin(t *testing.T) {
	const step = ", and say there what it is to join."
	for _, c := range []struct {
		state          wifi.State
		password, want string
	}{
		{wifi.State{HotspotSSID: "redhen-B9A7"}, "hens23cluck", "This box is on no network. Join its own Wi-Fi redhen-B9A7 with the password hens23cluck" + step},
		{wifi.State{HotspotSSID: "redhen-B9A7"}, "", "This box is on no network. Join its own Wi-Fi redhen-B9A7" + step},
		{wifi.State{HotspotSSID: "redhen-B9A7", JoinFailure: wifi.FailureHandshakeUnsupported, LastTriedSSID: "Attic"}, "", "The radio of this box cannot join the Wi-Fi “Attic”, which has a password, by itself. Nothing is lost. Use a network cable. This box is on no network. Join its own Wi-Fi redhen-B9A7" + step},
	} {
		if got := hotspotInstructions(i18n.English(), c.state, c.password); got != c.want {
			t.Errorf("%+v: %q, want %q", c.state, got, c.want)
		}
	}
}

// On the setup hotspot, every request of a phone leads to the box's page, or only to the Wi-Fi
// settings if the box is claimed. Requests from other networks are not affected.
func TestCaptivePortal_RedirectsHotspotRequests(t *testing.T) {
	reached := false
	next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached = true })
	claimed := false
	portal := (&wifiController{}).withCaptivePortal(next, func() bool { return claimed })
	for _, c := range []struct {
		localIP, url string
		claimed      bool
		want         string // the redirect location; empty if the request passes through
	}{
		{"192.168.77.1", "http://captive.apple.com/hotspot-detect.html", false, "http://192.168.77.1/"},
		{"192.168.77.1", "http://connectivitycheck.gstatic.com/generate_204", false, "http://192.168.77.1/"},
		{"192.168.77.1", "http://192.168.77.1/claim", false, ""},
		{"192.168.77.1", "http://192.168.77.1/wifi", true, ""},
		{"192.168.77.1", "http://192.168.77.1/static/1/page.css", true, ""},
		{"192.168.77.1", "http://192.168.77.1/", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://192.168.77.1/dav/anna/secret", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://192.168.77.1/wifi/../files", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://example.org/wifi", true, "http://192.168.77.1/wifi"},
		{"192.168.1.5", "http://192.168.1.5/files", true, ""},
		{"192.168.1.5", "http://192.168.77.1/files", true, ""},
	} {
		reached, claimed = false, c.claimed
		local := &net.TCPAddr{IP: net.ParseIP(c.localIP), Port: 80}
		r := httptest.NewRequest(http.MethodGet, c.url, nil)
		w := httptest.NewRecorder()
		portal.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, local)))
		if got := w.Header().Get("Location"); got != c.want || reached != (c.want == "") || c.want != "" && w.Code != http.StatusFound {
			t.Errorf("%s at %s: %d to %q, through %t", c.url, c.localIP, w.Code, got, reached)
		}
	}
}
