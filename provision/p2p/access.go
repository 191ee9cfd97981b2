package p2p

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/relayauth"
)

// accessPolicy decides who may connect: the one place that the connection gater, the
// stream handlers and the relay read.
//   - Members come and go as they like.
//   - Departed boxes left the circle and may come home: they may connect, and use
//     protocols for Departed.
//   - Partners are boxes that we dial to pair with, and their relay.
//   - Strangers may connect only while the door is open here, or at a member that
//     they may want to reach through us.
type accessPolicy struct {
	self             ident.BoxID
	tenants          *relayauth.Registry                            // nil: this is no relay that is rented
	memberWindowOpen func(isMember ident.BoxID, now time.Time) bool // is that member's door open?
	onRejected       func(ident.BoxID)                              // hears of those who came and were refused
	handlersReady    atomic.Bool                                    // the handlers are in place

	mu              sync.Mutex
	members         map[ident.BoxID]bool
	departed        map[ident.BoxID]bool
	pairingPartners map[ident.BoxID]bool
	rentedRelays    map[ident.BoxID]bool // relays that belong to no circle
	publicRelays    map[ident.BoxID]bool // strangers that relay for a moment: they may connect, no more
	pairingUntil    time.Time            // open until
	outageUntil     time.Time            // plays dead until
}

var (
	_ connmgr.ConnectionGater = (*accessPolicy)(nil)
	_ relay.ACLFilter         = (*accessPolicy)(nil)
)

func newAccessPolicy(self ident.BoxID) *accessPolicy {
	return &accessPolicy{
		self: self, members: map[ident.BoxID]bool{}, pairingPartners: map[ident.BoxID]bool{}, publicRelays: map[ident.BoxID]bool{},
		memberWindowOpen: func(ident.BoxID, time.Time) bool { return false },
		onRejected:       func(ident.BoxID) {},
	}
}

func (g *accessPolicy) isMember(b ident.BoxID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members[b]
}

// isMemberOrPartner reports whether b is a member or a partner: whom we may dial.
func (g *accessPolicy) isMemberOrPartner(b ident.BoxID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members[b] || g.pairingPartners[b]
}

func (g *accessPolicy) isPairingWindowOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Now().Before(g.pairingUntil)
}

// isAnyPairingWindowOpen reports whether a stranger may be on the way to us or through us.
func (g *accessPolicy) isAnyPairingWindowOpen() bool {
	g.mu.Lock()
	now := time.Now()
	open := now.Before(g.pairingUntil)
	members := make([]ident.BoxID, 0, len(g.members))
	for m := range g.members {
		members = append(members, m)
	}
	g.mu.Unlock()
	for _, m := range members {
		open = open || g.memberWindowOpen(m, now)
	}
	return open
}

// canOpenStream reports whether b may open a stream of a protocol.
func (g *accessPolicy) canOpenStream(b ident.BoxID, access Access) bool {
	if g.isSimulatingOutage() {
		return false
	}
	switch access {
	case AllowPairing:
		return g.isMemberOrPartner(b) || g.isPairingWindowOpen()
	case allowTenants:
		return g.tenants.IsTenant(b)
	case allowAllRelayClients:
		return g.tenants != nil
	case AllowDeparted:
		return g.isMember(b) || g.isDeparted(b)
	case AllowRentedRelays:
		return g.isMember(b) || g.isRentedRelay(b)
	}
	return g.isMember(b)
}

func (g *accessPolicy) isDeparted(b ident.BoxID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.departed[b]
}

// canStayConnected reports whether a connection with b may exist.
func (g *accessPolicy) canStayConnected(b ident.BoxID) bool {
	return !g.isSimulatingOutage() && (g.isMemberOrPartner(b) || g.isDeparted(b) || g.isPublicRelay(b) || g.isRentedRelay(b) || g.tenants != nil || g.isAnyPairingWindowOpen())
}

// InterceptPeerDial lets the host dial members, partners and those that left, and punch towards a
// stranger who came through the open door.
func (g *accessPolicy) InterceptPeerDial(p peer.ID) bool {
	return !g.isSimulatingOutage() && (g.isMemberOrPartner(toBoxID(p)) || g.isDeparted(toBoxID(p)) || g.isPublicRelay(toBoxID(p)) || g.isRentedRelay(toBoxID(p)) || g.isPairingWindowOpen())
}

// InterceptAddrDial judges as InterceptPeerDial does.
func (g *accessPolicy) InterceptAddrDial(p peer.ID, _ ma.Multiaddr) bool {
	return g.InterceptPeerDial(p)
}

// InterceptAccept refuses before the handshake when nobody at all is expected, and as
// long as there is nothing to meet: who came then would find no protocol.
func (g *accessPolicy) InterceptAccept(network.ConnMultiaddrs) bool {
	if !g.handlersReady.Load() {
		return false
	}
	g.mu.Lock()
	expectsPeers := len(g.members)+len(g.departed)+len(g.pairingPartners) > 0
	g.mu.Unlock()
	return !g.isSimulatingOutage() && (expectsPeers || g.tenants != nil || g.isAnyPairingWindowOpen())
}

// InterceptSecured refuses strangers once the handshake has told their name.
func (g *accessPolicy) InterceptSecured(dir network.Direction, p peer.ID, _ network.ConnMultiaddrs) bool {
	allowed := g.canStayConnected(toBoxID(p))
	if !allowed && !g.isSimulatingOutage() && dir == network.DirInbound {
		g.onRejected(toBoxID(p))
	}
	return allowed
}

// InterceptUpgraded allows: the name was judged by InterceptSecured.
func (g *accessPolicy) InterceptUpgraded(network.Conn) (bool, control.DisconnectReason) {
	return true, 0
}

// AllowReserve lets members be reached through us.
func (g *accessPolicy) AllowReserve(p peer.ID, _ ma.Multiaddr) bool {
	return !g.isSimulatingOutage() && (g.isMember(toBoxID(p)) || g.tenants.IsTenant(toBoxID(p)))
}

// AllowConnect lets members reach members through us, and strangers those members whose door is open.
func (g *accessPolicy) AllowConnect(src peer.ID, _ ma.Multiaddr, dest peer.ID) bool {
	s, d := toBoxID(src), toBoxID(dest)
	return !g.isSimulatingOutage() && (g.isMember(d) && (g.isMember(s) || g.memberWindowOpen(d, time.Now())) || g.tenants.AllowCircuit(s, d, time.Now()))
}

// setMembers replaces the members and returns those that are gone and those that are new.
func (g *accessPolicy) setMembers(members []ident.BoxID) (removed, added []ident.BoxID) {
	next := make(map[ident.BoxID]bool, len(members))
	for _, m := range members {
		if m != g.self {
			next[m] = true
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for m := range g.members {
		if !next[m] {
			removed = append(removed, m)
			delete(g.pairingPartners, m)
		}
	}
	for m := range next {
		if !g.members[m] {
			added = append(added, m)
		}
	}
	g.members = next
	return removed, added
}

func (g *accessPolicy) isRentedRelay(b ident.BoxID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.rentedRelays[b]
}

// setRentedRelays replaces the relays that belong to no circle.
func (g *accessPolicy) setRentedRelays(relays []addrbook.RentedRelay) {
	set := make(map[ident.BoxID]bool, len(relays))
	for _, r := range relays {
		set[r.Box] = true
	}
	g.mu.Lock()
	g.rentedRelays = set
	g.mu.Unlock()
}

func (g *accessPolicy) isPublicRelay(b ident.BoxID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.publicRelays[b]
}

func (g *accessPolicy) addPublicRelay(b ident.BoxID) {
	g.mu.Lock()
	g.publicRelays[b] = true
	g.mu.Unlock()
}

// setPublicRelays replaces the strangers that relay.
func (g *accessPolicy) setPublicRelays(set map[ident.BoxID]bool) {
	if set == nil {
		set = map[ident.BoxID]bool{}
	}
	g.mu.Lock()
	g.publicRelays = set
	g.mu.Unlock()
}

func (g *accessPolicy) setDeparted(boxes []ident.BoxID) {
	departed := make(map[ident.BoxID]bool, len(boxes))
	for _, b := range boxes {
		departed[b] = true
	}
	g.mu.Lock()
	g.departed = departed
	g.mu.Unlock()
}

func (g *accessPolicy) addPairingPartner(b ident.BoxID) {
	g.mu.Lock()
	g.pairingPartners[b] = true
	g.mu.Unlock()
}

func (g *accessPolicy) removePairingPartner(b ident.BoxID) {
	g.mu.Lock()
	delete(g.pairingPartners, b)
	g.mu.Unlock()
}

func (g *accessPolicy) setPairingWindowEnd(until time.Time) {
	g.mu.Lock()
	g.pairingUntil = until
	g.mu.Unlock()
}

func (g *accessPolicy) pairingWindowEnd() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pairingUntil
}
