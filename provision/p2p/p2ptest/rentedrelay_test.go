//go:build !race || long

package p2ptest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
)

// newRosterChain builds the signed membership log of a circle whose boxes have the given key seeds.
// The first box creates the circle. It returns the circle's ID and a function that returns the
// encoded log.
func newRosterChain(t testing.TB, seeds ...byte) (ident.CircleID, func() [][]byte) {
	t.Helper()
	key := func(n byte) ident.Key {
		k, err := ident.KeyFromSeed(bytes.Repeat([]byte{n}, 32))
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	var raw [][]byte
	var s *roster.State
	for i, n := range seeds {
		house, account := ident.HouseID(fmt.Sprintf("%016x", n)), ident.AccountID(fmt.Sprintf("%016x", n))
		name := fmt.Sprint("box ", n)
		var c roster.Change
		if i == 0 {
			c = roster.NewCreateCircleChange(roster.CreateCircleBody{
				CircleName: "Hens", Box: key(n).BoxID(), BoxName: name, HouseID: house, HouseName: name,
				KeeperID: account, KeeperKey: key(n + 100).Public(), Time: 1000, Nonce: [16]byte{n},
			}, key(n))
		} else {
			c = roster.NewAdmitChange(roster.AdmitBody{
				Circle: s.Circle(), InviterBox: key(seeds[0]).BoxID(), JoiningBox: key(n).BoxID(), BoxName: name, House: house, HouseName: name,
				KeeperID: account, KeeperKey: key(n + 100).Public(), Time: 1000,
			}, key(seeds[0]), key(n))
		}
		next, err := s.Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		s = next
		raw = append(raw, roster.Encode(c))
	}
	return s.Circle(), func() [][]byte { return raw }
}

// TestRentedRelay_ServesOnlyAllowedCircles checks that a rented relay (a relay server outside any
// circle) serves only the circles that its operator has allowed, and that a relayed link recovers
// after an address change.
func TestRentedRelay_ServesOnlyAllowedCircles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		circle, chain := newRosterChain(t, 2, 3)
		other, otherChain := newRosterChain(t, 4, 5)
		cfg := boxConfig(t, 1)
		cfg.RelayForCircles = []ident.CircleID{circle}
		machine := n.AddMachine()
		relay := StartBox(t, machine, cfg)
		rented := addrbook.RentedRelay{Box: relay.Self(), Addr: machine.Addr()}
		if got, err := addrbook.ParseRentedRelay(rented.String()); err != nil || got != rented {
			t.Fatalf("got %v, %v", got, err)
		}
		ra, rb := n.AddRouter(Symmetric), n.AddRouter(Symmetric)
		a, b := startEchoBox(t, ra.AddMachine(), 2), startEchoBox(t, rb.AddMachine(), 3)
		x, y := startEchoBox(t, n.AddRouter(Symmetric).AddMachine(), 4), startEchoBox(t, n.AddRouter(Symmetric).AddMachine(), 5)
		for _, pair := range [][2]*Box{{a, b}, {x, y}} {
			members := []p2p.Member{{Box: pair[0].Self()}, {Box: pair[1].Self()}}
			pair[0].SetMembers(members)
			pair[1].SetMembers(members)
		}
		a.SetRentedRelays([]addrbook.RentedRelay{rented}, chain)
		b.SetRentedRelays([]addrbook.RentedRelay{rented}, chain)
		x.SetRentedRelays([]addrbook.RentedRelay{rented}, otherChain)
		y.SetRentedRelays([]addrbook.RentedRelay{rented}, otherChain)
		a.WaitFor(t, "reservations", time.Minute, func() bool { return len(a.ActiveRentedRelays()) == 1 && len(b.ActiveRentedRelays()) == 1 })
		exchangeRecords(t, a, b)
		waitForMutualState(t, a, b, p2p.LinkRelayed, 30*time.Second)
		if v := relayBetween(a, b); v != relay.Self() {
			t.Errorf("through %q", v)
		}
		checkEcho(t, a, b)
		time.Sleep(2 * time.Minute)
		if x.LinkStateTo(y) != p2p.LinkDown || len(x.ActiveRentedRelays()) != 0 {
			t.Errorf("circle %s is served and not allowed", other)
		}
		tenants := relay.TenantStats()
		if len(tenants) != 1 || tenants[0].CircleID != circle || tenants[0].MemberCount != 2 || tenants[0].ConnectedMemberCount != 2 {
			t.Errorf("tenants %+v", tenants)
		}
		moved := time.Now()
		ra.ChangeWANAddr()
		healed := a.WaitFor(t, "a link again", 2*maxRecoveryTime, func() bool {
			return linkTo(a, b).StateChangedAt.After(moved) && linkTo(b, a).StateChangedAt.After(moved)
		})
		t.Logf("healed in %v", healed)
		checkEcho(t, b, a)
	})
}

// TestRentedRelay_EnforcesDailyQuota checks that a rented relay forwards nothing more for a circle
// that has used up its daily quota.
func TestRentedRelay_EnforcesDailyQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		circle, chain := newRosterChain(t, 2, 3)
		cfg := boxConfig(t, 1)
		cfg.RelayForCircles, cfg.RelayDailyByteLimit, cfg.HeartbeatInterval = []ident.CircleID{circle}, 2_000_000, slowHeartbeatInterval
		machine := n.AddMachine()
		relay := StartBox(t, machine, cfg)
		home := func(seed byte) *Box {
			cfg := boxConfig(t, seed)
			cfg.HeartbeatInterval = slowHeartbeatInterval
			h, err := p2p.New(n.AddRouter(Symmetric).AddMachine().HostConfig(cfg))
			if err != nil {
				t.Fatal(err)
			}
			h.Handle(echoProtocol, p2p.AllowMembers, echoHandler)
			return RunBox(t, h)
		}
		a, b := home(2), home(3)
		for _, x := range []*Box{a, b} {
			x.SetMembers([]p2p.Member{{Box: a.Self()}, {Box: b.Self()}})
			x.SetRentedRelays([]addrbook.RentedRelay{{Box: relay.Self(), Addr: machine.Addr()}}, chain)
		}
		a.WaitFor(t, "reservations", time.Minute, func() bool { return len(a.ActiveRentedRelays()) == 1 && len(b.ActiveRentedRelays()) == 1 })
		exchangeRecords(t, a, b)
		waitForMutualState(t, a, b, p2p.LinkRelayed, 30*time.Second)
		checkEcho(t, a, b)
		if used := relay.TenantStats()[0].BytesToday; used < 600_000 || used > 700_000 {
			t.Errorf("counted %d bytes for an echo of 300,000", used)
		}
		for range 3 {
			checkEcho(t, a, b)
		}
		waitForMutualState(t, a, b, p2p.LinkDown, time.Minute)
		time.Sleep(5 * time.Minute)
		if a.LinkStateTo(b) != p2p.LinkDown || relay.TenantStats()[0].RefusedCircuitCount == 0 {
			t.Error("linked beyond the day, or nothing was refused")
		}
		if _, err := relay.Open(t.Context(), a.Self(), echoProtocol); err == nil || errors.Is(err, p2papi.ErrNoLink) || errors.Is(err, p2papi.ErrNotMember) {
			t.Errorf("a visitor beyond the day: %v", err)
		}
	})
}

func startRentedRelay(t *testing.T, machine *Machine, circle ident.CircleID) (*Box, addrbook.RentedRelay) {
	cfg := boxConfig(t, 1)
	cfg.RelayForCircles = []ident.CircleID{circle}
	relay := StartBox(t, machine, cfg)
	synctest.Wait()
	return relay, addrbook.RentedRelay{Box: relay.Self(), Addr: machine.Addr()}
}

// TestRentedRelay_DropsOnlySilentBoxes checks that a visitor's stream survives idleness and a
// saturated uplink with a long queue, but ends within five seconds once the box's packets are lost.
func TestRentedRelay_DropsOnlySilentBoxes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const downloadProtocol, size = "/test/download", 4 << 20
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		circle, chain := newRosterChain(t, 2)
		relay, rented := startRentedRelay(t, n.AddMachine(), circle)
		router := n.AddRouter(Symmetric)
		router.LimitBandwidth(1e6, 0, 125_000) // the queue holds one second of traffic
		box := StartBox(t, router.AddMachine(), boxConfig(t, 2))
		box.Handle(downloadProtocol, p2p.AllowRentedRelays, func(ctx context.Context, _ ident.BoxID, s p2p.Stream) {
			s.Write(make([]byte, size))
			<-ctx.Done()
		})
		dead := addrbook.RentedRelay{Box: boxConfig(t, 9).Key.BoxID(), Addr: n.AddMachine().Addr()}
		box.SetVisitorHostnames(func() []string { return []string{"hens.test"} })
		box.SetRentedRelays([]addrbook.RentedRelay{dead, rented}, chain)
		time.Sleep(time.Second)
		if _, boxes, _ := relay.BoxesForHostname("hens.test"); len(boxes) != 1 {
			t.Fatal("a dead relay delayed the registration at a live one")
		}
		s, err := relay.Open(t.Context(), box.Self(), downloadProtocol)
		if err == nil {
			_, err = io.CopyN(io.Discard, s, size)
		}
		if err != nil {
			t.Fatal(err)
		}
		fire := time.Now().Add(time.Minute)
		time.AfterFunc(time.Minute, func() { router.SetUnplugged(true) })
		s.Read(make([]byte, 1))
		synctest.Wait()
		_, boxes, _ := relay.BoxesForHostname("hens.test")
		if took := time.Since(fire); took < 0 || took > 4500*time.Millisecond || len(boxes) > 0 {
			t.Errorf("the stream ended %v after the fire, and the relay routes to %v", took, boxes)
		}
	})
}

// TestRentedRelay_IsForgottenAfterMoveAndRemoval checks that boxes do not keep an old address or a
// removed relay alive by learning it from each other.
func TestRentedRelay_IsForgottenAfterMoveAndRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		circle, chain := newRosterChain(t, 2, 3)
		a, b := startEchoBox(t, n.AddMachine(), 2), startEchoBox(t, n.AddMachine(), 3)
		use := func(relays ...addrbook.RentedRelay) {
			t.Helper()
			for _, box := range []*Box{a, b} {
				box.SetMembers([]p2p.Member{{Box: a.Self()}, {Box: b.Self()}})
				box.SetRentedRelays(relays, chain)
			}
			time.Sleep(90 * time.Second)
			if got := a.ActiveRentedRelays(); !slices.Equal(got, relays) {
				t.Fatalf("the box uses %v, want %v", got, relays)
			}
		}
		relay, rented := startRentedRelay(t, n.AddMachine(), circle)
		use(rented)
		exchangeRecords(t, a, b)
		waitForMutualState(t, a, b, p2p.LinkDirect, time.Minute)
		relay.Stop()
		relay, rented = startRentedRelay(t, n.AddMachine(), circle)
		use(rented)
		use()
		if got := relay.TenantStats()[0].ConnectedMemberCount; got != 0 {
			t.Errorf("%d boxes are still connected to the removed relay", got)
		}
		a.SetExcludedRentedRelays([]ident.BoxID{rented.Box})
		use(rented)
		b.Stop() // its last address record lists the relay
		use()
	})
}

// exchangeRecords gives two boxes that cannot reach each other one another's signed address
// records, as happens when a box joins a circle.
func exchangeRecords(t testing.TB, a, b *Box) {
	t.Helper()
	for _, pair := range [][2]*Box{{a, b}, {b, a}} {
		if err := pair[0].AddAddrRecord(pair[1].OwnAddrRecord()); err != nil {
			t.Fatal(err)
		}
	}
}
