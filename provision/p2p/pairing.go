package p2p

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

// PairingTarget identifies a box outside this circle that this box wants to pair with, and the
// addresses and relay through which to dial it.
type PairingTarget struct {
	Box       ident.BoxID
	Addrs     []netip.AddrPort
	RelayBox  ident.BoxID    // empty if there is no relay
	RelayAddr netip.AddrPort // the address of RelayBox
}

// pairingDialTimeout limits a dial to the known addresses of a box outside the circle. After a
// failed dial for pairing, the public DHT is asked for newer addresses. If use of the DHT is
// disabled, the next attempt dials the same addresses again.
const pairingDialTimeout = 8 * time.Second

// ConnectPairingPartner dials a box that is not a member in order to pair with it. Until
// [Host.DisconnectPairingPartner] is called, that box may connect to this box and open streams for
// protocols registered with [AllowPairing]. Its relay may connect, but may open no streams.
func (h *Host) ConnectPairingPartner(ctx context.Context, to PairingTarget) error {
	p, err := peer.Decode(string(to.Box))
	if err != nil {
		return fmt.Errorf("connect to %q: %w", to.Box, ident.ErrInvalidBoxID)
	}
	h.accessPolicy.addPairingPartner(to.Box)
	var addrs []ma.Multiaddr
	for _, a := range slices.Concat(to.Addrs, h.resolveTypedAddr(ctx, to.Box)) {
		addrs = append(addrs, netaddr.Multiaddrs(a)...)
	}
	if to.RelayBox != "" && to.RelayAddr.IsValid() {
		h.accessPolicy.setPairingRelay(to.RelayBox, true)
		circuit, err := ma.NewMultiaddr("/p2p/" + string(to.RelayBox) + "/p2p-circuit")
		if err != nil {
			return fmt.Errorf("connect through %q: %w", to.RelayBox, ident.ErrInvalidBoxID)
		}
		for _, a := range netaddr.Multiaddrs(to.RelayAddr) {
			addrs = append(addrs, a.Encapsulate(circuit))
		}
	}
	addrs = append(addrs, h.dhtAddrs(to.Box)...)
	if len(addrs) == 0 {
		h.startPairingLookup(to.Box)
		return fmt.Errorf("connect to %s: %w", to.Box.Short(), ErrNoLink)
	}
	dialCtx, cancel := context.WithTimeout(ctx, pairingDialTimeout)
	defer cancel()
	if err := h.dial(dialCtx, p, addrs); err != nil {
		h.startPairingLookup(to.Box) // the DHT may have newer addresses than the invitation
		return fmt.Errorf("connect to %s: %w", to.Box.Short(), err)
	}
	// A box that refuses this one disconnects immediately, without having reported its protocols.
	if protocols, _ := h.libp2pHost.Peerstore().GetProtocols(p); len(protocols) == 0 || h.libp2pHost.Network().Connectedness(p) == network.NotConnected {
		h.libp2pHost.Network().ClosePeer(p) // so that the next attempt does not reuse the closing connection
		return fmt.Errorf("connect to %s: refused there: %w", to.Box.Short(), ErrNoLink)
	}
	return nil
}

// ConnectDeparted connects to a box that has left the circle (see [Host.SetDeparted]) at its last
// known addresses. Callers use it to learn whether that box has kept running the circle without
// this one. It does nothing if the box is already connected. Otherwise it returns [ErrNotMember] if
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
		return fmt.Errorf("visit %s: %w", box.Short(), ErrNotMember)
	}
	var addrs []ma.Multiaddr
	for _, a := range append(h.AddrsOf(box), h.resolveTypedAddr(ctx, box)...) {
		addrs = append(addrs, netaddr.Multiaddrs(a)...)
	}
	addrs = append(addrs, h.dhtAddrs(box)...)
	if len(addrs) == 0 {
		return fmt.Errorf("visit %s: %w", box.Short(), ErrNoLink)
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
	h.stopPairingLookup(to.Box)
	h.accessPolicy.removePairingPartner(to.Box)
	h.accessPolicy.setPairingRelay(to.RelayBox, false)
	h.closeDisallowedConns()
}

// OpenPairingWindow lets unknown peers connect until the given time, directly or through members
// and rented relays. They may use protocols registered with [AllowPairing]. A later call
// replaces the deadline.
func (h *Host) OpenPairingWindow(until time.Time) {
	h.accessPolicy.setPairingWindowEnd(until)
	trySignal(h.dhtFallback.wake)
	trySignal(h.republishAddrsSignal)
	trySignal(h.rentedRelayState.wake)
}

// ClosePairingWindow ends the period that [Host.OpenPairingWindow] started: it stops accepting
// unknown peers and closes their connections.
func (h *Host) ClosePairingWindow() {
	h.accessPolicy.setPairingWindowEnd(time.Time{})
	h.closeDisallowedConns()
	trySignal(h.republishAddrsSignal)
	trySignal(h.rentedRelayState.wake)
}
