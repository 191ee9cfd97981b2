package p2p

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

// newSingleBoxCircle creates a circle of one box and returns its ID and its encoded log of signed
// membership changes.
func newSingleBoxCircle(t *testing.T, box ident.Key) (ident.CircleID, [][]byte) {
	t.Helper()
	c := roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: box.BoxID(), BoxName: "hen", HouseID: "0000000000000001", HouseName: "Mill Lane",
		KeeperID: "0000000000000001", KeeperKey: newTestKey(t).Public(), Time: 1, Nonce: [16]byte{1},
	}, box)
	s, err := (*roster.State)(nil).Apply(c)
	if err != nil {
		t.Fatal(err)
	}
	return s.Circle(), [][]byte{roster.Encode(c)}
}

// TestRentedRelay_FallsBackToLegacyChainPrefix checks that a box can still use an older relay
// server that rejects the circle's full membership log because of a kind of change that it does not
// know. The box then presents only the part of the log before that change.
func TestRentedRelay_FallsBackToLegacyChainPrefix(t *testing.T) {
	key := newTestKey(t)
	circle, chain := newSingleBoxCircle(t, key)
	part := roster.NewSplitChange(roster.SplitBody{CircleID: circle, LeavingBoxes: []roster.BoxRevision{{Box: newTestKey(t).BoxID()}}}, key)
	relay, box := newTestHost(t, Config{RelayForCircles: []ident.CircleID{circle}}), newTestHost(t, Config{Key: key})
	startHost(t, relay)
	relay.Handle(rosterChainProtocol, AllowAllRelayClients, func(_ context.Context, _ ident.BoxID, s Stream) {
		var shown [][]byte
		wire.Write(s, rosterChainReply{Authorized: wire.Read(s, maxRosterChainSize, &shown) == nil && len(shown) == 1 && relay.accessPolicy.relayTenants.AddRosterChain(shown) == nil})
	})
	at := addrbook.RentedRelay{Box: relay.Self(), Addr: netip.AddrPortFrom(loopbackIP, uint16(relay.Port()))}
	box.accessPolicy.setRentedRelays([]addrbook.RentedRelay{at})
	box.reserveAtRentedRelay(t.Context(), at, append(chain, roster.Encode(part)))
	if len(box.ActiveRentedRelays()) != 1 {
		t.Error("the relay does not take the box")
	}
}

// TestRentedRelay_ResendsHostnamesUntilAnswered checks that a box resends its hostnames to a relay
// that did not answer, but not to an older relay that does not support hostnames.
func TestRentedRelay_ResendsHostnamesUntilAnswered(t *testing.T) {
	for what, old := range map[string]bool{"the first try fails": false, "an older version": true} {
		t.Run(what, func(t *testing.T) {
			key := newTestKey(t)
			circle, chain := newSingleBoxCircle(t, key)
			relay, box := newTestHost(t, Config{RelayForCircles: []ident.CircleID{circle}}), newTestHost(t, Config{Key: key})
			startHost(t, relay)
			var asked atomic.Int32
			relay.Handle(hostnamesProtocol, p2papi.AllowRelayTenants, func(ctx context.Context, from ident.BoxID, s Stream) {
				if asked.Add(1) == 1 {
					s.Reset()
					return
				}
				relay.handleHostnames(ctx, from, s)
			})
			if old {
				relay.libp2pHost.RemoveStreamHandler(hostnamesProtocol)
			}
			at := addrbook.RentedRelay{Box: relay.Self(), Addr: netip.AddrPortFrom(loopbackIP, uint16(relay.Port()))}
			box.SetRentedRelays([]addrbook.RentedRelay{at}, func() [][]byte { return chain })
			box.SetVisitorHostnames(func() []string { return []string{"hens.test"} })
			startHost(t, box)
			answered := func() bool {
				box.mu.Lock()
				defer box.mu.Unlock()
				return box.rentedRelayState.sentHostnames[at] == "hens.test"
			}
			for begun := time.Now(); !answered(); time.Sleep(20 * time.Millisecond) { // polling, because the sockets are real
				if time.Since(begun) > testTimeout {
					t.Fatal("the relay never answers")
				}
				sleep.Wake(box.rentedRelayState.wake)
			}
			if _, _, known := relay.BoxesForHostname("hens.test"); known == old {
				t.Errorf("the relay knows the name: %t", known)
			}
		})
	}
}
