//go:build linux

package wifi

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// fakeBroadcomRadio is a Raspberry Pi's radio next to a router named Home. It uses the real
// offloadSwitch and chooseJoinMethod. No real chip was measured, so it follows these sources:
//   - With FWSUP on, the chip does the handshake even for wpa_supplicant (wpa_supplicant/events.c).
//   - That handshake fails on a WPA2/WPA3 router, and feature_disable cures it
//     (raspberrypi/linux#4976). It can also fail on plain WPA2 (RPi-Distro/firmware-nonfree#34).
//   - Only a reload changes feature_disable, which has no file in sysfs (brcmfmac/common.c).
//
// The durations are the worst that the code allows: a failure is silent, and a reload takes the
// whole driverStartTimeout.
type fakeBroadcomRadio struct {
	fakeRadio
	offload  offloadSwitch
	selected Handshake

	// The mutex of fakeRadio guards these fields.
	router                string // a key of routerOffers
	failing               Handshake
	isPi400, isOffloading bool
	reloads               int
}

func newBroadcomRadio(t *testing.T, router string, failing Handshake) *fakeBroadcomRadio {
	r := &fakeBroadcomRadio{router: router, failing: failing}
	r.visible = []ScanResult{{"Home", securityOf(routerOffers()[router]), -5000}}
	r.keys = map[string]string{"Home": hexKey(t, homeAndCafeNetworks()[0])}
	r.offload.capabilities = func() (c chipCapabilities, _ error) {
		r.withLock(func() { c.offloadsWPA2, c.offloadsWPA3 = r.isOffloading, r.isOffloading })
		return c, nil
	}
	r.offload.reloadDriver = func(_ context.Context, offload bool) error {
		time.Sleep(driverStartTimeout)
		r.withLock(func() { r.isOffloading, r.joined = offload && !r.isPi400, ""; r.reloads++ })
		return nil
	}
	return r
}

func (r *fakeBroadcomRadio) SelectHandshake(ctx context.Context, h Handshake) error {
	r.selected = h
	return r.offload.set(ctx, h == HandshakeInChip)
}

func (r *fakeBroadcomRadio) Join(n Network, security Security) error {
	c, _ := r.offload.capabilities()
	if method, _ := c.chooseJoinMethod(n, security, routerOffers()[r.router], true, r.selected); method == joinUnsupported {
		return ErrUnsupportedHandshake
	}
	var fails bool
	r.withLock(func() {
		fails = r.failing == map[bool]Handshake{false: HandshakeOnHost, true: HandshakeInChip}[r.isOffloading]
	})
	if fails {
		return nil
	}
	return r.fakeRadio.Join(n, security)
}

func (r *fakeBroadcomRadio) expectReloads(t *testing.T, least, most int) {
	t.Helper()
	r.withLock(func() {
		if r.reloads < least || r.reloads > most {
			t.Errorf("the driver was reloaded %d times, want %d to %d", r.reloads, least, most)
		}
	})
}

func TestManager_FindsWorkingHandshake(t *testing.T) {
	for _, c := range []struct {
		router  string
		failing Handshake
		within  time.Duration
		reloads int
	}{
		{"WPA2+WPA3", HandshakeInChip, 2 * time.Second, 0}, {"WPA2", HandshakeInChip, 2 * time.Second, 0},
		{"WPA2", HandshakeOnHost, 37 * time.Second, 1}, {"WPA3", "", 17 * time.Second, 1},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			r := newBroadcomRadio(t, c.router, c.failing)
			runWithManager(t, homeAndCafeNetworks(), r, func(t *testing.T, m *Manager) {
				expectStateAfter(t, m, c.within-time.Second, "", NoFailure) // the password is not blamed meanwhile
				expectStateAfter(t, m, time.Second, "Home", NoFailure)
				r.withLock(func() { r.joined = "" })
				expectStateAfter(t, m, linkCheckInterval+2*time.Second, "Home", NoFailure) // the way is remembered
				r.expectReloads(t, c.reloads, c.reloads)
			})
		})
	}
}

func TestManager_FallsBackFromChipToHost(t *testing.T) {
	r := newBroadcomRadio(t, "WPA2", HandshakeOnHost)
	runWithManager(t, homeAndCafeNetworks(), r, func(t *testing.T, m *Manager) {
		expectStateAfter(t, m, time.Minute, "Home", NoFailure)
		r.withLock(func() { r.failing, r.joined = HandshakeInChip, "" }) // a new router with the same name
		expectStateAfter(t, m, 45*time.Second, "Home", NoFailure)
		r.expectReloads(t, 2, 2)
	})
}
