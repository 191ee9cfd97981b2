package relay

import (
	"context"
	"net/netip"
	"slices"

	"redhen/appliance/public/relay/relayapi"
)

var (
	// globalIPv6 holds all public IPv6 addresses (RFC 3587). It excludes the NAT64 prefixes.
	globalIPv6 = netip.MustParsePrefix("2000::/3")
	// sixToFour holds the addresses that stand for an arbitrary IPv4 address (RFC 3056).
	sixToFour = netip.MustParsePrefix("2002::/16")
)

// probe tells a box whether a box of its circle can be reached from the internet. The answer says
// only whether that box's key answered, so it reveals nothing about other servers.
func (r *Relay) probe(ctx context.Context, q request) (resp relayapi.Response, err error) {
	circle, err := r.authenticate(q)
	if err != nil {
		return resp, err
	}
	if targetCircle, _ := r.tenants.CircleOf(q.Box); targetCircle != circle {
		return resp, relayapi.ErrProbeNotAllowed
	}
	if err := checkProbeTarget(q.Target, r.host.RemoteAddrs(q.Box), r.current.Load().Self.Addrs); err != nil {
		return resp, err
	}
	if !r.limits.probes.allow(circle, q.now) {
		return resp, relayapi.ErrBusy
	}
	resp.Reachable = r.probeListener(ctx, q.Target, q.Box) == nil
	if ctx.Err() != nil { // the relay is shutting down, which says nothing about the box
		return resp, relayapi.ErrBusy
	}
	return resp, nil
}

// checkProbeTarget returns a refusal unless the relay may and can probe target for a box that is
// connected from the given addresses. A box usually connects over IPv4, so the relay takes the
// circle's word for the box's public IPv6 addresses.
func checkProbeTarget(target netip.AddrPort, connectedFrom []netip.AddrPort, relayAddrs []netip.Addr) error {
	ip := target.Addr()
	switch {
	case target.Port() != 443 && target.Port() != 8443:
		return relayapi.ErrProbeNotAllowed
	case slices.ContainsFunc(connectedFrom, func(a netip.AddrPort) bool { return a.Addr() == ip }):
		return nil
	case !globalIPv6.Contains(ip) || sixToFour.Contains(ip) || slices.Contains(relayAddrs, ip):
		return relayapi.ErrProbeNotAllowed
	case !slices.ContainsFunc(relayAddrs, netip.Addr.Is6):
		return relayapi.ErrNoAddressFamily
	}
	return nil
}
