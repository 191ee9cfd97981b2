//go:build linux

package wifi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sys/unix"
)

// scanTimeout limits the duration of a scan, because a radio that is in use may never answer.
const scanTimeout = 15 * time.Second

// worldRegDomain is the kernel's regulatory domain while no country is set.
const worldRegDomain = "00"

// nl80211Radio implements Radio with nl80211. It uses wpa_supplicant for what the kernel cannot do
// alone.
type nl80211Radio struct {
	supplicantConfig SupplicantConfig
	log              *slog.Logger

	mu                sync.Mutex // serialises requests and guards the fields below
	client            *nl80211.Client
	iface             *nl80211.Interface
	country           string
	supplicant        *supplicant // nil if the kernel manages the connection alone
	lastScanResults   []*nl80211.BSS
	lastJoinSSID      string                     // the network of the last Join
	hiddenWPA3RSNInfo map[string]nl80211.RSNInfo // by SSID, the security suites offered by hidden WPA3-only networks
	powerSaveDisabled bool                       // power saving has been turned off since the last Join
	handshake         Handshake                  // the way that Join uses
	offload           offloadSwitch
	isDriverDown      bool // the interface did not come back after the driver was reloaded
}

var _ HandshakeSelector = (*nl80211Radio)(nil)

// OpenRadio opens the machine's first Wi-Fi interface and brings it up. The error is fs.ErrNotExist
// if there is no interface yet; its driver may be loaded later. If there is a Wi-Fi chip but its
// driver found no working firmware, the returned interface name is empty and every method of the
// radio returns ErrNoFirmware.
func OpenRadio(supplicantConfig SupplicantConfig, log *slog.Logger) (radio Radio, name string, err error) {
	c, err := nl80211.New()
	if err != nil {
		return nil, "", fmt.Errorf("open wifi: %w", err)
	}
	all, err := c.Interfaces()
	if err != nil {
		c.Close()
		return nil, "", fmt.Errorf("open wifi: %w", err)
	}
	i := slices.IndexFunc(all, func(i *nl80211.Interface) bool { return isUsableInterface(i) })
	if i < 0 {
		c.Close()
		if hasChipWithoutFirmware(os.DirFS("/")) {
			return noFirmwareRadio{}, "", nil
		}
		return nil, "", fmt.Errorf("open wifi: %w", fs.ErrNotExist)
	}
	r := &nl80211Radio{supplicantConfig: supplicantConfig, log: cmp.Or(log, slog.New(slog.DiscardHandler)), client: c, iface: all[i], hiddenWPA3RSNInfo: map[string]nl80211.RSNInfo{}}
	r.offload = r.newOffloadSwitch()
	if err := r.ensureStationMode(); err != nil {
		c.Close()
		return nil, "", fmt.Errorf("bring up %s: %w", all[i].Name, err)
	}
	return r, all[i].Name, nil
}

// isUsableInterface reports whether the box can use an interface. That includes an interface in
// access point mode, which was the box's hotspot when the program last exited.
func isUsableInterface(i *nl80211.Interface) bool {
	return i.Name != "" && (i.Type == nl80211.InterfaceTypeStation || i.Type == nl80211.InterfaceTypeAP)
}

// setInterfaceUp brings an interface up or down.
func setInterfaceUp(name string, on bool) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	ifr, err := unix.NewIfreq(name)
	if err != nil {
		return err
	}
	if err := unix.IoctlIfreq(fd, unix.SIOCGIFFLAGS, ifr); err != nil {
		return err
	}
	flags := ifr.Uint16() &^ unix.IFF_UP
	if on {
		flags |= unix.IFF_UP
	}
	ifr.SetUint16(flags)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, ifr)
}

// Scan implements Radio.
func (r *nl80211Radio) Scan(ctx context.Context) ([]ScanResult, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	if err := r.ensureStationMode(); err != nil {
		return nil, fmt.Errorf("scan: %w", err)
	}
	if err := r.client.Scan(ctx, r.iface); err != nil {
		return nil, fmt.Errorf("scan: %w", err)
	}
	all, err := r.client.AccessPoints(r.iface)
	if err != nil {
		return nil, fmt.Errorf("scan: %w", err)
	}
	r.lastScanResults = all
	var list []ScanResult
	for _, b := range all {
		if b.SSID != "" {
			list = append(list, ScanResult{SSID: b.SSID, Security: securityOf(b.RSN), SignalStrength: int(b.Signal)})
		}
	}
	return list, nil
}

// ensureStationMode puts the interface into station (client) mode and brings it up. A program that
// was killed may have left the interface in another state.
func (r *nl80211Radio) ensureStationMode() error {
	if r.supplicant != nil {
		return nil // wpa_supplicant controls the interface
	}
	all, err := r.client.Interfaces()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(i *nl80211.Interface) bool {
		return i.Index == r.iface.Index && i.Type != nl80211.InterfaceTypeStation
	}) {
		if err := errors.Join(setInterfaceUp(r.iface.Name, false), r.setAttribute(unix.NL80211_CMD_SET_INTERFACE, unix.NL80211_ATTR_IFTYPE, unix.NL80211_IFTYPE_STATION)); err != nil {
			return err
		}
	}
	return setInterfaceUp(r.iface.Name, true)
}

// setAttribute changes one nl80211 attribute of the interface.
func (r *nl80211Radio) setAttribute(command uint8, setting uint16, value uint32) error {
	a := netlink.NewAttributeEncoder()
	a.Uint32(unix.NL80211_ATTR_IFINDEX, uint32(r.iface.Index))
	a.Uint32(setting, value)
	attrs, err := a.Encode()
	if err != nil {
		return err
	}
	return sendNL80211(command, attrs)
}

// Link implements Radio.
func (r *nl80211Radio) Link() (Link, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isDriverDown {
		return Link{}, r.reloadDriver(context.Background(), false)
	}
	link, err := r.linkLocked()
	if link.SSID != "" && !r.powerSaveDisabled {
		r.disablePowerSave()
	}
	return link, err
}

// disablePowerSave turns power saving off. A sleeping radio misses mDNS queries for NAME.local, and
// it answers peers so late that they consider the box offline.
func (r *nl80211Radio) disablePowerSave() {
	r.powerSaveDisabled = true
	err := r.setAttribute(unix.NL80211_CMD_SET_POWER_SAVE, unix.NL80211_ATTR_PS_STATE, unix.NL80211_PS_DISABLED)
	if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
		r.log.Warn("cannot disable wifi power saving", "err", err)
	}
}

func (r *nl80211Radio) linkLocked() (Link, error) {
	if r.supplicant != nil {
		if joined, refused := r.supplicant.state(); !joined {
			return Link{AuthFailed: refused}, nil
		}
	}
	b, err := r.client.BSS(r.iface)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return Link{}, nil
	case err != nil:
		return Link{}, fmt.Errorf("wifi link: %w", err)
	case b == nil || b.Status != nl80211.BSSStatusAssociated:
		return Link{}, nil
	}
	return Link{SSID: b.SSID, SignalStrength: int(b.Signal)}, nil
}

// Leave implements Radio.
func (r *nl80211Radio) Leave() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leaveLocked()
}

func (r *nl80211Radio) leaveLocked() error {
	r.powerSaveDisabled = false
	if r.supplicant != nil {
		r.recordHiddenWPA3()
		r.supplicant.stop()
		r.supplicant = nil
		return r.ensureStationMode()
	}
	return r.client.Disconnect(r.iface)
}

// SetCountry implements Radio.
func (r *nl80211Radio) SetCountry(code string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.country = code
	// Reload the Wi-Fi regulatory database if the kernel has no country yet. If the kernel looked
	// for the database before the root file system was mounted, it never looks again by itself and
	// silently ignores every country. A kernel that already has a country needs no reload, and a
	// reload would bring back that old country (net/wireless/reg.c).
	var reloadErr error
	if current, err := r.client.GetRegulatoryDomain(); err != nil || current.Region == worldRegDomain {
		reloadErr = r.client.ReloadRegulatoryDatabase()
	}
	return errors.Join(reloadErr, r.client.SetRegulatoryRegion(code, nl80211.RegulatoryHintUser))
}

// Join implements Radio.
func (r *nl80211Radio) Join(n Network, security Security) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.joinLocked(n, security); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	return nil
}

func (r *nl80211Radio) joinLocked(n Network, security Security) error {
	if err := r.leaveLocked(); err != nil { // the kernel cannot join a network while it is connected to another
		r.log.Debug("cannot leave wifi network", "err", err)
	}
	if err := r.ensureStationMode(); err != nil {
		return err
	}
	c, err := queryChipCapabilities(r.iface.Index)
	if err != nil {
		return err
	}
	offer := rsnOfStrongestAccessPoint(r.lastScanResults, n.SSID, security)
	if recorded, ok := r.hiddenWPA3RSNInfo[n.SSID]; ok && !offer.IsInitialized() && n.Passphrase != "" {
		offer, security = recorded, SecurityWPA3
	}
	method, s := c.chooseJoinMethod(n, security, offer, r.supplicantConfig.isInstalled(), r.handshake)
	if method != joinUnsupported || r.handshake == HandshakeInChip {
		delete(r.hiddenWPA3RSNInfo, n.SSID) // the network's security may be different next time
	}
	r.lastJoinSSID = n.SSID
	switch method {
	case joinViaKernel:
		return r.client.Connect(r.iface, n.SSID)
	case joinViaChip:
		attrs, err := s.encodeConnectRequest(r.iface.Index, n)
		if err != nil {
			return err
		}
		return sendNL80211(unix.NL80211_CMD_CONNECT, attrs)
	case joinViaSupplicant:
		r.supplicant, err = r.supplicantConfig.start(r.log, r.iface.Name, n, r.country)
		return err
	}
	return ErrUnsupportedHandshake
}

// recordHiddenWPA3 checks whether the network that wpa_supplicant last tried to join offers only
// WPA3, and if so saves its security suites for the next attempt. That attempt can then leave the
// handshake to the Wi-Fi chip, which may be the only way to join. Only wpa_supplicant probes a
// network by name, so the box's own scans cannot learn this about a hidden network.
func (r *nl80211Radio) recordHiddenWPA3() {
	all, err := r.client.AccessPoints(r.iface)
	if offer := rsnOfStrongestAccessPoint(all, r.lastJoinSSID, SecurityWPA3); err == nil && offer.IsInitialized() {
		r.hiddenWPA3RSNInfo[r.lastJoinSSID] = offer
	}
}

// sendNL80211 sends one nl80211 request and waits for the acknowledgement.
func sendNL80211(command uint8, attrs []byte) error {
	_, err := queryNL80211(command, attrs, netlink.Request|netlink.Acknowledge)
	return err
}

// queryNL80211 sends one nl80211 request and returns the replies.
func queryNL80211(command uint8, attrs []byte, flags netlink.HeaderFlags) ([]genetlink.Message, error) {
	c, err := genetlink.Dial(nil)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	family, err := c.GetFamily(unix.NL80211_GENL_NAME)
	if err != nil {
		return nil, err
	}
	msg := genetlink.Message{Header: genetlink.Header{Command: command, Version: family.Version}, Data: attrs}
	return c.Execute(msg, family.ID, flags)
}
