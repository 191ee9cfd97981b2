package p2p

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/libp2p/go-libp2p/x/rate"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"redhen/provision/p2p/mainline"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/p2papi"
)

// directDialTimeout limits each step of a hole punch, which consists of one direct dial and up to
// three punches. A reachable box answers well within this time.
const directDialTimeout = 1500 * time.Millisecond

// listen creates the libp2p host and makes it listen on one port for both TCP and QUIC.
func (h *Host) listen() error {
	h.mainline = mainline.NewClient(mainline.Config{LookupHost: h.cfg.LookupHost, Logger: h.log})
	port := uint16(h.cfg.Port)
	for try := 0; ; try++ {
		var err error
		if h.cfg.Port == 0 || h.cfg.TransportOverrides == nil {
			if port, err = findFreePort(h.cfg.ListenIP, uint16(h.cfg.Port)); err != nil {
				return err
			}
		}
		if h.libp2pHost, err = h.startLibp2pHost(port); err == nil {
			h.port = port
			return nil
		}
		if h.cfg.Port != 0 || try == 5 {
			return fmt.Errorf("listen on port %d: %w", port, err)
		}
	}
}

// findFreePort checks that port is free for both TCP and UDP, or finds such a port if port is 0.
// libp2p opens TCP ports with SO_REUSEPORT. Without this check, two boxes on the same port would
// silently take each other's connections.
func findFreePort(ip netip.Addr, port uint16) (uint16, error) {
	host := ""
	if ip.IsValid() {
		host = ip.String()
	}
	for range 20 {
		at := net.JoinHostPort(host, fmt.Sprint(port))
		l, err := net.Listen("tcp", at)
		if err != nil {
			return 0, wrapListenError("TCP", at, err)
		}
		got := l.Addr().(*net.TCPAddr).Port
		u, err := net.ListenPacket("udp", net.JoinHostPort(host, fmt.Sprint(got)))
		l.Close()
		if err == nil {
			u.Close()
			return uint16(got), nil
		}
		if port != 0 {
			return 0, wrapListenError("UDP", at, err)
		}
	}
	return 0, errors.New("listen: no port is free for both TCP and UDP")
}

func wrapListenError(proto, at string, err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("listen on %s %s: %w", proto, at, ErrPortInUse)
	}
	return fmt.Errorf("listen on %s %s: %w", proto, at, err)
}

// startLibp2pHost creates a libp2p host that listens on port. It fails if it cannot listen on every
// address, except that the machine may lack IPv6.
func (h *Host) startLibp2pHost(port uint16) (host.Host, error) {
	opts, err := h.libp2pOptions()
	if err != nil {
		return nil, err
	}
	lh, err := libp2p.New(opts...)
	if err != nil {
		return nil, err
	}
	ips := []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	if h.cfg.ListenIP.IsValid() {
		ips = []netip.Addr{h.cfg.ListenIP}
	}
	for i, ip := range ips {
		for _, a := range netaddr.Multiaddrs(netip.AddrPortFrom(ip, port)) {
			if err := lh.Network().Listen(a); err != nil && i == 0 {
				lh.Close()
				return nil, err
			}
		}
	}
	return lh, nil
}

// libp2pOptions returns the libp2p configuration. It overrides the defaults that were designed for
// a large public network.
func (h *Host) libp2pOptions() ([]libp2p.Option, error) {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(h.cfg.Key.Seed()))
	if err != nil {
		return nil, fmt.Errorf("use box key: %w", err)
	}
	store, err := pstoremem.NewPeerstore()
	if err != nil {
		return nil, fmt.Errorf("make peerstore: %w", err)
	}
	var limitOpts []rcmgr.Option
	if h.cfg.RelayForCircles == nil {
		limitOpts = append(limitOpts, rcmgr.WithConnRateLimiters(newConnRateLimiter()))
	}
	limits, err := newResourceManager(h.isBackupHost(), limitOpts...)
	if err != nil {
		return nil, fmt.Errorf("set limits: %w", err)
	}
	addrFilter := &identifyAddrFilter{}
	opts := []libp2p.Option{
		libp2p.Identity(key),
		libp2p.Peerstore(store),
		libp2p.ResourceManager(limits),
		libp2p.ConnectionManager(&connmgr.NullConnMgr{}),
		libp2p.ConnectionGater(h.accessPolicy),
		libp2p.NoListenAddrs, // startLibp2pHost listens instead, so that a failure is an error
		libp2p.EnableRelay(),
		libp2p.ForceReachabilityPrivate(), // disables AutoNAT, which would ask unknown peers
		libp2p.DisableMetrics(),
		libp2p.UserAgent("redhen"),
		libp2p.SwarmOpts(swarm.WithDialRanker(rankDialAddrs)),
		libp2p.AddrsFactory(addrFilter.filter),
		// The black-hole detectors would mistake members that are offline for a broken network.
		libp2p.UDPBlackHoleSuccessCounter(nil),
		libp2p.IPv6BlackHoleSuccessCounter(nil),
		clockIndependentSecurity,
		libp2p.Transport(h.newQUICTransport),
		h.quicSockets(h.listenSharedUDP),
	}
	h.addrFilter = addrFilter
	if h.accessPolicy.relayTenants != nil {
		opts = append(opts, libp2p.BandwidthReporter(relayTrafficReporter{h.accessPolicy.relayTenants}))
	} else {
		opts = append(opts, libp2p.BandwidthReporter(tcpTrafficReporter{host: h}))
	}
	if h.cfg.TransportOverrides != nil {
		return append(opts, h.cfg.TransportOverrides...), nil
	}
	return append(opts, libp2p.Transport(tcp.NewTCPTransport)), nil
}

// newEphemeralHost creates a dial-only host with a random identity. It is used for dials that must
// not come from the port or the peer ID of this box.
func (h *Host) newEphemeralHost(more ...libp2p.Option) (host.Host, error) {
	limits, err := newResourceManager(false)
	if err != nil {
		return nil, fmt.Errorf("set limits of ephemeral host: %w", err)
	}
	opts := []libp2p.Option{
		libp2p.RandomIdentity,
		libp2p.NoListenAddrs,
		libp2p.DisableRelay(),
		libp2p.DisableMetrics(),
		libp2p.ConnectionManager(&connmgr.NullConnMgr{}),
		libp2p.ResourceManager(limits),
		libp2p.UserAgent("redhen"),
		libp2p.UDPBlackHoleSuccessCounter(nil),
		libp2p.IPv6BlackHoleSuccessCounter(nil),
		clockIndependentSecurity,
		libp2p.Transport(newClockIndependentQUIC),
		h.quicSockets(h.listenUDP),
	}
	if h.cfg.TransportOverrides != nil {
		opts = append(opts, h.cfg.TransportOverrides...)
	} else {
		opts = append(opts, libp2p.Transport(tcp.NewTCPTransport))
	}
	s, err := libp2p.New(append(opts, more...)...)
	if err != nil {
		return nil, fmt.Errorf("create ephemeral host: %w", err)
	}
	return s, nil
}

// identifyAddrFilter removes guessed public addresses, which are those that no local interface has,
// from the addresses that libp2p's identify protocol advertises. A peer that knows such an address
// would waste time dialling it before hole punching. Boxes learn these addresses from each other's
// signed address records instead.
type identifyAddrFilter struct {
	net atomic.Pointer[network.Network]
}

func (f *identifyAddrFilter) filter(addrs []ma.Multiaddr) []ma.Multiaddr {
	n := f.net.Load()
	if n == nil {
		return addrs
	}
	own, err := (*n).InterfaceListenAddresses()
	if err != nil {
		return addrs
	}
	return ma.FilterAddrs(addrs, func(a ma.Multiaddr) bool {
		return !manet.IsPublicAddr(a) || ma.Contains(own, a)
	})
}

// newResourceManager creates a libp2p resource manager that limits what peers can consume on a
// board with 512 MB of RAM. The memory limits count full flow-control windows, which QUIC and yamux
// reserve up front. A stream over TCP immediately counts as 256 KiB, so the limit of 128 MiB per
// peer allows about 500 such streams. Backup partners are not trusted, and get much less.
func newResourceManager(isBackupHost bool, opts ...rcmgr.Option) (network.ResourceManager, error) {
	const maxSystemStreams = 8192
	cfg := rcmgr.PartialLimitConfig{
		System: rcmgr.ResourceLimits{
			Streams: maxSystemStreams, StreamsInbound: maxSystemStreams, StreamsOutbound: maxSystemStreams,
			Conns: 512, ConnsInbound: 512, ConnsOutbound: 512, FD: 512, Memory: 256 << 20,
		},
		Transient: rcmgr.ResourceLimits{
			Streams: 512, StreamsInbound: 512, StreamsOutbound: 512,
			Conns: 128, ConnsInbound: 128, ConnsOutbound: 128, FD: 128, Memory: 16 << 20,
		},
		PeerDefault: rcmgr.ResourceLimits{
			Streams: 2048, StreamsInbound: 1024, StreamsOutbound: 1024,
			Conns: 16, ConnsInbound: 16, ConnsOutbound: 16, FD: 16, Memory: 128 << 20,
		},
	}
	if isBackupHost {
		cfg.System.Memory, cfg.PeerDefault.Memory, cfg.PeerDefault.StreamsInbound = 48<<20, 24<<20, 48
	}
	perIP := []rcmgr.ConnLimitPerSubnet{{ConnCount: 256, PrefixLength: 32}}
	perNet := []rcmgr.ConnLimitPerSubnet{{ConnCount: 256, PrefixLength: 56}}
	opts = append(opts, rcmgr.WithMetricsDisabled(), rcmgr.WithLimitPerSubnet(perIP, perNet))
	return rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(cfg.Build(rcmgr.InfiniteLimits)), opts...)
}

// newConnRateLimiter limits the rate of new connections per remote address, except for loopback.
// libp2p's default burst of 16 is too small for a member that opens extra connections.
func newConnRateLimiter() *rate.Limiter {
	perHouse := rate.Limit{RPS: 1, Burst: 16 + maxExtraConnsPerMember}
	return &rate.Limiter{
		NetworkPrefixLimits: []rate.PrefixLimit{{Prefix: netip.MustParsePrefix("127.0.0.0/8")}, {Prefix: netip.MustParsePrefix("::1/128")}},
		SubnetRateLimiter: rate.SubnetLimiter{
			IPv4SubnetLimits: []rate.SubnetLimit{{PrefixLength: 32, Limit: perHouse}},
			IPv6SubnetLimits: []rate.SubnetLimit{{PrefixLength: 56, Limit: perHouse}, {PrefixLength: 48, Limit: rate.Limit{RPS: 2, Burst: 2 * perHouse.Burst}}},
			GracePeriod:      time.Minute,
		},
	}
}

// startServices starts the relay service for members and looks up the identify service that hole
// punching needs.
func (h *Host) startServices() error {
	n := h.libp2pHost.Network()
	h.addrFilter.net.Store(&n)
	own, ok := h.libp2pHost.(interface{ IDService() identify.IDService })
	if !ok {
		return errors.New("libp2p host without identify service")
	}
	h.identifyService = own.IDService()
	res := relay.DefaultResources()
	res.Limit = nil // Raft messages and files are relayed, so lift the 128 KiB limit
	res.BufferSize = 64 << 10
	res.MaxReservations = 2 * p2papi.MaxMembers
	res.MaxReservationsPerIP = 2 * p2papi.MaxMembers
	res.MaxReservationsPerASN = 2 * p2papi.MaxMembers
	res.MaxCircuits = p2papi.MaxMembers
	if h.accessPolicy.relayTenants != nil {
		res.MaxReservations = maxRelayReservations
	}
	var err error
	if h.relayService, err = relay.New(h.libp2pHost, relay.WithResources(res), relay.WithACL(h.accessPolicy)); err != nil {
		return fmt.Errorf("start relay: %w", err)
	}
	return nil
}

// startHolePunching starts the hole punching service once a public address of this box is known. If
// it were started earlier, the libp2p service would check for an address only every 5 s, which
// would delay the first hole punch. Only one goroutine calls this method.
func (h *Host) startHolePunching() {
	if h.holePuncher() != nil || len(h.holePunchAddrs()) == 0 {
		return
	}
	s, err := holepunch.NewService(h.libp2pHost, h.identifyService, h.holePunchAddrs, holepunch.DirectDialTimeout(directDialTimeout))
	if err != nil {
		h.log.Warn("hole punching is unavailable", "err", err)
		return
	}
	h.mu.Lock()
	closed := h.closed
	if !closed {
		h.holePunchService = s
	}
	h.mu.Unlock()
	if closed {
		s.Close()
		return
	}
	for _, l := range h.LinkStatuses() {
		if l.State == LinkRelayed {
			h.notifyNewRoute(l.Box)
		}
	}
}

// holePuncher returns the hole punching service, or nil if no public address is known yet.
func (h *Host) holePuncher() *holepunch.Service {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holePunchService
}
