// Package ifaddr adds IP addresses to a network interface, removes them, and looks up the hardware
// address of the router.
package ifaddr

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"redhen/board/subprocess"
)

// RoutePriority orders the uplinks of a box. The uplink with the lowest value is used. No two
// interfaces may have the same value at the same time, because the routes of one would replace
// those of the other.
type RoutePriority int

// LeastPreferredRoutePriority is the largest, and so the least preferred, RoutePriority value. It keeps the
// route metric below 1024, which gokrazy's dhcp program gives to the routes of a link that went
// down.
const LeastPreferredRoutePriority RoutePriority = 100

const (
	// routeMetricStep is how much each step of RoutePriority adds to the route metric. It exceeds
	// the metrics 1 to 5 that the dhcp program uses itself.
	routeMetricStep = 10
	// dhcpRestartDelay is the delay before the DHCP client is started again after it exits.
	dhcpRestartDelay = time.Second
	// resolvConfPath is where the dhcp program writes the name servers.
	resolvConfPath = "/tmp/resolv.conf"
)

// RunDHCP runs gokrazy's dhcp program to obtain an address for an interface, and holds the address
// until ctx is done. It then removes all addresses and routes that came from the network, because
// the next network may be a different one.
//
// If the router is replaced while the link stays up, RunDHCP drops the old addresses, routes and
// name servers, and obtains a new lease. That takes about a minute. It keeps the address for as
// long as no DHCP server answers. RunDHCP also obtains a new lease if the route to the subnet is missing.
func RunDHCP(ctx context.Context, log *slog.Logger, program, iface string, priority RoutePriority) error {
	watcher := leaseWatcher{iface: iface, knownRouters: map[string]bool{}}
	for {
		leaseCtx, cancel := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() { watcher.waitUntilObsolete(leaseCtx); cancel() })
		err := subprocess.Supervise(leaseCtx, log, dhcpRestartDelay, program, "-interface", iface, "-extra_route_priority", strconv.Itoa(int(priority)*routeMetricStep))
		cancel()
		watching.Wait()
		if err := errors.Join(err, ClearIPv4(iface), restartIPv6(iface)); err != nil || ctx.Err() != nil {
			return err
		}
		os.Remove(resolvConfPath) // the next lease may name no name server; the file may not exist
	}
}

// restartIPv6 turns IPv6 off and on for an interface, so that the kernel forgets router
// advertisements and solicits new ones when the link is up. Otherwise the kernel would keep the
// addresses and routes of a port whose cable was unplugged, and would keep sending packets through
// that port.
func restartIPv6(iface string) error {
	disablePath := path.Join("/proc/sys/net/ipv6/conf", iface, "disable_ipv6")
	if b, err := os.ReadFile(disablePath); err != nil || strings.TrimSpace(string(b)) != "0" {
		return nil // the interface has no IPv6
	}
	return errors.Join(os.WriteFile(disablePath, []byte("1"), 0), os.WriteFile(disablePath, []byte("0"), 0))
}

// ClearIPv4 removes all IPv4 addresses from an interface, which also removes their routes.
func ClearIPv4(iface string) error {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return fmt.Errorf("remove addresses of %s: %w", iface, err)
	}
	all, err := netlink.AddrList(link, syscall.AF_INET)
	for errors.Is(err, syscall.EINTR) { // netlink.ErrDumpInterrupted: an address changed while the kernel was listing them
		all, err = netlink.AddrList(link, syscall.AF_INET)
	}
	if err != nil {
		return fmt.Errorf("remove addresses of %s: %w", iface, err)
	}
	for _, a := range slices.Backward(all) { // removing the first address of a subnet also removes the later ones
		if err := netlink.AddrDel(link, &a); err != nil {
			return fmt.Errorf("remove address %s from %s: %w", a.IPNet, iface, err)
		}
	}
	return nil
}

// Add adds an address in CIDR notation, such as "192.168.77.1/24", to an interface.
func Add(iface, address string) error {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return fmt.Errorf("address of %s: %w", iface, err)
	}
	a, err := netlink.ParseAddr(address)
	if err != nil {
		return fmt.Errorf("address of %s: %w", iface, err)
	}
	if err := netlink.AddrReplace(link, a); err != nil {
		return fmt.Errorf("address of %s: %w", iface, err)
	}
	return nil
}

// AddLocalRoute makes the machine accept packets for an IPv4 address without assigning the address,
// so that no program lists it as one of the machine's own. The route lasts for as long as the
// interface has an IPv4 address.
func AddLocalRoute(iface string, a netip.Addr) error {
	const localTable, localType, hostScope = 255, 2, 254 // from linux/rtnetlink.h
	return replaceRoute(iface, netlink.Route{Dst: netlink.NewIPNet(a.AsSlice()), Table: localTable, Type: localType, Scope: hostScope})
}

// SetDefaultRoute adds the default route through a router, or replaces the one with that metric.
func SetDefaultRoute(iface string, router net.IP, metric int) error {
	return replaceRoute(iface, netlink.Route{Gw: router, Priority: metric})
}

func replaceRoute(iface string, r netlink.Route) error {
	link, err := netlink.LinkByName(iface)
	if err == nil {
		r.LinkIndex = link.Attrs().Index
		err = netlink.RouteReplace(&r)
	}
	if err != nil {
		return fmt.Errorf("add route on %s: %w", iface, err)
	}
	return nil
}
