// Package ifaddr gives a network interface its addresses, and takes them off.
package ifaddr

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"

	"redhen/board/subprocess"
)

// RoutePriority orders the ways out of a box: the lowest is taken. No two interfaces have the same at
// one time, since the routes of one would take the place of the other's.
type RoutePriority int

// LowestPriority is the highest Rank. gokrazy's dhcp gives the routes of a link that fell the metric 1024.
const LowestPriority RoutePriority = 100

const (
	// routeMetricStep is what a Rank adds to the metric of routes: more than the program's own 1 to 5.
	routeMetricStep = 10
	// dhcpRestartDelay is the pause before an address is asked for again.
	dhcpRestartDelay = time.Second
)

// RunDHCP gets an address for an interface by gokrazy's dhcp program, and keeps it until ctx
// ends. Then it gives up all that the network gave, since the next may be another one.
func RunDHCP(ctx context.Context, log *slog.Logger, program, iface string, priority RoutePriority) error {
	err := subprocess.Supervise(ctx, log, dhcpRestartDelay, program, "-interface", iface, "-extra_route_priority", strconv.Itoa(int(priority)*routeMetricStep))
	return errors.Join(err, ClearIPv4(iface), restartIPv6(iface))
}

// restartIPv6 has the kernel forget what routers announced, and ask anew when there is a
// link. By itself it keeps addresses and routes on a port without a cable, and sends there.
func restartIPv6(iface string) error {
	disablePath := path.Join("/proc/sys/net/ipv6/conf", iface, "disable_ipv6")
	if b, err := os.ReadFile(disablePath); err != nil || strings.TrimSpace(string(b)) != "0" {
		return nil // it has no IPv6
	}
	return errors.Join(os.WriteFile(disablePath, []byte("1"), 0), os.WriteFile(disablePath, []byte("0"), 0))
}

// ClearIPv4 takes all IPv4 addresses off an interface, and the routes with them.
func ClearIPv4(iface string) error {
	link, err := netlink.LinkByName(iface)
	if err != nil {
		return fmt.Errorf("give up the addresses of %s: %w", iface, err)
	}
	all, err := netlink.AddrList(link, netlink.FAMILY_V4)
	if err != nil {
		return fmt.Errorf("give up the addresses of %s: %w", iface, err)
	}
	for _, a := range all {
		if err := netlink.AddrDel(link, &a); err != nil {
			return fmt.Errorf("give up %s of %s: %w", a.IPNet, iface, err)
		}
	}
	return nil
}

// Add gives an interface one more address, "192.168.77.1/24".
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
