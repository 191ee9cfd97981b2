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
)

const (
	connSettleTime    = 5 * time.Second        // before surplus connections are closed
	linkCheckInterval = 10 * time.Second       // at a link that is well
	firstUpgradeDelay = 300 * time.Millisecond // before we punch ourselves
)

// LinkState says how a box is reached.
type LinkState int

const (
	LinkDown    LinkState = iota // not connected
	LinkRelayed                  // through another member
	LinkDirect                   // without one
)

// String returns one word.
func (s LinkState) String() string {
	return [...]string{"none", "relayed", "direct"}[s]
}

// Member is a box of the circle.
type Member struct {
	Box  ident.BoxID
	Name string // for logs
}

// Link says how a member is reached at this moment.
type Link struct {
	Box     ident.BoxID
	State   LinkState
	Via     ident.BoxID   // the relaying member, while Relayed
	Since   time.Time     // when the connection began, or when it was lost; zero = never connected
	RTT     time.Duration // smoothed; 0 = not measured
	LastRTT time.Duration // of the last beat alone; see Measure
	Addr    string        // the other end, as a multiaddr

	// UnansweredFor is for how long it has taken calls and answered no beat: it does not know this box, or plays dead.
	UnansweredFor time.Duration
}

// memberLink tends the connections with one member. Only its goroutine touches the
// fields without a lock.
type memberLink struct {
	box  ident.BoxID
	name string
	peer peer.ID
	wake chan struct{} // capacity 1
	stop context.CancelFunc

	state           LinkState             // last seen by report
	dialFailures    int                   // dials in a row that failed, or whose connection was brief
	connectedAt     time.Time             // when it was connected last
	lastDial        time.Time             // last dial
	nextDial        time.Time             // nextDial dial
	upgradeAttempts int                   // tries in a row to leave the relay
	nextUpgrade     time.Time             // next such try
	nextQUICProbe   time.Time             // next try to leave TCP
	quicProbeCount  int                   // such tries in all
	nextReservation time.Time             // next try to reserve
	sentRecordSeqs  map[ident.BoxID]int64 // newest records that arrived there over conn
	gossipConn      network.Conn          // to which sent belongs
	lastGossip      time.Time             // last try to send records

	hasNewRoute    atomic.Bool        // there is a new way to try: no waiting
	disconnectedAt time.Time          // guarded by Host.mu
	cancelDial     context.CancelFunc // ends a dial under way; guarded by Host.mu

	// The first and the last of the connections in a row on which no beat was answered; guarded by Host.mu.
	firstUnansweredConn, lastUnansweredConn time.Time
}

// maxUnansweredConnGap is the longest pause between two connections in a row.
const maxUnansweredConnGap = 4 * maxRedialDelay

// SetMembers tells who belongs to the circle: the active boxes of the roster, this
// one included or not. Others are disconnected at once, and links to new ones begun.
func (h *Host) SetMembers(members []Member) error {
	if len(members) > MaxMembers {
		return fmt.Errorf("set members: %d boxes: more than %d", len(members), MaxMembers)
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
		if l := h.links[b]; l != nil && l.stop != nil {
			l.stop()
		}
		delete(h.links, b)
		delete(h.relayReservations, b)
	}
	for _, m := range members {
		if slices.Contains(added, m.Box) {
			p, _ := peer.Decode(string(m.Box)) // was parsed above
			delete(h.dhtFallback.pairingTargets, m.Box)
			h.links[m.Box] = &memberLink{box: m.Box, name: m.Name, peer: p, wake: make(chan struct{}, 1)}
		}
	}
	h.mu.Unlock()
	h.addrBook.Retain(func(b ident.BoxID) bool { return h.accessPolicy.isMemberOrPartner(b) || h.accessPolicy.isDeparted(b) })
	h.closeDisallowedConns()
	if len(removed)+len(added) > 0 {
		trySignal(h.membersChanged)
		trySignal(h.dhtFallback.wake)
		h.notifyChanged()
	}
	return nil
}

// SetDeparted tells which boxes left the circle and may come home: they may connect,
// but use nothing that is not for Departed. They are dialled by Visit alone.
func (h *Host) SetDeparted(boxes []ident.BoxID) error {
	if len(boxes) > MaxDeparted {
		return fmt.Errorf("set departed: %d boxes: more than %d", len(boxes), MaxDeparted)
	}
	h.accessPolicy.setDeparted(boxes)
	h.closeDisallowedConns()
	return nil
}

// MaxDeparted bounds the boxes that SetDeparted takes.
const MaxDeparted = 1024

// closeDisallowedConns closes the connections of those who may not stay.
func (h *Host) closeDisallowedConns() {
	for _, c := range h.libp2pHost.Network().Conns() {
		if !h.accessPolicy.canStayConnected(toBoxID(c.RemotePeer())) {
			c.Close()
		}
	}
}

// superviseLinks runs one goroutine per link until ctx ends.
func (h *Host) superviseLinks(ctx context.Context, wg *sync.WaitGroup) {
	t := time.NewTicker(linkCheckInterval)
	defer t.Stop()
	for {
		h.mu.Lock()
		for _, l := range h.links {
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
			h.closeDisallowedConns() // doors close by themselves
		}
	}
}

// wakeLink has the link of a box looked at.
func (h *Host) wakeLink(box ident.BoxID) {
	h.mu.Lock()
	l := h.links[box]
	h.mu.Unlock()
	if l != nil {
		trySignal(l.wake)
	}
}

// notifyNewRoute has a box that is not reached directly dialled without delay. A dial on the
// old ways gets a moment to succeed, and is then ended for one on all.
func (h *Host) notifyNewRoute(box ident.BoxID) {
	h.mu.Lock()
	l := h.links[box]
	if l != nil && l.cancelDial != nil {
		time.AfterFunc(newRouteGrace, l.cancelDial)
	}
	h.mu.Unlock()
	if l != nil {
		l.hasNewRoute.Store(true)
		trySignal(l.wake)
	}
}

// wakeAllLinks has all links looked at.
func (h *Host) wakeAllLinks() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.links {
		trySignal(l.wake)
	}
}

// runLinkLoop looks at the link whenever something happened or was due, until ctx ends.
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
		for _, c := range h.libp2pHost.Network().ConnsToPeer(l.peer) {
			h.startHeartbeats(ctx, wg, c)
		}
		t.Reset(h.maintainLink(ctx, l))
	}
}

// maintainLink does what the link needs now and returns when to look again.
func (h *Host) maintainLink(ctx context.Context, l *memberLink) time.Duration {
	state, conns := h.connectionsTo(l.peer)
	h.updateLinkState(l, state)
	switch state {
	case LinkDown:
		return h.redial(ctx, l)
	case LinkRelayed:
		l.resetBackoffIfStable()
		h.closeDuplicateRelayedConns(l, conns)
		return min(h.gossipRecords(ctx, l, conns[0]), h.upgradeRelayedLink(ctx, l, conns))
	default:
		l.resetBackoffIfStable()
		l.upgradeAttempts = 0
		h.closeRedundantConns(l, conns)
		h.upgradeTCPToQUIC(ctx, l, conns)
		h.maintainReservation(ctx, l)
		return h.gossipRecords(ctx, l, conns[0])
	}
}

// notifyNewRelay has everybody who is not reached dialled through a member that now is.
func (h *Host) notifyNewRelay(relay ident.BoxID) {
	for _, l := range h.Links() {
		if l.State == LinkDown && l.Box != relay {
			h.notifyNewRoute(l.Box)
		}
	}
}

// connectionsTo returns how the peer is connected, and the connections of that kind first.
// Those through strangers do not count.
func (h *Host) connectionsTo(p peer.ID) (LinkState, []network.Conn) {
	conns := slices.DeleteFunc(h.libp2pHost.Network().ConnsToPeer(p), func(c network.Conn) bool { return c.IsClosed() || c.Stat().Limited })
	if len(conns) == 0 {
		return LinkDown, nil
	}
	slices.SortStableFunc(conns, func(a, b network.Conn) int { return compareTrueFirst(isDirect(a), isDirect(b)) })
	if isDirect(conns[0]) {
		return LinkDirect, conns
	}
	return LinkRelayed, conns
}

// compareTrueFirst puts true before false.
func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// updateLinkState logs a change of state once.
func (h *Host) updateLinkState(l *memberLink, state LinkState) {
	if state == l.state {
		return
	}
	h.log.Info("link", "box", l.box.Short(), "name", l.name, "state", state.String())
	if l.state == LinkDown {
		l.connectedAt = time.Now()
	}
	l.state = state
	l.nextUpgrade = time.Now().Add(firstUpgradeDelay) // libp2p punches by itself first
	if state == LinkDirect {
		trySignal(h.reachabilitySignal)
		h.notifyNewRelay(l.box)
		return
	}
	l.nextDial = time.Time{}
	if state == LinkDown && time.Since(l.connectedAt) < minStableConnAge {
		l.recordDialFailure() // the other side hangs up: it must not be called without a pause
	}
	h.mu.Lock()
	if state == LinkDown && l.firstUnansweredConn.Equal(l.lastUnansweredConn) {
		l.disconnectedAt = time.Now()
	}
	delete(h.relayReservations, l.box)
	h.mu.Unlock()
	l.nextReservation = time.Time{}
	trySignal(h.republishSignal)
}

// Links returns how each member is reached, sorted by name of the box.
func (h *Host) Links() []Link {
	h.mu.Lock()
	links := make([]*memberLink, 0, len(h.links))
	for _, l := range h.links {
		links = append(links, l)
	}
	h.mu.Unlock()
	out := make([]Link, 0, len(links))
	for _, l := range links {
		out = append(out, h.linkSnapshot(l))
	}
	slices.SortFunc(out, func(a, b Link) int { return strings.Compare(string(a.Box), string(b.Box)) })
	return out
}

func (h *Host) linkSnapshot(l *memberLink) Link {
	state, conns := h.connectionsTo(l.peer)
	out := Link{Box: l.box, State: state}
	h.mu.Lock()
	defer h.mu.Unlock()
	if state == LinkDown {
		if out.Since = l.disconnectedAt; time.Since(l.lastUnansweredConn) < maxUnansweredConnGap {
			out.UnansweredFor = l.lastUnansweredConn.Sub(l.firstUnansweredConn)
		}
		return out
	}
	if !l.firstUnansweredConn.IsZero() {
		out.UnansweredFor = time.Since(l.firstUnansweredConn)
	}
	c := conns[0]
	out.Since, out.Addr = c.Stat().Opened, c.RemoteMultiaddr().String()
	if st := h.connStates[c]; st != nil {
		out.RTT, out.LastRTT = st.smoothedRTT, st.lastRTT
	}
	if state == LinkRelayed {
		if via, err := c.RemoteMultiaddr().ValueForProtocol(ma.P_P2P); err == nil {
			out.Via = ident.BoxID(via)
		}
	}
	return out
}
