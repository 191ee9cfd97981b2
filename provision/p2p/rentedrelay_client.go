package p2p

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	msmux "github.com/multiformats/go-multistream"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	maxKnownRentedRelays    = 4 // rented relays that one box uses
	rentedRelayPollInterval = 5 * time.Second
	rentedRelayIdleInterval = 5 * time.Minute  // poll interval while no rented relay is known
	rentedRelayRetryDelay   = 30 * time.Second // after a reservation failed
)

// rentedRelayState is the state that a box keeps about rented relays. It is guarded by Host.mu.
type rentedRelayState struct {
	configuredRelays         []addrbook.RentedRelay
	rosterChain              func() [][]byte // returns the encoded roster changes; if nil, no reservations are made
	hostnames                func() []string // returns the hostnames served to visitors; may be nil
	reservedUntil            map[addrbook.RentedRelay]time.Time
	nextReservationAttemptAt map[addrbook.RentedRelay]time.Time
	sentHostnames            map[addrbook.RentedRelay]string // newline-separated hostnames that each relay has responded to
	wake                     chan struct{}                   // capacity 1: a relay may have been added or lost
}

// SetRentedRelays makes this box reachable through the given rented relays. chain returns the
// circle's roster chain, which authenticates the box to them. Other members learn about the relays
// from the address record of this box and use them too.
func (h *Host) SetRentedRelays(relays []addrbook.RentedRelay, chain func() [][]byte) {
	h.mu.Lock()
	h.rentedRelays.configuredRelays, h.rentedRelays.rosterChain = slices.Clone(relays), chain
	h.mu.Unlock()
	trySignal(h.rentedRelays.wake)
}

// SetVisitorHostnames asks the rented relays that accept visitors to forward requests for the
// hostnames that names returns. The hostnames may change. names is called while [Host.Run] is
// running.
func (h *Host) SetVisitorHostnames(names func() []string) {
	h.mu.Lock()
	h.rentedRelays.hostnames = names
	h.mu.Unlock()
	trySignal(h.rentedRelays.wake)
}

// ActiveRentedRelays returns the rented relays at which this box currently holds a reservation.
func (h *Host) ActiveRentedRelays() []addrbook.RentedRelay {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []addrbook.RentedRelay
	for r, until := range h.rentedRelays.reservedUntil {
		if time.Now().Before(until) {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b addrbook.RentedRelay) int { return strings.Compare(a.String(), b.String()) })
	return out[:min(len(out), addrbook.MaxRentedRelays)]
}

// knownRentedRelays returns the rented relays configured on this box, followed by those in the
// address records of other boxes.
func (h *Host) knownRentedRelays() []addrbook.RentedRelay {
	h.mu.Lock()
	out := slices.Clone(h.rentedRelays.configuredRelays)
	h.mu.Unlock()
	for _, r := range h.addrBook.AllRentedRelays() {
		if !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out[:min(len(out), maxKnownRentedRelays)]
}

// runRentedRelayLoop maintains reservations at rented relays until ctx is done.
func (h *Host) runRentedRelayLoop(ctx context.Context) {
	for ctx.Err() == nil {
		known := h.knownRentedRelays()
		h.accessPolicy.setRentedRelays(known)
		for _, r := range known {
			h.maintainRentedRelay(ctx, r)
		}
		wait := rentedRelayPollInterval
		if len(known) == 0 {
			wait = rentedRelayIdleInterval
		}
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-h.rentedRelays.wake:
		}
		t.Stop()
	}
}

// maintainRentedRelay renews the reservation at a rented relay if that is due, and registers the
// hostnames of this box there.
func (h *Host) maintainRentedRelay(ctx context.Context, r addrbook.RentedRelay) {
	if h.libp2pHost.Network().Connectedness(toPeerID(r.Box)) != network.Connected {
		h.dropRentedReservation(r)
	}
	h.mu.Lock()
	chain, next := h.rentedRelays.rosterChain, h.rentedRelays.nextReservationAttemptAt[r]
	h.mu.Unlock()
	if chain != nil && time.Now().After(next) {
		h.reserveAtRentedRelay(ctx, r, chain())
	}
	h.syncHostnames(ctx, r)
}

// dropRentedReservation forgets the reservation at a rented relay whose connection was lost.
func (h *Host) dropRentedReservation(r addrbook.RentedRelay) {
	h.mu.Lock()
	_, held := h.rentedRelays.reservedUntil[r]
	delete(h.rentedRelays.reservedUntil, r)
	delete(h.rentedRelays.sentHostnames, r)
	if held {
		delete(h.rentedRelays.nextReservationAttemptAt, r)
	}
	h.mu.Unlock()
	if held {
		trySignal(h.republishAddrsSignal)
	}
}

// reserveAtRentedRelay presents the roster chain to a rented relay, requests a reservation, and
// schedules the next attempt.
func (h *Host) reserveAtRentedRelay(ctx context.Context, r addrbook.RentedRelay, chain [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	until, err := h.authenticateAndReserve(ctx, r, chain)
	if errors.Is(err, relayauth.ErrNotAllowed) {
		until, err = h.reserveAtLegacyRelay(ctx, r, chain)
	}
	h.mu.Lock()
	if err != nil {
		h.rentedRelays.nextReservationAttemptAt[r] = time.Now().Add(rentedRelayRetryDelay)
		delete(h.rentedRelays.reservedUntil, r)
	} else {
		delete(h.rentedRelays.sentHostnames, r) // register the hostnames again, or they expire on the relay
		h.rentedRelays.nextReservationAttemptAt[r], h.rentedRelays.reservedUntil[r] = time.Now().Add(reservationRenewInterval), until
	}
	h.mu.Unlock()
	if err != nil {
		h.log.Info("relay does not take us", "relay", r.Box.Short(), "err", err)
		return
	}
	h.log.Debug("relay takes us", "relay", r.Box.Short())
	trySignal(h.republishAddrsSignal)
}

// reserveAtLegacyRelay retries with the prefix of the roster chain that a relay at format level 1
// can read. A circle therefore need not wait for its relay to be updated. Until the update, the
// relay serves the boxes that were members at the end of that prefix.
func (h *Host) reserveAtLegacyRelay(ctx context.Context, r addrbook.RentedRelay, chain [][]byte) (time.Time, error) {
	end := slices.IndexFunc(chain, func(b []byte) bool {
		c, err := roster.Decode(b)
		return err == nil && c.Level() > 1
	})
	if end < 0 {
		return time.Time{}, relayauth.ErrNotAllowed
	}
	until, err := h.authenticateAndReserve(ctx, r, chain[:end])
	if err == nil {
		h.log.Warn("relay must be updated to learn who is in the circle", "relay", r.Box.Short())
	}
	return until, err
}

func (h *Host) authenticateAndReserve(ctx context.Context, r addrbook.RentedRelay, chain [][]byte) (until time.Time, err error) {
	info := peer.AddrInfo{ID: toPeerID(r.Box), Addrs: netaddr.Multiaddrs(r.Addr)}
	if err := h.libp2pHost.Connect(ctx, info); err != nil {
		return until, err
	}
	s, err := h.libp2pHost.NewStream(ctx, info.ID, rosterChainProtocol)
	if err != nil {
		return until, err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	if err := wire.Write(s, chain); err != nil {
		return until, err
	}
	var a rosterChainReply
	if err := wire.Read(s, 64, &a); err != nil {
		return until, err
	}
	if !a.Authorized {
		return until, relayauth.ErrNotAllowed
	}
	return h.requestReservation(ctx, info)
}

// syncHostnames registers the hostnames of this box at a relay that holds a reservation for the box
// and has not yet responded to the current list. A failed attempt is retried. If the relay rejects
// the hostnames or is too old to support them, no harm is done, and the box does not ask again
// until the reservation is renewed.
func (h *Host) syncHostnames(ctx context.Context, r addrbook.RentedRelay) {
	h.mu.Lock()
	names, held := h.rentedRelays.hostnames, h.rentedRelays.reservedUntil[r]
	h.mu.Unlock()
	if names == nil || held.IsZero() {
		return
	}
	list := names()
	joined := strings.Join(list, "\n")
	h.mu.Lock()
	alreadySent := h.rentedRelays.sentHostnames[r] == joined
	h.mu.Unlock()
	if alreadySent {
		return
	}
	err := h.sendHostnames(ctx, r, list)
	if err != nil {
		h.log.Info("relay brings no visitors", "relay", r.Box.Short(), "err", err)
	}
	if err == nil || errors.Is(err, relayauth.ErrInvalidHostnames) || errors.Is(err, msmux.ErrNotSupported[protocol.ID]{}) {
		h.mu.Lock()
		h.rentedRelays.sentHostnames[r] = joined
		h.mu.Unlock()
	}
}

func (h *Host) sendHostnames(ctx context.Context, r addrbook.RentedRelay, names []string) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	s, err := h.libp2pHost.NewStream(network.WithNoDial(ctx, hostnamesProtocol), toPeerID(r.Box), hostnamesProtocol)
	if err != nil {
		return err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(relayRequestTimeout))
	if err := wire.Write(s, append([]string{}, names...)); err != nil { // a nil slice would not encode as a list
		return err
	}
	var a hostnamesReply
	if err := wire.Read(s, 16, &a); err != nil {
		return err
	}
	if !a.OK {
		return relayauth.ErrInvalidHostnames
	}
	return nil
}

// rentedRelayAddrs returns the circuit addresses of a box through the rented relays in its address
// record.
func (h *Host) rentedRelayAddrs(box ident.BoxID) (out []ma.Multiaddr) {
	for _, r := range h.addrBook.RentedRelays(box) {
		if !h.accessPolicy.isRentedRelay(r.Box) {
			continue
		}
		circuit := ma.StringCast("/p2p/" + string(r.Box) + "/p2p-circuit")
		for _, a := range netaddr.Multiaddrs(r.Addr) {
			out = append(out, a.Encapsulate(circuit))
		}
	}
	return out
}
