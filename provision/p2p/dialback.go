package p2p

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/wire"
)

// "Call me back": a member dials the addresses of another, so that this learns at
// which of them it can be reached from outside. libp2p's AutoNAT asks strangers, and
// is called by a name that no allow-list knows. Here the asker is told the name first:
//
//	asker  → member  dialBackRequest   these are my addresses
//	asker  ← member  dialBackOffer  this name will call (made for this one time)
//	asker  → member  dialBackReady let in for a moment
//	asker  ← member  dialBackResult  which of them answered as the asker
//
// The call comes from a fresh port, or it would pass the NAT by the door that the
// asker itself opened. A member cannot have us call anybody but itself: an IPv4
// address must be the one from which it is connected to us, an IPv6 address one
// that it signed; and it may ask once in minDialBackInterval.
const (
	dialBackProtocol        = "/redhen/call/1"
	minDialBackInterval     = 15 * time.Second // between two asks of a member
	dialBackExchangeTimeout = 15 * time.Second // for all of it
	dialBackDialTimeout     = 4 * time.Second  // for one address
	maxDialBackAddrs        = 4
	maxDialBackMessageSize  = 256 // bytes of each message
	maxConcurrentDialBacks  = 4   // at once
)

type dialBackRequest struct {
	Addrs [][]byte `cbor:"1,keyasint"` // netip.AddrPort
}

type dialBackOffer struct {
	DialerID ident.BoxID `cbor:"1,keyasint,omitempty"` // "" = not now
}

type dialBackReady struct {
	Ready bool `cbor:"1,keyasint"`
}

// dialBackResult has a bit for each address that was asked about.
type dialBackResult struct {
	TCP  uint8 `cbor:"1,keyasint"`
	QUIC uint8 `cbor:"2,keyasint"`
}

// dialBackLimiter bounds what members make us dial.
type dialBackLimiter struct {
	mu          sync.Mutex
	lastRequest map[ident.BoxID]time.Time
	inFlight    int
}

// tryAcquire reports whether the box may have a call now; end must then follow.
func (c *dialBackLimiter) tryAcquire(box ident.BoxID, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, ok := c.lastRequest[box]; c.inFlight >= maxConcurrentDialBacks || ok && now.Sub(at) < minDialBackInterval {
		return false
	}
	if c.lastRequest == nil || len(c.lastRequest) > 2*MaxMembers {
		c.lastRequest = map[ident.BoxID]time.Time{}
	}
	c.lastRequest[box] = now
	c.inFlight++
	return true
}

func (c *dialBackLimiter) release() {
	c.mu.Lock()
	c.inFlight--
	c.mu.Unlock()
}

// decodeDialBackAddrs checks what a member asks us to call.
func decodeDialBackAddrs(req dialBackRequest) ([]netip.AddrPort, error) {
	if len(req.Addrs) == 0 || len(req.Addrs) > maxDialBackAddrs {
		return nil, fmt.Errorf("call: %d addresses", len(req.Addrs))
	}
	var out []netip.AddrPort
	for _, raw := range req.Addrs {
		var a netip.AddrPort
		if err := a.UnmarshalBinary(raw); err != nil || a.Port() == 0 || !netaddr.IsPublic(a.Addr()) || a.Addr().Is4In6() || a.Addr().Zone() != "" {
			return nil, fmt.Errorf("call: bad address")
		}
		out = append(out, a)
	}
	return out, nil
}

// handleDialBack serves one ask.
func (h *Host) handleDialBack(ctx context.Context, from ident.BoxID, s Stream) {
	if err := h.performDialBack(ctx, from, s); err != nil {
		h.log.Debug("call back", "box", from.Short(), "err", err)
		s.Reset()
	}
}

func (h *Host) performDialBack(ctx context.Context, from ident.BoxID, s Stream) error {
	s.SetDeadline(time.Now().Add(dialBackExchangeTimeout))
	var req dialBackRequest
	if err := wire.Read(s, maxDialBackMessageSize, &req); err != nil {
		return err
	}
	addrs, err := decodeDialBackAddrs(req)
	if err != nil {
		return err
	}
	isOwnAddr := h.addrOwnershipCheck(from)
	for _, a := range addrs {
		if !isOwnAddr(a) {
			return wire.Write(s, dialBackOffer{})
		}
	}
	if !h.dialBackLimiter.tryAcquire(from, time.Now()) {
		return wire.Write(s, dialBackOffer{})
	}
	defer h.dialBackLimiter.release()
	dialer, err := h.newEphemeralHost()
	if err != nil {
		return err
	}
	defer dialer.Close()
	if err := wire.Write(s, dialBackOffer{toBoxID(dialer.ID())}); err != nil {
		return err
	}
	var ready dialBackReady
	if err := wire.Read(s, maxDialBackMessageSize, &ready); err != nil || !ready.Ready {
		return err
	}
	return wire.Write(s, probeAddrs(ctx, dialer, toPeerID(from), addrs))
}

// addrOwnershipCheck says which addresses are those of a member: what it comes from, and the
// IPv6 addresses that it signed.
func (h *Host) addrOwnershipCheck(box ident.BoxID) func(netip.AddrPort) bool {
	from := map[netip.Addr]bool{}
	_, conns := h.connectionsTo(toPeerID(box))
	for _, c := range conns {
		if isDirect(c) {
			from[netaddr.AddrPort(c.RemoteMultiaddr()).Addr()] = true
		}
	}
	for _, a := range h.addrBook.Addrs(box) {
		if a.Addr().Is6() {
			from[a.Addr()] = true
		}
	}
	return func(a netip.AddrPort) bool { return from[a.Addr()] }
}

// probeAddrs dials every address by both transports, at once.
func probeAddrs(ctx context.Context, dialer host.Host, p peer.ID, addrs []netip.AddrPort) (result dialBackResult) {
	net, ok := dialer.Network().(interface {
		TransportForDialing(ma.Multiaddr) transport.Transport
	})
	if !ok {
		return result
	}
	ctx, cancel := context.WithTimeout(ctx, dialBackDialTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	dial := func(a ma.Multiaddr, bits *uint8, i int) {
		t := net.TransportForDialing(a)
		if t == nil {
			return
		}
		c, err := t.Dial(ctx, a, p) // p is proved by the handshake
		if err != nil {
			return
		}
		c.Close()
		mu.Lock()
		*bits |= 1 << i
		mu.Unlock()
	}
	for i, a := range addrs {
		wg.Go(func() { dial(netaddr.TCPMultiaddr(a), &result.TCP, i) })
		wg.Go(func() { dial(netaddr.QUICMultiaddr(a), &result.QUIC, i) })
	}
	wg.Wait()
	return result
}

// requestDialBack has a member call our addresses back. ok is false when it would not.
func (h *Host) requestDialBack(ctx context.Context, member ident.BoxID, addrs []netip.AddrPort) (result dialBackResult, ok bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialBackExchangeTimeout)
	defer cancel()
	s, err := h.Open(ctx, member, dialBackProtocol)
	if err != nil {
		return result, false, err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(dialBackExchangeTimeout))
	var req dialBackRequest
	for _, a := range addrs {
		raw, _ := a.MarshalBinary() // never fails
		req.Addrs = append(req.Addrs, raw)
	}
	if err := wire.Write(s, req); err != nil {
		return result, false, err
	}
	var offer dialBackOffer
	if err := wire.Read(s, maxDialBackMessageSize, &offer); err != nil || offer.DialerID == "" {
		return result, false, err
	}
	if _, err := ident.ParseBoxID(string(offer.DialerID)); err != nil || h.accessPolicy.isMemberOrPartner(offer.DialerID) {
		return result, false, fmt.Errorf("call from %q: not a fresh name", offer.DialerID)
	}
	h.accessPolicy.addPairingPartner(offer.DialerID)
	defer h.closeDisallowedConns()
	defer h.accessPolicy.removePairingPartner(offer.DialerID)
	if err := wire.Write(s, dialBackReady{true}); err != nil {
		return result, false, err
	}
	if err := wire.Read(s, maxDialBackMessageSize, &result); err != nil {
		return result, false, err
	}
	return result, true, nil
}

// toPeerID converts the name of a member, which was parsed when it became one.
func toPeerID(box ident.BoxID) peer.ID {
	p, _ := peer.Decode(string(box)) // of a name that is none, the empty one: nobody's
	return p
}
