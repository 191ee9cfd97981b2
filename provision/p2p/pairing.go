package p2p

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

// PairingTarget is a box that we are not in a circle with (yet), and the ways to it.
type PairingTarget struct {
	Box       ident.BoxID
	Addrs     []netip.AddrPort
	Relay     ident.BoxID    // "" = none
	RelayAddr netip.AddrPort // where Relay is
}

// pairingDialTimeout is how long the known ways to a box have, before strangers are asked
// for newer ones. Without them it is tried again.
const pairingDialTimeout = 8 * time.Second

// ConnectPartner dials a box that is no member, to pair with it. Until Leave, it and its
// relay may connect to us, and open streams of protocols for Anyone.
func (h *Host) ConnectPartner(ctx context.Context, to PairingTarget) error {
	p, err := peer.Decode(string(to.Box))
	if err != nil {
		return fmt.Errorf("connect to %q: %w", to.Box, ident.ErrInvalidBoxID)
	}
	h.accessPolicy.addPairingPartner(to.Box)
	var addrs []ma.Multiaddr
	for _, a := range to.Addrs {
		addrs = append(addrs, netaddr.Multiaddrs(a)...)
	}
	if to.Relay != "" && to.RelayAddr.IsValid() {
		h.accessPolicy.addPairingPartner(to.Relay)
		circuit, err := ma.NewMultiaddr("/p2p/" + string(to.Relay) + "/p2p-circuit")
		if err != nil {
			return fmt.Errorf("connect through %q: %w", to.Relay, ident.ErrInvalidBoxID)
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
		h.startPairingLookup(to.Box) // strangers may know newer addresses than the ticket
		return fmt.Errorf("connect to %s: %w", to.Box.Short(), err)
	}
	// Who refuses us hangs up at once, and has told us nothing of itself.
	if protocols, _ := h.libp2pHost.Peerstore().GetProtocols(p); len(protocols) == 0 || h.libp2pHost.Network().Connectedness(p) == network.NotConnected {
		h.libp2pHost.Network().ClosePeer(p) // the next try must not take what is about to end for a connection
		return fmt.Errorf("connect to %s: refused there: %w", to.Box.Short(), ErrNoLink)
	}
	return nil
}

// ConnectDeparted connects to a box that left the circle (SetDeparted), where it was heard of
// last, as it may have gone on without this one. It does nothing when there is a
// connection already; ErrNotMember for any other box that is no member.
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
	for _, a := range h.AddrsOf(box) {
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

// DisconnectPartner ends what Connect began, except with boxes that have become members.
func (h *Host) DisconnectPartner(to PairingTarget) {
	h.stopPairingLookup(to.Box)
	for _, b := range []ident.BoxID{to.Box, to.Relay} {
		h.accessPolicy.removePairingPartner(b)
	}
	h.closeDisallowedConns()
}

// OpenPairingWindow lets strangers connect until the time, for protocols that are for
// Anyone, here and through members that relay to us. A later call replaces it.
func (h *Host) OpenPairingWindow(until time.Time) {
	h.accessPolicy.setPairingWindowEnd(until)
	trySignal(h.dhtFallback.wake)
	trySignal(h.republishSignal)
}

// ClosePairingWindow shuts strangers out again.
func (h *Host) ClosePairingWindow() {
	h.accessPolicy.setPairingWindowEnd(time.Time{})
	h.closeDisallowedConns()
	trySignal(h.republishSignal)
}
