package p2p

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/portmap"
)

// Reachability is what a box knows of its own way out and in.
type Reachability struct {
	Obstacle       addrbook.Obstacle
	ReachableAddrs []netip.AddrPort // where a member reached it from outside
	CheckedAt      time.Time        // by a member; zero = never
	PortMapStatus  portmap.Status
	SymmetricNAT   bool // the router gives every destination another port: fewer punches succeed
	// ClockLag is how far our clock is behind what others signed: neither the internet nor a friend has set it.
	ClockLag time.Duration
}

const (
	reachabilityCheckInterval    = 30 * time.Minute // when nothing changed
	minReachabilityCheckInterval = 20 * time.Second // at the soonest
)

// dialBackOutcome is what a call back told.
type dialBackOutcome struct {
	testedAddrs    []netip.AddrPort
	reachableAddrs []netip.AddrPort
	checkedAt      time.Time
}

// runReachabilityChecks keeps finding out whether we can be reached from outside.
func (h *Host) runReachabilityChecks(ctx context.Context) {
	for ctx.Err() == nil {
		t := time.NewTimer(h.checkReachability(ctx))
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-h.reachabilitySignal:
			sleepCtx(ctx, time.Second) // changes come in groups
		}
		t.Stop()
	}
}

// checkReachability asks members that are not in this house, one after the other, until one
// has called. It returns when to look again.
func (h *Host) checkReachability(ctx context.Context) time.Duration {
	ownAddrs := slices.DeleteFunc(h.Addrs(), func(a netip.AddrPort) bool { return !netaddr.IsPublic(a.Addr()) })
	ownAddrs = ownAddrs[:min(len(ownAddrs), maxDialBackAddrs)]
	slices.SortFunc(ownAddrs, netip.AddrPort.Compare)
	h.mu.Lock()
	last := h.lastDialBack
	h.mu.Unlock()
	same := slices.Equal(last.testedAddrs, ownAddrs)
	if since := time.Since(last.checkedAt); same && since < reachabilityCheckInterval {
		return reachabilityCheckInterval - since
	}
	if !same && len(last.testedAddrs) > 0 {
		h.setDialBackOutcome(dialBackOutcome{}) // what was found is not true of the new addresses
	}
	if len(ownAddrs) == 0 {
		return reachabilityCheckInterval
	}
	if wait := minReachabilityCheckInterval - time.Since(last.checkedAt); wait > 0 {
		return wait
	}
	for _, m := range h.dialBackCandidates(ownAddrs) {
		result, ok, err := h.requestDialBack(ctx, m, ownAddrs)
		if err != nil || !ok {
			h.log.Debug("not called back", "box", m.Short(), "err", err)
			continue
		}
		v := dialBackOutcome{testedAddrs: ownAddrs, checkedAt: time.Now()}
		for i, a := range ownAddrs {
			if (result.TCP|result.QUIC)&(1<<i) != 0 {
				v.reachableAddrs = append(v.reachableAddrs, a)
			}
		}
		h.setDialBackOutcome(v)
		return reachabilityCheckInterval
	}
	return minReachabilityCheckInterval
}

// setDialBackOutcome takes in a verdict and tells others.
func (h *Host) setDialBackOutcome(v dialBackOutcome) {
	h.mu.Lock()
	previous := h.lastDialBack
	h.lastDialBack = v
	h.mu.Unlock()
	if !slices.Equal(previous.reachableAddrs, v.reachableAddrs) || previous.checkedAt.IsZero() != v.checkedAt.IsZero() {
		h.log.Info("reached from outside", "at", v.reachableAddrs)
		h.notifyChanged()
	}
	trySignal(h.republishSignal)
}

// dialBackCandidates returns the members that can judge: linked directly, over the internet,
// and not from behind our own router.
func (h *Host) dialBackCandidates(ownAddrs []netip.AddrPort) (list []ident.BoxID) {
	for _, l := range h.Links() {
		if l.State != LinkDirect {
			continue
		}
		_, conns := h.connectionsTo(toPeerID(l.Box))
		for _, c := range conns {
			ip := netaddr.AddrPort(c.RemoteMultiaddr()).Addr()
			sameRouter := slices.ContainsFunc(ownAddrs, func(a netip.AddrPort) bool { return a.Addr() == ip })
			if isDirect(c) && netaddr.IsPublic(ip) && !sameRouter {
				list = append(list, l.Box)
				break
			}
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// Reachability returns what we know of our own way out and in.
func (h *Host) Reachability() Reachability {
	addrs := h.Addrs()
	blocked := h.isUDPBlocked()
	clockLag := max(0, time.Until(h.addrBook.TimeLowerBound()))
	h.mu.Lock()
	defer h.mu.Unlock()
	o := Reachability{ReachableAddrs: slices.Clone(h.lastDialBack.reachableAddrs), CheckedAt: h.lastDialBack.checkedAt, PortMapStatus: h.portMapStatus, SymmetricNAT: h.isSymmetricNAT(), ClockLag: clockLag}
	o.Obstacle = h.diagnoseObstacle(addrs, blocked)
	return o
}

// diagnoseObstacle names what keeps us from being reached. Callers hold h.mu.
func (h *Host) diagnoseObstacle(addrs []netip.AddrPort, blocked bool) addrbook.Obstacle {
	behindNAT := !slices.ContainsFunc(addrs, func(a netip.AddrPort) bool {
		return netaddr.IsPublic(a.Addr()) && int(a.Port()) == h.Port() && h.observedAddrs[a] == 0
	})
	switch {
	case len(h.lastDialBack.reachableAddrs) > 0:
		return addrbook.ObstacleNone
	case blocked:
		return addrbook.ObstacleUDPBlocked
	case h.portMapStatus == portmap.StatusPrivateAddr:
		return addrbook.ObstacleCarrierNAT
	case h.lastDialBack.checkedAt.IsZero():
		return addrbook.ObstacleUnknown
	case h.portMapStatus == portmap.StatusMapped:
		return addrbook.ObstacleFirewall
	case h.portMapStatus == portmap.StatusRefused:
		return addrbook.ObstacleMappingRefused
	case behindNAT:
		return addrbook.ObstacleNoPortMapping
	}
	return addrbook.ObstacleFirewall
}

// isSymmetricNAT reports whether others see us at different ports of one address. Callers hold h.mu.
func (h *Host) isSymmetricNAT() bool {
	ports := map[netip.Addr]uint16{}
	for a := range h.observedAddrs {
		if p, ok := ports[a.Addr()]; ok && p != a.Port() && a.Addr().Is4() {
			return true
		}
		ports[a.Addr()] = a.Port()
	}
	return false
}

// isUDPBlocked reports whether all that we reach over the internet is reached by TCP:
// QUIC has a head start, and wins wherever it passes.
func (h *Host) isUDPBlocked() bool {
	tcp, quic := 0, 0
	for _, c := range h.libp2pHost.Network().Conns() {
		if !isDirect(c) || !netaddr.IsPublic(netaddr.AddrPort(c.RemoteMultiaddr()).Addr()) {
			continue
		}
		if netaddr.IsTCP(c.RemoteMultiaddr()) {
			tcp++
		} else {
			quic++
		}
	}
	return tcp > 0 && quic == 0
}

// ReachabilityOf returns what a box last said of itself; of this box, what holds now.
func (h *Host) ReachabilityOf(box ident.BoxID) addrbook.ReachabilityReport {
	if box == h.self {
		o := h.Reachability()
		return addrbook.ReachabilityReport{Obstacle: o.Obstacle, ReachableAddrs: o.ReachableAddrs, RentedRelays: h.ActiveRentedRelays()}
	}
	return h.addrBook.Reachability(box)
}

// HasPublicEntryPoint reports whether this box or a member with a link can be reached from outside.
// A circle on one machine needs nobody to be, and a rented relay is as good.
func (h *Host) HasPublicEntryPoint() bool {
	if h.cfg.AdvertiseLoopback || len(h.ActiveRentedRelays()) > 0 || h.Reachability().Obstacle == addrbook.ObstacleNone {
		return true
	}
	for _, l := range h.Links() {
		if l.State != LinkDown && h.addrBook.Reachability(l.Box).Obstacle == addrbook.ObstacleNone {
			return true
		}
	}
	return false
}
