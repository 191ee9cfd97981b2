package wifi

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeHotspot is a Hotspot for tests.
type fakeHotspot struct {
	mu         sync.Mutex // guards the fields below
	isOpen     bool
	runCount   int
	numClients int
	runErr     error
}

func (h *fakeHotspot) Name() string { return "redhen-1234" }

func (h *fakeHotspot) Run(ctx context.Context) error {
	h.withLock(func() { h.isOpen = h.runErr == nil; h.runCount++ })
	if h.runErr != nil {
		return h.runErr
	}
	<-ctx.Done()
	h.withLock(func() { h.isOpen = false })
	return nil
}

func (h *fakeHotspot) NumClients() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.numClients
}

func (h *fakeHotspot) withLock(fn func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fn()
}

func (h *fakeHotspot) snapshot() (open bool, times int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isOpen, h.runCount
}

// hotspotTestEnv is a test environment with a fake radio, a fake hotspot, a changeable list of
// known networks and an Ethernet cable.
type hotspotTestEnv struct {
	*fakeRadio
	hotspot      fakeHotspot
	networks     []Network
	changed      chan struct{}
	hasCable     bool
	wantsHotspot bool
	leasedSSID   string // the network on which an address is held
	leaseCount   int
}

// runWithHotspot runs fn in simulated time while a Manager runs in the environment. Afterwards it
// checks that the hotspot is closed and the address is released.
func runWithHotspot(t *testing.T, env *hotspotTestEnv, fn func(t *testing.T, m *Manager)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		env.changed = make(chan struct{})
		locked := func(get func()) { env.fakeRadio.withLock(get) }
		m := New(Config{
			Radio: env.fakeRadio, Hotspot: &env.hotspot,
			KnownNetworks:        func() (n []Network) { locked(func() { n = env.networks }); return n },
			KnownNetworksChanged: func() (c <-chan struct{}) { locked(func() { c = env.changed }); return c },
			HasEthernetLink:      func() (c bool) { locked(func() { c = env.hasCable }); return c },
			WantsHotspot:         func() (w bool) { locked(func() { w = env.wantsHotspot }); return w },
			RunDHCP: func(ctx context.Context) error {
				locked(func() { env.leasedSSID = env.joined; env.leaseCount++ })
				<-ctx.Done()
				locked(func() { env.leasedSSID = "" })
				return nil
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- m.Run(ctx) }()
		fn(t, m)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if open, _ := env.hotspot.snapshot(); open || env.leasedSSID != "" {
			t.Errorf("after the end: open %t, address in %q", open, env.leasedSSID)
		}
	})
}

// setKnownNetworks changes the known networks, as a user would in the web UI.
func (env *hotspotTestEnv) setKnownNetworks(networks ...Network) {
	env.fakeRadio.withLock(func() {
		env.networks = networks
		close(env.changed)
		env.changed = make(chan struct{})
	})
}

// expectAfter waits for d, and then checks whether the hotspot is open and which network is joined.
func (env *hotspotTestEnv) expectAfter(t *testing.T, m *Manager, d time.Duration, open bool, joined string) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	s := m.State()
	if got, _ := env.hotspot.snapshot(); got != open || s.CurrentLink.SSID != joined || (s.HotspotSSID != "") != open || env.leasedSSID != joined {
		t.Errorf("after %v: open %t, %+v, address in %q; want open %t, joined %q", d, got, s, env.leasedSSID, open, joined)
	}
}

// A new box opens its hotspot at once, and closes it to join the network that a user enters. If
// that network rejects the box, the hotspot opens again and reports the failure.
func TestManager_NewBoxOpensHotspot(t *testing.T) {
	home := Network{SSID: "Home", Passphrase: "correct horse"}
	env := &hotspotTestEnv{fakeRadio: &fakeRadio{reportsWrongKey: true, visible: []ScanResult{{"Home", SecurityWPA2, -6000}, {"Home", SecurityWPA2, -5000}, {"Near", SecurityOpen, -3000}}, keys: map[string]string{"Home": hexKey(t, home)}}}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, 5*time.Second, true, "")
		if got := fmt.Sprint(m.State().VisibleNetworks); got != "[{Near 0 -3000} {Home 1 -5000}]" {
			t.Errorf("in reach: %s", got)
		}
		env.setKnownNetworks(Network{SSID: "Home", Passphrase: "wrong horse"})
		time.Sleep(hotspotCloseDelay - time.Second)
		if open, times := env.hotspot.snapshot(); !open || times != 1 {
			t.Error("the page that was sent gets no answer")
		}
		env.expectAfter(t, m, 10*time.Second, true, "")
		if m.State().JoinFailure != FailureRejected {
			t.Errorf("%+v", m.State())
		}
		env.setKnownNetworks(home)
		env.expectAfter(t, m, 10*time.Second, false, "Home")
		if _, times := env.hotspot.snapshot(); times != 2 {
			t.Errorf("opened %d times", times)
		}
	})
}

// A box whose network disappears waits before it opens its hotspot. It scans for the known network
// again only while no client is connected to the hotspot.
func TestManager_IdleHotspotYieldsToKnownNetwork(t *testing.T) {
	env := &hotspotTestEnv{fakeRadio: &fakeRadio{visible: []ScanResult{{"Café", SecurityOpen, -4000}}, keys: map[string]string{"Café": ""}}, networks: []Network{{SSID: "Café"}}}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, 10*time.Second, false, "Café")
		env.fakeRadio.withLock(func() { env.visible, env.joined = nil, "" })
		env.expectAfter(t, m, 30*time.Second, false, "")
		env.expectAfter(t, m, time.Minute, true, "")
		env.hotspot.withLock(func() { env.hotspot.numClients = 1 })
		env.fakeRadio.withLock(func() { env.visible = []ScanResult{{"Café", SecurityOpen, -4000}} })
		env.expectAfter(t, m, time.Hour, true, "") // a user is still connected
		env.hotspot.withLock(func() { env.hotspot.numClients = 0 })
		env.expectAfter(t, m, hotspotRescanInterval+time.Minute, false, "Café")
		if env.leaseCount != 2 {
			t.Errorf("asked %d times for an address", env.leaseCount)
		}
	})
}

// A box with an Ethernet link does not need its hotspot.
func TestManager_EthernetClosesHotspot(t *testing.T) {
	env := &hotspotTestEnv{fakeRadio: &fakeRadio{}, hasCable: true}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, time.Hour, false, "")
		env.fakeRadio.withLock(func() { env.hasCable = false })
		env.expectAfter(t, m, time.Minute, true, "")
		env.fakeRadio.withLock(func() { env.hasCable = true })
		env.expectAfter(t, m, time.Minute, false, "")
	})
	env = &hotspotTestEnv{fakeRadio: &fakeRadio{}, hotspot: fakeHotspot{runErr: fmt.Errorf("no hostapd")}}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, time.Hour, false, "")
		if _, times := env.hotspot.snapshot(); times < 100 || times > 500 {
			t.Errorf("opened %d times in an hour", times)
		}
	})
}

// The box does not try to join a WPA3-only network if its settings contain only the derived WPA2
// key.
func TestManager_WPA3NeedsPassphrase(t *testing.T) {
	pmk := "0000000000000000000000000000000000000000000000000000000000000000"
	a := &fakeRadio{visible: []ScanResult{{"Home", SecurityWPA3, -5000}}, keys: map[string]string{"Home": pmk}}
	runWithManager(t, []Network{{SSID: "Home", PMK: pmk}}, a, func(t *testing.T, m *Manager) {
		expectStateAfter(t, m, time.Minute, "", FailureWPA3NeedsPassphrase)
		if a.numJoinAttempts() != 0 || m.State().JoinFailure == NoFailure {
			t.Errorf("tried %q", a.joinAttempts)
		}
	})
}

func TestManager_OpensHotspotOnCableOnlyWhileWanted(t *testing.T) {
	env := &hotspotTestEnv{fakeRadio: &fakeRadio{}, hasCable: true}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, time.Hour, false, "")
		env.withLock(func() { env.wantsHotspot = true })
		env.expectAfter(t, m, scanInterval, true, "")
		env.expectAfter(t, m, time.Hour, true, "")
		env.withLock(func() { env.wantsHotspot = false })
		env.expectAfter(t, m, linkCheckInterval, false, "")
	})
}

func TestManager_LeavesWifiWhileHotspotIsWanted(t *testing.T) {
	home := homeAndCafeNetworks()[0]
	env := &hotspotTestEnv{networks: []Network{home}, fakeRadio: &fakeRadio{visible: []ScanResult{{"Home", SecurityWPA2, -5000}}, keys: map[string]string{"Home": hexKey(t, home)}}}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, time.Minute, false, "Home")
		env.withLock(func() { env.wantsHotspot = true })
		env.expectAfter(t, m, time.Hour, true, "")
		if _, times := env.hotspot.snapshot(); times != 1 || env.numJoinAttempts() != 1 {
			t.Errorf("the hotspot opened %d times, and the box joined %d times", times, env.numJoinAttempts())
		}
		env.withLock(func() { env.wantsHotspot = false })
		env.expectAfter(t, m, 2*linkCheckInterval, false, "Home")
		if n := env.numJoinAttempts(); n != 2 {
			t.Errorf("the box joined %d times, so it never left the network", n)
		}
	})
}
