// Package homenet is a street of homes for tests of real boxes and real browsers. Every home
// has a network of its own, on which its boxes answer at port 80 and for their names, as in
// a house; the homes reach each other, and nothing else. All of it is made of Linux's
// namespaces and ends with the program, however that ends. See Main.
package homenet

import (
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
)

// Network is what lies between the homes: the network of this program itself.
type Network struct {
	t         testing.TB
	homeCount int
}

// Home is the network of one house.
type Home struct {
	network      *Network
	subnetNumber int // its addresses are 192.168.n.0/24
	hostCount    int
}

// New makes a street without homes, until the test ends. It fails the test
// where the machine gives no namespaces.
func New(t testing.TB) *Network {
	t.Helper()
	if reason := UnavailableReason(); reason != "" {
		t.Fatal("homes with networks of their own: ", reason)
	}
	return &Network{t: t}
}

// AddHome adds a home.
func (s *Network) AddHome() *Home {
	s.t.Helper()
	s.homeCount++
	h := &Home{network: s, subnetNumber: s.homeCount, hostCount: 1}
	s.mustRun(fmt.Sprintf("ip link add home%d type bridge forward_delay 0", h.subnetNumber),
		fmt.Sprintf("ip addr add 192.168.%d.1/24 dev home%d", h.subnetNumber, h.subnetNumber),
		fmt.Sprintf("ip link set home%d up", h.subnetNumber))
	s.t.Cleanup(func() { s.mustRun(fmt.Sprintf("ip link del home%d", h.subnetNumber)) })
	return h
}

// AddHost adds a computer to the home's network: a namespace of this name.
func (h *Home) AddHost(name string) Host {
	h.network.t.Helper()
	h.hostCount++
	p := Host{name, netip.AddrFrom4([4]byte{192, 168, byte(h.subnetNumber), byte(h.hostCount)})}
	port := fmt.Sprintf("h%dp%d", h.subnetNumber, h.hostCount)
	h.network.mustRun("ip netns add "+name,
		"ip link add "+port+" type veth peer name eth0 netns "+name,
		fmt.Sprintf("ip link set %s master home%d up", port, h.subnetNumber),
		"ip -n "+name+" link set lo up",
		"ip -n "+name+" link set eth0 up",
		fmt.Sprintf("ip -n %s addr add %s/24 dev eth0", name, p.Address),
		fmt.Sprintf("ip -n %s route add default via 192.168.%d.1", name, h.subnetNumber))
	h.network.t.Cleanup(func() { h.network.mustRun("ip netns del " + name) })
	return p
}

// mustRun runs commands, and ends the test when one fails.
func (s *Network) mustRun(commands ...string) {
	s.t.Helper()
	for _, c := range commands {
		if err := runCommand(c); err != nil {
			s.t.Fatal(err)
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
