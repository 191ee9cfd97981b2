package p2p

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	relayproto "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"

	"redhen/provision/ident"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// A rented relay is a host with an address of its own that belongs to no circle. It
// passes on what the boxes of those circles send each other that its operator allowed,
// and sees only what they encrypted. A box proves that it belongs to a circle by
// showing the circle's chain of signed changes, which proves itself.
const (
	rosterChainProtocol     = "/redhen/chain/1"
	hostnamesProtocol       = "/redhen/names/1"
	maxRosterChainSize      = wire.MaxFrameSize
	maxHostnamesMessageSize = relayauth.MaxHostnames * 256 // bytes
	relayRequestTimeout     = 20 * time.Second
	relayAuthTimeout        = 15 * time.Second // who has not shown a chain by then has no business here
)

type rosterChainReply struct {
	Authorized bool `cbor:"1,keyasint"` // the box belongs to a circle that is allowed
}

// Tenants returns the circles that a relay serves, none for a box.
func (h *Host) Tenants() []relayauth.TenantStats {
	if h.accessPolicy.tenants == nil {
		return nil
	}
	connected := map[ident.BoxID]bool{}
	for _, c := range h.libp2pHost.Network().Conns() {
		connected[toBoxID(c.RemotePeer())] = true
	}
	return h.accessPolicy.tenants.Stats(func(b ident.BoxID) bool { return connected[b] })
}

// handleRosterChain serves a box that shows the chain of its circle.
func (h *Host) handleRosterChain(_ context.Context, from ident.BoxID, s Stream) {
	r := h.accessPolicy.tenants
	if r == nil || !r.AdjustChainReads(1) {
		s.Reset()
		return
	}
	defer r.AdjustChainReads(-1)
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	var chain [][]byte
	err := wire.Read(s, maxRosterChainSize, &chain)
	if err == nil && len(chain) > roster.MaxChanges {
		err = relayauth.ErrNotAllowed
	}
	if err == nil {
		err = r.AddRosterChain(chain)
	}
	if err != nil {
		h.log.Info("chain refused", "box", from.Short(), "err", err)
	}
	wire.Write(s, rosterChainReply{Authorized: err == nil && r.IsTenant(from)})
}

type hostnamesReply struct {
	OK bool `cbor:"1,keyasint"`
}

// handleHostnames serves a box that says by which names visitors may ask for it.
func (h *Host) handleHostnames(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	var names []string
	err := wire.Read(s, maxHostnamesMessageSize, &names)
	if err == nil {
		err = h.accessPolicy.tenants.RegisterHostnames(from, names, time.Now())
	}
	if err != nil {
		h.log.Info("names refused", "box", from.Short(), "err", err)
	}
	wire.Write(s, hostnamesReply{OK: err == nil})
}

// BoxesForHostname returns, for a relay, the boxes that serve visitors who ask for a name and are
// connected, those of the house that it names and the others of the circle; known: a box
// said that it serves the name.
func (h *Host) BoxesForHostname(name string) (house, others []ident.BoxID, known bool) {
	house, others = h.accessPolicy.tenants.BoxesForHostname(name, time.Now())
	known = len(house)+len(others) > 0
	return h.filterConnected(house), h.filterConnected(others), known
}

// IsCircleHostname reports, for a relay, whether a name is that of a circle or of a house, and not of a site.
func (h *Host) IsCircleHostname(name string) bool {
	return h.accessPolicy.tenants.IsCircleHostname(name)
}

// BoxesServingVisitors returns, for a relay, the boxes that serve visitors of any name and are
// connected, those of one circle together.
func (h *Host) BoxesServingVisitors() (circles [][]ident.BoxID) {
	for _, boxes := range h.accessPolicy.tenants.BoxesServingVisitors(time.Now()) {
		if boxes = h.filterConnected(boxes); len(boxes) > 0 {
			circles = append(circles, boxes)
		}
	}
	return circles
}

// filterConnected leaves of boxes those that are connected to this relay.
func (h *Host) filterConnected(boxes []ident.BoxID) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool {
		return h.libp2pHost.Network().Connectedness(toPeerID(b)) != network.Connected
	})
}

// errDailyQuotaExceeded says that a circle has used up its day at a relay.
var errDailyQuotaExceeded = errors.New("the circle has used up its day")

// meteredStream is a stream from a relay to a box. What it brings for visitors counts as what
// boxes send each other does, and ends with the circle's day.
type meteredStream struct {
	Stream
	tenants *relayauth.Registry
	box     ident.BoxID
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
	m.tenants.RecordTraffic(m.box, int64(n), now)
	if m.tenants.IsOverQuota(m.box, now) {
		return errDailyQuotaExceeded
	}
	return nil
}

// enforceRelayLimits ends the connections of those who have not shown a chain, and what passes for
// a circle that has used up its day, until ctx ends.
func (h *Host) enforceRelayLimits(ctx context.Context) {
	for sleepCtx(ctx, relayAuthTimeout/3) {
		for _, c := range h.libp2pHost.Network().Conns() {
			box := toBoxID(c.RemotePeer())
			switch {
			case h.accessPolicy.tenants.IsOverQuota(box, time.Now()):
				resetRelayStreams(c)
			case !h.accessPolicy.tenants.IsTenant(box) && time.Since(c.Stat().Opened) > relayAuthTimeout:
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

// relayTrafficReporter counts what a relay passes on: each byte is sent on once, to one box. It wants
// to know nothing else.
type relayTrafficReporter struct{ tenants *relayauth.Registry }

var _ metrics.Reporter = relayTrafficReporter{}

// LogSentMessageStream counts.
func (p relayTrafficReporter) LogSentMessageStream(bytes int64, proto protocol.ID, to peer.ID) {
	if isRelayProtocol(proto) {
		p.tenants.RecordTraffic(toBoxID(to), bytes, time.Now())
	}
}

// LogSentMessage does nothing.
func (relayTrafficReporter) LogSentMessage(int64) {}

// LogRecvMessage does nothing.
func (relayTrafficReporter) LogRecvMessage(int64) {}

// LogRecvMessageStream does nothing.
func (relayTrafficReporter) LogRecvMessageStream(int64, protocol.ID, peer.ID) {}

// GetBandwidthForPeer returns nothing.
func (relayTrafficReporter) GetBandwidthForPeer(peer.ID) (s metrics.Stats) { return s }

// GetBandwidthForProtocol returns nothing.
func (relayTrafficReporter) GetBandwidthForProtocol(protocol.ID) (s metrics.Stats) { return s }

// GetBandwidthTotals returns nothing.
func (relayTrafficReporter) GetBandwidthTotals() (s metrics.Stats) { return s }

// GetBandwidthByPeer returns nothing.
func (relayTrafficReporter) GetBandwidthByPeer() map[peer.ID]metrics.Stats { return nil }

// GetBandwidthByProtocol returns nothing.
func (relayTrafficReporter) GetBandwidthByProtocol() map[protocol.ID]metrics.Stats { return nil }

// Reset does nothing.
func (relayTrafficReporter) Reset() {}

// TrimIdle does nothing.
func (relayTrafficReporter) TrimIdle(time.Time) {}
