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
	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// In the dial-back protocol, a box asks a member to dial its addresses, to learn which of them are
// reachable from the internet. libp2p's AutoNAT is unsuitable: it asks unknown peers, and the dial
// comes from a peer ID that is not on any allow-list. In this protocol the requester is told the
// peer ID in advance:
//
//	requester → member   dialBackRequest   the requester's addresses
//	requester ← member   dialBackOffer     the single-use peer ID that will dial
//	requester → member   dialBackReady     that peer ID is temporarily allowed
//	requester ← member   dialBackResult    the addresses at which the requester answered
//
// The member dials from a new port. Otherwise the dial would pass the NAT through the mapping that
// the requester itself created. A requester cannot make a member dial a third party: an IPv4
// address must be the one from which the requester is connected, and an IPv6 address must be in its
// signed record. A requester is served at most once per minDialBackInterval.
const (
	dialBackProtocol        = "/redhen/call/1"
	minDialBackInterval     = 15 * time.Second // minimum time between two requests from one member
	dialBackExchangeTimeout = 15 * time.Second // for the whole exchange
	dialBackDialTimeout     = 4 * time.Second  // for dialling one address
	maxDialBackAddrs        = 4
	maxDialBackMessageSize  = 256 // bytes per message
	maxConcurrentDialBacks  = 4   // dial-back requests that this box serves at the same time
)

// dialBackRequest asks another box to dial the sender's addresses, to test whether they are
// reachable from the internet.
type dialBackRequest struct {
	Addrs [][]byte `cbor:"1,keyasint"` // encoded netip.AddrPort values
}

// dialBackOffer tells a box that asked for a test dial of its addresses which temporary peer ID
// will dial it.
type dialBackOffer struct {
	TemporaryDialerID ident.BoxID `cbor:"1,keyasint,omitempty"` // empty if the asked box declines to dial
}

// dialBackReady confirms that the box that asked for a test dial accepts connections from the
// temporary peer ID in the dialBackOffer.
type dialBackReady struct {
	Ready bool `cbor:"1,keyasint"`
}

// dialBackResult holds one bit mask per transport. Bit i is set if the requested address i was
// reachable.
type dialBackResult struct {
	TCPSuccessMask  uint8 `cbor:"1,keyasint"`
	QUICSuccessMask uint8 `cbor:"2,keyasint"`
}

// dialBackLimiter limits how often each member can ask this box for a dial-back (a test dial of the
// member's addresses), and how many dial-backs run at once.
type dialBackLimiter struct {
	mu            sync.Mutex
	lastRequestAt map[ident.BoxID]time.Time
	inFlightCount int
}

// tryAcquire reports whether the rate limits allow a dial-back (a test dial of its addresses) for
// box. If it returns true, the caller must call release afterwards.
func (l *dialBackLimiter) tryAcquire(box ident.BoxID, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.lastRequestAt[box]; l.inFlightCount >= maxConcurrentDialBacks || ok && now.Sub(at) < minDialBackInterval {
		return false
	}
	if l.lastRequestAt == nil || len(l.lastRequestAt) > 2*p2papi.MaxMembers {
		l.lastRequestAt = map[ident.BoxID]time.Time{}
	}
	l.lastRequestAt[box] = now
	l.inFlightCount++
	return true
}

func (l *dialBackLimiter) release() {
	l.mu.Lock()
	l.inFlightCount--
	l.mu.Unlock()
}

// decodeDialBackAddrs decodes and validates the addresses in a dial-back request. All of them must
// be public.
func decodeDialBackAddrs(req dialBackRequest) ([]netip.AddrPort, error) {
	if len(req.Addrs) == 0 || len(req.Addrs) > maxDialBackAddrs {
		return nil, fmt.Errorf("dial-back request: %d addresses", len(req.Addrs))
	}
	var out []netip.AddrPort
	for _, raw := range req.Addrs {
		var a netip.AddrPort
		if err := a.UnmarshalBinary(raw); err != nil || a.Port() == 0 || !netaddr.IsPublic(a.Addr()) || a.Addr().Is4In6() || a.Addr().Zone() != "" {
			return nil, fmt.Errorf("dial-back request: bad address")
		}
		out = append(out, a)
	}
	return out, nil
}

// handleDialBack is the stream handler for one dial-back request.
func (h *Host) handleDialBack(ctx context.Context, from ident.BoxID, s Stream) {
	if err := h.performDialBack(ctx, from, s); err != nil {
		h.log.Debug("dial-back failed", "box", from.Short(), "err", err)
		s.Reset()
	}
}

// performDialBack serves one dial-back request: it dials the addresses that the box from sends on
// s, and replies with those that were reachable.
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

// addrOwnershipCheck returns a predicate that reports whether an address belongs to box. It accepts
// the IP addresses from which box is directly connected and the IPv6 addresses in the address
// record that box signed.
func (h *Host) addrOwnershipCheck(box ident.BoxID) func(netip.AddrPort) bool {
	from := map[netip.Addr]bool{}
	_, conns := h.connectionsTo(toPeerID(box))
	for _, c := range conns {
		if isDirectConn(c) {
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

// probeAddrs dials all addresses concurrently over both TCP and QUIC, and reports which dials
// succeeded.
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
		c, err := t.Dial(ctx, a, p) // the handshake verifies that the peer is p
		if err != nil {
			return
		}
		c.Close()
		mu.Lock()
		*bits |= 1 << i
		mu.Unlock()
	}
	for i, a := range addrs {
		wg.Go(func() { dial(netaddr.TCPMultiaddr(a), &result.TCPSuccessMask, i) })
		wg.Go(func() { dial(netaddr.QUICMultiaddr(a), &result.QUICSuccessMask, i) })
	}
	wg.Wait()
	return result
}

// requestDialBack asks a member to dial the given addresses of this box. ok is false if the member
// declined.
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
	if err := wire.Read(s, maxDialBackMessageSize, &offer); err != nil || offer.TemporaryDialerID == "" {
		return result, false, err
	}
	if _, err := ident.ParseBoxID(string(offer.TemporaryDialerID)); err != nil || h.accessPolicy.isMemberOrPairingPartner(offer.TemporaryDialerID) {
		return result, false, fmt.Errorf("dial-back from %q: not a fresh peer ID", offer.TemporaryDialerID)
	}
	h.accessPolicy.addPairingPartner(offer.TemporaryDialerID)
	defer h.closeDisallowedConns()
	defer h.accessPolicy.removePairingPartner(offer.TemporaryDialerID)
	if err := wire.Write(s, dialBackReady{true}); err != nil {
		return result, false, err
	}
	if err := wire.Read(s, maxDialBackMessageSize, &result); err != nil {
		return result, false, err
	}
	return result, true, nil
}

// toPeerID converts a member's box ID to a libp2p peer ID. The box ID was validated when the box
// became a member.
func toPeerID(box ident.BoxID) peer.ID {
	p, _ := peer.Decode(string(box)) // an invalid ID yields the empty ID, which matches no peer
	return p
}
