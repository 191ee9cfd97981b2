package lan

import (
	"net"
	"net/netip"
	"strings"
	"testing"
)

const ethernetFlags = net.FlagUp | net.FlagBroadcast | net.FlagMulticast

func newInterface(flags net.Flags, addrs string) Interface {
	c := Interface{Flags: flags}
	for a := range strings.FieldsSeq(addrs) {
		c.Prefixes = append(c.Prefixes, netip.MustParsePrefix(a))
	}
	return c
}

// TestInterfaces_ClassifyAddresses checks that every address of a device in the house is a home
// address and that an external address never is. It also checks that only devices on the same
// network, where .local names work, are on-link.
func TestInterfaces_ClassifyAddresses(t *testing.T) {
	lo := newInterface(net.FlagUp|net.FlagLoopback, "127.0.0.1/8 ::1/128")
	home := Interfaces{lo, newInterface(ethernetFlags, "192.168.178.41/24 fe80::1/64 fd00:7::41/64 2001:db8:1:2::41/64")}
	vpn := append(home[:2:2], newInterface(net.FlagUp|net.FlagPointToPoint|net.FlagMulticast, "10.8.0.2/24 2001:db8:9:9::2/64"))
	rented := Interfaces{lo, newInterface(ethernetFlags, "198.51.100.7/24 2001:db8:5::7/64")}
	for _, c := range []struct {
		name           string
		interfaces     Interfaces
		from           string
		atHome, onLink bool
	}{
		{"a phone by IPv4", home, "192.168.178.20", true, true},
		{"a hosted program", home, "241.1.2.3", false, false},
		{"a phone behind another router of the house", home, "192.168.1.20", true, false},
		{"a house that a route joins to this one", home, "10.3.0.20", true, false},
		{"the same by IPv6", home, "fd00:8::20", true, false},
		{"a phone by its own network's IPv6 address", home, "fd00:7::20", true, true},
		{"a phone by its public IPv6 address", home, "2001:db8:1:2:a1b2:c3d4:e5f6:1", true, true},
		{"a phone by its link's address", home, "fe80::2%eth0", true, true},
		{"this machine", home, "::1", true, true},
		{"a stranger through a forwarded port", home, "203.0.113.7", false, false},
		{"a stranger by IPv6", home, "2001:db8:77::1", false, false},
		{"the neighbours' house", home, "2001:db8:1:3::1", false, false},
		{"somebody who cannot be told", home, "", false, false},
		{"the other end of a tunnel", vpn, "10.8.0.1", false, false},
		{"the same by IPv6", vpn, "2001:db8:9:9::1", false, false},
		{"a phone beside the tunnel", vpn, "2001:db8:1:2::20", true, true},
		{"who rents the next server", rented, "2001:db8:5::8", false, false},
		{"the same by IPv4", rented, "198.51.100.8", false, false},
		{"a network of a whole country", Interfaces{newInterface(ethernetFlags, "10.0.0.2/8 2001:db8::2/32")}, "2001:db8:77::1", false, false},
	} {
		from, _ := netip.ParseAddr(c.from)
		if got := c.interfaces.IsHomeAddr(from); got != c.atHome {
			t.Errorf("%s, %s: at home %t", c.name, c.from, got)
		}
		if got := c.interfaces.IsOnAttachedNetwork(from); got != c.onLink {
			t.Errorf("%s, %s: beside %t", c.name, c.from, got)
		}
	}
}

// TestCurrentInterfaces_ListsThisMachine checks that the interfaces of the real machine are listed
// and that its loopback address is a home address.
func TestCurrentInterfaces_ListsThisMachine(t *testing.T) {
	if interfaces := CurrentInterfaces(); len(interfaces) == 0 || !interfaces.IsHomeAddr(netip.MustParseAddr("127.0.0.1")) || len(interfaces[0].Prefixes) == 0 {
		t.Errorf("got %v", interfaces)
	}
}
