//go:build night

package nat

import (
	"fmt"
	"net/netip"
)

// AddPublicHost adds a host with the public address 8.1.0.2 and returns the name of its namespace.
func (s *SimulatedInternet) AddPublicHost() (string, error) {
	return s.namespacePrefix + "host", s.runCommands(
		"ip netns add @host",
		"ip link add @h0 netns @net type veth peer name eth0 netns @host",
		"ip -n @net addr add 8.1.0.1/24 dev @h0",
		"ip -n @net link set @h0 up",
		"ip -n @host addr add 8.1.0.2/24 dev eth0",
		"ip -n @host link set lo up",
		"ip -n @host link set eth0 up",
		"ip -n @host route add default via 8.1.0.1",
		"ip -n @net rule add iif @h0 lookup 100",
	)
}

// AcceptUnsolicited makes the router's own network stack accept unsolicited packets instead of
// dropping them. Their connection-tracking entries then occupy the box's port, so that the router
// gives the box another port: a port clash.
func (h *Home) AcceptUnsolicited() error {
	return h.internet.runCommands("ip netns exec " + h.RouterNamespace + " nft flush chain ip guard self")
}

// EnableIPv6 gives the box a global IPv6 address behind a stateful firewall that admits only
// replies, as RFC 6092 recommends for home routers. IPv6 packets are not delayed.
func (h *Home) EnableIPv6() error {
	router, box := "ip -n "+h.RouterNamespace+" -6 ", "ip -n "+h.BoxNamespace+" -6 "
	inRouter := "ip netns exec " + h.RouterNamespace + " "
	wan, lan := fmt.Sprintf("2a00:1:%d::", h.subnetIndex), fmt.Sprintf("2a00:2:%d::", h.subnetIndex)
	return h.internet.runCommands(
		"ip netns exec @net sysctl -qw net.ipv6.conf.all.forwarding=1",
		inRouter+"sysctl -qw net.ipv6.conf.all.forwarding=1",
		fmt.Sprintf("ip -n @net -6 addr add %s1/64 dev @w%d nodad", wan, h.subnetIndex),
		router+"addr add "+wan+"2/64 dev wan nodad",
		router+"addr add "+lan+"1/64 dev lan nodad",
		box+"addr add "+lan+"2/64 dev eth0 nodad",
		"ip -n @net -6 route add "+lan+"/64 via "+wan+"2",
		router+"route add default via "+wan+"1",
		box+"route add default via "+lan+"1",
		inRouter+"nft add table ip6 guard",
		inRouter+"nft add chain ip6 guard pass { type filter hook forward priority 0 ; policy drop ; }",
		inRouter+"nft add rule ip6 guard pass iifname lan accept",
		inRouter+"nft add rule ip6 guard pass ct state established,related accept",
	)
}

// PublicAddress returns the current public IPv4 address of the home.
func (h *Home) PublicAddress() netip.Addr {
	return netip.AddrFrom4([4]byte{8, 1, byte(h.subnetIndex), byte(2 + h.addressChangeCount)})
}

// BlockUDP makes the home's router drop all forwarded UDP packets.
func (h *Home) BlockUDP() error {
	return h.internet.runCommands("ip netns exec " + h.RouterNamespace + " nft insert rule ip guard pass meta l4proto udp drop")
}
