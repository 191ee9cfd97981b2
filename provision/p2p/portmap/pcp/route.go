package pcp

import (
	"fmt"
	"net/netip"
	"strconv"

	"github.com/libp2p/go-netroute"
)

// Route describes how this machine reaches the internet. The zero value means that there is no
// route.
type Route struct {
	Gateway   netip.Addr // includes the zone if link-local, as for IPv6 routers
	LocalAddr netip.Addr // the source address on this machine
}

// RouteTo asks the kernel for the route to an address, without sending any packets. It returns
// [ErrNoResponse] if the route has no gateway.
func RouteTo(dst netip.Addr) (Route, error) {
	routes, err := netroute.New()
	if err != nil {
		return Route{}, fmt.Errorf("find router: %w", err)
	}
	iface, gw, src, err := routes.Route(dst.AsSlice())
	if err != nil {
		return Route{}, fmt.Errorf("find router: %w", err)
	}
	router, ok := netip.AddrFromSlice(gw)
	local, ok2 := netip.AddrFromSlice(src)
	if !ok || !ok2 || router.IsUnspecified() {
		return Route{}, ErrNoResponse
	}
	if router = router.Unmap(); router.IsLinkLocalUnicast() {
		// Use the interface index, not its name, as the IPv6 zone. Go caches the index that belongs
		// to a name, and that cached index is wrong after an adapter has been unplugged and plugged
		// in again.
		router = router.WithZone(strconv.Itoa(iface.Index))
	}
	return Route{router, local.Unmap()}, nil
}
