package p2ptransport

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
)

// OnHost returns a network for bulk data on another host of this box, such as one for backup
// partners. Both networks share the uplink with its limit and priorities. The new one receives no
// frames and stripes no streams, and it must be run separately.
func (p *P2PNetwork) OnHost(h Host) *P2PNetwork {
	other := &P2PNetwork{
		cfg: Config{Host: h, Logger: p.cfg.Logger}, uplink: p.uplink, probeEpoch: time.Now().Add(-time.Second),
		handlers: map[string]func(context.Context, ident.BoxID, p2papi.Stream){}, pacers: map[ident.BoxID]*pacer{},
	}
	h.Handle(protocolForService(probeService), p2papi.AllowMembers, other.serveProbes)
	return other
}
