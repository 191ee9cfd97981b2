package p2p

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/wire"
)

// pairingWindowProtocol tells a rented relay whether a box accepts unknown peers for pairing. The
// box sends a boolean, and the relay echoes it.
const pairingWindowProtocol = "/redhen/pairing-window/1"

// pairingWindowReport is the state of the pairing window that a box last sent to a relay.
type pairingWindowReport struct {
	open      bool
	supported bool // false if the relay is too old to know the protocol
}

// PairingRelays returns the rented relays through which an unknown peer can reach this box while
// its pairing window is open.
func (h *Host) PairingRelays() []addrbook.RentedRelay {
	active := h.ActiveRentedRelays()
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(active, func(r addrbook.RentedRelay) bool { return !h.rentedRelayState.sentPairingWindow[r].supported })
}

// syncPairingWindow reports the state of the pairing window to the relay server r if it has changed.
func (h *Host) syncPairingWindow(ctx context.Context, r addrbook.RentedRelay) {
	open := h.accessPolicy.isPairingWindowOpen()
	h.mu.Lock()
	_, reserved := h.rentedRelayState.reservedUntil[r]
	last, sent := h.rentedRelayState.sentPairingWindow[r]
	h.mu.Unlock()
	if h.cfg.IsLocked || h.isBackupHost() || !reserved || sent && last.open == open {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	err := h.CallRelay(ctx, r, pairingWindowProtocol, func(s io.ReadWriter) error {
		if err := wire.Write(s, open); err != nil {
			return err
		}
		return wire.Read(s, 16, new(bool))
	})
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		h.log.Debug("cannot report pairing window to relay", "relay", r.Box.Short(), "err", err)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rentedRelayState.sentPairingWindow[r] = pairingWindowReport{open: open, supported: err == nil}
}

// handlePairingWindow serves pairingWindowProtocol on a relay server.
func (h *Host) handlePairingWindow(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	var open bool
	if err := wire.Read(s, 16, &open); err != nil {
		s.Reset()
		return
	}
	h.accessPolicy.relayTenants.SetPairingWindow(from, open)
	wire.Write(s, open) // if this fails, the box repeats the request
}

// hasCircuit reports whether this relay server is forwarding a connection from or to a peer.
func (h *Host) hasCircuit(peer ident.BoxID) bool {
	return slices.ContainsFunc(h.libp2pHost.Network().ConnsToPeer(toPeerID(peer)), func(c network.Conn) bool {
		return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool { return isRelayProtocol(s.Protocol()) })
	})
}
