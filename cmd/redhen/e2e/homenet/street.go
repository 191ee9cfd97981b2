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

// Street is what lies between the homes: the network of this program itself.
type Street struct {
	t     testing.TB
	homes int
}

// Home is the network of one house.
type Home struct {
	street *Street
	n      int // its addresses are 192.168.n.0/24
	places int
}

// New makes a street without homes, until the test ends. It fails the test
// where the machine gives no namespaces.
func New(t testing.TB) *Street {
	t.Helper()
	if why := Missing(); why != "" {
		t.Fatal("homes with networks of their own: ", why)
	}
	return &Street{t: t}
}

// Home adds a home.
func (s *Street) Home() *Home {
	s.t.Helper()
	s.homes++
	h := &Home{street: s, n: s.homes, places: 1}
	s.do(fmt.Sprintf("ip link add home%d type bridge forward_delay 0", h.n),
		fmt.Sprintf("ip addr add 192.168.%d.1/24 dev home%d", h.n, h.n),
		fmt.Sprintf("ip link set home%d up", h.n))
	s.t.Cleanup(func() { s.do(fmt.Sprintf("ip link del home%d", h.n)) })
	return h
}

// Place adds a computer to the home's network: a namespace of this name.
func (h *Home) Place(name string) Place {
	h.street.t.Helper()
	h.places++
	p := Place{name, netip.AddrFrom4([4]byte{192, 168, byte(h.n), byte(h.places)})}
	port := fmt.Sprintf("h%dp%d", h.n, h.places)
	h.street.do("ip netns add "+name,
		"ip link add "+port+" type veth peer name eth0 netns "+name,
		fmt.Sprintf("ip link set %s master home%d up", port, h.n),
		"ip -n "+name+" link set lo up",
		"ip -n "+name+" link set eth0 up",
		fmt.Sprintf("ip -n %s addr add %s/24 dev eth0", name, p.Address),
		fmt.Sprintf("ip -n %s route add default via 192.168.%d.1", name, h.n))
	h.street.t.Cleanup(func() { h.street.do("ip netns del " + name) })
	return p
}

// do runs commands, and ends the test when one fails.
func (s *Street) do(commands ...string) {
	s.t.Helper()
	for _, c := range commands {
		if err := run(c); err != nil {
			s.t.Fatal(err)
		}
	}
}

func run(command string) error {
	args := strings.Fields(command)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, strings.TrimSpace(string(out)))
	}
	return nil
}
