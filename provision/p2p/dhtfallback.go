package p2p

import (
	"context"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/rendezvous"
)

// The DHT fallback uses the public libp2p DHT as the last resort for finding other boxes. It is
// active while no member of the circle is reachable from the internet, or while an invitation is
// pending. Public DHT peers then store the addresses of boxes, and up to two of them act as public
// relays for the first messages. Regular traffic between members never depends on a public relay: a
// connection through one is used only for pairing and for hole punching, and otherwise counts as no
// connection.
const (
	dhtStartupGrace             = 20 * time.Second // after startup, time to connect to members last known as reachable before using the DHT
	dhtActivePollInterval       = time.Second      // poll interval while the DHT is in use
	dhtIdlePollInterval         = 10 * time.Second // poll interval while the DHT is not needed
	dhtRetryDelay               = time.Minute      // after the DHT did not answer
	minDHTLookupInterval        = time.Second / 4  // short, as the other box may announce itself soon, e.g. after a shared power cut
	maxDHTLookupInterval        = time.Minute      // between lookups of the same box
	dhtReannounceInterval       = time.Hour        // between announcements of unchanged addresses, because DHT records expire
	maxPublicRelays             = 2
	publicRelayRotationInterval = time.Minute // a public relay is replaced after one to two times this interval
	maxDHTLookupAddrs           = 8
)

// dhtFallback is the state for finding other boxes through the public libp2p DHT, which is the last
// resort for connecting to them. It is guarded by Host.mu.
type dhtFallback struct {
	enabled              bool
	client               *rendezvous.DHTClient           // nil while the DHT is not in use
	publicRelays         map[peer.ID]publicRelay         // public DHT peers that relay to this box
	lastLookups          map[ident.BoxID]dhtLookup       // the last DHT lookup of each box
	ownAddrsSeenByRelays map[network.Conn]netip.AddrPort // our address as observed by public relays
	pairingTargets       map[ident.BoxID]bool            // non-members to look up for pairing

	dhtUnreachable bool // no DHT peer answered the last attempt to join

	announcedAddrs []ma.Multiaddr // our addresses as last announced in the DHT
	announcedAt    time.Time

	wake chan struct{} // capacity 1
}

// publicRelay is a public DHT peer at which this box holds a relay reservation.
type publicRelay struct {
	addrs    []ma.Multiaddr
	rotateAt time.Time
}

// dhtLookup is the result of the last DHT lookup of a box.
type dhtLookup struct {
	addrs            []ma.Multiaddr
	nextLookupAt     time.Time // earliest time of the next lookup
	emptyLookupCount int       // consecutive lookups without a result
}

func newDHTFallback(enabled bool) dhtFallback {
	return dhtFallback{
		enabled: enabled, publicRelays: map[peer.ID]publicRelay{}, lastLookups: map[ident.BoxID]dhtLookup{}, ownAddrsSeenByRelays: map[network.Conn]netip.AddrPort{},
		pairingTargets: map[ident.BoxID]bool{}, wake: make(chan struct{}, 1),
	}
}

// SetDHTFallback sets whether the host may use the public libp2p DHT as a last resort for finding
// other boxes.
func (h *Host) SetDHTFallback(enabled bool) {
	h.mu.Lock()
	h.dhtFallback.enabled = enabled
	h.mu.Unlock()
	trySignal(h.dhtFallback.wake)
}

// DHTFallbackStatus reports whether the host may use the public libp2p DHT as a last resort for
// finding other boxes, and whether it is currently doing so.
func (h *Host) DHTFallbackStatus() (enabled, inUse bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.dhtFallback.enabled, h.dhtFallback.client != nil
}

// IsOffline reports whether no public DHT peer answered the last attempt to join the DHT and no
// member is connected either.
func (h *Host) IsOffline() bool {
	linked := slices.ContainsFunc(h.LinkStatuses(), func(l LinkStatus) bool { return l.State != LinkDown })
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.dhtFallback.dhtUnreachable && !linked
}

// runDHTFallback joins the public DHT to find other boxes whenever needsDHTFallback says so, and
// leaves it otherwise. It runs until ctx is done.
func (h *Host) runDHTFallback(ctx context.Context) {
	h.watchIdentifyEvents(ctx)
	defer h.stopDHTFallback()
	startedAt := time.Now()
	for ctx.Err() == nil {
		changed, wait := h.Changed(), dhtActivePollInterval
		if enabled, _ := h.DHTFallbackStatus(); !enabled {
			changed, wait = nil, dhtReannounceInterval
		}
		if h.needsDHTFallback(startedAt) {
			changed = nil // ignore change events, because the loop polls frequently while the DHT is needed
			err := h.runDHTRound(ctx)
			h.mu.Lock()
			h.dhtFallback.dhtUnreachable = err != nil && h.dhtFallback.client == nil
			h.mu.Unlock()
			if err != nil && ctx.Err() == nil {
				h.log.Info("public DHT fallback failed", "err", err)
				wait = dhtRetryDelay
			} else {
				wait = min(wait, h.nextDHTLookupDelay())
			}
		} else {
			wait = max(wait, dhtIdlePollInterval)
			h.stopDHTFallback()
		}
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-changed:
		case <-h.dhtFallback.wake:
		}
		t.Stop()
	}
}

// needsDHTFallback reports whether use of the public DHT is enabled and needed. It is needed for
// pairing, and when neither this box nor a connected member is reachable from the internet. If a
// member was reachable when last heard from, the second case applies only once dhtStartupGrace has
// passed since startedAt, the time at which the host started.
func (h *Host) needsDHTFallback(startedAt time.Time) bool {
	h.mu.Lock()
	enabled, pairing, members := h.dhtFallback.enabled, len(h.dhtFallback.pairingTargets) > 0, len(h.memberLinks)
	h.mu.Unlock()
	switch {
	case !enabled:
		return false
	case pairing || h.accessPolicy.isPairingWindowOpen():
		return true
	case members == 0 || h.HasPublicEntryPoint():
		return false
	}
	return !h.addrBook.HasReachablePeer() || time.Since(startedAt) > dhtStartupGrace
}

// runDHTRound joins the DHT if necessary, reserves public relays, announces the addresses of this
// box, and looks up the boxes that are not connected.
func (h *Host) runDHTRound(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rendezvous.QueryTimeout)
	defer cancel()
	h.mu.Lock()
	dhtClient := h.dhtFallback.client
	h.mu.Unlock()
	if dhtClient == nil {
		var err error
		dhtClient, err = rendezvous.Connect(ctx, rendezvous.Config{NewHost: h.newEphemeralHost, BootstrapPeers: h.cfg.BootstrapPeers, Logger: h.log})
		if err != nil {
			return err
		}
		h.mu.Lock()
		h.dhtFallback.client = dhtClient
		h.mu.Unlock()
		h.log.Info("using the public DHT", "why", "no house can be called from outside, or an invite is out")
		h.notifyChanged()
	}
	h.maintainPublicRelays(ctx, dhtClient)
	var wg sync.WaitGroup
	wg.Go(func() { h.lookUpBoxesInDHT(ctx, dhtClient) })
	err := h.announceInDHT(ctx, dhtClient)
	wg.Wait()
	return err
}

// stopDHTFallback leaves the DHT and discards the public relays and lookup results.
func (h *Host) stopDHTFallback() {
	h.mu.Lock()
	dhtClient := h.dhtFallback.client
	h.dhtFallback.client = nil
	clear(h.dhtFallback.publicRelays)
	clear(h.dhtFallback.lastLookups)
	h.dhtFallback.announcedAddrs, h.dhtFallback.announcedAt = nil, time.Time{}
	h.mu.Unlock()
	if dhtClient == nil {
		return
	}
	dhtClient.Close()
	h.accessPolicy.setPublicRelays(nil)
	h.closeDisallowedConns()
	h.log.Info("public DHT is no longer needed")
	h.notifyChanged()
}

// maintainPublicRelays maintains reservations at the public DHT peers that relay to this box. It
// replaces these relays one at a time using new connections, because a relay reports the public
// address of this box only once per connection and that address may have changed.
func (h *Host) maintainPublicRelays(ctx context.Context, dhtClient *rendezvous.DHTClient) {
	h.prunePublicRelays()
	h.mu.Lock()
	missing := maxPublicRelays - len(h.dhtFallback.publicRelays)
	h.mu.Unlock()
	if missing <= 0 {
		return
	}
	for _, r := range dhtClient.RelayCandidates(ctx, 4*maxPublicRelays) {
		h.mu.Lock()
		_, have := h.dhtFallback.publicRelays[r.ID]
		full := len(h.dhtFallback.publicRelays) >= maxPublicRelays
		h.mu.Unlock()
		if full {
			break
		}
		if !have && !h.accessPolicy.isMemberOrPairingPartner(toBoxID(r.ID)) {
			h.reserveAtPublicRelay(ctx, r)
		}
	}
	h.updateAllowedPublicRelays()
}

// prunePublicRelays forgets the public DHT relays that have disconnected. If maxPublicRelays relays
// are in use, it also disconnects one whose rotateAt time has passed, so that a new one replaces
// it.
func (h *Host) prunePublicRelays() {
	var expired peer.ID
	h.mu.Lock()
	for p, l := range h.dhtFallback.publicRelays {
		switch {
		case h.libp2pHost.Network().Connectedness(p) != network.Connected:
			delete(h.dhtFallback.publicRelays, p)
		case time.Now().After(l.rotateAt) && len(h.dhtFallback.publicRelays) == maxPublicRelays:
			expired = p
		}
	}
	delete(h.dhtFallback.publicRelays, expired)
	h.mu.Unlock()
	if expired != "" {
		h.libp2pHost.Network().ClosePeer(expired)
	}
}

func (h *Host) reserveAtPublicRelay(ctx context.Context, r peer.AddrInfo) {
	h.accessPolicy.addPublicRelay(toBoxID(r.ID))
	reserveCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if _, err := h.requestRelayReservation(reserveCtx, r); err != nil {
		h.log.Debug("cannot use a public DHT peer as a relay", "peer", r.ID.String(), "err", err)
		return
	}
	addrs := slices.DeleteFunc(slices.Clone(r.Addrs), func(a ma.Multiaddr) bool { return !netaddr.IsPublic(netaddr.AddrPort(a).Addr()) })
	h.mu.Lock()
	h.dhtFallback.publicRelays[r.ID] = publicRelay{addrs, time.Now().Add(publicRelayRotationInterval + rand.N(publicRelayRotationInterval))}
	h.mu.Unlock()
}

// updateAllowedPublicRelays updates the access policy to allow exactly the public relays that are
// used by this box or by a box found in the DHT.
func (h *Host) updateAllowedPublicRelays() {
	set := map[ident.BoxID]bool{}
	h.mu.Lock()
	for p := range h.dhtFallback.publicRelays {
		set[toBoxID(p)] = true
	}
	for _, f := range h.dhtFallback.lastLookups {
		for _, a := range f.addrs {
			if r, ok := circuitRelayID(a); ok {
				set[r] = true
			}
		}
	}
	h.mu.Unlock()
	h.accessPolicy.setPublicRelays(set)
	h.closeDisallowedConns()
}

// circuitRelayID returns the ID of the relay in a circuit address. It returns false for other
// addresses.
func circuitRelayID(a ma.Multiaddr) (ident.BoxID, bool) {
	if _, err := a.ValueForProtocol(ma.P_CIRCUIT); err != nil {
		return "", false
	}
	r, err := a.ValueForProtocol(ma.P_P2P)
	if err != nil {
		return "", false
	}
	_, err = peer.Decode(r) // not ParseBoxID: public peers may use other key types
	return ident.BoxID(r), err == nil
}

// announceInDHT publishes the addresses of this box in the DHT if they have changed or the last
// announcement is old.
func (h *Host) announceInDHT(ctx context.Context, dhtClient *rendezvous.DHTClient) error {
	var addrs []ma.Multiaddr
	h.mu.Lock()
	for p, l := range h.dhtFallback.publicRelays {
		circuit := ma.StringCast("/p2p/" + p.String() + "/p2p-circuit")
		for _, a := range l.addrs[:min(len(l.addrs), 2)] {
			addrs = append(addrs, a.Encapsulate(circuit))
		}
	}
	h.mu.Unlock()
	for _, a := range h.Addrs() {
		if netaddr.IsPublic(a.Addr()) {
			addrs = append(addrs, netaddr.QUICMultiaddr(a))
		}
	}
	slices.SortFunc(addrs, func(a, b ma.Multiaddr) int { return a.Compare(b) })
	h.mu.Lock()
	known := time.Since(h.dhtFallback.announcedAt) < dhtReannounceInterval && slices.EqualFunc(h.dhtFallback.announcedAddrs, addrs, ma.Multiaddr.Equal)
	h.mu.Unlock()
	if known || len(addrs) == 0 {
		return nil
	}
	if err := dhtClient.Announce(ctx, h.self, addrs); err != nil {
		return err
	}
	h.mu.Lock()
	h.dhtFallback.announcedAddrs, h.dhtFallback.announcedAt = addrs, time.Now()
	h.mu.Unlock()
	return nil
}

// dhtLookupTargets returns the members that are not connected, their unlock identities, and the
// boxes that this box wants to pair with.
func (h *Host) dhtLookupTargets() (boxes []ident.BoxID) {
	for _, l := range h.LinkStatuses() {
		if l.State == LinkDown {
			boxes = append(boxes, l.Box)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, l := range h.memberLinks {
		if slices.Contains(boxes, l.owner) && !h.IsConnected(id) {
			boxes = append(boxes, id)
		}
	}
	return slices.AppendSeq(boxes, maps.Keys(h.dhtFallback.pairingTargets))
}

// lookUpBoxesInDHT queries the DHT for the addresses of the boxes that are not connected and are due for
// a lookup.
func (h *Host) lookUpBoxesInDHT(ctx context.Context, dhtClient *rendezvous.DHTClient) {
	targets := h.dhtLookupTargets()
	h.mu.Lock()
	targets = slices.DeleteFunc(targets, func(b ident.BoxID) bool { return time.Now().Before(h.dhtFallback.lastLookups[b].nextLookupAt) })
	h.mu.Unlock()
	for _, b := range targets {
		found := dhtClient.FindAddrs(ctx, b)
		found = slices.DeleteFunc(found, func(a ma.Multiaddr) bool { return !h.isDialableDHTAddr(a) })
		found = found[:min(len(found), maxDHTLookupAddrs)]
		h.mu.Lock()
		f := dhtLookup{addrs: found, nextLookupAt: time.Now().Add(maxDHTLookupInterval)}
		if len(found) == 0 {
			f.emptyLookupCount = h.dhtFallback.lastLookups[b].emptyLookupCount + 1
			f.nextLookupAt = time.Now().Add(min(minDHTLookupInterval<<min(f.emptyLookupCount-1, 8), maxDHTLookupInterval))
		}
		h.dhtFallback.lastLookups[b] = f
		h.mu.Unlock()
		h.updateAllowedPublicRelays()
		if len(found) > 0 {
			h.log.Debug("found addresses of a box in the public DHT", "box", b.Short(), "addrs", len(found))
			h.notifyNewRoute(b)
			h.notifyChanged()
		}
	}
}

// nextDHTLookupDelay returns the delay until the next retry of a lookup that found nothing.
func (h *Host) nextDHTLookupDelay() time.Duration {
	wait, targets := maxDHTLookupInterval, h.dhtLookupTargets()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, b := range targets {
		if f := h.dhtFallback.lastLookups[b]; f.emptyLookupCount > 0 {
			wait = min(wait, time.Until(f.nextLookupAt))
		}
	}
	return max(wait, minDHTLookupInterval/2)
}

// isDialableDHTAddr reports whether an address from the DHT is safe to dial. The address, or that
// of its relay, must be public, and the relay must not be this box.
func (h *Host) isDialableDHTAddr(a ma.Multiaddr) bool {
	if r, ok := circuitRelayID(a); ok {
		first, _ := ma.SplitFunc(a, func(c ma.Component) bool { return c.Protocol().Code == ma.P_P2P })
		return r != h.self && netaddr.IsPublic(netaddr.AddrPort(first).Addr())
	}
	return netaddr.IsPublic(netaddr.AddrPort(a).Addr())
}

// dhtAddrs returns the addresses that the DHT reported for a box.
func (h *Host) dhtAddrs(box ident.BoxID) []ma.Multiaddr {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.dhtFallback.lastLookups[box].addrs)
}

// startPairingLookup makes the host search the public DHT for the addresses of box, a non-member
// that this box wants to pair with, until stopPairingLookup is called.
func (h *Host) startPairingLookup(box ident.BoxID) {
	h.mu.Lock()
	h.dhtFallback.pairingTargets[box] = true
	h.mu.Unlock()
	trySignal(h.dhtFallback.wake)
}

func (h *Host) stopPairingLookup(box ident.BoxID) {
	h.mu.Lock()
	delete(h.dhtFallback.pairingTargets, box)
	h.mu.Unlock()
	trySignal(h.dhtFallback.wake)
}

// maxPublicRelayConnAge is how long two boxes try to hole-punch over a connection through a public
// relay before they close it and dial again.
const maxPublicRelayConnAge = 30 * time.Second

// publicRelayConn returns an open connection to p through a public relay, or nil if there is none.
func (h *Host) publicRelayConn(p peer.ID) network.Conn {
	for _, c := range h.libp2pHost.Network().ConnsToPeer(p) {
		if c.Stat().Limited && !c.IsClosed() {
			return c
		}
	}
	return nil
}

// upgradePublicRelayConn tries to replace c, a connection to a member through a public relay, with
// a direct connection. It closes c once c is older than maxPublicRelayConnAge, so that the member
// can be dialled afresh: libp2p dials no other connection while c is open.
func (h *Host) upgradePublicRelayConn(ctx context.Context, l *memberLink, c network.Conn) {
	switch {
	case time.Since(c.Stat().Opened) > maxPublicRelayConnAge:
		c.Close()
	case isInbound(c) && h.holePuncher() != nil:
		h.requestHolePunch(l)
	default:
		h.dialDirect(ctx, l)
	}
}

// watchIdentifyEvents learns the public address of this box from the libp2p identify protocol, in
// which public relays report the address that they see. Members report the same in their heartbeat
// replies. Hole punching is impossible without that address.
func (h *Host) watchIdentifyEvents(ctx context.Context) {
	sub, err := h.libp2pHost.EventBus().Subscribe(new(event.EvtPeerIdentificationCompleted))
	if err != nil {
		h.log.Warn("cannot subscribe to identify events", "err", err)
		return
	}
	go func() { // exits when ctx is done
		defer sub.Close()
		for {
			select {
			case <-ctx.Done():
				return
			case e, ok := <-sub.Out():
				if !ok {
					return
				}
				if id, ok := e.(event.EvtPeerIdentificationCompleted); ok {
					h.recordRelayObservedAddr(id)
				}
			}
		}
	}()
}

// recordRelayObservedAddr records the public address of this box that a public relay observed on a
// direct QUIC connection.
func (h *Host) recordRelayObservedAddr(id event.EvtPeerIdentificationCompleted) {
	if id.ObservedAddr == nil || !isDirectConn(id.Conn) || netaddr.IsTCP(id.Conn.RemoteMultiaddr()) || !h.accessPolicy.isPublicRelay(toBoxID(id.Peer)) {
		return
	}
	a := netaddr.AddrPort(id.ObservedAddr)
	if !netaddr.IsPublic(a.Addr()) {
		return
	}
	h.mu.Lock()
	if _, have := h.dhtFallback.ownAddrsSeenByRelays[id.Conn]; !have && !id.Conn.IsClosed() {
		h.dhtFallback.ownAddrsSeenByRelays[id.Conn] = a
		h.observedAddrCounts[a]++
	}
	h.mu.Unlock()
	trySignal(h.republishAddrsSignal)
	trySignal(h.dhtFallback.wake)
}

// forgetRelayObservedAddr forgets the public address of this box that a public relay reported on c,
// a connection that has closed.
func (h *Host) forgetRelayObservedAddr(c network.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, have := h.dhtFallback.ownAddrsSeenByRelays[c]
	if !have {
		return
	}
	delete(h.dhtFallback.ownAddrsSeenByRelays, c)
	if h.observedAddrCounts[a]--; h.observedAddrCounts[a] <= 0 {
		delete(h.observedAddrCounts, a)
	}
	trySignal(h.dhtFallback.wake)
}
