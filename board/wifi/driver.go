//go:build linux

package wifi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	nl80211 "github.com/mdlayher/wifi"

	"redhen/board/kmod"
)

// driverStartTimeout is how long a reloaded driver may take to load the chip's firmware.
const driverStartTimeout = 15 * time.Second

// offloadSwitch turns a driver's offer to perform the handshake in the chip on and off. Choosing
// wpa_supplicant is not enough, because wpa_supplicant leaves the handshake to any driver that
// offers it (wpa_supplicant_event_assoc).
type offloadSwitch struct {
	capabilities func() (chipCapabilities, error)
	reloadDriver func(ctx context.Context, offload bool) error // nil if reloading changes nothing
}

// set reloads the driver, unless it is already in the wanted state.
func (s *offloadSwitch) set(ctx context.Context, offload bool) error {
	if c, err := s.capabilities(); s.reloadDriver == nil || err == nil && c.offloadsWPA2 == offload {
		return nil
	}
	reload := s.reloadDriver
	if err := reload(ctx, offload); err != nil {
		return err
	}
	c, err := s.capabilities()
	if err == nil && c.offloadsWPA2 != offload { // the firmware cannot do the handshake, as on a Pi 400
		s.reloadDriver = nil
		return reload(ctx, false) // restores the default parameters
	}
	return err
}

// newOffloadSwitch returns the offloadSwitch for the radio's driver. Only brcmfmac is reloaded.
func (r *nl80211Radio) newOffloadSwitch() offloadSwitch {
	s := offloadSwitch{capabilities: func() (chipCapabilities, error) { return queryChipCapabilities(r.iface.Index) }}
	module, _ := os.Readlink(path.Join("/sys/class/net", r.iface.Name, "device/driver/module")) // a built-in driver has no module
	if r.supplicantConfig.MayReloadDriver && path.Base(module) == kmod.BroadcomWifi {
		s.reloadDriver = r.reloadDriver
	}
	return s
}

// SelectHandshake implements HandshakeSelector.
func (r *nl80211Radio) SelectHandshake(ctx context.Context, h Handshake) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handshake = h
	return r.offload.set(ctx, h == HandshakeInChip)
}

// reloadDriver reloads the driver and waits for the interface, which comes back with a new index.
// The caller holds r.mu. The wait ends early if ctx is done, but the driver is always loaded again.
func (r *nl80211Radio) reloadDriver(ctx context.Context, offload bool) error {
	r.leaveLocked() // stops wpa_supplicant; it fails if there is no connection
	r.log.Info("reloading wifi driver", "offload", offload)
	reloadErr := kmod.ReloadBroadcomWifi(offload)
	ctx, cancel := context.WithTimeout(ctx, driverStartTimeout)
	defer cancel()
	for r.isDriverDown = true; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		all, _ := r.client.Interfaces() // an error leaves the list empty
		if i := slices.IndexFunc(all, func(i *nl80211.Interface) bool { return i.Name == r.iface.Name }); i >= 0 {
			r.iface, r.isDriverDown = all[i], false
			return errors.Join(reloadErr, r.ensureStationMode())
		}
	}
	return fmt.Errorf("reload wifi driver: %w", errors.Join(reloadErr, ctx.Err()))
}
