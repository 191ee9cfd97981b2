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

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
)

const (
	dialTimeout              = 10 * time.Second
	minRedialDelay           = time.Second            // between two tries on the same ways
	newRouteGrace            = 250 * time.Millisecond // for the old ways when there is a new one
	maxRedialDelay           = 15 * time.Second       // between two tries at a box that is off
	minStableConnAge         = 3 * time.Second        // a connection that lasts less is a failure
	maxUpgradeDelay          = 5 * time.Minute        // between two tries to leave a relay
	reservationRenewInterval = 20 * time.Minute       // well within reservationTTL
	maxDialRelays            = 4                      // relays tried at once
)

// redial tries all ways at once when it is time to, and returns when to look
// again. It waits longer after each failure, but not when there is a new way.
func (h *Host) redial(ctx context.Context, l *memberLink) time.Duration {
	if l.hasNewRoute.Swap(false) {
		l.dialFailures, l.nextDial = 0, l.lastDial.Add(newRouteGrace)
	}
	if wait := time.Until(l.nextDial); wait > 0 {
		return wait
	}
	l.lastDial = time.Now()
	l.nextDial = l.lastDial.Add(maxRedialDelay)
	err := h.dialAllRoutes(ctx, l)
	if errors.Is(err, errNoKnownAddr) {
		return maxRedialDelay
	}
	if state, _ := h.connectionsTo(l.peer); state != LinkDown {
		l.nextDial = time.Now().Add(minRedialDelay)
		return 0
	}
	if l.dialFailures == 0 {
		h.log.Debug("not reached", "box", l.box.Short(), "err", err)
	}
	return l.recordDialFailure()
}

// recordDialFailure has the next dial wait, longer after each failure, and returns how long.
func (l *memberLink) recordDialFailure() time.Duration {
	wait := min(minRedialDelay<<min(l.dialFailures, 4), maxRedialDelay)
	wait += rand.N(wait / 4) // both sides must not dial in step for ever
	l.dialFailures++
	l.nextDial = time.Now().Add(wait)
	return wait
}

// resetBackoffIfStable forgets the failures once a connection has lasted.
func (l *memberLink) resetBackoffIfStable() {
	if time.Since(l.connectedAt) >= minStableConnAge {
		l.dialFailures = 0
	}
}

var errNoKnownAddr = errors.New("no address is known")

// dialAllRoutes dials on all ways at once; where a stranger passes words already, it punches.
func (h *Host) dialAllRoutes(ctx context.Context, l *memberLink) error {
	if c := h.publicRelayConn(l.peer); c != nil {
		h.upgradePublicRelayConn(ctx, l, c)
		return nil
	}
	addrs := h.dialAddrs(l.box)
	if len(addrs) == 0 {
		return errNoKnownAddr
	}
	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	h.setDialCancel(l, cancel)
	defer h.setDialCancel(l, nil)
	return h.dial(dialCtx, l.peer, addrs)
}

// setDialCancel says how the dial under way is ended when the other side comes first.
func (h *Host) setDialCancel(l *memberLink, cancel context.CancelFunc) {
	h.mu.Lock()
	l.cancelDial = cancel
	h.mu.Unlock()
}

// onConnected has a link looked at that has just got a connection.
func (h *Host) onConnected(box ident.BoxID) {
	h.mu.Lock()
	l := h.links[box]
	if l != nil && l.cancelDial != nil {
		l.cancelDial()
	}
	h.mu.Unlock()
	h.wakeLink(box)
}

// recordUnansweredConn notes a connection with a box, on which no beat is answered yet.
func (h *Host) recordUnansweredConn(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l, now := h.links[box], time.Now(); l != nil {
		if now.Sub(l.lastUnansweredConn) >= maxUnansweredConnGap {
			l.firstUnansweredConn = now
		}
		l.lastUnansweredConn = now
	}
}

// clearUnansweredConns notes that a box has answered a beat.
func (h *Host) clearUnansweredConns(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.links[box]; l != nil {
		l.firstUnansweredConn, l.lastUnansweredConn = time.Time{}, time.Time{}
	}
}

// dialAddrs returns every way to a box: where it says it is, where we heard it
// is, and the members that may relay.
func (h *Host) dialAddrs(box ident.BoxID) []ma.Multiaddr {
	var out []ma.Multiaddr
	own := h.Addrs()
	for _, a := range h.AddrsOf(box) {
		if !slices.Contains(own, a) { // somebody else had that address before
			out = append(out, netaddr.Multiaddrs(a)...)
		}
	}
	out = append(out, h.dhtAddrs(box)...)
	out = append(out, h.rentedRelayAddrs(box)...)
	for _, r := range h.relayCandidates(box) {
		out = append(out, ma.StringCast("/p2p/"+string(r)+"/p2p-circuit"))
	}
	return out
}

// relayCandidates returns members with a direct link: those that box names first, and of
// these the ones that are reached from outside, since box keeps its link with them most surely.
func (h *Host) relayCandidates(box ident.BoxID) []ident.BoxID {
	advertised := h.addrBook.MemberRelays(box)
	var out []ident.BoxID
	for _, l := range h.Links() {
		if l.State == LinkDirect && l.Box != box {
			out = append(out, l.Box)
		}
	}
	slices.SortStableFunc(out, func(a, b ident.BoxID) int {
		return cmp.Or(compareTrueFirst(slices.Contains(advertised, a), slices.Contains(advertised, b)), compareTrueFirst(h.isPubliclyReachable(a), h.isPubliclyReachable(b)))
	})
	return out[:min(len(out), maxDialRelays)]
}

// isPubliclyReachable reports whether a member says that it is reached from outside.
func (h *Host) isPubliclyReachable(box ident.BoxID) bool {
	return h.addrBook.Reachability(box).Obstacle == addrbook.ObstacleNone
}

// dial connects, and leaves no guess about the peer's addresses behind.
func (h *Host) dial(ctx context.Context, p peer.ID, addrs []ma.Multiaddr) error {
	if n, ok := h.libp2pHost.Network().(interface{ Backoff() *swarm.DialBackoff }); ok {
		n.Backoff().Clear(p) // up to 5 minutes per address; we have our own
	}
	h.libp2pHost.Peerstore().ClearAddrs(p)
	err := h.libp2pHost.Connect(ctx, peer.AddrInfo{ID: p, Addrs: addrs})
	if state, _ := h.connectionsTo(p); state != LinkDirect {
		h.libp2pHost.Peerstore().ClearAddrs(p)
	}
	return err
}

// upgradeRelayedLink tries from time to time to get a direct connection beside a relayed one.
// Only the side that was called may ask for a punch (DCUtR); the other dials. Where both
// have called, both ask: libp2p takes the busier connection, and one of them was called on it.
func (h *Host) upgradeRelayedLink(ctx context.Context, l *memberLink, conns []network.Conn) time.Duration {
	if l.hasNewRoute.Swap(false) {
		l.upgradeAttempts, l.nextUpgrade = 0, time.Time{}
	}
	if wait := time.Until(l.nextUpgrade); wait > 0 {
		return wait
	}
	if slices.ContainsFunc(conns, isInbound) {
		h.requestHolePunch(l)
	}
	if state, _ := h.connectionsTo(l.peer); state == LinkRelayed {
		h.dialDirect(ctx, l)
	}
	wait := min(connSettleTime<<min(l.upgradeAttempts, 8), maxUpgradeDelay)
	l.upgradeAttempts++
	l.nextUpgrade = time.Now().Add(wait)
	return wait
}

// closeDuplicateRelayedConns leaves one of the connections that two boxes have made through relays at
// once, when they have settled: the one that the box with the smaller name dialled.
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

// dialDirect dials the addresses of a box beside a relayed connection.
func (h *Host) dialDirect(ctx context.Context, l *memberLink) {
	directAddrs := slices.DeleteFunc(h.dialAddrs(l.box), func(a ma.Multiaddr) bool { return !netaddr.AddrPort(a).IsValid() })
	if len(directAddrs) == 0 {
		return
	}
	dialCtx, cancel := context.WithTimeout(network.WithForceDirectDial(ctx, "leave the relay"), directDialTimeout)
	defer cancel()
	h.dial(dialCtx, l.peer, directAddrs)
}

// requestHolePunch asks the box that called us through a relay to punch.
func (h *Host) requestHolePunch(l *memberLink) {
	p := h.holePuncher()
	if p == nil || !slices.Contains(h.libp2pHost.Mux().Protocols(), holepunch.Protocol) {
		return // it does not serve yet
	}
	if err := p.DirectConnect(l.peer); err != nil {
		h.log.Debug("no direct way", "box", l.box.Short(), "err", err)
	}
}

// upgradeTCPToQUIC puts a direct connection over TCP aside for one over QUIC, if UDP passes by
// now, while nobody tells us our address: over TCP nobody can, and nothing is punched.
func (h *Host) upgradeTCPToQUIC(ctx context.Context, l *memberLink, conns []network.Conn) {
	c := conns[0]
	at := netaddr.AddrPort(c.RemoteMultiaddr())
	if isInbound(c) || !netaddr.IsTCP(c.RemoteMultiaddr()) || !netaddr.IsPublic(at.Addr()) || len(h.holePunchAddrs()) > 0 ||
		time.Since(c.Stat().Opened) < connSettleTime || time.Now().Before(l.nextQUICProbe) {
		return
	}
	l.nextQUICProbe = time.Now().Add(min(linkCheckInterval<<min(l.quicProbeCount, 8), maxUpgradeDelay))
	l.quicProbeCount++
	if !h.probeQUIC(ctx, l.peer, at) {
		return
	}
	h.log.Info("UDP passes, connecting anew", "box", l.box.Short())
	for _, c := range conns {
		c.Close()
	}
}

// probeQUIC reports whether a box answers QUIC at an address, beside the connections that
// there are.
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

// closeRedundantConns closes what a settled direct link does not need: relayed connections, and
// all but one direct one. Only the box with the smaller name chooses among direct
// ones, lest both hang up. Streams on a closed one end; their owners open them
// again on the one that stays.
func (h *Host) closeRedundantConns(l *memberLink, conns []network.Conn) {
	direct := slices.DeleteFunc(slices.Clone(conns), func(c network.Conn) bool { return !isDirect(c) })
	for _, c := range direct {
		if time.Since(c.Stat().Opened) < connSettleTime {
			return
		}
	}
	for _, c := range conns[len(direct):] {
		c.Close()
	}
	if h.self > l.box {
		return
	}
	best := slices.MaxFunc(direct, func(a, b network.Conn) int { return len(a.GetStreams()) - len(b.GetStreams()) })
	for _, c := range direct {
		if c != best && (!hasAppStreams(c) || time.Since(c.Stat().Opened) > maxBusyRedundantConnAge) {
			c.Close()
		}
	}
}

// maxBusyRedundantConnAge is how long a surplus direct connection may stay for what passes on it.
const maxBusyRedundantConnAge = time.Minute

// hasAppStreams reports whether a connection carries more than beats and what libp2p says itself.
func hasAppStreams(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool {
		p := string(s.Protocol())
		return p != heartbeatProtocol && strings.HasPrefix(p, "/") && !strings.HasPrefix(p, "/ipfs/") && !strings.HasPrefix(p, "/libp2p/")
	})
}

// maintainReservation keeps a reservation at a directly connected member, so that others
// reach us through it.
func (h *Host) maintainReservation(ctx context.Context, l *memberLink) {
	if time.Now().Before(l.nextReservation) || !h.makeRoomForReservation(l.box) {
		return
	}
	reserveCtx, cancel := context.WithTimeout(network.WithNoDial(ctx, "reserve"), dialTimeout)
	defer cancel()
	until, err := h.requestReservation(reserveCtx, peer.AddrInfo{ID: l.peer})
	if err != nil {
		// It may not know us as a member yet.
		l.nextReservation = time.Now().Add(connSettleTime)
		h.mu.Lock()
		delete(h.relayReservations, l.box)
		h.mu.Unlock()
		return
	}
	l.nextReservation = time.Now().Add(reservationRenewInterval)
	h.mu.Lock()
	h.relayReservations[l.box] = until
	h.mu.Unlock()
	trySignal(h.republishSignal)
}

// makeRoomForReservation reports whether there may be one more reservation, at a box: one that is
// reached from outside takes the place of one that is not.
func (h *Host) makeRoomForReservation(box ident.BoxID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, have := h.relayReservations[box]; have || len(h.relayReservations) < addrbook.MaxMemberRelays {
		return true
	}
	if !h.isPubliclyReachable(box) {
		return false
	}
	for r := range h.relayReservations {
		if !h.isPubliclyReachable(r) {
			delete(h.relayReservations, r) // it ends there by itself within the hour
			return true
		}
	}
	return false
}
