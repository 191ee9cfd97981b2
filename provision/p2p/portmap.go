package p2p

import (
	"context"
	"crypto/sha256"
	"net/netip"
	"slices"

	"redhen/provision/p2p/portmap"
	"redhen/provision/statedir"
)

// runPortMapper keeps the port of this host forwarded by the router until ctx is done.
func (h *Host) runPortMapper(ctx context.Context) {
	seed := sha256.Sum256(append([]byte("redhen port mapping\n"), h.cfg.Key.Seed()...))
	m := portmap.Manager{Router: h.cfg.Router, Port: h.port, State: portmap.State{Seed: seed[:]}, OnStatus: h.updatePortMapStatus}
	// The stored seed replaces the derived one, so that a locked box, which runs under another key,
	// can renew the box's mappings.
	if err := h.readStateFile(statedir.MappedPortFile, &m.State); err != nil {
		h.log.Warn("cannot read the mapped port", "err", err)
	}
	m.Save = func(s portmap.State) error { return h.writeStateFile(statedir.MappedPortFile, s) }
	m.Run(ctx)
}

// updatePortMapStatus records the router's current port mapping status and the mapped external
// addresses.
func (h *Host) updatePortMapStatus(status portmap.Status, mapped []netip.AddrPort) {
	h.mu.Lock()
	changed := h.portMapStatus != status || !slices.Equal(h.mappedAddrs, mapped)
	h.portMapStatus, h.mappedAddrs = status, mapped
	h.mu.Unlock()
	if changed {
		h.log.Info("port mapping status changed", "says", status.String(), "outside", mapped)
		trySignal(h.reachabilitySignal)
		trySignal(h.republishAddrsSignal)
	}
}
