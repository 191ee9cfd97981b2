package p2p

import (
	"net/netip"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

const (
	// diagnosisDelay is how long a search may take before a problem is named.
	diagnosisDelay = 3 * time.Minute
	// blockedAfter is how long both boxes must have tried before their routers are blamed.
	blockedAfter = 90 * time.Second
	// relayedContactValidity is how long a connection through a public relay shows that a box is
	// online. The boxes connect again at least twice in this time.
	relayedContactValidity = 3 * time.Minute
)

// Diagnose explains why box is not linked. box is a member, or an inviter that was passed to
// [Host.ConnectPairingPartner]. A member whose disk is locked counts as online.
func (h *Host) Diagnose(box ident.BoxID) Diagnosis {
	return h.diagnose(func(s *search) bool { return s.key.box == box || s.owner == box })
}

// DiagnoseTicket explains why no box has connected with the open ticket that has the given ID.
// Its problem is [ProblemNoSign] while nobody has tried the ticket.
func (h *Host) DiagnoseTicket(ticketID string) Diagnosis {
	return h.diagnose(func(s *search) bool { return s.key.ticketID == ticketID })
}

// diagnose explains the matching search that had the latest sign of life.
func (h *Host) diagnose(matches func(*search) bool) Diagnosis {
	d := Diagnosis{Own: h.ownRouterFacts()}
	h.mu.Lock()
	defer h.mu.Unlock()
	var s *search
	for _, other := range h.searches {
		if matches(other) && (s == nil || other.onlineUntil.After(s.onlineUntil)) {
			s = other
		}
	}
	if s != nil && !h.isAnyIdentityConnected(s) {
		d.Problem, d.Since, d.Peer = h.findProblem(s), s.startedAt, s.peerRouter
	}
	return d
}

// isAnyIdentityConnected reports whether the box of s is connected, locked or not. The caller must
// hold h.mu.
func (h *Host) isAnyIdentityConnected(s *search) bool {
	for id, l := range h.memberLinks {
		if l.owner != "" && l.owner == s.peer && h.IsConnected(id) {
			return true
		}
	}
	return s.peer != "" && h.IsConnected(s.peer)
}

// findProblem names the problem of a search. The caller must hold h.mu.
func (h *Host) findProblem(s *search) ConnectProblem {
	isOnline := time.Now().Before(s.onlineUntil)
	enabled := h.directories.enabled()
	switch {
	case time.Since(s.startedAt) < diagnosisDelay || isOnline && time.Since(s.onlineSince) < blockedAfter:
		return ProblemNone
	case isOnline:
		return ProblemBlocked
	case len(enabled) == 0:
		return ProblemDirectoriesOff
	case !slices.ContainsFunc(enabled, func(d Directory) bool { return h.directories.health[d].isAnswering() }):
		return ProblemNoDirectory
	}
	return ProblemNoSign
}

// ownRouterFacts describes the router in front of this box.
func (h *Host) ownRouterFacts() RouterFacts {
	addrs := h.Addrs()
	h.mu.Lock()
	defer h.mu.Unlock()
	f := RouterFacts{
		IsKnown: true, PortMapStatus: h.portMapStatus, IsCarrierNAT: h.isRouterBehindNAT,
		IsSymmetric: h.isSymmetricNAT(), HasIPv6: hasPublicIPv6(addrs), Port: h.Port(),
	}
	if seen := h.directories.mainlineObservation; len(seen.Addrs) > 0 {
		f.IsSymmetric = seen.IsSymmetric // many observers can tell a port clash from a symmetric NAT
	}
	return f
}

func hasPublicIPv6(addrs []netip.AddrPort) bool {
	return slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return a.Addr().Is6() && netaddr.IsPublic(a.Addr()) })
}

// RecordRelayedContact records that box is online, but connected only through a public relay.
// ticketID is empty, or names the ticket of this box that box has proved to hold.
func (h *Host) RecordRelayedContact(box ident.BoxID, ticketID string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.searches {
		if s.key.box == box || ticketID != "" && s.key.ticketID == ticketID {
			s.peer = box
			s.markOnline(relayedContactValidity)
		}
	}
}
