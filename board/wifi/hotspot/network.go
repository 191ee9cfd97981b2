package hotspot

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path"
	"slices"

	"redhen/board/ifaddr"
)

// The addresses of the hotspot network.
const (
	// BoxIP is the box's address on its hotspot, which users may type into a browser.
	BoxIP     = "192.168.77.1"
	PortalURL = "http://" + BoxIP + "/"
	boxPrefix = BoxIP + "/24"

	// DNSAnswerIP is the address to which every name resolves. Android can be configured to skip
	// its captive portal check if the name resolves to a private or link-local address
	// (NetworkMonitor.sendDnsAndHttpProbes), and Samsung phones reportedly do
	// (tonyp7/esp32-wifi-manager#57). This address is neither, and it belongs to nobody, because
	// RFC 5737 reserves it for documentation. Requests to it are redirected to PortalURL.
	DNSAnswerIP = "192.0.2.77"
)

// configureInterface gives an interface the hotspot's addresses, and makes sure that the kernel
// does not route the clients' packets into another network. ifaddr.ClearIPv4 removes the addresses.
func configureInterface(iface string) error {
	return errors.Join(os.WriteFile(path.Join("/proc/sys/net/ipv4/conf", iface, "forwarding"), []byte("0"), 0),
		ifaddr.ClearIPv4(iface), ifaddr.Add(iface, boxPrefix), ifaddr.AddLocalRoute(iface, netip.MustParseAddr(DNSAnswerIP)))
}

// interfacesWith returns the names of the interfaces that have an address that matches.
func interfacesWith(matches func(netip.Prefix) bool) (names []string) {
	all, _ := net.Interfaces() // an error leaves the list empty
	for _, i := range all {
		addrs, _ := i.Addrs() // an interface that has just disappeared has no addresses
		if slices.ContainsFunc(addrs, func(a net.Addr) bool {
			p, err := netip.ParsePrefix(a.String())
			return err == nil && matches(p)
		}) {
			names = append(names, i.Name)
		}
	}
	return names
}

// checkAddressConflict returns an error if the network of another interface than iface overlaps
// with the hotspot's network. The hotspot would cut the box off from that network.
func checkAddressConflict(iface string) error {
	for _, name := range interfacesWith(netip.MustParsePrefix(boxPrefix).Overlaps) {
		if name != iface {
			return fmt.Errorf("setup network: the network on %s uses the same addresses", name)
		}
	}
	return nil
}

// IsRequest reports whether an HTTP request arrived through the hotspot. While the hotspot is open,
// the client's address decides, because Linux accepts each of its addresses on every interface.
func IsRequest(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return false
	}
	hotspot := netip.MustParsePrefix(boxPrefix)
	to, _ := netip.ParseAddrPort(local.String()) // an invalid address matches nothing
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	toHotspot := slices.Contains([]string{BoxIP, DNSAnswerIP}, to.Addr().Unmap().String())
	fromHotspot, zone := hotspot.Contains(from.Addr().Unmap()), from.Addr().Zone()
	if !toHotspot && !fromHotspot && zone == "" {
		return false // most requests need no list of interfaces
	}
	if open := interfacesWith(func(p netip.Prefix) bool { return p == hotspot }); len(open) > 0 {
		return fromHotspot || slices.Contains(open, zone)
	}
	return toHotspot
}
