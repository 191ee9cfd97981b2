package p2p

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

const (
	// pairingDialTimeout limits a dial to the known addresses of a box outside the circle.
	pairingDialTimeout = 8 * time.Second
	// holePunchWait covers the three attempts of libp2p's hole punching.
	holePunchWait = 4 * directDialTimeout
)

// ConnectPairingPartner opens a link to a box that is not a member in order to pair with it. Until
// [Host.DisconnectPairingPartner] is called, that box may connect to this box and open streams for
// protocols registered with [AllowPairing]. Its relay may connect, but may open no streams.
//
// While there is no link, the host searches the directories for that box, and later calls use the
// results. The caller should retry after [Host.WaitForRoute].
func (h *Host) ConnectPairingPartner(ctx context.Context, to PairingTarget) error {
	p, err := peer.Decode(string(to.Box))
	if err != nil {
		return fmt.Errorf("connect to %q: %w", to.Box, ident.ErrInvalidBoxID)
	}
	h.accessPolicy.addPairingPartner(to.Box)
	h.setPairingTarget(to.Box, &to.ProofKey)
	addrs, err := h.pairingAddrs(ctx, to)
	if err != nil {
		return err
	}
	if c := h.publicRelayConn(p); c != nil && !h.IsConnected(to.Box) && time.Since(c.Stat().Opened) > holePunchWait {
		c.Close() // the other box starts a hole punch for each new connection
	}
	if err := h.dialNonMember(ctx, to.Box, addrs); err != nil {
		return fmt.Errorf("connect to %s: %w", to.Box.Short(), err)
	}
	if !h.waitUntil(ctx, holePunchWait, func() bool { return h.IsConnected(to.Box) || h.publicRelayConn(p) == nil }) {
		return fmt.Errorf("connect to %s: %w", to.Box.Short(), p2papi.ErrOnlyPublicRelay)
	}
	if !h.isAcceptedBy(ctx, p) {
		h.libp2pHost.Network().ClosePeer(p) // so that the next attempt does not reuse the closing connection
		return fmt.Errorf("connect to %s: refused there: %w", to.Box.Short(), p2papi.ErrNoLink)
	}
	return nil
}

// pairingAddrs returns the addresses at which to dial a pairing partner, and admits its relay.
func (h *Host) pairingAddrs(ctx context.Context, to PairingTarget) (addrs []ma.Multiaddr, err error) {
	for _, a := range slices.Concat(to.Addrs, h.resolveTypedAddr(ctx, to.Box)) {
		addrs = append(addrs, netaddr.Multiaddrs(a)...)
	}
	if to.RelayBox != "" && to.RelayAddr.IsValid() {
		h.accessPolicy.setPairingRelay(to.RelayBox, true)
		circuit, err := ma.NewMultiaddr("/p2p/" + string(to.RelayBox) + "/p2p-circuit")
		if err != nil {
			return nil, fmt.Errorf("connect through %q: %w", to.RelayBox, ident.ErrInvalidBoxID)
		}
		for _, a := range netaddr.Multiaddrs(to.RelayAddr) {
			addrs = append(addrs, a.Encapsulate(circuit))
		}
	}
	return append(addrs, h.directoryAddrs(to.Box)...), nil
}

// dialNonMember dials a box that has no memberLink. It succeeds early if that box connects first.
func (h *Host) dialNonMember(ctx context.Context, box ident.BoxID, addrs []ma.Multiaddr) error {
	if h.IsConnected(box) {
		return nil
	}
	if len(addrs) == 0 {
		return p2papi.ErrNoLink
	}
	ctx, cancel := context.WithTimeout(ctx, pairingDialTimeout)
	defer cancel()
	go func() { // exits when ctx is done
		h.waitUntil(ctx, pairingDialTimeout, func() bool { return h.IsConnected(box) })
		cancel()
	}()
	if err := h.dial(ctx, toPeerID(box), addrs); err != nil && !h.IsConnected(box) {
		return err
	}
	return nil
}

// isAcceptedBy reports whether p keeps the link. A box that refuses this one disconnects
// immediately, without having reported its protocols.
func (h *Host) isAcceptedBy(ctx context.Context, p peer.ID) bool {
	if _, conns := h.connectionsTo(p); len(conns) > 0 {
		sleep.UntilWoken(ctx, h.identifyService.IdentifyWait(conns[0]), pairingDialTimeout)
	}
	protocols, _ := h.libp2pHost.Peerstore().GetProtocols(p)
	return len(protocols) > 0 && h.IsConnected(toBoxID(p))
}

// waitUntil reports whether cond holds, or comes to hold at a change of the host within d.
func (h *Host) waitUntil(ctx context.Context, d time.Duration, cond func() bool) bool {
	for deadline := time.Now().Add(d); ; {
		changed := h.Changed()
		if ok := cond(); ok || ctx.Err() != nil || !time.Now().Before(deadline) {
			return ok
		}
		sleep.UntilWoken(ctx, changed, time.Until(deadline))
	}
}

// WaitForRoute waits for up to d. It returns early if a pairing partner connects by itself, or if a
// directory reports new addresses for it.
func (h *Host) WaitForRoute(ctx context.Context, box ident.BoxID, d time.Duration) {
	wasConnected, known := h.IsConnected(box), h.directoryAddrs(box)
	h.waitUntil(ctx, d, func() bool {
		isNew := func(a ma.Multiaddr) bool { return !ma.Contains(known, a) }
		return !wasConnected && h.IsConnected(box) || slices.ContainsFunc(h.directoryAddrs(box), isNew)
	})
}

// ConnectDeparted connects to a box that has left the circle (see [Host.SetDeparted]) at its last
// known addresses. Callers use it to learn whether that box has kept running the circle without
// this one. It does nothing if the box is already connected. Otherwise it returns [p2papi.ErrNotMember] if
// the box was not passed to SetDeparted.
func (h *Host) ConnectDeparted(ctx context.Context, box ident.BoxID) error {
	p, err := peer.Decode(string(box))
	if err != nil {
		return fmt.Errorf("visit %q: %w", box, ident.ErrInvalidBoxID)
	}
	if h.libp2pHost.Network().Connectedness(p) == network.Connected {
		return nil
	}
	if !h.accessPolicy.isDeparted(box) {
		return fmt.Errorf("visit %s: %w", box.Short(), p2papi.ErrNotMember)
	}
	var addrs []ma.Multiaddr
	for _, a := range append(h.AddrsOf(box), h.resolveTypedAddr(ctx, box)...) {
		addrs = append(addrs, netaddr.Multiaddrs(a)...)
	}
	if len(addrs) == 0 {
		return fmt.Errorf("visit %s: %w", box.Short(), p2papi.ErrNoLink)
	}
	dialCtx, cancel := context.WithTimeout(ctx, pairingDialTimeout)
	defer cancel()
	if err := h.dial(dialCtx, p, addrs); err != nil {
		return fmt.Errorf("visit %s: %w", box.Short(), err)
	}
	return nil
}

// DisconnectPairingPartner revokes the access that [Host.ConnectPairingPartner] granted and closes the
// connections, except to boxes that have become members.
func (h *Host) DisconnectPairingPartner(to PairingTarget) {
	h.setPairingTarget(to.Box, nil)
	h.accessPolicy.removePairingPartner(to.Box)
	h.accessPolicy.setPairingRelay(to.RelayBox, false)
	h.closeDisallowedConns()
}

// OpenPairingWindow lets unknown peers connect until the given time, directly or through members
// and rented relays. They may use protocols registered with [AllowPairing]. A later call
// replaces the deadline.
func (h *Host) OpenPairingWindow(until time.Time) {
	h.accessPolicy.setPairingWindowEnd(until)
	h.notifyChanged()
	sleep.Wake(h.republishAddrsSignal)
	sleep.Wake(h.rentedRelayState.wake)
}

// ClosePairingWindow ends the period that [Host.OpenPairingWindow] started: it stops accepting
// unknown peers and closes their connections.
func (h *Host) ClosePairingWindow() {
	h.accessPolicy.setPairingWindowEnd(time.Time{})
	h.closeDisallowedConns()
	sleep.Wake(h.republishAddrsSignal)
	sleep.Wake(h.rentedRelayState.wake)
}

// SetOpenTickets sets the tickets whose holders the host looks for in the Mainline directory and
// dials, which opens this box's NAT for them. They can connect only during the pairing window.
func (h *Host) SetOpenTickets(tickets []OpenTicket) {
	h.mu.Lock()
	h.directories.openTickets = tickets
	h.mu.Unlock()
	h.notifyChanged()
}

// setPairingTarget starts the search for an inviter, or ends it if proofKey is nil.
func (h *Host) setPairingTarget(box ident.BoxID, proofKey *[32]byte) {
	h.mu.Lock()
	if delete(h.directories.pairingTargets, box); proofKey != nil && h.memberLinks[box] == nil {
		h.directories.pairingTargets[box] = *proofKey
	}
	h.mu.Unlock()
	h.notifyChanged()
}
