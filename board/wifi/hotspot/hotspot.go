// Package hotspot runs the Wi-Fi access point that a box opens for its own setup. hostapd
// provides the access point. It acts as a captive portal: every DNS name resolves to the box, so a
// phone opens the box's web UI by itself. Clients reach no other network through the hotspot.
package hotspot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sync/errgroup"

	"redhen/board/ifaddr"
	"redhen/board/subprocess"
	"redhen/board/wifi"
)

// Config configures the hotspot. All fields except Password, Country and Logger are required.
type Config struct {
	Iface       string
	HostapdPath string // path of hostapd
	ConfigDir   string // private directory for hostapd's configuration file
	SSID        string
	Password    func() string // 8–63 bytes; nil or empty for an open network
	Country     func() string // two letters; nil or empty if unknown
	Logger      *slog.Logger
}

// AccessPoint is the hotspot of a box. It implements wifi.Hotspot.
type AccessPoint struct{ cfg Config }

var _ wifi.Hotspot = (*AccessPoint)(nil)

// New returns an AccessPoint that is not open yet.
func New(cfg Config) *AccessPoint {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	for _, text := range []*func() string{&cfg.Password, &cfg.Country} {
		if *text == nil {
			*text = func() string { return "" }
		}
	}
	return &AccessPoint{cfg: cfg}
}

// Name implements wifi.Hotspot.
func (ap *AccessPoint) Name() string { return ap.cfg.SSID }

// startTimeout is how long hostapd may take to bring the access point up.
const startTimeout = 20 * time.Second

// Run implements wifi.Hotspot.
func (ap *AccessPoint) Run(ctx context.Context) error {
	if err := checkAddressConflict(ap.cfg.Iface); err != nil {
		return err
	}
	if err := os.MkdirAll(ap.cfg.ConfigDir, 0o700); err != nil {
		return fmt.Errorf("open setup network: %w", err)
	}
	conf := filepath.Join(ap.cfg.ConfigDir, "setup.conf")
	text, err := renderHostapdConfig(ap.cfg.Iface, ap.cfg.SSID, ap.cfg.Password(), ap.cfg.Country())
	if err != nil {
		return err
	}
	if err := os.WriteFile(conf, text, 0o600); err != nil {
		return fmt.Errorf("open setup network: %w", err)
	}
	c, err := subprocess.Start(ap.cfg.Logger, ap.cfg.HostapdPath, conf)
	if err != nil {
		return fmt.Errorf("open setup network: %w", err)
	}
	defer c.Stop()
	if err := ap.waitUntilUp(ctx, c); err != nil {
		return fmt.Errorf("open setup network: %w", err)
	}
	return ap.serve(ctx, c)
}

// serve serves DHCP and DNS on the hotspot's interface until ctx is done, hostapd exits, or a cable
// leads to a network with the same addresses.
func (ap *AccessPoint) serve(ctx context.Context, c *subprocess.Child) error {
	defer ifaddr.ClearIPv4(ap.cfg.Iface) // ignore the error: the interface may be gone
	if err := configureInterface(ap.cfg.Iface); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return ServeDHCP(ctx, ap.cfg.Iface, netip.MustParseAddr(BoxIP)) })
	group.Go(func() error { return serveDNS(ctx, ap.cfg.Iface) })
	group.Go(func() (err error) {
		for ; err == nil; err = checkAddressConflict(ap.cfg.Iface) {
			select {
			case <-ctx.Done():
				return nil
			case <-c.Exited():
				return errors.New("setup network: hostapd exited")
			case <-time.After(time.Second):
			}
		}
		return err
	})
	return group.Wait()
}

// waitUntilUp waits until hostapd has brought the interface up.
func (ap *AccessPoint) waitUntilUp(ctx context.Context, c *subprocess.Child) error {
	state := filepath.Join("/sys/class/net", ap.cfg.Iface, "operstate")
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); {
		if b, err := os.ReadFile(state); err == nil && strings.TrimSpace(string(b)) == "up" {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.Exited():
			return errors.New("hostapd exited immediately")
		case <-tick.C:
		}
	}
	return errors.New("hostapd did not start the access point")
}

// NumClients implements wifi.Hotspot.
func (ap *AccessPoint) NumClients() int {
	c, err := nl80211.New()
	if err != nil {
		return 0
	}
	defer c.Close()
	all, err := c.Interfaces()
	if err != nil {
		return 0
	}
	for _, i := range all {
		if i.Name == ap.cfg.Iface {
			clients, err := c.StationInfo(i)
			if err != nil {
				return 0 // no client is connected
			}
			return len(clients)
		}
	}
	return 0
}

// renderHostapdConfig returns the configuration file for hostapd.
func renderHostapdConfig(iface, ssid, password, country string) ([]byte, error) {
	if n := len(password); n != 0 && (n < 8 || n > 63) || strings.ContainsAny(password, "\r\n\x00") {
		return nil, errors.New("open setup network: a password has 8 to 63 characters")
	}
	b := &bytes.Buffer{}
	fmt.Fprintf(b, "interface=%s\ndriver=nl80211\nssid2=%x\nhw_mode=g\nchannel=6\nieee80211n=1\nwmm_enabled=1\n", iface, ssid)
	if country != "" {
		fmt.Fprintf(b, "country_code=%s\n", country)
	}
	if password != "" {
		fmt.Fprintf(b, "wpa=2\nwpa_key_mgmt=WPA-PSK\nrsn_pairwise=CCMP\nwpa_passphrase=%s\n", password)
	}
	return b.Bytes(), nil
}
