package p2p

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/sleep"
)

const (
	dialTimeout              = 10 * time.Second
	minRedialDelay           = time.Second            // minimum time between two dials to the same addresses
	newRouteDialGracePeriod  = 250 * time.Millisecond // a dial in progress gets this long to finish when a new address is learned
	maxRedialDelay           = 15 * time.Second       // maximum time between two dials to a box that is offline
	minStableConnAge         = 3 * time.Second        // a shorter-lived connection counts as a failure
	maxDirectUpgradeDelay    = 5 * time.Minute        // maximum time between two attempts to replace a relayed connection
	reservationRenewInterval = 20 * time.Minute       // well below relayReservationTTL
	maxRelaysPerDial         = 4                      // relays tried at the same time
)

// libp2p dials only eight addresses of a peer at a time, and an address that is out of date takes
// five seconds to fail. Such addresses would keep those from a directory from ever being tried.
// The limit has no option.
func init() { swarm.DefaultPerPeerRateLimit = 48 }

// redial dials all known addresses and relays of a disconnected member at once if a dial is due,
// and returns the delay until the next check. The backoff grows after each failure and is reset
// when a new address or relay becomes known.
func (h *Host) redial(ctx context.Context, l *memberLink) time.Duration {
	if l.hasNewRoute.Swap(false) {
		l.dialFailureCount, l.nextDialAt = 0, l.lastDialAt.Add(newRouteDialGracePeriod)
	}
	if wait := time.Until(l.nextDialAt); wait > 0 {
		return wait
	}
	l.lastDialAt = time.Now()
	l.nextDialAt = l.lastDialAt.Add(maxRedialDelay)
	err := h.dialAllRoutes(ctx, l)
	if errors.Is(err, errNoKnownAddr) {
		return maxRedialDelay
	}
	if state, _ := h.connectionsTo(l.peerID); state != LinkDown {
		l.nextDialAt = time.Now().Add(minRedialDelay)
		return 0
	}
	if l.dialFailureCount == 0 {
		h.log.Debug("cannot connect to box", "box", l.box.Short(), "err", err)
	}
	return l.recordDialFailure()
}

// recordDialFailure schedules the next dial with exponential backoff and returns the delay.
func (l *memberLink) recordDialFailure() time.Duration {
	wait := min(minRedialDelay<<min(l.dialFailureCount, 4), maxRedialDelay)
	wait += rand.N(wait / 4) // jitter, so that the two sides do not dial in lockstep forever
	l.dialFailureCount++
	l.nextDialAt = time.Now().Add(wait)
	return wait
}

// resetBackoffIfStable resets the backoff once the connection has lasted for minStableConnAge.
func (l *memberLink) resetBackoffIfStable() {
	if time.Since(l.connectedAt) >= minStableConnAge {
		l.dialFailureCount = 0
	}
}

var errNoKnownAddr = errors.New("no address is known")

// dialAllRoutes dials all known addresses and relays of the member of l at once. If a connection
// through a public DHT relay already exists, it attempts a hole punch instead.
func (h *Host) dialAllRoutes(ctx context.Context, l *memberLink) error {
	if c := h.publicRelayConn(l.peerID); c != nil {
		h.upgradePublicRelayConn(ctx, l, c)
		return nil
	}
	addrs := h.dialableAddrs(ctx, l.box)
	if len(addrs) == 0 {
		return errNoKnownAddr
	}
	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	h.setDialCancel(l, cancel)
	defer h.setDialCancel(l, nil)
	return h.dial(dialCtx, l.peerID, addrs)
}

// setDialCancel stores the function that cancels the dial in progress, which is called if the peer
// connects first.
func (h *Host) setDialCancel(l *memberLink, cancel context.CancelFunc) {
	h.mu.Lock()
	l.cancelDial = cancel
	h.mu.Unlock()
}

// onConnected cancels any outgoing dial to a box that has just connected, and wakes the goroutine
// that maintains the connection to that box.
func (h *Host) onConnected(box ident.BoxID) {
	h.mu.Lock()
	l := h.memberLinks[box]
	if l != nil && l.cancelDial != nil {
		l.cancelDial()
	}
	h.mu.Unlock()
	h.wakeLink(box)
}

// recordUnansweredConn records a new connection to box, on which no heartbeat has been answered
// yet. The recorded times are used to compute [LinkStatus.UnansweredFor].
func (h *Host) recordUnansweredConn(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l, now := h.memberLinks[box], time.Now(); l != nil {
		if now.Sub(l.lastUnansweredConnAt) >= maxUnansweredConnGap {
			l.firstUnansweredConnAt = now
		}
		l.lastUnansweredConnAt = now
	}
}

// clearUnansweredConns records that box has answered a heartbeat.
func (h *Host) clearUnansweredConns(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.memberLinks[box]; l != nil {
		l.firstUnansweredConnAt, l.lastUnansweredConnAt = time.Time{}, time.Time{}
	}
}

// dialableAddrs returns every address at which to dial a box: those in its signed address record,
// unverified hints, DHT results, and circuit addresses through its relay servers and through the
// members that may relay to it. An unlock identity is also dialled wherever its box would be.
func (h *Host) dialableAddrs(ctx context.Context, box ident.BoxID) []ma.Multiaddr {
	var out []ma.Multiaddr
	own, addrs := h.Addrs(), append(h.AddrsOf(box), h.resolveTypedAddr(ctx, box)...)
	found := h.directoryAddrs(box)
	if owner, ok := h.UnlockIdentityOwner(box); ok {
		box, addrs = owner, append(addrs, h.AddrsOf(owner)...)
	}
	for _, a := range addrs {
		if !slices.Contains(own, a) { // skip an address that has since been assigned to this box
			out = append(out, netaddr.Multiaddrs(a)...)
		}
	}
	out = append(out, found...)
	out = append(out, h.rentedRelayAddrs(box)...)
	for _, r := range h.relayCandidates(box) {
		out = append(out, ma.StringCast("/p2p/"+string(r)+"/p2p-circuit"))
	}
	return out
}

// relayCandidates returns the directly connected members to try as relays to box. Relays listed in
// the address record of box come first. Within each group, members that are reachable from the
// internet come first, because box is most likely to be connected to them.
func (h *Host) relayCandidates(box ident.BoxID) []ident.BoxID {
	advertised := h.addrBook.MemberRelays(box)
	var out []ident.BoxID
	for _, l := range h.LinkStatuses() {
		if l.State == LinkDirect && l.Box != box && !h.isBackupHost() {
			out = append(out, l.Box)
		}
	}
	slices.SortStableFunc(out, func(a, b ident.BoxID) int {
		return cmp.Or(compareTrueFirst(slices.Contains(advertised, a), slices.Contains(advertised, b)), compareTrueFirst(h.isPubliclyReachable(a), h.isPubliclyReachable(b)))
	})
	return out[:min(len(out), maxRelaysPerDial)]
}

// isPubliclyReachable reports whether a member's address record says that it is reachable from the
// internet.
func (h *Host) isPubliclyReachable(box ident.BoxID) bool {
	return h.addrBook.Reachability(box).Obstacle == addrbook.ObstacleNone
}

// dial connects to p at addrs. Unless the result is a direct connection, it removes the unverified
// addresses from the peerstore afterwards.
func (h *Host) dial(ctx context.Context, p peer.ID, addrs []ma.Multiaddr) error {
	if n, ok := h.libp2pHost.Network().(interface{ Backoff() *swarm.DialBackoff }); ok {
		n.Backoff().Clear(p) // libp2p backs off up to 5 minutes per address; we use our own backoff
	}
	err := connectAt(ctx, h.libp2pHost, p, addrs)
	if state, _ := h.connectionsTo(p); state != LinkDirect {
		h.libp2pHost.Peerstore().ClearAddrs(p)
	}
	return err
}

// dialAddrTTL marks the addresses of a dial in progress. It must differ from the lifetimes that
// libp2p uses, and exceed the temporary one, which Connect would otherwise apply.
const dialAddrTTL = 5 * time.Minute

// connectAt connects to p at addrs, and at no address that the peerstore had before.
//
// Connect alone would store addrs as temporary. libp2p deletes a peer's temporary addresses shortly
// after a connection to that peer has closed, so an immediate redial could find no address left.
func connectAt(ctx context.Context, h host.Host, p peer.ID, addrs []ma.Multiaddr) error {
	h.Peerstore().ClearAddrs(p)
	h.Peerstore().AddAddrs(p, addrs, dialAddrTTL)
	defer h.Peerstore().UpdateAddrs(p, dialAddrTTL, 0) // addresses that the peer confirmed have another lifetime by then
	return h.Connect(ctx, peer.AddrInfo{ID: p, Addrs: addrs})
}

// upgradeRelayedLink periodically tries to open a direct connection to a member that is connected
// only through a relay, and returns the delay until the next attempt. conns are the current
// connections to that member.
//
// In libp2p's hole punching protocol (DCUtR), only the side that accepted the relayed connection
// may request a punch, and the other side dials directly. If there are two relayed connections and
// each side has accepted one, both sides request a punch. libp2p sends each request over the busier
// connection, so only the request of the side that accepted that connection is valid.
func (h *Host) upgradeRelayedLink(ctx context.Context, l *memberLink, conns []network.Conn) time.Duration {
	if l.hasNewRoute.Swap(false) {
		l.directUpgradeAttempts, l.nextDirectUpgradeAt = 0, time.Time{}
	}
	if wait := time.Until(l.nextDirectUpgradeAt); wait > 0 {
		return wait
	}
	if slices.ContainsFunc(conns, isInbound) {
		h.requestHolePunch(l)
	}
	if state, _ := h.connectionsTo(l.peerID); state == LinkRelayed {
		h.dialDirect(ctx, l)
	}
	wait := min(connSettleTime<<min(l.directUpgradeAttempts, 8), maxDirectUpgradeDelay)
	l.directUpgradeAttempts++
	l.nextDirectUpgradeAt = time.Now().Add(wait)
	return wait
}

// closeDuplicateRelayedConns keeps only one connection when two boxes have dialled each other
// through relays at the same time. Once all the connections are at least connSettleTime old, the
// box with the smaller ID keeps the one that it dialled and closes the rest.
func (h *Host) closeDuplicateRelayedConns(l *memberLink, conns []network.Conn) {
	isUnsettled := func(c network.Conn) bool { return time.Since(c.Stat().Opened) < connSettleTime }
	if h.self > l.box || slices.ContainsFunc(conns, isUnsettled) {
		return
	}
	keep := max(0, slices.IndexFunc(conns, func(c network.Conn) bool { return !isInbound(c) }))
	for i, c := range conns {
		if i != keep {
			c.Close()
		}
	}
}

func isInbound(c network.Conn) bool { return c.Stat().Direction == network.DirInbound }

// dialDirect dials the direct addresses of a box while a relayed connection to it exists.
func (h *Host) dialDirect(ctx context.Context, l *memberLink) {
	directAddrs := slices.DeleteFunc(h.dialableAddrs(ctx, l.box), func(a ma.Multiaddr) bool { return !netaddr.AddrPort(a).IsValid() })
	if len(directAddrs) == 0 {
		return
	}
	dialCtx, cancel := context.WithTimeout(network.WithForceDirectDial(ctx, "leave the relay"), directDialTimeout)
	defer cancel()
	h.dial(dialCtx, l.peerID, directAddrs)
}

// requestHolePunch requests a hole punch from a box that connected to this box through a relay.
func (h *Host) requestHolePunch(l *memberLink) {
	p := h.holePuncher()
	if p == nil || !slices.Contains(h.libp2pHost.Mux().Protocols(), holepunch.Protocol) {
		return // the hole punching service is not ready yet
	}
	if err := p.DirectConnect(l.peerID); err != nil {
		h.log.Debug("cannot connect to box directly", "box", l.box.Short(), "err", err)
	}
}

// upgradeTCPToQUIC closes a direct TCP connection in favour of QUIC if UDP has started to work. It
// does so only while the public address of this box is unknown. Peers cannot report that address
// over TCP, and hole punching is impossible without it.
func (h *Host) upgradeTCPToQUIC(ctx context.Context, l *memberLink, conns []network.Conn) {
	c := conns[0]
	at := netaddr.AddrPort(c.RemoteMultiaddr())
	if isInbound(c) || !netaddr.IsTCP(c.RemoteMultiaddr()) || !netaddr.IsPublic(at.Addr()) || len(h.holePunchAddrs()) > 0 ||
		time.Since(c.Stat().Opened) < connSettleTime || time.Now().Before(l.nextQUICProbeAt) {
		return
	}
	l.nextQUICProbeAt = time.Now().Add(min(linkCheckInterval<<min(l.quicProbeCount, 8), maxDirectUpgradeDelay))
	l.quicProbeCount++
	if !h.probeQUIC(ctx, l.peerID, at) {
		return
	}
	h.log.Info("UDP works, reconnecting", "box", l.box.Short())
	for _, c := range conns {
		c.Close()
	}
}

// probeQUIC reports whether a box accepts a QUIC connection at the given address. The probe does
// not affect existing connections.
func (h *Host) probeQUIC(ctx context.Context, p peer.ID, at netip.AddrPort) bool {
	n, ok := h.libp2pHost.Network().(interface {
		TransportForDialing(ma.Multiaddr) transport.Transport
	})
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, directDialTimeout)
	defer cancel()
	c, err := n.TransportForDialing(netaddr.QUICMultiaddr(at)).Dial(ctx, netaddr.QUICMultiaddr(at), p)
	if err != nil {
		return false
	}
	c.Close()
	return true
}

// closeRedundantConns closes the surplus connections to a directly connected member: all relayed
// connections and all but one direct connection. It waits until every direct connection is at least
// connSettleTime old. Only the box with the smaller ID chooses among the direct connections, so
// that the two sides do not each close a different one. Streams on a closed connection end, and
// their owners reopen them on the remaining connection.
func (h *Host) closeRedundantConns(l *memberLink, conns []network.Conn) {
	direct := slices.DeleteFunc(slices.Clone(conns), func(c network.Conn) bool { return !isDirectConn(c) })
	for _, c := range direct {
		if time.Since(c.Stat().Opened) < connSettleTime {
			return
		}
	}
	for _, c := range conns[len(direct):] {
		c.Close()
	}
	if h.self > l.box || h.isBackupHost() {
		return
	}
	best := slices.MaxFunc(direct, func(a, b network.Conn) int { return len(a.GetStreams()) - len(b.GetStreams()) })
	for _, c := range direct {
		if c != best && (!hasAppStreams(c) || time.Since(c.Stat().Opened) > maxBusyRedundantConnAge) {
			c.Close()
		}
	}
}

// maxBusyRedundantConnAge is how long a redundant direct connection may stay open because it
// carries application streams.
const maxBusyRedundantConnAge = time.Minute

// hasAppStreams reports whether a connection carries streams other than heartbeats and libp2p's own
// protocols.
func hasAppStreams(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool {
		p := string(s.Protocol())
		return p != heartbeatProtocol && strings.HasPrefix(p, "/") && !strings.HasPrefix(p, "/ipfs/") && !strings.HasPrefix(p, "/libp2p/")
	})
}

// maintainRelayReservation maintains a relay reservation at a directly connected member, so that other
// boxes can reach this box through it.
func (h *Host) maintainRelayReservation(ctx context.Context, l *memberLink) {
	if l.owner != "" || h.isBackupHost() || time.Now().Before(l.nextRelayReservationAt) || !h.makeRoomForReservation(l.box) {
		return
	}
	reserveCtx, cancel := context.WithTimeout(network.WithNoDial(ctx, "reserve"), dialTimeout)
	defer cancel()
	until, err := h.requestRelayReservation(reserveCtx, peer.AddrInfo{ID: l.peerID})
	if err != nil {
		// The member may have refused the reservation because it does not know yet that this box is
		// in the circle, so retry soon.
		l.nextRelayReservationAt = time.Now().Add(connSettleTime)
		h.mu.Lock()
		delete(h.relayReservationExpiries, l.box)
		h.mu.Unlock()
		return
	}
	l.nextRelayReservationAt = time.Now().Add(reservationRenewInterval)
	h.mu.Lock()
	h.relayReservationExpiries[l.box] = until
	h.mu.Unlock()
	sleep.Wake(h.republishAddrsSignal)
}

// makeRoomForReservation reports whether this box may hold a relay reservation at the member box.
// If it already holds addrbook.MaxMemberRelays reservations, it makes room only for a member that
// is reachable from the internet, by dropping the reservation at one that is not.
func (h *Host) makeRoomForReservation(box ident.BoxID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, have := h.relayReservationExpiries[box]; have || len(h.relayReservationExpiries) < addrbook.MaxMemberRelays {
		return true
	}
	if !h.isPubliclyReachable(box) {
		return false
	}
	for r := range h.relayReservationExpiries {
		if !h.isPubliclyReachable(r) {
			delete(h.relayReservationExpiries, r) // the reservation expires on the relay within an hour
			return true
		}
	}
	return false
}
