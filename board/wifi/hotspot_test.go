package wifi

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeHotspot is a network of the box's own, in tests.
type fakeHotspot struct {
	mu         sync.Mutex // guards what follows
	isOpen     bool
	runCount   int
	numClients int
	runErr     error
}

func (s *fakeHotspot) Name() string { return "redhen-1234" }

func (s *fakeHotspot) Run(ctx context.Context) error {
	s.withLock(func() { s.isOpen = s.runErr == nil; s.runCount++ })
	if s.runErr != nil {
		return s.runErr
	}
	<-ctx.Done()
	s.withLock(func() { s.isOpen = false })
	return nil
}

func (s *fakeHotspot) NumClients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.numClients
}

func (s *fakeHotspot) withLock(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

func (s *fakeHotspot) snapshot() (open bool, times int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isOpen, s.runCount
}

// hotspotTestEnv is a box with a spot, networks that change, and a cable.
type hotspotTestEnv struct {
	*fakeRadio
	hotspot    fakeHotspot
	networks   []Network
	changed    chan struct{}
	hasCable   bool
	leasedSSID string // the network in which an address is kept
	leaseCount int
}

func runWithHotspot(t *testing.T, env *hotspotTestEnv, fn func(t *testing.T, m *Manager)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		env.changed = make(chan struct{})
		locked := func(get func()) { env.fakeRadio.withLock(get) }
		m := New(Config{
			Radio: env.fakeRadio, Hotspot: &env.hotspot,
			Networks:        func() (n []Network) { locked(func() { n = env.networks }); return n },
			NetworksChanged: func() (c <-chan struct{}) { locked(func() { c = env.changed }); return c },
			HasEthernetLink: func() (c bool) { locked(func() { c = env.hasCable }); return c },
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

// setKnownNetworks is what somebody does on the box's page.
func (env *hotspotTestEnv) setKnownNetworks(networks ...Network) {
	env.fakeRadio.withLock(func() {
		env.networks = networks
		close(env.changed)
		env.changed = make(chan struct{})
	})
}

func (env *hotspotTestEnv) expectAfter(t *testing.T, m *Manager, d time.Duration, open bool, joined string) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	s := m.State()
	if got, _ := env.hotspot.snapshot(); got != open || s.Link.SSID != joined || (s.HotspotSSID != "") != open || env.leasedSSID != joined {
		t.Errorf("after %v: open %t, %+v, address in %q; want open %t, joined %q", d, got, s, env.leasedSSID, open, joined)
	}
}

// A fresh box opens its network at once, leaves it for the one that somebody names, and
// says there what is wrong when that does not let it in.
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
		if m.State().Failure != FailureRejected {
			t.Errorf("%+v", m.State())
		}
		env.setKnownNetworks(home)
		env.expectAfter(t, m, 10*time.Second, false, "Home")
		if _, times := env.hotspot.snapshot(); times != 2 {
			t.Errorf("opened %d times", times)
		}
	})
}

// A box whose network is away waits before it opens its own, and looks for the known one
// while nobody is on that.
func TestManager_IdleHotspotYieldsToKnownNetwork(t *testing.T) {
	env := &hotspotTestEnv{fakeRadio: &fakeRadio{visible: []ScanResult{{"Café", SecurityOpen, -4000}}, keys: map[string]string{"Café": ""}}, networks: []Network{{SSID: "Café"}}}
	runWithHotspot(t, env, func(t *testing.T, m *Manager) {
		env.expectAfter(t, m, 10*time.Second, false, "Café")
		env.fakeRadio.withLock(func() { env.visible, env.joined = nil, "" })
		env.expectAfter(t, m, 30*time.Second, false, "")
		env.expectAfter(t, m, time.Minute, true, "")
		env.hotspot.withLock(func() { env.hotspot.numClients = 1 })
		env.fakeRadio.withLock(func() { env.visible = []ScanResult{{"Café", SecurityOpen, -4000}} })
		env.expectAfter(t, m, time.Hour, true, "") // somebody is typing
		env.hotspot.withLock(func() { env.hotspot.numClients = 0 })
		env.expectAfter(t, m, hotspotRescanInterval+time.Minute, false, "Café")
		if env.leaseCount != 2 {
			t.Errorf("asked %d times for an address", env.leaseCount)
		}
	})
}

// With a cable there is no need for a network of its own.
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

// Of a network for which the card has only WPA2's key, the newest lock is not tried.
func TestManager_WPA3NeedsPassphrase(t *testing.T) {
	pmk := "0000000000000000000000000000000000000000000000000000000000000000"
	a := &fakeRadio{visible: []ScanResult{{"Home", SecurityWPA3, -5000}}, keys: map[string]string{"Home": pmk}}
	runWithManager(t, []Network{{SSID: "Home", PMK: pmk}}, a, func(t *testing.T, m *Manager) {
		expectStateAfter(t, m, time.Minute, "", FailureWPA3NeedsPassphrase)
		if a.numJoinAttempts() != 0 || m.State().Failure == NoFailure {
			t.Errorf("tried %q", a.joinAttempts)
		}
	})
}
