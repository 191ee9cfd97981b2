package p2p

import (
	"cmp"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/netaddr"
)

// Meter returns the meter that counts this host's traffic with the internet.
func (h *Host) Meter() *lan.Meter { return &cmp.Or(h.cfg.parent, h).meter }

// tcpTrafficReporter counts the streams of peers that are connected over TCP, because libp2p does
// not expose those sockets. UDP traffic is counted at its sockets, and the traffic of a relayed
// connection on the connection to the relay.
type tcpTrafficReporter struct {
	relayTrafficReporter // supplies the methods that do nothing
	host                 *Host
}

// LogSentMessageStream counts bytes that were sent on a stream.
func (r tcpTrafficReporter) LogSentMessageStream(bytes int64, _ protocol.ID, to peer.ID) {
	n := r.host.addrFilter.net.Load()
	if n == nil {
		return
	}
	for _, c := range (*n).ConnsToPeer(to) {
		if addr := c.RemoteMultiaddr(); netaddr.IsTCP(addr) && addr[len(addr)-1].Code() == ma.P_TCP {
			r.host.Meter().Add(netaddr.AddrPort(addr).Addr(), int(bytes))
			return
		}
	}
}

// LogRecvMessageStream counts bytes that were received on a stream.
func (r tcpTrafficReporter) LogRecvMessageStream(bytes int64, proto protocol.ID, from peer.ID) {
	r.LogSentMessageStream(bytes, proto, from)
}
