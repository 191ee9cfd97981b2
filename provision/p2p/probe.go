package p2p

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

// probeRetryDelay is the pause between two dials of a probe, unless new addresses arrive.
const probeRetryDelay = 2 * time.Second

// Limits on what a host remembers of mDNS announcements, which anybody on the network can send.
const (
	maxNearbyStrangers = 64
	maxStrangerAddrs   = 16
)

// nearbyStranger is a box outside the circle that has announced itself on the local network.
type nearbyStranger struct {
	box   ident.BoxID
	addrs []ma.Multiaddr
}

// Probe reports whether a box outside this host's circle is online. It dials the addresses that the
// box has announced on the local network, and those in the IPFS directory, in which a box announces
// itself while it misses a member. The Mainline directory is of no use, because its records need a
// secret that the two boxes share.
//
// The handshake proves that the box has its key, so the answer does not depend on whether the box
// accepts this host. The box gains no access here. Probe returns false when ctx is done, or as soon as
// the directory turns out to be off or silent and the local network has had time to answer. Two probes
// of the same box must not overlap.
func (h *Host) Probe(ctx context.Context, box ident.BoxID) bool {
	startedAt := time.Now()
	h.accessPolicy.startProbe(box)
	h.notifyChanged() // starts the search
	defer h.notifyChanged()
	defer h.accessPolicy.endProbe(box)
	for ctx.Err() == nil {
		mayAnnounce := h.cfg.EnableMDNS && time.Since(startedAt) < probeRetryDelay // the host may just have started
		addrs := slices.Concat(h.strangerAddrs(box), h.directoryAddrs(box))
		err := h.dialNonMember(ctx, box, addrs) // both sides refuse the connection
		if h.IsConnected(box) || h.accessPolicy.hasAnsweredProbe(box) || isRefusalAfterHandshake(err) {
			return true
		}
		if !mayAnnounce && h.isIPFSUnavailable(startedAt) {
			return false
		}
		h.WaitForRoute(ctx, box, probeRetryDelay)
	}
	return false
}

// isRefusalAfterHandshake reports whether a dial has failed because the other box closed the finished
// QUIC connection at once. If this box is slow, that happens before it can record the handshake.
func isRefusalAfterHandshake(dialErr error) bool {
	return errors.Is(dialErr, &quic.ApplicationError{Remote: true, ErrorCode: quic.ApplicationErrorCode(network.ConnGated)})
}

// rememberStranger keeps the announced addresses of a box outside the circle. mDNS reports a box only
// once, which may be long before a probe.
func (h *Host) rememberStranger(box ident.BoxID, announced []ma.Multiaddr) {
	stranger := nearbyStranger{box: box}
	for _, m := range announced {
		a := netaddr.AddrPort(m)
		if a.IsValid() && (!a.Addr().IsLoopback() || h.cfg.AdvertiseLoopback) && len(stranger.addrs) < maxStrangerAddrs {
			stranger.addrs = append(stranger.addrs, netaddr.Multiaddrs(a)...)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	list := slices.DeleteFunc(h.nearbyStrangers, func(s nearbyStranger) bool { return s.box == box })
	list = append(list, stranger)
	h.nearbyStrangers = list[max(0, len(list)-maxNearbyStrangers):]
}

// strangerAddrs returns the addresses that a box outside the circle has announced last.
func (h *Host) strangerAddrs(box ident.BoxID) []ma.Multiaddr {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.nearbyStrangers {
		if s.box == box {
			return s.addrs
		}
	}
	return nil
}

// isIPFSUnavailable reports whether the IPFS directory is off, or has failed to answer since the given
// time. An earlier failure does not count, because the network may have come up since.
func (h *Host) isIPFSUnavailable(since time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	health := h.directories.health[DirectoryIPFS]
	isSilent := !health.failedAt.Before(since) && !health.isAnswering()
	return isSilent || !slices.Contains(h.directories.enabled(), DirectoryIPFS)
}

func (a *accessPolicy) startProbe(b ident.BoxID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.probes[b] = false
}

func (a *accessPolicy) endProbe(b ident.BoxID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.probes, b)
}

func (a *accessPolicy) probedBoxes() []ident.BoxID {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.probes))
}

func (a *accessPolicy) isProbed(b ident.BoxID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, ok := a.probes[b]
	return ok
}

// recordHandshake notes that b has proved its identity, if b is being probed.
func (a *accessPolicy) recordHandshake(b ident.BoxID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, ok := a.probes[b]; ok {
		a.probes[b] = true
	}
}

func (a *accessPolicy) hasAnsweredProbe(b ident.BoxID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.probes[b]
}
