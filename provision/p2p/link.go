package p2p

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

const (
	connSettleTime          = 5 * time.Second        // wait this long before closing redundant connections
	linkCheckInterval       = 10 * time.Second       // between checks of a healthy link
	firstDirectUpgradeDelay = 300 * time.Millisecond // delay before this package first tries a hole punch on a relayed link
)

// memberLink holds the state for maintaining the connections to one member. Only the link's own
// goroutine accesses the fields that no lock guards.
type memberLink struct {
	box    ident.BoxID
	owner  ident.BoxID // if box is an unlock identity, the member that it belongs to
	name   string
	peerID peer.ID
	wake   chan struct{} // capacity 1
	stop   context.CancelFunc

	state                  LinkState             // as last seen by updateLinkState
	dialFailureCount       int                   // consecutive dials that failed or gave a short-lived connection
	connectedAt            time.Time             // when the link last came up
	lastDialAt             time.Time             // time of the last dial
	nextDialAt             time.Time             // earliest time of the next dial
	directUpgradeAttempts  int                   // consecutive attempts to replace a relayed connection
	nextDirectUpgradeAt    time.Time             // time of the next attempt to replace a relayed connection
	nextQUICProbeAt        time.Time             // time of the next attempt to switch from TCP to QUIC
	quicProbeCount         int                   // total number of attempts to switch from TCP to QUIC
	nextRelayReservationAt time.Time             // time of the next relay reservation request
	sentRecordSeqs         map[ident.BoxID]int64 // per box, the Seq of the newest address record sent over gossipConn
	gossipConn             network.Conn          // the connection that sentRecordSeqs refers to
	lastGossipAt           time.Time             // time of the last attempt to send address records

	hasNewRoute    atomic.Bool        // a new address or relay is known, so redial without backoff
	disconnectedAt time.Time          // guarded by Host.mu
	cancelDial     context.CancelFunc // cancels the dial in progress; guarded by Host.mu

	// These are the times of the first and last of a series of connections on which no heartbeat
	// was answered. They are guarded by Host.mu.
	firstUnansweredConnAt, lastUnansweredConnAt time.Time
}

// maxUnansweredConnGap is the longest gap between two connections to a member that answers no
// heartbeats for which [LinkStatus.UnansweredFor] keeps counting. After a longer gap, it starts again
// from zero.
const maxUnansweredConnGap = 4 * maxRedialDelay

// SetMembers sets the current members of the circle. The list may include this box. The host
// immediately disconnects peers that are no longer allowed and starts connecting to new members.
func (h *Host) SetMembers(members []Member) error {
	if len(members) > p2papi.MaxMembers {
		return fmt.Errorf("set members: %d boxes: more than %d", len(members), p2papi.MaxMembers)
	}
	ids := make([]ident.BoxID, 0, len(members))
	for _, m := range members {
		if _, err := ident.ParseBoxID(string(m.Box)); err != nil {
			return fmt.Errorf("set members: %q: %w", m.Box, err)
		}
		ids = append(ids, m.Box)
	}
	removed, added := h.accessPolicy.setMembers(ids)
	h.mu.Lock()
	for _, b := range removed {
		if l := h.memberLinks[b]; l != nil && l.stop != nil {
			l.stop()
		}
		delete(h.memberLinks, b)
		delete(h.relayReservationExpiries, b)
	}
	h.syncUnlockLinks()
	for _, m := range members {
		if slices.Contains(added, m.Box) {
			p, _ := peer.Decode(string(m.Box)) // validated above
			delete(h.directories.pairingTargets, m.Box)
			h.memberLinks[m.Box] = &memberLink{box: m.Box, name: m.Name, peerID: p, wake: make(chan struct{}, 1)}
		}
	}
	h.mu.Unlock()
	h.addrBook.Retain(func(b ident.BoxID) bool {
		return h.cfg.IsLocked || h.accessPolicy.isMemberOrPairingPartner(b) || h.accessPolicy.isDeparted(b)
	})
	h.closeDisallowedConns()
	if len(removed)+len(added) > 0 {
		sleep.Wake(h.membersChanged)
		h.notifyChanged()
	}
	return nil
}

// SetDeparted sets the boxes that have left the circle and may want to rejoin. They may connect,
// but may use only protocols registered with [AllowDeparted]. The host dials them only in
// [Host.ConnectDeparted].
func (h *Host) SetDeparted(boxes []ident.BoxID) error {
	if len(boxes) > p2papi.MaxDepartedBoxes {
		return fmt.Errorf("set departed: %d boxes: more than %d", len(boxes), p2papi.MaxDepartedBoxes)
	}
	h.accessPolicy.setDeparted(boxes)
	h.closeDisallowedConns()
	return nil
}

// closeDisallowedConns closes all connections that the access policy does not allow.
func (h *Host) closeDisallowedConns() {
	h.extraConns.closeMatching(func(b ident.BoxID) bool { return !h.accessPolicy.canOpenStream(b, AllowMembers) })
	for _, c := range h.libp2pHost.Network().Conns() {
		if !h.accessPolicy.canStayConnected(toBoxID(c.RemotePeer())) {
			c.Close()
		}
	}
}

// superviseLinks runs one goroutine per member of the circle, which maintains the connection to
// that member. It returns when ctx is done.
func (h *Host) superviseLinks(ctx context.Context, wg *sync.WaitGroup) {
	t := time.NewTicker(linkCheckInterval)
	defer t.Stop()
	for {
		h.mu.Lock()
		for _, l := range h.memberLinks {
			if l.stop == nil {
				linkCtx, stop := context.WithCancel(ctx)
				l.stop = stop
				wg.Go(func() { h.runLinkLoop(linkCtx, wg, l) })
			}
		}
		h.mu.Unlock()
		h.wakeAllLinks()
		select {
		case <-ctx.Done():
			return
		case <-h.membersChanged:
		case <-t.C:
			h.closeDisallowedConns() // no event signals when unknown peers stop being allowed for pairing
		}
	}
}

// wakeLink wakes the goroutine that maintains the link to box.
func (h *Host) wakeLink(box ident.BoxID) {
	h.mu.Lock()
	l := h.memberLinks[box]
	h.mu.Unlock()
	if l != nil {
		sleep.Wake(l.wake)
	}
}

// notifyNewRoute signals that a new address or relay is known for box. Unless the box is directly
// connected, it is then dialled without backoff. A dial in progress gets a short grace period to
// succeed and is then cancelled, so that the next dial can use all routes. The same applies to the
// box's unlock identity, which shares its routes.
func (h *Host) notifyNewRoute(box ident.BoxID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.memberLinks {
		if l.box != box && l.owner != box {
			continue
		}
		if l.cancelDial != nil {
			time.AfterFunc(newRouteDialGracePeriod, l.cancelDial)
		}
		l.hasNewRoute.Store(true)
		sleep.Wake(l.wake)
	}
}

// wakeAllLinks wakes every goroutine that maintains the connection to a member.
func (h *Host) wakeAllLinks() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.memberLinks {
		sleep.Wake(l.wake)
	}
}

// runLinkLoop calls maintainLink for the connection to one member whenever l.wake is signalled or
// the next check is due. It runs until ctx is done.
func (h *Host) runLinkLoop(ctx context.Context, wg *sync.WaitGroup, l *memberLink) {
	defer l.stop()
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		case <-l.wake:
		}
		for _, c := range h.libp2pHost.Network().ConnsToPeer(l.peerID) {
			h.startHeartbeats(ctx, wg, c)
		}
		t.Reset(h.maintainLink(ctx, l))
	}
}

// maintainLink does the work that is due for the connection to one member: redialling, replacing a
// relayed connection with a direct one, closing redundant connections, renewing the relay
// reservation and sending address records. It returns the delay until the next check.
func (h *Host) maintainLink(ctx context.Context, l *memberLink) time.Duration {
	state, conns := h.connectionsTo(l.peerID)
	h.updateLinkState(l, state)
	switch state {
	case LinkDown:
		if l.owner != "" && h.IsConnected(l.owner) {
			return maxRedialDelay // a box that runs under its own key is not locked
		}
		return h.redial(ctx, l)
	case LinkRelayed:
		l.resetBackoffIfStable()
		h.closeDuplicateRelayedConns(l, conns)
		return min(h.gossipAddrRecords(ctx, l, conns[0]), h.upgradeRelayedLink(ctx, l, conns))
	default:
		l.resetBackoffIfStable()
		l.directUpgradeAttempts = 0
		h.closeRedundantConns(l, conns)
		h.upgradeTCPToQUIC(ctx, l, conns)
		h.maintainRelayReservation(ctx, l)
		return h.gossipAddrRecords(ctx, l, conns[0])
	}
}

// notifyNewRelay redials all disconnected members, because relay has just become directly connected
// and may be able to relay to them.
func (h *Host) notifyNewRelay(relay ident.BoxID) {
	for _, l := range h.LinkStatuses() {
		if l.State == LinkDown && l.Box != relay {
			h.notifyNewRoute(l.Box)
		}
	}
}

// connectionsTo returns whether p is connected directly, through a relay or not at all, together
// with its open connections, direct ones first. It ignores connections through public DHT relays,
// which serve only for pairing and hole punching.
func (h *Host) connectionsTo(p peer.ID) (LinkState, []network.Conn) {
	conns := slices.DeleteFunc(h.libp2pHost.Network().ConnsToPeer(p), func(c network.Conn) bool { return c.IsClosed() || c.Stat().Limited })
	if len(conns) == 0 {
		return LinkDown, nil
	}
	slices.SortStableFunc(conns, func(a, b network.Conn) int { return compareTrueFirst(isDirectConn(a), isDirectConn(b)) })
	if isDirectConn(conns[0]) {
		return LinkDirect, conns
	}
	return LinkRelayed, conns
}

// compareTrueFirst is a comparison function that sorts true before false.
func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// updateLinkState handles a change in how a member is connected (directly, through a relay or not
// at all). It logs the change and resets the timers in l. Unless the new state is direct, it also
// forgets this box's relay reservation at that member. It does nothing if the state is unchanged.
func (h *Host) updateLinkState(l *memberLink, state LinkState) {
	if state == l.state {
		return
	}
	h.log.Info("link state changed", "box", l.box.Short(), "name", l.name, "state", state.String())
	if l.state == LinkDown {
		l.connectedAt = time.Now()
	}
	l.state = state
	l.nextDirectUpgradeAt = time.Now().Add(firstDirectUpgradeDelay) // let libp2p try its automatic hole punch first
	if state == LinkDirect {
		sleep.Wake(h.reachabilitySignal)
		if l.owner == "" {
			h.notifyNewRelay(l.box)
		}
		return
	}
	l.nextDialAt = time.Time{}
	if state == LinkDown {
		h.redialOtherIdentity(l)
	}
	if state == LinkDown && time.Since(l.connectedAt) < minStableConnAge {
		l.recordDialFailure() // the peer keeps disconnecting, so back off before redialling
	}
	h.mu.Lock()
	if state == LinkDown && l.firstUnansweredConnAt.Equal(l.lastUnansweredConnAt) {
		l.disconnectedAt = time.Now()
	}
	delete(h.relayReservationExpiries, l.box)
	h.mu.Unlock()
	l.nextRelayReservationAt = time.Time{}
	sleep.Wake(h.republishAddrsSignal)
}

// LinkStatuses returns the connection status of each member, sorted by box ID.
func (h *Host) LinkStatuses() []LinkStatus {
	h.mu.Lock()
	links := make([]*memberLink, 0, len(h.memberLinks))
	for _, l := range h.memberLinks {
		if l.owner == "" {
			links = append(links, l)
		}
	}
	h.mu.Unlock()
	out := make([]LinkStatus, 0, len(links))
	for _, l := range links {
		out = append(out, h.linkSnapshot(l))
	}
	slices.SortFunc(out, func(a, b LinkStatus) int { return strings.Compare(string(a.Box), string(b.Box)) })
	return out
}

func (h *Host) linkSnapshot(l *memberLink) LinkStatus {
	state, conns := h.connectionsTo(l.peerID)
	out := LinkStatus{Box: l.box, State: state}
	h.mu.Lock()
	defer h.mu.Unlock()
	if state == LinkDown {
		if out.StateChangedAt = l.disconnectedAt; time.Since(l.lastUnansweredConnAt) < maxUnansweredConnGap {
			out.UnansweredFor = l.lastUnansweredConnAt.Sub(l.firstUnansweredConnAt)
		}
		return out
	}
	if !l.firstUnansweredConnAt.IsZero() {
		out.UnansweredFor = time.Since(l.firstUnansweredConnAt)
	}
	c := conns[0]
	out.StateChangedAt, out.RemoteAddr = c.Stat().Opened, c.RemoteMultiaddr().String()
	if st := h.connStates[c]; st != nil {
		out.SmoothedRTT, out.LastRTT = st.smoothedRTT, st.lastRTT
	}
	if state == LinkRelayed {
		if via, err := c.RemoteMultiaddr().ValueForProtocol(ma.P_P2P); err == nil {
			out.RelayBox = ident.BoxID(via)
		}
	}
	return out
}
