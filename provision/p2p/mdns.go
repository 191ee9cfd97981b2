package p2p

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/discovery/mdns"

	"redhen/provision/p2p/localname"
	"redhen/provision/p2p/netaddr"
)

const (
	mdnsServiceName = "_redhen-box._udp"
	mdnsRetryDelay  = time.Minute // after the network had no multicast
)

// runMDNSDiscovery announces this box on the local network and learns where others are,
// anew when the machine's addresses change. A network without multicast costs
// only a try a minute.
func (h *Host) runMDNSDiscovery(ctx context.Context) {
	errorLogged := false
	for ctx.Err() == nil {
		network := localname.AddrFingerprint()
		s := mdns.NewMdnsService(h.libp2pHost, mdnsServiceName, mdnsNotifee{h})
		err := s.Start()
		if err != nil && !errorLogged {
			h.log.Info("no mdns on this network", "err", err)
		}
		errorLogged = err != nil
		startedAt := time.Now()
		for localname.AddrFingerprint() == network && (err == nil || time.Since(startedAt) < mdnsRetryDelay) && sleepCtx(ctx, localname.AddrPollInterval) {
		}
		s.Close()
	}
}

// mdnsNotifee hears of boxes on the local network: only a hint, proved by connecting.
type mdnsNotifee struct{ h *Host }

// HandlePeerFound takes the hint when it is about a member, or one that was.
func (f mdnsNotifee) HandlePeerFound(info peer.AddrInfo) {
	box := toBoxID(info.ID)
	if !f.h.accessPolicy.isMemberOrPartner(box) && !f.h.accessPolicy.isDeparted(box) {
		return
	}
	for _, m := range info.Addrs {
		if a := netaddr.AddrPort(m); a.IsValid() && !a.Addr().IsLoopback() {
			f.h.AddAddrHints(box, a)
		}
	}
}
