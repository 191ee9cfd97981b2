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
	"redhen/provision/sleep"
)

const (
	reachabilityCheckInterval    = 30 * time.Minute // between checks while nothing changes
	minReachabilityCheckInterval = 20 * time.Second // minimum time between checks
)

// dialBackOutcome is the result of a dial-back check, in which another box dials this box's public
// addresses to test whether they are reachable.
type dialBackOutcome struct {
	testedAddrs    []netip.AddrPort
	reachableAddrs []netip.AddrPort
	checkedAt      time.Time
}

// runReachabilityChecks repeatedly checks whether this box is reachable from the internet. It runs
// until ctx is done.
func (h *Host) runReachabilityChecks(ctx context.Context) {
	for ctx.Err() == nil {
		t := time.NewTimer(h.checkReachability(ctx))
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-h.reachabilitySignal:
			_ = sleep.For(ctx, time.Second) // wait for the rest of a burst of changes
		}
		t.Stop()
	}
}

// checkReachability tests whether this box is reachable from the internet, if a test is due. It
// asks members outside this house, one after another, to dial this box's public addresses until one
// does so. It returns the delay until the next check.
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
		h.setDialBackOutcome(dialBackOutcome{}) // the old result does not apply to the new addresses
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
			h.log.Debug("dial-back request failed", "box", m.Short(), "err", err)
			continue
		}
		v := dialBackOutcome{testedAddrs: ownAddrs, checkedAt: time.Now()}
		for i, a := range ownAddrs {
			if (result.TCPSuccessMask|result.QUICSuccessMask)&(1<<i) != 0 {
				v.reachableAddrs = append(v.reachableAddrs, a)
			}
		}
		h.setDialBackOutcome(v)
		return reachabilityCheckInterval
	}
	return minReachabilityCheckInterval
}

// setDialBackOutcome stores which addresses of this box another box could reach with a test dial,
// and triggers publication of a new signed address record.
func (h *Host) setDialBackOutcome(v dialBackOutcome) {
	h.mu.Lock()
	previous := h.lastDialBack
	h.lastDialBack = v
	h.mu.Unlock()
	if !slices.Equal(previous.reachableAddrs, v.reachableAddrs) || previous.checkedAt.IsZero() != v.checkedAt.IsZero() {
		h.log.Info("external reachability changed", "at", v.reachableAddrs)
		h.notifyChanged()
	}
	sleep.Wake(h.republishAddrsSignal)
}

// dialBackCandidates returns, in random order, the members that can test reachability. They must be
// connected directly over the internet and not be behind the same router as this box.
func (h *Host) dialBackCandidates(ownAddrs []netip.AddrPort) (list []ident.BoxID) {
	for _, l := range h.LinkStatuses() {
		if l.State != LinkDirect {
			continue
		}
		_, conns := h.connectionsTo(toPeerID(l.Box))
		for _, c := range conns {
			ip := netaddr.AddrPort(c.RemoteMultiaddr()).Addr()
			home := netip.PrefixFrom(ip, min(ip.BitLen(), 64)) // one IPv4 address or one IPv6 subnet
			sameRouter := slices.ContainsFunc(ownAddrs, func(a netip.AddrPort) bool { return home.Contains(a.Addr()) })
			if isDirectConn(c) && netaddr.IsPublic(ip) && !sameRouter {
				list = append(list, l.Box)
				break
			}
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// Reachability returns what this box currently knows about its own connectivity.
func (h *Host) Reachability() Reachability {
	addrs := h.Addrs()
	blocked := h.isUDPBlocked()
	clockLag := max(0, time.Until(h.addrBook.TimeLowerBound()))
	h.mu.Lock()
	defer h.mu.Unlock()
	o := Reachability{ReachableAddrs: slices.Clone(h.lastDialBack.reachableAddrs), CheckedAt: h.lastDialBack.checkedAt, PortMapStatus: h.portMapStatus, IsBehindSymmetricNAT: h.isSymmetricNAT(), ClockLag: clockLag}
	o.InboundObstacle = h.diagnoseObstacle(addrs, blocked)
	return o
}

// diagnoseObstacle determines what prevents this box from being reached from the internet. addrs
// are the addresses of this box, and blocked says whether its network appears to block UDP. The
// caller must hold h.mu.
func (h *Host) diagnoseObstacle(addrs []netip.AddrPort, blocked bool) addrbook.Obstacle {
	behindNAT := !slices.ContainsFunc(addrs, func(a netip.AddrPort) bool {
		return netaddr.IsPublic(a.Addr()) && int(a.Port()) == h.Port() && h.observedAddrCounts[a] == 0
	})
	switch {
	case len(h.lastDialBack.reachableAddrs) > 0:
		return addrbook.ObstacleNone
	case blocked:
		return addrbook.ObstacleUDPBlocked
	case h.portMapStatus == portmap.StatusMappedToPrivateAddr:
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

// isSymmetricNAT reports whether peers observe this box at different ports of the same IPv4
// address. The caller must hold h.mu.
func (h *Host) isSymmetricNAT() bool {
	ports := map[netip.Addr]uint16{}
	for a := range h.observedAddrCounts {
		if p, ok := ports[a.Addr()]; ok && p != a.Port() && a.Addr().Is4() {
			return true
		}
		ports[a.Addr()] = a.Port()
	}
	return false
}

// isUDPBlocked reports whether the network appears to block UDP, which it infers if all direct
// connections over the internet use TCP. QUIC gets a head start when dialling, so connections use
// QUIC wherever UDP works.
func (h *Host) isUDPBlocked() bool {
	tcp, quic := 0, 0
	for _, c := range h.libp2pHost.Network().Conns() {
		if !isDirectConn(c) || !netaddr.IsPublic(netaddr.AddrPort(c.RemoteMultiaddr()).Addr()) {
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

// ReachabilityOf returns the reachability that box reported in its latest address record. For this
// box it returns the current values.
func (h *Host) ReachabilityOf(box ident.BoxID) addrbook.InboundReachability {
	if box == h.self {
		o := h.Reachability()
		return addrbook.InboundReachability{Obstacle: o.InboundObstacle, ReachableAddrs: o.ReachableAddrs, RentedRelays: h.ActiveRentedRelays()}
	}
	return h.addrBook.Reachability(box)
}

// HasPublicEntryPoint reports whether this box or a connected member is reachable from the
// internet. It also returns true if this box holds a reservation at a relay server outside the
// circle, which makes it reachable too, or if the whole circle runs on one machine and so needs no
// public address.
func (h *Host) HasPublicEntryPoint() bool {
	if h.cfg.AdvertiseLoopback || len(h.ActiveRentedRelays()) > 0 || h.Reachability().InboundObstacle == addrbook.ObstacleNone {
		return true
	}
	for _, l := range h.LinkStatuses() {
		if l.State != LinkDown && h.addrBook.Reachability(l.Box).Obstacle == addrbook.ObstacleNone {
			return true
		}
	}
	return false
}
