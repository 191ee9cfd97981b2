// Package homenet simulates home networks for tests of real boxes and real browsers. Each home has
// its own LAN, on which its boxes listen on port 80 and answer queries for their names, as in a
// real house. The homes can reach each other and nothing else.
//
// Everything is built from Linux namespaces, and disappears when the test binary exits for any
// reason. See [RunTestsInNamespaces].
package homenet

import (
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
)

// Network connects the homes to each other. It is the network namespace of the test binary itself.
type Network struct {
	t         testing.TB
	homeCount int
}

// Home is the LAN of one house.
type Home struct {
	network          *Network
	subnetThirdOctet int // the subnet is 192.168.<subnetThirdOctet>.0/24
	hostCount        int
}

// New returns a network without any homes, which exists until the test ends. It fails the test if
// the machine does not allow namespaces.
func New(t testing.TB) *Network {
	t.Helper()
	if reason := UnavailableReason(); reason != "" {
		t.Fatal("homes with networks of their own: ", reason)
	}
	return &Network{t: t}
}

// AddHome adds a home to the network.
func (n *Network) AddHome() *Home {
	n.t.Helper()
	n.homeCount++
	h := &Home{network: n, subnetThirdOctet: n.homeCount, hostCount: 1}
	n.mustRun(fmt.Sprintf("ip link add home%d type bridge forward_delay 0", h.subnetThirdOctet),
		fmt.Sprintf("ip addr add 192.168.%d.1/24 dev home%d", h.subnetThirdOctet, h.subnetThirdOctet),
		fmt.Sprintf("ip link set home%d up", h.subnetThirdOctet))
	n.t.Cleanup(func() { n.mustRun(fmt.Sprintf("ip link del home%d", h.subnetThirdOctet)) })
	return h
}

// AddHost adds a host to the home's LAN. The host is a network namespace with the given name.
func (h *Home) AddHost(name string) Host {
	h.network.t.Helper()
	h.hostCount++
	p := Host{Namespace: name, Address: netip.AddrFrom4([4]byte{192, 168, byte(h.subnetThirdOctet), byte(h.hostCount)})}
	port := fmt.Sprintf("h%dp%d", h.subnetThirdOctet, h.hostCount)
	h.network.mustRun("ip netns add "+name,
		"ip link add "+port+" type veth peer name eth0 netns "+name,
		fmt.Sprintf("ip link set %s master home%d up", port, h.subnetThirdOctet),
		"ip -n "+name+" link set lo up")
	p.disableDuplicateAddressDetection(h.network.t)
	h.network.mustRun("ip -n "+name+" link set eth0 up",
		fmt.Sprintf("ip -n %s addr add %s/24 dev eth0", name, p.Address),
		fmt.Sprintf("ip -n %s route add default via 192.168.%d.1", name, h.subnetThirdOctet))
	h.network.t.Cleanup(func() { h.network.mustRun("ip netns del " + name) })
	p.WaitForLink(h.network.t)
	return p
}

// mustRun runs the commands in order, and fails the test if one of them fails.
func (n *Network) mustRun(commands ...string) {
	n.t.Helper()
	for _, c := range commands {
		if err := runCommand(c); err != nil {
			n.t.Fatal(err)
		}
	}
}

func runCommand(command string) error {
	args := strings.Fields(command)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, strings.TrimSpace(string(out)))
	}
	return nil
}
