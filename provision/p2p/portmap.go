package p2p

import (
	"context"
	"crypto/sha256"
	"slices"

	"redhen/provision/p2p/portmap"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
)

// runPortMapper keeps the port of this host forwarded by the router until ctx is done.
func (h *Host) runPortMapper(ctx context.Context) {
	seed := sha256.Sum256(append([]byte("redhen port mapping\n"), h.cfg.Key.Seed()...))
	m := portmap.Manager{Router: h.cfg.Router, Port: h.port, State: portmap.State{Seed: seed[:]}, OnReport: h.updatePortMapStatus}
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
func (h *Host) updatePortMapStatus(r portmap.Report) {
	h.mu.Lock()
	changed := h.portMapStatus != r.Status || h.isRouterBehindNAT != r.IsBehindNAT || !slices.Equal(h.mappedAddrs, r.Addrs)
	h.portMapStatus, h.isRouterBehindNAT, h.mappedAddrs = r.Status, r.IsBehindNAT, r.Addrs
	h.mu.Unlock()
	if changed {
		h.log.Info("port mapping status changed", "says", r.Status.String(), "outside", r.Addrs)
		sleep.Wake(h.reachabilitySignal)
		sleep.Wake(h.republishAddrsSignal)
	}
}
