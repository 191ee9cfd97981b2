package webports

import (
	"context"
	"errors"
	"net/netip"
	"time"

	natpmp "github.com/jackpal/go-nat-pmp"

	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/pcp"
)

const natPMPTimeout = time.Second

// homeRouter implements [router] with the protocols of real routers.
type homeRouter struct {
	upnpClient
	pcpNonce [12]byte
}

// open tries one protocol after another until the router maps the port, and otherwise returns the
// first refusal. For IPv4, UPnP comes first, because only UPnP shows who has the port already.
func (r *homeRouter) open(ctx context.Context, route pcp.Route, port uint16) mapping {
	type protocol func(context.Context, pcp.Route, uint16) mapping
	protocols := []protocol{r.mapByUPnP, r.mapByPCP, mapByNATPMP}
	if route.LocalAddr.Is6() {
		protocols = []protocol{r.mapByPCP, r.addPinhole}
	}
	refusal := mapping{result: NoRouter}
	for _, request := range protocols {
		switch m := request(ctx, route, port); {
		case m.result != NoRouter && m.result != Refused:
			return m
		case refusal.result == NoRouter:
			refusal = m
		}
	}
	return refusal
}

func (r *homeRouter) mapByPCP(ctx context.Context, route pcp.Route, port uint16) mapping {
	external, lifetime, err := pcp.MapTCP(ctx, route, r.pcpNonce, port, leaseDuration)
	if _, refused := errors.AsType[pcp.ResultCode](err); refused {
		return mapping{result: Refused}
	} else if err != nil {
		return mapping{result: NoRouter}
	}
	if route.LocalAddr.Is6() && !netaddr.IsPublic(external.Addr()) { // a firewall translates nothing
		external = netip.AddrPortFrom(route.LocalAddr, external.Port())
	}
	release := func(ctx context.Context) { pcp.MapTCP(ctx, route, r.pcpNonce, port, 0) }
	return mapping{lifetime: lifetime, release: release}.requirePort(ctx, external, port)
}

func mapByNATPMP(ctx context.Context, route pcp.Route, port uint16) mapping {
	if ctx.Err() != nil { // the library takes no context
		return mapping{result: NoRouter}
	}
	c := natpmp.NewClientWithTimeout(route.Gateway.AsSlice(), natPMPTimeout)
	addr, err := c.GetExternalAddress()
	if err != nil {
		return mapping{result: NoRouter}
	}
	got, err := c.AddPortMapping("tcp", int(port), int(port), int(leaseDuration.Seconds()))
	if err != nil {
		return mapping{result: Refused}
	}
	m := mapping{
		lifetime: time.Duration(got.PortMappingLifetimeInSeconds) * time.Second,
		release:  func(context.Context) { c.AddPortMapping("tcp", int(port), 0, 0) },
	}
	return m.requirePort(ctx, netip.AddrPortFrom(netip.AddrFrom4(addr.ExternalIPAddress), got.MappedExternalPort), port)
}

// requirePort sets the result of a mapping from its external address. PCP and NAT-PMP routers map
// another port if the requested one is taken or forbidden. Such a mapping is useless and is deleted.
func (m mapping) requirePort(ctx context.Context, external netip.AddrPort, port uint16) mapping {
	if external.Port() != port {
		m.close(ctx)
		return mapping{result: Refused}
	}
	m.result = Granted
	if !netaddr.IsPublic(external.Addr()) {
		m.result = BehindNAT // the mapping stays, because an outer router may forward the port too
	}
	return m
}
