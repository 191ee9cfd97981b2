// Package p2ptest is a simulated internet under unmodified p2p hosts: latency, loss,
// bandwidth, routers with NATs of every type, addresses that change, cables that are cut.
//
// It is for tests inside a testing/synctest bubble: minutes pass in milliseconds.
// It carries UDP and TCP; there is no multicast.
//
//	synctest.Test(t, func(t *testing.T) {
//		net := p2ptest.New(p2ptest.Config{Latency: 20 * time.Millisecond})
//		a := p2ptest.StartBox(t, net.Router(p2ptest.PortRestricted).Spot(), p2p.Config{Key: key})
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

// ListenPort is where every host on the simulated internet listens.
const ListenPort = 4717

// Config says how the simulated internet behaves. Zero: no delay, no loss.
type Config struct {
	Latency  time.Duration // one way, between any two routers or public spots
	LossRate float64       // share of packets lost on that way, 0 to 1
	Seed     uint64        // of losses and of ports that NATs choose
}

// Network is one simulated internet.
type Network struct {
	cfg            Config
	bootstrapPeers []peer.AddrInfo // whom boxes ask first; set before boxes start

	randMu sync.Mutex // guards rand; no lock is taken while it is held
	rand   *rand.Rand

	mu            sync.Mutex                    // taken before that of a router
	publicSockets map[netip.AddrPort]*udpSocket // sockets with a public address
	routers       map[netip.Addr]*Router        // by public address
	tcpListeners  map[tcpListenerKey]*tcpListener
	lastAddr      uint32 // lastAddr public address given out
}

// udpPacket is one UDP datagram under way.
type udpPacket struct {
	src, dst netip.AddrPort
	body     []byte
}

// New makes an empty internet.
func New(cfg Config) *Network {
	return &Network{
		cfg:           cfg,
		rand:          rand.New(rand.NewPCG(cfg.Seed, 1)),
		publicSockets: map[netip.AddrPort]*udpSocket{},
		routers:       map[netip.Addr]*Router{},
		tcpListeners:  map[tcpListenerKey]*tcpListener{},
	}
}

// allocatePublicAddr gives out public addresses, 8.0.0.1 and on. Only globally routable ones
// are punched towards. Callers hold n.mu.
func (n *Network) allocatePublicAddr() netip.Addr {
	n.lastAddr++
	return netip.AddrFrom4([4]byte{8, byte(n.lastAddr >> 16), byte(n.lastAddr >> 8), byte(n.lastAddr)})
}

// routePacket carries a packet over the public part to whoever has the address on arrival.
func (n *Network) routePacket(p udpPacket) {
	if n.shouldDropPacket() {
		return
	}
	runAfter(n.cfg.Latency, func() {
		n.mu.Lock()
		s, r := n.publicSockets[p.dst], n.routers[p.dst.Addr()]
		n.mu.Unlock()
		switch {
		case s != nil:
			s.receive(p)
		case r != nil:
			r.routeInbound(p)
		}
	})
}

// shouldDropPacket draws whether a packet is lost.
func (n *Network) shouldDropPacket() bool {
	n.randMu.Lock()
	defer n.randMu.Unlock()
	return n.rand.Float64() < n.cfg.LossRate
}

// randomPort draws a high port.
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

// Machine is a place to plug one box in. A box restarted on it keeps its address.
type Machine struct {
	net       *Network
	router    *Router // nil: the spot has a public address itself
	addr      netip.Addr
	unplugged atomic.Bool

	mu        sync.Mutex
	bytesSent map[netip.Addr]int // see Sent
}

// packetHeaderSize is the bytes of the headers of a packet.
const packetHeaderSize = 28

// BytesSentTo returns the bytes of all UDP packets from the spot to an address, with their headers.
func (s *Machine) BytesSentTo(to netip.Addr) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytesSent[to]
}

func (s *Machine) countSentBytes(p udpPacket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytesSent == nil {
		s.bytesSent = map[netip.Addr]int{}
	}
	s.bytesSent[p.dst.Addr()] += packetHeaderSize + len(p.body)
}

// SetUnplugged pulls the box's own cable, or puts it back: nothing leaves the spot and
// nothing arrives, also within the home.
func (s *Machine) SetUnplugged(unplugged bool) { s.unplugged.Store(unplugged) }

// AddMachine returns a new place with a public address of its own.
func (n *Network) AddMachine() *Machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	return &Machine{net: n, addr: n.allocatePublicAddr()}
}

// Addr returns the address that a box on the spot gives itself.
func (s *Machine) Addr() netip.AddrPort { return netip.AddrPortFrom(s.addr, ListenPort) }

// HostConfig completes cfg for a box on this spot.
func (s *Machine) HostConfig(cfg p2p.Config) p2p.Config {
	cfg.ListenIP, cfg.Port, cfg.MDNS, cfg.PortMap = s.addr, ListenPort, false, true
	cfg.FindRouter = s.findRouter
	cfg.DHTFallback, cfg.BootstrapPeers = len(s.net.bootstrapPeers) > 0, s.net.bootstrapPeers
	cfg.TransportOverrides = s.transportOptions()
	return cfg
}

// transportOptions has a libp2p host send from the spot.
func (s *Machine) transportOptions() []libp2p.Option {
	return []libp2p.Option{
		libp2p.QUICReuse(newQUICConnManager,
			quicreuse.OverrideSourceIPSelector(func() (quicreuse.SourceIPSelector, error) { return fixedSourceIP(s.addr.AsSlice()), nil }),
			quicreuse.OverrideListenUDP(func(_ string, a *net.UDPAddr) (net.PacketConn, error) {
				return s.listenUDP(uint16(a.Port))
			})),
		libp2p.Transport(s.newTCPTransport),
	}
}

func newQUICConnManager(l fx.Lifecycle, key quic.StatelessResetKey, token quic.TokenGeneratorKey, opts ...quicreuse.Option) (*quicreuse.ConnManager, error) {
	cm, err := quicreuse.NewConnManager(key, token, opts...)
	if err == nil {
		l.Append(fx.StopHook(cm.Close))
	}
	return cm, err
}

// fixedSourceIP is the address from which the box sends, whatever the destination.
type fixedSourceIP net.IP

// PreferredSourceIPForDestination returns the address of the spot.
func (s fixedSourceIP) PreferredSourceIPForDestination(*net.UDPAddr) (net.IP, error) {
	return net.IP(s), nil
}

// Box is a running host.
type Box struct {
	*p2p.Host
	stop func()
}

// Stop ends the host and waits until it has. It may be called again.
func (b *Box) Stop() { b.stop() }

// StartBox runs a host on the spot until Stop, or until the test ends.
func StartBox(t testing.TB, machine *Machine, cfg p2p.Config) *Box {
	t.Helper()
	h, err := p2p.New(machine.HostConfig(cfg))
	if err != nil {
		t.Fatal(err)
	}
	return RunBox(t, h)
}

// RunBox runs a host that was made already, so that handlers can be set before.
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

// FormCircle makes the boxes members of one circle, each knowing only what the others'
// Addrs say at this moment.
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

// LinkStateTo returns how a box reaches another.
func (b *Box) LinkStateTo(to *Box) p2p.LinkState {
	for _, l := range b.Links() {
		if l.Box == to.Self() {
			return l.State
		}
	}
	return p2p.LinkDown
}

// WaitFor waits until cond holds, looking at every change and every 50 ms, and returns
// how long that took. It ends the test after max.
func (b *Box) WaitFor(t testing.TB, what string, timeout time.Duration, cond func() bool) time.Duration {
	t.Helper()
	begun := time.Now()
	for !cond() {
		if time.Since(begun) > timeout {
			t.Fatalf("not within %v: %s; links %+v", timeout, what, b.Links())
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
