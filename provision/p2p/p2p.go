// Package p2p is the libp2p host of a box: who may connect, how the boxes of a
// circle find and reach each other, and streams between them that come back by themselves.
package p2p

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/portmap"
	"redhen/provision/p2p/relayauth"
)

// MaxMembers is the largest number of boxes in a circle.
const MaxMembers = 64

var (
	// ErrNoLink says that the box is not connected at this moment. The host keeps
	// trying by itself; Changed tells when it is worth trying again.
	ErrNoLink = errors.New("no link to the box")
	// ErrNotMember says that the box is neither a member nor a box we are pairing with.
	ErrNotMember = errors.New("not a member of the circle")
	// ErrPortInUse says that another program listens on the port.
	ErrPortInUse = errors.New("port is used by another program")
	// ErrClosed says that the host has ended.
	ErrClosed = errors.New("host is closed")
)

// Config says how a box meets others. Zero values mean the default.
type Config struct {
	Key                ident.Key     // the box's key; needed
	Port               int           // TCP and UDP port; 0 = any free one (the same for both)
	ListenIP           netip.Addr    // the one address to listen on; zero = all of the machine
	AdvertiseLoopback  bool          // tell others the loopback address: circles on one machine (implied by a loopback ListenIP)
	Dir                string        // where the address book is kept; "" = in memory only
	MDNS               bool          // find members on the local network
	PortMap            bool          // ask the router for a port
	ExtraTCPPorts      []int         // more ports to ask the router for, of other doors on this machine
	WantsExtraTCPPorts func() bool   // whether ExtraTCPPorts is wanted at this moment; nil: never
	HeartbeatInterval  time.Duration // time between two beats on a connection; 0 = 1 s. Three missed ones close it. See Heard.
	Logger             *slog.Logger  // nil = none

	// FindRouter finds the router to ask; nil = by UPnP and NAT-PMP on the local network.
	FindRouter func(context.Context) (portmap.Mapper, error)

	// DHTFallback lets strangers help while no member can be reached from outside, or an
	// invite is out (SetDHTFallback changes it); Bootstrap is whom to ask first, nil =
	// the public DHT's own.
	DHTFallback    bool
	BootstrapPeers []peer.AddrInfo

	// RelayForCircles makes the host a rented relay for these circles: it belongs to none.
	// Nil = a box.
	RelayForCircles []ident.CircleID
	// RelayDailyByteLimit is how many bytes a rented relay passes on for each circle in a day; 0 =
	// no bound.
	RelayDailyByteLimit int64

	// TransportOverrides replaces the operating system's sockets, for QUIC and for TCP: a
	// simulated internet (package p2ptest).
	TransportOverrides []libp2p.Option
}

func (c *Config) validate() error {
	if c.Key.IsZero() {
		return errors.New("p2p: no key")
	}
	if c.Port < 0 || c.Port > 65535 {
		return fmt.Errorf("p2p: port %d: want 0 to 65535", c.Port)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.HeartbeatInterval == 0 {
		c.HeartbeatInterval = time.Second
	}
	if c.FindRouter == nil {
		c.FindRouter = portmap.Discover
	}
	if c.ListenIP.IsLoopback() {
		c.AdvertiseLoopback = true
	}
	return nil
}

// Stream is one ordered, encrypted, two-way stream of bytes to another box. Close
// ends the writing side and frees the stream; Reset throws it away on both sides.
type Stream interface {
	io.ReadWriteCloser
	CloseWrite() error
	Reset() error
	SetDeadline(time.Time) error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

var _ Stream = network.Stream(nil)

// Access says who may open streams of a protocol.
type Access int

const (
	// AllowMembers are the boxes given to SetMembers, and nobody else.
	AllowMembers Access = iota
	// AllowPairing includes strangers while the door is open, and the boxes we pair with.
	AllowPairing
	// allowTenants are the boxes of the circles that a relay serves, all is everybody who
	// has connected to it.
	allowTenants
	allowAllRelayClients
	// AllowDeparted are the members and the boxes given to SetDeparted.
	AllowDeparted
	// AllowRentedRelays are the members and the rented relays that we know: they bring visitors.
	AllowRentedRelays
)

// Host is the one libp2p host of a box. Its methods may be called from any
// goroutine, before, during and after Run.
type Host struct {
	cfg             Config
	log             *slog.Logger
	self            ident.BoxID
	port            uint16
	libp2pHost      host.Host
	identifyService identify.IDService
	relayService    *relay.Relay
	accessPolicy    *accessPolicy
	rejectionLog    rejectionLogLimiter
	dialBackLimiter dialBackLimiter
	addrFilter      *identifyAddrFilter
	addrBook        *addrbook.Book

	mu                sync.Mutex
	handlers          map[string]streamHandler         // by protocol
	installHandler    func(streamHandler)              // nil before Run
	connStates        map[network.Conn]*connState      // watched connections
	links             map[ident.BoxID]*memberLink      // one per member
	addrHints         map[ident.BoxID][]netip.AddrPort // unsigned: from pairing and mDNS
	relayReservations map[ident.BoxID]time.Time        // where we hold a reservation, until when
	observedAddrs     map[netip.AddrPort]int           // our public QUIC addresses, as counted connections see them
	portMapStatus     portmap.Status
	mappedAddrs       []netip.AddrPort // our port on the outside of the router
	lastDialBack      dialBackOutcome
	holePunchService  *holepunch.Service // nil before we know a public address of ours
	dhtFallback       dhtFallback
	rentedRelays      rentedRelayState
	changed           chan struct{} // closed at the next change
	closed            bool

	heartbeatsForcedAt time.Time // see Measure

	membersChanged     chan struct{} // capacity 1: the members changed
	republishSignal    chan struct{} // capacity 1: our own addresses may have changed
	reachabilitySignal chan struct{} // capacity 1: whether we are reached from outside may have changed
}

type streamHandler struct {
	protocol string
	access   Access
	fn       func(context.Context, ident.BoxID, Stream)
}

// New listens and is then ready to Run. A taken port gives ErrPortInUse.
func New(cfg Config) (*Host, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	h := &Host{
		cfg: cfg, log: cfg.Logger, self: cfg.Key.BoxID(),
		handlers:          map[string]streamHandler{},
		connStates:        map[network.Conn]*connState{},
		links:             map[ident.BoxID]*memberLink{},
		addrHints:         map[ident.BoxID][]netip.AddrPort{},
		relayReservations: map[ident.BoxID]time.Time{},
		observedAddrs:     map[netip.AddrPort]int{},
		changed:           make(chan struct{}),

		membersChanged:     make(chan struct{}, 1),
		republishSignal:    make(chan struct{}, 1),
		reachabilitySignal: make(chan struct{}, 1),
	}
	h.accessPolicy, h.dhtFallback = newAccessPolicy(h.self), newDHTFallback(cfg.DHTFallback)
	h.rentedRelays = rentedRelayState{reservedUntil: map[addrbook.RentedRelay]time.Time{}, nextAttempt: map[addrbook.RentedRelay]time.Time{}, sentHostnames: map[addrbook.RentedRelay]string{}, wake: make(chan struct{}, 1)}
	if cfg.RelayForCircles != nil {
		h.accessPolicy.tenants = relayauth.New(cfg.RelayForCircles, cfg.RelayDailyByteLimit)
	}
	var err error
	if h.addrBook, err = addrbook.Open(cfg.Dir, cfg.Key, cfg.Logger); err != nil {
		return nil, err
	}
	h.accessPolicy.memberWindowOpen, h.accessPolicy.onRejected = h.hasOpenPairingWindow, func(b ident.BoxID) { h.logRejection(b, "a connection") }
	if err := h.listen(); err != nil {
		return nil, err
	}
	if err := h.startServices(); err != nil {
		h.libp2pHost.Close()
		return nil, err
	}
	return h, nil
}

// Self returns the name of this box.
func (h *Host) Self() ident.BoxID { return h.self }

// Port returns the port on which the host listens, for both TCP and QUIC.
func (h *Host) Port() int { return int(h.port) }

// Run keeps the links of the circle until ctx ends, then closes the host and
// returns nil. Handlers serve only while it runs. It is called once.
func (h *Host) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	h.installHandlers(ctx, &wg)
	h.watchConnections(ctx, &wg)
	wg.Go(func() { h.superviseLinks(ctx, &wg) })
	wg.Go(func() { h.runRecordPublisher(ctx) })
	wg.Go(func() { h.runReachabilityChecks(ctx) })
	wg.Go(func() { h.runDHTFallback(ctx) })
	wg.Go(func() { h.runRentedRelayLoop(ctx) })
	if h.cfg.RelayForCircles != nil {
		wg.Go(func() { h.enforceRelayLimits(ctx) })
	}
	if h.cfg.PortMap {
		wg.Go(func() { h.runPortMapper(ctx) })
	}
	if h.cfg.MDNS {
		wg.Go(func() { h.runMDNSDiscovery(ctx) })
	}
	<-ctx.Done()
	err := h.Close()
	wg.Wait()
	return err
}

// Close ends the host. It is for a host that never ran; Run closes by itself.
func (h *Host) Close() error {
	h.mu.Lock()
	closed := h.closed
	h.closed = true
	h.mu.Unlock()
	if closed {
		return nil
	}
	if p := h.holePuncher(); p != nil {
		p.Close()
	}
	h.relayService.Close()
	if err := h.libp2pHost.Close(); err != nil {
		return fmt.Errorf("close p2p host: %w", err)
	}
	return nil
}

// Handle serves the streams that other boxes open with the protocol. fn runs in
// its own goroutine; when it returns the stream is closed. ctx ends with Run.
func (h *Host) Handle(protocol string, access Access, fn func(ctx context.Context, from ident.BoxID, s Stream)) {
	hd := streamHandler{protocol, access, fn}
	h.mu.Lock()
	h.handlers[protocol] = hd
	install := h.installHandler
	h.mu.Unlock()
	if install != nil {
		install(hd)
	}
}

// installHandlers installs the handlers: those known now and those that follow.
func (h *Host) installHandlers(ctx context.Context, wg *sync.WaitGroup) {
	h.Handle(heartbeatProtocol, AllowMembers, h.handleHeartbeats)
	h.Handle(addrBookProtocol, AllowMembers, h.handleRecords)
	h.Handle(dialBackProtocol, AllowMembers, h.handleDialBack)
	if h.cfg.RelayForCircles != nil {
		h.Handle(heartbeatProtocol, allowTenants, h.handleHeartbeats)
		h.Handle(rosterChainProtocol, allowAllRelayClients, h.handleRosterChain)
		h.Handle(hostnamesProtocol, allowTenants, h.handleHostnames)
	}
	install := func(hd streamHandler) {
		h.libp2pHost.SetStreamHandler(protocol.ID(hd.protocol), func(s network.Stream) {
			from := toBoxID(s.Conn().RemotePeer())
			if !h.accessPolicy.canOpenStream(from, hd.access) {
				h.logRejection(from, hd.protocol)
				s.Reset()
				return
			}
			if !h.trackHandler(wg) {
				s.Reset()
				return
			}
			defer wg.Done()
			defer s.Close()
			hd.fn(ctx, from, s)
		})
	}
	h.mu.Lock()
	h.installHandler = install
	registered := make([]streamHandler, 0, len(h.handlers))
	for _, hd := range h.handlers {
		registered = append(registered, hd)
	}
	h.mu.Unlock()
	for _, hd := range registered {
		install(hd)
	}
	h.accessPolicy.handlersReady.Store(true)
}

// trackHandler counts a goroutine that libp2p made, so that Run waits for it too. It
// reports false once the host is closed.
func (h *Host) trackHandler(wg *sync.WaitGroup) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		wg.Add(1)
	}
	return !h.closed
}

// Open opens a stream to a connected box. It never waits for a link: without one
// it returns ErrNoLink at once.
func (h *Host) Open(ctx context.Context, to ident.BoxID, proto string) (Stream, error) {
	if !h.accessPolicy.isMemberOrPartner(to) && !h.accessPolicy.isDeparted(to) && !h.accessPolicy.tenants.IsTenant(to) {
		return nil, fmt.Errorf("open %s to %s: %w", proto, to.Short(), ErrNotMember)
	}
	p, err := peer.Decode(string(to))
	if err != nil {
		return nil, ident.ErrInvalidBoxID
	}
	// A stranger's relay is for pairing and punching, never for a link.
	if state, _ := h.connectionsTo(p); state == LinkDown && (h.accessPolicy.isMember(to) || h.libp2pHost.Network().Connectedness(p) == network.NotConnected) {
		return nil, fmt.Errorf("open %s to %s: %w", proto, to.Short(), ErrNoLink)
	}
	tenant := h.accessPolicy.tenants.IsTenant(to)
	if tenant && h.accessPolicy.tenants.IsOverQuota(to, time.Now()) {
		return nil, fmt.Errorf("open %s to %s: %w", proto, to.Short(), errDailyQuotaExceeded)
	}
	ctx = network.WithNoDial(network.WithAllowLimitedConn(ctx, proto), proto)
	s, err := h.libp2pHost.NewStream(ctx, p, protocol.ID(proto))
	if err != nil {
		return nil, fmt.Errorf("open %s to %s: %w", proto, to.Short(), err)
	}
	if tenant {
		return meteredStream{s, h.accessPolicy.tenants, to}, nil
	}
	return s, nil
}

// Changed is closed at the next change of a link, an address or the members.
func (h *Host) Changed() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changed
}

func (h *Host) notifyChanged() {
	h.mu.Lock()
	close(h.changed)
	h.changed = make(chan struct{})
	h.mu.Unlock()
}

// trySignal puts a token into a channel of capacity 1, if none is there.
func trySignal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func toBoxID(p peer.ID) ident.BoxID { return ident.BoxID(p.String()) }
