package p2p

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	relayproto "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

// A rented relay is a host with a public address that belongs to no circle. It forwards traffic
// between the boxes of each circle that its operator has allowed (a tenant), and sees only
// encrypted data. A box proves its membership by presenting the circle's roster chain, a
// self-verifying chain of signed changes.
const (
	rosterChainProtocol     = "/redhen/chain/1"
	hostnamesProtocol       = "/redhen/names/1"
	maxRosterChainSize      = wire.MaxFrameSize
	maxHostnamesMessageSize = relayauth.MaxHostnamesPerBox * 256 // bytes
	relayRequestTimeout     = 20 * time.Second
	relayAuthTimeout        = 15 * time.Second      // a peer must prove its circle membership within this time
	maxRelayConnsPerCircle  = 2 * p2papi.MaxMembers // connections from the boxes of one circle
	maxRelayReservations    = 512                   // boxes of all circles
)

// rosterChainReply is a relay server's reply to a box that has presented its circle's signed
// membership log (the roster chain) to get access.
type rosterChainReply struct {
	Authorized bool `cbor:"1,keyasint"` // the box is a member of an allowed circle
}

// RelayTenants returns the registry of the circles that this host serves as a standalone relay
// server. It returns nil if the host is an ordinary box.
func (h *Host) RelayTenants() *relayauth.Registry { return h.accessPolicy.relayTenants }

// RemoteAddrs returns the remote addresses of the direct connections to a peer.
func (h *Host) RemoteAddrs(box ident.BoxID) (addrs []netip.AddrPort) {
	for _, c := range h.libp2pHost.Network().ConnsToPeer(toPeerID(box)) {
		if isDirectConn(c) {
			addrs = append(addrs, netaddr.AddrPort(c.RemoteMultiaddr()))
		}
	}
	return addrs
}

// handleTenantHeartbeats answers a box's heartbeats on a relay server, and closes the connection
// when they stop. That ends the visitors' connections to a box that has lost power, so browsers
// reconnect to another box within seconds. A live box gives the connection up after the same time.
func (h *Host) handleTenantHeartbeats(ctx context.Context, from ident.BoxID, s Stream) {
	if ns, ok := s.(network.Stream); ok {
		s = watchdogStream{ns, (maxMissedHeartbeats + 1) * h.cfg.HeartbeatInterval}
	}
	h.handleHeartbeats(ctx, from, s)
}

// watchdogStream is a stream that closes its whole connection if a read takes longer than timeout.
type watchdogStream struct {
	network.Stream
	timeout time.Duration
}

func (s watchdogStream) Read(b []byte) (int, error) {
	s.SetReadDeadline(time.Now().Add(s.timeout))
	n, err := s.Stream.Read(b)
	if isTimeout(err) {
		s.Conn().Close()
	}
	return n, err
}

// TenantStats returns usage statistics for the circles that this host serves as a standalone relay
// server. It returns nil if the host is an ordinary box.
func (h *Host) TenantStats() []relayauth.TenantStats {
	if h.accessPolicy.relayTenants == nil {
		return nil
	}
	connected := map[ident.BoxID]bool{}
	for _, c := range h.libp2pHost.Network().Conns() {
		connected[toBoxID(c.RemotePeer())] = true
	}
	return h.accessPolicy.relayTenants.Stats(func(b ident.BoxID) bool { return connected[b] })
}

// handleRosterChain runs on a relay server. It handles a stream on which a box presents the signed
// membership log of its circle, and replies whether the box may use the relay.
func (h *Host) handleRosterChain(_ context.Context, from ident.BoxID, s Stream) {
	var chain [][]byte
	h.authenticateRelayClient(from, s, &chain, func() error { return h.RelayTenants().Authenticate(from, chain) })
}

// authenticateRelayClient reads a message into proof, and replies whether verify accepts it.
func (h *Host) authenticateRelayClient(from ident.BoxID, s Stream, proof any, verify func() error) {
	done, ok := h.RelayTenants().BeginRosterChainRead(from)
	if !ok {
		s.Reset()
		return
	}
	defer done()
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	err := wire.Read(s, maxRosterChainSize, proof)
	if err == nil {
		err = verify()
	}
	if err != nil {
		h.log.Info("rejected roster chain", "box", from.Short(), "err", err)
	}
	wire.Write(s, rosterChainReply{Authorized: err == nil})
}

type hostnamesReply struct {
	OK bool `cbor:"1,keyasint"`
}

// handleHostnames runs on a relay server. It handles a stream on which a box registers the
// hostnames for which the relay should forward web visitors to it.
func (h *Host) handleHostnames(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	var names []string
	err := wire.Read(s, maxHostnamesMessageSize, &names)
	if err == nil {
		err = h.accessPolicy.relayTenants.RegisterHostnames(from, names, time.Now())
	}
	if err != nil {
		h.log.Info("rejected host names", "box", from.Short(), "err", err)
	}
	if err != nil && !errors.Is(err, relayauth.ErrInvalidHostnames) {
		s.Reset() // a box repeats an unanswered request, but not a rejected one
		return
	}
	wire.Write(s, hostnamesReply{OK: err == nil})
}

// BoxesForHostname returns the boxes that serve a hostname and are connected to this relay server.
// If the hostname is that of one house, house holds the boxes of that house. others holds the
// circle's remaining boxes that serve the hostname. known reports whether any box, connected or
// not, has registered the hostname.
func (h *Host) BoxesForHostname(name string) (house, others []ident.BoxID, known bool) {
	house, others = h.accessPolicy.relayTenants.BoxesForHostname(name, time.Now())
	known = len(house)+len(others) > 0
	return h.filterConnected(house), h.filterConnected(others), known
}

// IsCircleHostname reports whether a hostname registered at this relay server names a circle or one
// of its houses, rather than a website that the circle hosts.
func (h *Host) IsCircleHostname(name string) bool {
	return h.accessPolicy.relayTenants.IsCircleHostname(name)
}

// BoxesServingVisitors returns the boxes that are connected to this relay server and have
// registered at least one hostname for web visitors, grouped by circle.
func (h *Host) BoxesServingVisitors() (circles [][]ident.BoxID) {
	for _, boxes := range h.accessPolicy.relayTenants.BoxesServingVisitors(time.Now()) {
		if boxes = h.filterConnected(boxes); len(boxes) > 0 {
			circles = append(circles, boxes)
		}
	}
	return circles
}

// filterConnected removes the boxes that are not connected to this relay. It modifies the slice in
// place.
func (h *Host) filterConnected(boxes []ident.BoxID) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool {
		return h.libp2pHost.Network().Connectedness(toPeerID(b)) != network.Connected
	})
}

// errDailyQuotaExceeded indicates that a circle has used up its daily byte quota at the relay.
var errDailyQuotaExceeded = errors.New("the circle has exceeded its daily relay quota")

// meteredStream is a stream over which a relay server forwards web visitors' traffic to a box. That
// traffic counts against the circle's daily byte quota, like traffic between boxes. Reads and
// writes fail once the quota is used up.
type meteredStream struct {
	Stream
	tenantRegistry *relayauth.Registry
	box            ident.BoxID
}

func (m meteredStream) Read(b []byte) (int, error) {
	n, err := m.Stream.Read(b)
	return n, cmp.Or(err, m.chargeBytes(n))
}

func (m meteredStream) Write(b []byte) (int, error) {
	n, err := m.Stream.Write(b)
	return n, cmp.Or(err, m.chargeBytes(n))
}

func (m meteredStream) chargeBytes(n int) error {
	now := time.Now()
	m.tenantRegistry.RecordTraffic(m.box, int64(n), now)
	if m.tenantRegistry.IsOverQuota(m.box, now) {
		return errDailyQuotaExceeded
	}
	return nil
}

// enforceRelayLimits runs on a relay server until ctx is done. It periodically disconnects peers
// that have not proved membership of an allowed circle, closes a circle's excess connections, and
// resets the relayed connections of circles that have used up their daily byte quota.
func (h *Host) enforceRelayLimits(ctx context.Context) {
	for sleep.For(ctx, relayAuthTimeout/3) == nil {
		h.accessPolicy.relayTenants.ExpireGuests(h.hasCircuit, time.Now())
		connCounts := map[ident.CircleID]int{}
		for _, c := range h.libp2pHost.Network().Conns() {
			box := toBoxID(c.RemotePeer())
			circle, isTenant := h.accessPolicy.relayTenants.CircleOf(box)
			connCounts[circle]++
			switch {
			case isTenant && connCounts[circle] > maxRelayConnsPerCircle:
				c.Close()
			case h.accessPolicy.relayTenants.IsOverQuota(box, time.Now()):
				resetRelayStreams(c)
			case !h.accessPolicy.relayTenants.MayUseRelay(box) && !h.accessPolicy.relayTenants.IsGuest(box) && time.Since(c.Stat().Opened) > relayAuthTimeout:
				h.logRejection(box, "a relay")
				c.Close()
			}
		}
	}
}

func resetRelayStreams(c network.Conn) {
	for _, s := range c.GetStreams() {
		if isRelayProtocol(s.Protocol()) {
			s.Reset()
		}
	}
}

func isRelayProtocol(p protocol.ID) bool {
	return p == relayproto.ProtoIDv2Hop || p == relayproto.ProtoIDv2Stop
}

// relayTrafficReporter is a [metrics.Reporter] that counts the bytes that a relay forwards. Each
// byte is sent exactly once, to one box, so only sent bytes count against a circle's quota.
type relayTrafficReporter struct{ tenantRegistry *relayauth.Registry }

var _ metrics.Reporter = relayTrafficReporter{}

// LogSentMessageStream charges bytes sent on relay streams to the circle of the receiving box.
func (r relayTrafficReporter) LogSentMessageStream(bytes int64, proto protocol.ID, to peer.ID) {
	if isRelayProtocol(proto) {
		r.tenantRegistry.RecordTraffic(toBoxID(to), bytes, time.Now())
		r.tenantRegistry.RecordGuestTraffic(toBoxID(to), bytes)
	}
}

// LogSentMessage does nothing.
func (relayTrafficReporter) LogSentMessage(int64) {}

// LogRecvMessage does nothing.
func (relayTrafficReporter) LogRecvMessage(int64) {}

// LogRecvMessageStream counts the bytes that a box sends while it is joining a circle.
func (r relayTrafficReporter) LogRecvMessageStream(bytes int64, proto protocol.ID, from peer.ID) {
	if isRelayProtocol(proto) {
		r.tenantRegistry.RecordGuestTraffic(toBoxID(from), bytes)
	}
}

// GetBandwidthForPeer returns zero statistics.
func (relayTrafficReporter) GetBandwidthForPeer(peer.ID) (s metrics.Stats) { return s }

// GetBandwidthForProtocol returns zero statistics.
func (relayTrafficReporter) GetBandwidthForProtocol(protocol.ID) (s metrics.Stats) { return s }

// GetBandwidthTotals returns zero statistics.
func (relayTrafficReporter) GetBandwidthTotals() (s metrics.Stats) { return s }

// GetBandwidthByPeer returns nil.
func (relayTrafficReporter) GetBandwidthByPeer() map[peer.ID]metrics.Stats { return nil }

// GetBandwidthByProtocol returns nil.
func (relayTrafficReporter) GetBandwidthByProtocol() map[protocol.ID]metrics.Stats { return nil }

// Reset does nothing.
func (relayTrafficReporter) Reset() {}

// TrimIdle does nothing.
func (relayTrafficReporter) TrimIdle(time.Time) {}
