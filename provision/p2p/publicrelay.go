package p2p

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/rendezvous"
	"redhen/provision/sleep"
)

// A public relay is a peer of the IPFS DHT that forwards the first messages between two boxes.
// Regular traffic never depends on one: a connection through it serves only for hole punching and
// for answering a ticket, and otherwise counts as no connection.
const (
	maxPublicRelays          = 2
	maxPublicRelayCandidates = 8           // tried in one round
	publicRelayRenewInterval = time.Minute // a reservation is renewed after one to two times this interval

	// maxPublicRelayConnAge is how long two boxes try to hole-punch over a connection through a
	// public relay before they close it and dial again.
	maxPublicRelayConnAge = 30 * time.Second
)

// publicRelay is a public DHT peer at which this box holds a relay reservation.
type publicRelay struct {
	peer.AddrInfo
	renewAt time.Time
}

// maintainPublicRelays keeps maxPublicRelays reservations. It renews one at a time on a new
// connection, because a relay reports the public address of this box only once per connection and
// that address may have changed. It looks for other relays only if isSearchDue.
func (h *Host) maintainPublicRelays(ctx context.Context, client *rendezvous.DHTClient, isSearchDue bool) {
	defer h.updateAllowedPublicRelays()
	if r, ok := h.takeDuePublicRelay(); ok {
		h.libp2pHost.Network().ClosePeer(r.ID)
		h.reserveAtPublicRelay(ctx, r.AddrInfo)
	}
	if !isSearchDue || h.publicRelayCount() == maxPublicRelays {
		return
	}
	candidates, err := client.FindRelays(ctx, h.self)
	h.recordDirectoryOutcome(ctx, DirectoryIPFS, err == nil)
	rand.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
	for _, r := range candidates[:min(len(candidates), maxPublicRelayCandidates)] {
		if h.publicRelayCount() < maxPublicRelays && !h.accessPolicy.isMemberOrPairingPartner(toBoxID(r.ID)) {
			h.reserveAtPublicRelay(ctx, r)
		}
	}
}

func (h *Host) publicRelayCount() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.ipfs.publicRelays)
}

// takeDuePublicRelay removes and returns a relay that has disconnected or is due for renewal.
func (h *Host) takeDuePublicRelay() (publicRelay, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, r := range h.ipfs.publicRelays {
		if time.Now().After(r.renewAt) || h.libp2pHost.Network().Connectedness(id) != network.Connected {
			delete(h.ipfs.publicRelays, id)
			return r, true
		}
	}
	return publicRelay{}, false
}

func (h *Host) reserveAtPublicRelay(ctx context.Context, r peer.AddrInfo) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	h.setPendingPublicRelay(r.ID)
	defer h.setPendingPublicRelay("")
	h.updateAllowedPublicRelays()
	err := h.dial(ctx, r.ID, r.Addrs)
	if err == nil {
		_, err = h.requestRelayReservation(ctx, r)
	}
	if err != nil {
		h.log.Debug("cannot use a public DHT peer as a relay", "peer", r.ID.String(), "err", err)
		return
	}
	h.mu.Lock()
	h.ipfs.publicRelays[r.ID] = publicRelay{r, time.Now().Add(publicRelayRenewInterval + rand.N(publicRelayRenewInterval))}
	h.mu.Unlock()
}

func (h *Host) setPendingPublicRelay(id peer.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ipfs.pendingRelay = id
}

// updateAllowedPublicRelays updates the access policy to allow exactly the public relays that are
// used by this box or by a box found in the DHT.
func (h *Host) updateAllowedPublicRelays() {
	set := map[ident.BoxID]bool{}
	h.mu.Lock()
	if h.ipfs.pendingRelay != "" {
		set[toBoxID(h.ipfs.pendingRelay)] = true
	}
	for p := range h.ipfs.publicRelays {
		set[toBoxID(p)] = true
	}
	for _, s := range h.searches {
		for _, a := range s.ipfsAddrs {
			if r, ok := circuitRelayID(a); ok {
				set[r] = true
			}
		}
	}
	h.accessPolicy.setPublicRelays(set)
	h.mu.Unlock()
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
	if _, have := h.ipfs.ownAddrsSeenByRelays[id.Conn]; !have && !id.Conn.IsClosed() {
		h.ipfs.ownAddrsSeenByRelays[id.Conn] = a
		h.observedAddrCounts[a]++
	}
	h.mu.Unlock()
	sleep.Wake(h.republishAddrsSignal)
	sleep.Wake(h.ipfs.wake)
}

// forgetRelayObservedAddr forgets the public address of this box that a public relay reported on c,
// a connection that has closed.
func (h *Host) forgetRelayObservedAddr(c network.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, have := h.ipfs.ownAddrsSeenByRelays[c]
	if !have {
		return
	}
	delete(h.ipfs.ownAddrsSeenByRelays, c)
	h.forgetObservedAddr(a)
	sleep.Wake(h.ipfs.wake)
}
