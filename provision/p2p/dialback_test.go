package p2p

import (
	"net/netip"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/wire"
)

func TestDecodeDialBackAddrs_AcceptsOnlyPublicAddresses(t *testing.T) {
	request := func(list ...string) dialBackRequest {
		var a dialBackRequest
		for _, s := range list {
			raw, _ := netip.MustParseAddrPort(s).MarshalBinary()
			a.Addrs = append(a.Addrs, raw)
		}
		return a
	}
	for _, c := range []struct {
		name    string
		request dialBackRequest
		ok      bool
	}{
		{"none", request(), false},
		{"one", request("8.0.0.1:4717"), true},
		{"IPv6", request("[2606:4700::1]:4717"), true},
		{"private", request("192.168.1.2:4717"), false},
		{"a provider's", request("100.64.0.1:4717"), false},
		{"loopback", request("127.0.0.1:4717"), false},
		{"no port", request("8.0.0.1:0"), false},
		{"in the clothes of IPv6", request("[::ffff:8.0.0.1]:4717"), false},
		{"five", request("8.0.0.1:1", "8.0.0.1:2", "8.0.0.1:3", "8.0.0.1:4", "8.0.0.1:5"), false},
		{"garbage", dialBackRequest{Addrs: [][]byte{{1, 2, 3}}}, false},
	} {
		if _, err := decodeDialBackAddrs(c.request); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func FuzzDecodeAsk(f *testing.F) {
	raw, _ := netip.MustParseAddrPort("8.0.0.1:4717").MarshalBinary()
	f.Add(wire.MustMarshal(dialBackRequest{Addrs: [][]byte{raw}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var request dialBackRequest
		if len(b) > maxDialBackMessageSize || wire.Unmarshal(b, &request) != nil {
			return
		}
		addrs, err := decodeDialBackAddrs(request)
		if err != nil {
			return
		}
		if len(addrs) > maxDialBackAddrs {
			t.Fatalf("%d addresses", len(addrs))
		}
		for _, a := range addrs {
			if !netaddr.IsPublic(a.Addr()) || a.Port() == 0 {
				t.Fatalf("calls %v", a)
			}
		}
	})
}

// TestDialBack_RefusesForeignAddressesAndLimitsRate checks the dial-back, in which a box tests
// another box's reachability by dialling it on request. The box must dial only the requester's own
// addresses, and must limit the rate and concurrency of such tests.
func TestDialBack_RefusesForeignAddressesAndLimitsRate(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	startAndDial(t, a, b)
	victim := mustParseAddrs("8.0.0.9:4717")
	if _, ok, err := a.requestDialBack(t.Context(), b.Self(), victim); ok || err != nil {
		t.Errorf("called somebody else: %v, %v", ok, err)
	}
	if isOwnAddr := b.addrOwnershipCheck(a.Self()); !isOwnAddr(mustParseAddrs("127.0.0.1:1")[0]) || isOwnAddr(victim[0]) {
		t.Error("own addresses are taken for others', or the other way")
	}
	var c dialBackLimiter
	now := time.Now()
	box := a.Self()
	if !c.tryAcquire(box, now) || c.tryAcquire(box, now.Add(minDialBackInterval-1)) || !c.tryAcquire(box, now.Add(minDialBackInterval)) {
		t.Error("the pause between two calls is not kept")
	}
	for i := range 2 * maxConcurrentDialBacks {
		c.tryAcquire(ident.BoxID(rune('a'+i)), now)
	}
	if c.inFlightCount != maxConcurrentDialBacks {
		t.Errorf("%d calls at once, want %d", c.inFlightCount, maxConcurrentDialBacks)
	}
}
