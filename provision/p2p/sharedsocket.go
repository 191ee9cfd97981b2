package p2p

import (
	"context"
	"net"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
	"go.uber.org/fx"
	"golang.org/x/net/ipv4"

	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/mainline"
)

// The Mainline DHT client uses the IPv4 socket on which QUIC listens, so that DHT nodes report the
// public port that other boxes must dial. quic-go cannot separate the two protocols, because the
// first byte of a DHT message is also valid for QUIC. The wrappers below take out the packets that
// parse as DHT messages, which an encrypted QUIC packet does not.

// quicSockets returns the option that makes libp2p open its UDP sockets with listen. The option
// replaces libp2p's own constructor in its package config, so it repeats that constructor's resource
// accounting, address verification and cleanup.
func (h *Host) quicSockets(listen func(string, *net.UDPAddr) (net.PacketConn, error)) libp2p.Option {
	return libp2p.QUICReuse(func(resetKey quic.StatelessResetKey, tokenKey quic.TokenGeneratorKey, limits network.ResourceManager, lifecycle fx.Lifecycle) (*quicreuse.ConnManager, error) {
		opts := []quicreuse.Option{
			quicreuse.OverrideListenUDP(listen),
			quicreuse.VerifySourceAddress(limits.VerifySourceAddress),
			quicreuse.ConnContext(func(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
				return openInboundScope(ctx, limits, client.RemoteAddr)
			}),
		}
		if h.cfg.ListenUDP != nil {
			opts = append(opts, quicreuse.OverrideSourceIPSelector(func() (quicreuse.SourceIPSelector, error) {
				return fixedSourceIP(h.cfg.ListenIP.AsSlice()), nil
			}))
		}
		manager, err := quicreuse.NewConnManager(resetKey, tokenKey, opts...)
		if err == nil {
			lifecycle.Append(fx.StopHook(manager.Close))
		}
		return manager, err
	})
}

// openInboundScope counts an inbound QUIC connection against the limits until ctx is done.
func openInboundScope(ctx context.Context, limits network.ResourceManager, remote net.Addr) (context.Context, error) {
	addr, _ := quicreuse.ToQuicMultiaddr(remote, quic.Version1) // the resource manager accepts nil
	scope, err := limits.OpenConnection(network.DirInbound, false, addr)
	if err != nil {
		return ctx, err
	}
	context.AfterFunc(ctx, scope.Done)
	return network.WithConnManagementScope(ctx, scope), nil
}

// fixedSourceIP replaces the operating system's routing table if [Config.ListenUDP] is set.
type fixedSourceIP net.IP

// PreferredSourceIPForDestination returns the same address for every destination.
func (s fixedSourceIP) PreferredSourceIPForDestination(*net.UDPAddr) (net.IP, error) {
	return net.IP(s), nil
}

// listenUDP opens a UDP socket of the operating system, or of [Config.ListenUDP].
func (h *Host) listenUDP(network string, addr *net.UDPAddr) (net.PacketConn, error) {
	if h.cfg.ListenUDP != nil {
		return h.cfg.ListenUDP(network, addr)
	}
	return net.ListenUDP(network, addr)
}

// listenSharedUDP is like listenUDP, but counts the socket's traffic and shares the listening IPv4
// socket with the Mainline client. The sockets that libp2p opens only for dialling have port 0.
func (h *Host) listenSharedUDP(network string, addr *net.UDPAddr) (net.PacketConn, error) {
	conn, err := h.listenUDP(network, addr)
	switch {
	case err != nil:
		return nil, err
	case network != "udp4" || addr.Port == 0:
		return shareSocket(conn, nil, h.Meter()), nil
	}
	return shareSocket(conn, h.mainline, h.Meter()), nil
}

// shareSocket makes client, which may be nil, send from conn, and returns the socket that QUIC must
// use.
func shareSocket(conn net.PacketConn, client *mainline.Client, meter *lan.Meter) net.PacketConn {
	shared := sharedPacketConn{conn, client, meter}
	if client != nil {
		client.SetSocket(shared)
	}
	if udp, ok := conn.(*net.UDPConn); ok {
		return &sharedUDPConn{udp, shared, ipv4.NewPacketConn(udp)}
	}
	return shared
}

// sharedPacketConn is a socket that passes DHT messages to a client instead of returning them.
type sharedPacketConn struct {
	net.PacketConn
	client *mainline.Client // nil if the socket carries only QUIC
	meter  *lan.Meter
}

// consume counts a received packet, and reports whether it was a DHT message.
func (c sharedPacketConn) consume(packet []byte, from net.Addr) bool {
	c.meter.AddAt(from, len(packet))
	return c.client != nil && c.client.HandlePacket(packet, from)
}

// WriteTo counts and sends a packet.
func (c sharedPacketConn) WriteTo(b []byte, to net.Addr) (int, error) {
	n, err := c.PacketConn.WriteTo(b, to)
	c.meter.AddAt(to, n)
	return n, err
}

// ReadFrom returns the next packet that is not a DHT message.
func (c sharedPacketConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err != nil || !c.consume(b[:n], from) {
			return n, from, err
		}
	}
}

// SetReadBuffer does nothing. It keeps quic-go from warning about a simulated socket.
func (sharedPacketConn) SetReadBuffer(int) error { return nil }

// SetWriteBuffer does nothing. It keeps quic-go from warning about a simulated socket.
func (sharedPacketConn) SetWriteBuffer(int) error { return nil }

// sharedUDPConn is the [sharedPacketConn] for a socket of the operating system. It has all methods
// of [net.UDPConn], so quic-go keeps using batched reads, segmentation offload and ECN.
type sharedUDPConn struct {
	*net.UDPConn
	single sharedPacketConn
	batch  *ipv4.PacketConn
}

// ReadFrom returns the next packet that is not a DHT message.
func (c *sharedUDPConn) ReadFrom(b []byte) (int, net.Addr, error) { return c.single.ReadFrom(b) }

// WriteTo counts and sends a packet.
func (c *sharedUDPConn) WriteTo(b []byte, to net.Addr) (int, error) { return c.single.WriteTo(b, to) }

// WriteMsgUDP counts and sends one packet, or several with segmentation offload.
func (c *sharedUDPConn) WriteMsgUDP(b, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	n, oobn, err = c.UDPConn.WriteMsgUDP(b, oob, to)
	c.single.meter.Add(to.AddrPort().Addr(), n)
	return n, oobn, err
}

// ReadBatch reads packets and turns the DHT messages into empty packets, which quic-go ignores. It
// must not reorder the messages, because quic-go tracks their buffers by position.
func (c *sharedUDPConn) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	n, err := c.batch.ReadBatch(messages, flags)
	for i := range max(n, 0) {
		if m := &messages[i]; c.single.consume(m.Buffers[0][:m.N], m.Addr) {
			m.N = 0
		}
	}
	return n, err
}
