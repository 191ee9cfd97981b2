package p2p

import (
	"net/netip"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
)

func TestRentedRelay_ReportsMissingUnlockSupport(t *testing.T) {
	key := newTestKey(t)
	circle, chain := newSingleBoxCircle(t, key)
	relay, box := newTestHost(t, Config{RelayForCircles: []ident.CircleID{circle}}), newTestHost(t, Config{Key: key})
	startHost(t, relay)
	at := addrbook.RentedRelay{Box: relay.Self(), Addr: netip.AddrPortFrom(loopbackIP, uint16(relay.Port()))}
	box.SetRentedRelays([]addrbook.RentedRelay{at}, func() [][]byte { return chain })
	startHost(t, box)
	waitForReport := func(want bool) {
		t.Helper()
		if !testkit.Poll(testTimeout, 5*time.Millisecond, func() bool {
			return !(len(box.ActiveRentedRelays()) == 0 || box.HasRelayWithoutUnlockSupport() != want)
		}) { // polling, because the sockets are real
			t.Fatalf("the box does not report %t", want)
		}
	}
	waitForReport(false)
	relay.libp2pHost.RemoveStreamHandler(relayUnlockProtocol)
	waitForReport(true)
}

func FuzzUnlockRelayCredentials(f *testing.F) {
	key := newTestKey(f)
	proof := unlockProof{relayauth.SignUnlockIdentity(key, key.BoxID()), [][]byte{{1}}}
	f.Add(wire.MustMarshal(unlockRelayCredentials{[]string{string(key.BoxID()) + "@192.0.2.1:4717", "@"}, proof}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		h := &Host{rentedRelayState: newRentedRelayState()}
		if h.SetUnlockRelayCredentials(raw) != nil || len(raw) == 0 {
			return
		}
		s := h.rentedRelayState
		if relayauth.New(nil, 0).AuthenticateUnlockIdentity(key.BoxID(), s.unlockCertificate, s.getRosterChain()) == nil {
			t.Error("a relay that serves no circle accepted the credentials")
		}
	})
}
