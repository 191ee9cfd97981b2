package ifaddr

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
)

// ErrNoRouter indicates that there is no default gateway, or that it does not answer.
var ErrNoRouter = errors.New("no router found")

// RouterHardwareAddr returns the MAC address of the default gateway. It prefers IPv4, and then the
// lowest route metric. If the kernel has not resolved the address, it waits up to one second.
func RouterHardwareAddr(ctx context.Context) (net.HardwareAddr, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	route, ok := defaultRoute()
	for try := 0; ok && ctx.Err() == nil; try++ {
		neighbors, _ := netlink.NeighList(route.LinkIndex, syscall.AF_UNSPEC) // a failure is retried
		for _, n := range neighbors {
			if n.IP.Equal(route.Gw) && len(n.HardwareAddr) > 0 {
				return n.HardwareAddr, nil
			}
		}
		if try == 0 {
			resolveGateway(route)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil, ErrNoRouter
}

// defaultRoute returns the preferred default route of the main table that has a gateway.
func defaultRoute() (netlink.Route, bool) {
	const linkDownFlag = 16 // RTNH_F_LINKDOWN in linux/rtnetlink.h
	for _, family := range []int{syscall.AF_INET, syscall.AF_INET6} {
		routes, _ := netlink.RouteList(nil, family) // an interrupted listing still has valid routes
		routes = slices.DeleteFunc(routes, func(r netlink.Route) bool {
			isDefault := r.Dst == nil || net.IP(r.Dst.Mask).IsUnspecified()
			return !isDefault || r.Gw == nil || r.Flags&linkDownFlag != 0
		})
		if len(routes) > 0 {
			return slices.MinFunc(routes, func(a, b netlink.Route) int { return a.Priority - b.Priority }), true
		}
	}
	return netlink.Route{}, false
}

// resolveGateway makes the kernel resolve the gateway's address, by sending an empty datagram to
// its discard port (RFC 863). Unlike an ARP request, that needs no privileges.
func resolveGateway(route netlink.Route) {
	if c, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: route.Gw, Port: 9, Zone: strconv.Itoa(route.LinkIndex)}); err == nil {
		c.Write(nil)
		c.Close()
	}
}
