package p2p

import (
	"context"
	"net/netip"

	"redhen/provision/p2p/portmap"
)

// runPortMapper asks the router to pass our port through, until ctx ends.
func (h *Host) runPortMapper(ctx context.Context) {
	portmap.Manager{FindRouter: h.cfg.FindRouter, Port: h.Port(), ExtraTCPPorts: h.cfg.ExtraTCPPorts, WantsExtraPorts: h.cfg.WantsExtraTCPPorts, OnStatus: h.updatePortMapStatus, Log: h.log}.Run(ctx)
}

// updatePortMapStatus takes in what the router says now.
func (h *Host) updatePortMapStatus(status portmap.Status, mapped []netip.AddrPort) {
	h.mu.Lock()
	previous := h.portMapStatus
	h.portMapStatus, h.mappedAddrs = status, mapped
	h.mu.Unlock()
	if previous != status {
		h.log.Info("router", "says", status.String(), "outside", mapped)
		trySignal(h.reachabilitySignal)
	}
	trySignal(h.republishSignal)
}
