package boot

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/system/wifisetup"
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
	cfg.WifiHardware = &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) { return radio, "wlan0", nil }}
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if invalid := a.wifiController.SetCountry("gb"); invalid != "" || a.wifiController.Country() != "GB" {
		t.Errorf("wrong %q, and the box is in %q", invalid, a.wifiController.Country())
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
	if got := a.wifiController.Status(); got.JoinError != "" {
		t.Errorf("trouble: %s", got.JoinError)
	}
	cfg = testConfig(t.TempDir())
	cfg.WifiHardware = &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) { return nil, "", fs.ErrNotExist }}
	if a, err = Open(cfg); err != nil {
		t.Fatal(err)
	}
	ctx, cancel = context.WithCancel(t.Context())
	cancel()
	if err := a.Run(ctx); err != nil || a.wifiController.Status() != (facts.Wifi{}) {
		t.Errorf("without a radio: %v", err)
	}
}
