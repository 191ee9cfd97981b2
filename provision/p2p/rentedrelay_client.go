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
	maxKnownRentedRelays    = 4 // relays that a box knows of
	rentedRelayPollInterval = 5 * time.Second
	rentedRelayIdleInterval = 5 * time.Minute  // while no relay is known
	rentedRelayRetryDelay   = 30 * time.Second // after a relay did not take us
)

// rentedRelayState is what a box knows of rented relays. Guarded by Host.mu.
type rentedRelayState struct {
	configured    []addrbook.RentedRelay
	rosterChain   func() [][]byte // of the circle, as roster encodes changes; nil = none is shown
	hostnames     func() []string // by which visitors may ask for us; nil = none
	reservedUntil map[addrbook.RentedRelay]time.Time
	nextAttempt   map[addrbook.RentedRelay]time.Time
	sentHostnames map[addrbook.RentedRelay]string // the names that a relay has answered to, with newlines between
	wake          chan struct{}                   // capacity 1: there may be another relay, or one is lost
}

// SetRentedRelays has the box be reached through rented relays, which know it by the chain of
// its circle. The other members learn of them from this box's record, and use them too.
func (h *Host) SetRentedRelays(relays []addrbook.RentedRelay, chain func() [][]byte) {
	h.mu.Lock()
	h.rentedRelays.configured, h.rentedRelays.rosterChain = slices.Clone(relays), chain
	h.mu.Unlock()
	trySignal(h.rentedRelays.wake)
}

// SetVisitorHostnames has the rented relays that take visitors bring us those who ask for one
// of the names, which may change. names is called while Run runs.
func (h *Host) SetVisitorHostnames(names func() []string) {
	h.mu.Lock()
	h.rentedRelays.hostnames = names
	h.mu.Unlock()
	trySignal(h.rentedRelays.wake)
}

// ActiveRentedRelays returns the rented relays through which this box can be reached now.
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

// knownRentedRelays returns our own relays and those of members.
func (h *Host) knownRentedRelays() []addrbook.RentedRelay {
	h.mu.Lock()
	out := slices.Clone(h.rentedRelays.configured)
	h.mu.Unlock()
	for _, r := range h.addrBook.AllRentedRelays() {
		if !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out[:min(len(out), maxKnownRentedRelays)]
}

// runRentedRelayLoop keeps reservations at rented relays until ctx ends.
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

// maintainRentedRelay reserves at a relay when it is time to.
func (h *Host) maintainRentedRelay(ctx context.Context, r addrbook.RentedRelay) {
	if h.libp2pHost.Network().Connectedness(toPeerID(r.Box)) != network.Connected {
		h.dropRentedReservation(r)
	}
	h.mu.Lock()
	chain, next := h.rentedRelays.rosterChain, h.rentedRelays.nextAttempt[r]
	h.mu.Unlock()
	if chain != nil && time.Now().After(next) {
		h.reserveAtRentedRelay(ctx, r, chain())
	}
	h.syncHostnames(ctx, r)
}

// dropRentedReservation forgets a reservation whose connection is lost.
func (h *Host) dropRentedReservation(r addrbook.RentedRelay) {
	h.mu.Lock()
	_, held := h.rentedRelays.reservedUntil[r]
	delete(h.rentedRelays.reservedUntil, r)
	delete(h.rentedRelays.sentHostnames, r)
	if held {
		delete(h.rentedRelays.nextAttempt, r)
	}
	h.mu.Unlock()
	if held {
		trySignal(h.republishSignal)
	}
}

// reserveAtRentedRelay shows the chain and reserves.
func (h *Host) reserveAtRentedRelay(ctx context.Context, r addrbook.RentedRelay, chain [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	until, err := h.authenticateAndReserve(ctx, r, chain)
	if errors.Is(err, relayauth.ErrNotAllowed) {
		until, err = h.reserveAtLegacyRelay(ctx, r, chain)
	}
	h.mu.Lock()
	if err != nil {
		h.rentedRelays.nextAttempt[r] = time.Now().Add(rentedRelayRetryDelay)
		delete(h.rentedRelays.reservedUntil, r)
	} else {
		delete(h.rentedRelays.sentHostnames, r) // it forgets names that are not told again
		h.rentedRelays.nextAttempt[r], h.rentedRelays.reservedUntil[r] = time.Now().Add(reservationRenewInterval), until
	}
	h.mu.Unlock()
	if err != nil {
		h.log.Info("relay does not take us", "relay", r.Box.Short(), "err", err)
		return
	}
	h.log.Debug("relay takes us", "relay", r.Box.Short())
	trySignal(h.republishSignal)
}

// reserveAtLegacyRelay shows as much of the chain as a relay of level 1 reads. No circle waits for its
// relay to be updated; until it is, it serves those who were members then.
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

// syncHostnames says by which names visitors may ask for us, to a relay that takes us and has
// not answered to them. A try that fails is made again. A relay that takes no such names,
// or is of an older version, does no harm: it is left alone until it takes us anew.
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
	if err := wire.Write(s, append([]string{}, names...)); err != nil { // nil is no list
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

// rentedRelayAddrs returns the ways to a box through the rented relays that it names.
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
