package p2p

import (
	"context"
	"net/netip"

	"redhen/provision/p2p/portmap"
)

// runPortMapper keeps the port of this host forwarded by the router until ctx is done.
func (h *Host) runPortMapper(ctx context.Context) {
	portmap.Manager{FindRouter: h.cfg.FindRouter, Port: h.Port(), OnStatus: h.updatePortMapStatus, Log: h.log}.Run(ctx)
}

// updatePortMapStatus records the router's current port mapping status and the mapped external
// addresses.
func (h *Host) updatePortMapStatus(status portmap.Status, mapped []netip.AddrPort) {
	h.mu.Lock()
	previous := h.portMapStatus
	h.portMapStatus, h.mappedAddrs = status, mapped
	h.mu.Unlock()
	if previous != status {
		h.log.Info("port mapping status changed", "says", status.String(), "outside", mapped)
		trySignal(h.reachabilitySignal)
	}
	trySignal(h.republishAddrsSignal)
}
