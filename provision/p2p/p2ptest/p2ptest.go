// Package p2ptest simulates an internet on which unmodified p2p hosts can run. It models latency,
// packet loss, bandwidth, routers with every type of NAT, address changes and unplugged cables.
//
// The package is meant for tests inside a testing/synctest bubble, where minutes pass in
// milliseconds. It carries UDP and TCP, but not multicast.
//
//	synctest.Test(t, func(t *testing.T) {
//		net := p2ptest.New(p2ptest.Config{Latency: 20 * time.Millisecond})
//		machine := net.AddRouter(p2ptest.PortRestricted).AddMachine()
//		a := p2ptest.StartBox(t, machine, p2p.Config{Key: key})
//		…
//	})
package p2ptest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
	"go.uber.org/fx"

	"redhen/provision/p2p"
)

// ListenPort is the port on which every host on the simulated internet listens.
const ListenPort = 4717

// Config configures the simulated internet. The zero value means no latency and no loss.
type Config struct {
	OneWayLatency  time.Duration // one way, between any two routers or public machines
	PacketLossRate float64       // fraction of packets lost between routers or public machines, from 0 to 1
	Seed           uint64        // seeds packet loss and the ports that NATs choose
}

// Network is a simulated internet.
type Network struct {
	cfg            Config
	bootstrapPeers []peer.AddrInfo             // DHT bootstrap peers; set before boxes start
	mainlineDHT    atomic.Pointer[MainlineDHT] // nil until it is started
	hostAddrs      sync.Map                    // the []netip.Addr of each host name

	randMu sync.Mutex // guards rand and cfg.PacketLossRate; no other lock is acquired while it is held
	rand   *rand.Rand

	mu                     sync.Mutex                    // must be acquired before Router.mu
	publicSockets          map[netip.AddrPort]*udpSocket // sockets with a public address
	routers                map[netip.Addr]*Router        // keyed by public address
	tcpListeners           map[tcpListenerKey]*tcpListener
	lastAssignedPublicAddr uint32 // the last public address that was assigned
}

// udpPacket is a UDP datagram in transit.
type udpPacket struct {
	src, dst netip.AddrPort
	body     []byte
}

// New creates an empty simulated internet.
func New(cfg Config) *Network {
	return &Network{
		cfg:           cfg,
		rand:          rand.New(rand.NewPCG(cfg.Seed, 1)),
		publicSockets: map[netip.AddrPort]*udpSocket{},
		routers:       map[netip.Addr]*Router{},
		tcpListeners:  map[tcpListenerKey]*tcpListener{},
	}
}

// allocatePublicAddr assigns the next public address, starting at 8.0.0.1. Hole punching works only
// with globally routable addresses. The caller must hold n.mu.
func (n *Network) allocatePublicAddr() netip.Addr {
	n.lastAssignedPublicAddr++
	return netip.AddrFrom4([4]byte{8, byte(n.lastAssignedPublicAddr >> 16), byte(n.lastAssignedPublicAddr >> 8), byte(n.lastAssignedPublicAddr)})
}

// routePacket carries a packet across the public internet to the socket or router that has the
// destination address when the packet arrives.
func (n *Network) routePacket(p udpPacket) {
	if n.shouldDropPacket() {
		return
	}
	runAfter(n.cfg.OneWayLatency, func() {
		n.mu.Lock()
		s, r := n.publicSockets[p.dst], n.routers[p.dst.Addr()]
		n.mu.Unlock()
		switch dht := n.mainlineDHT.Load(); {
		case dht.hasAddr(p.dst):
			dht.receive(p)
		case s != nil:
			s.receive(p)
		case r != nil:
			r.routeInbound(p)
		}
	})
}

// SetPacketLossRate changes [Config.PacketLossRate].
func (n *Network) SetPacketLossRate(rate float64) {
	n.randMu.Lock()
	defer n.randMu.Unlock()
	n.cfg.PacketLossRate = rate
}

// shouldDropPacket randomly decides whether a packet is lost.
func (n *Network) shouldDropPacket() bool {
	n.randMu.Lock()
	defer n.randMu.Unlock()
	return n.rand.Float64() < n.cfg.PacketLossRate
}

// randomPort returns a random high port.
func (n *Network) randomPort() uint16 {
	n.randMu.Lock()
	defer n.randMu.Unlock()
	return uint16(20000 + n.rand.IntN(40000))
}

func runAfter(d time.Duration, f func()) {
	if d <= 0 {
		f()
		return
	}
	time.AfterFunc(d, f)
}

// Machine is a simulated machine on which one box can run. A box that restarts on the same machine
// keeps its address.
type Machine struct {
	net       *Network
	router    *Router // nil if the machine has a public address
	addr      netip.Addr
	unplugged atomic.Bool

	mainlineBytes atomic.Int64 // see MainlineDHT.Traffic

	mu                 sync.Mutex
	udpBytesSentByAddr map[netip.Addr]int // see BytesSentTo
}

// packetHeaderSize is the combined size in bytes of the IP and UDP headers of a packet.
const packetHeaderSize = 28

// BytesSentTo returns the total size, including headers, of the UDP packets that the machine has
// sent to an address.
func (m *Machine) BytesSentTo(to netip.Addr) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.udpBytesSentByAddr[to]
}

func (m *Machine) countMainlineBytes(remote netip.AddrPort, p udpPacket) {
	if m.net.mainlineDHT.Load().hasAddr(remote) {
		m.mainlineBytes.Add(int64(packetHeaderSize + len(p.body)))
	}
}

func (m *Machine) countSentBytes(p udpPacket) {
	m.countMainlineBytes(p.dst, p)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.udpBytesSentByAddr == nil {
		m.udpBytesSentByAddr = map[netip.Addr]int{}
	}
	m.udpBytesSentByAddr[p.dst.Addr()] += packetHeaderSize + len(p.body)
}

// SetUnplugged unplugs or reconnects the machine's own cable. While it is unplugged, the machine
// neither sends nor receives anything, even within its home network.
func (m *Machine) SetUnplugged(unplugged bool) { m.unplugged.Store(unplugged) }

// AddMachine adds a machine that has its own public address.
func (n *Network) AddMachine() *Machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	return &Machine{net: n, addr: n.allocatePublicAddr()}
}

// Addr returns the local address on which a box on this machine listens.
func (m *Machine) Addr() netip.AddrPort { return netip.AddrPortFrom(m.addr, ListenPort) }

// HostConfig returns cfg with the network settings for a box on this machine filled in. It
// disables the directories that have not been started, and replaces the default bootstrap hosts.
func (m *Machine) HostConfig(cfg p2p.Config) p2p.Config {
	cfg.ListenIP, cfg.Port, cfg.EnableMDNS, cfg.EnablePortMapping = m.addr, ListenPort, false, true
	cfg.Router, cfg.LookupHost = fakePortMapper{m}, m.net.lookupHost
	hasIPFS, mainline := len(m.net.bootstrapPeers) > 0, m.net.mainlineDHT.Load()
	cfg.EnableDHTFallback, cfg.BootstrapPeers = hasIPFS || mainline != nil, m.net.bootstrapPeers
	cfg.Directories.DisableIPFS = cfg.Directories.DisableIPFS || !hasIPFS
	cfg.Directories.DisableMainline = cfg.Directories.DisableMainline || mainline == nil
	if mainline != nil && len(cfg.Directories.MainlineBootstrap) == 0 {
		cfg.Directories.MainlineBootstrap = mainline.BootstrapHosts()
	}
	cfg.TransportOverrides, cfg.ListenUDP = []libp2p.Option{libp2p.Transport(m.newTCPTransport)}, m.listenPacket
	return cfg
}

// transportOptions returns the options that make a plain libp2p host use this machine's simulated
// sockets.
func (m *Machine) transportOptions() []libp2p.Option {
	return []libp2p.Option{
		libp2p.QUICReuse(newQUICConnManager,
			quicreuse.OverrideSourceIPSelector(func() (quicreuse.SourceIPSelector, error) { return fixedSourceIP(m.addr.AsSlice()), nil }),
			quicreuse.OverrideListenUDP(m.listenPacket)),
		libp2p.Transport(m.newTCPTransport),
	}
}

func newQUICConnManager(l fx.Lifecycle, key quic.StatelessResetKey, token quic.TokenGeneratorKey, opts ...quicreuse.Option) (*quicreuse.ConnManager, error) {
	cm, err := quicreuse.NewConnManager(key, token, opts...)
	if err == nil {
		l.Append(fx.StopHook(cm.Close))
	}
	return cm, err
}

// fixedSourceIP is a source address selector that returns the same address for every destination.
type fixedSourceIP net.IP

// PreferredSourceIPForDestination returns the address of the machine.
func (s fixedSourceIP) PreferredSourceIPForDestination(*net.UDPAddr) (net.IP, error) {
	return net.IP(s), nil
}

// Box is a p2p host that runs on a simulated machine.
type Box struct {
	*p2p.Host
	stop func()
}

// Stop stops the host and waits until it has shut down. It may be called more than once.
func (b *Box) Stop() { b.stop() }

// StartBox creates a host on the machine and runs it until [Box.Stop] is called or the test ends.
func StartBox(t testing.TB, machine *Machine, cfg p2p.Config) *Box {
	t.Helper()
	h, err := p2p.New(machine.HostConfig(cfg))
	if err != nil {
		t.Fatal(err)
	}
	return RunBox(t, h)
}

// RunBox runs an existing host. This lets the caller register handlers first.
func RunBox(t testing.TB, h *p2p.Host) *Box {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- h.Run(ctx) }()
	b := &Box{Host: h, stop: sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})}
	t.Cleanup(b.stop)
	return b
}

// FormCircle makes the boxes members of one circle. Each box learns only the addresses that the
// others report at the time of the call.
func FormCircle(t testing.TB, boxes ...*Box) {
	t.Helper()
	var members []p2p.Member
	for i, b := range boxes {
		members = append(members, p2p.Member{Box: b.Self(), Name: fmt.Sprint("box ", i+1)})
	}
	for _, b := range boxes {
		for _, other := range boxes {
			b.AddAddrHints(other.Self(), other.Addrs()...)
		}
		if err := b.SetMembers(members); err != nil {
			t.Fatal(err)
		}
	}
}

// LinkStateTo returns the state of the link from b to another box.
func (b *Box) LinkStateTo(to *Box) p2p.LinkState {
	for _, l := range b.LinkStatuses() {
		if l.Box == to.Self() {
			return l.State
		}
	}
	return p2p.LinkDown
}

// WaitFor waits until cond is true and returns how long that took. It checks cond whenever
// [p2p.Host.Changed] fires and every 50 ms. After timeout it fails the test, using what to describe
// the condition.
func (b *Box) WaitFor(t testing.TB, what string, timeout time.Duration, cond func() bool) time.Duration {
	t.Helper()
	begun := time.Now()
	for !cond() {
		if time.Since(begun) > timeout {
			t.Fatalf("not within %v: %s; links %+v", timeout, what, b.LinkStatuses())
		}
		tick := time.NewTimer(50 * time.Millisecond)
		select {
		case <-b.Changed():
		case <-tick.C:
		}
		tick.Stop()
	}
	return time.Since(begun)
}
