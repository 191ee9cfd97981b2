//go:build long

package ifaddr

import (
	"testing"

	"github.com/vishvananda/netlink"
)

// The steps with routes are those of two goroutines of gokrazy's dhcp program that change the metric at
// the same time (in its function changeRoutePriority).
func TestLacksSubnetRoute(t *testing.T) {
	enterNetworkNamespace(t)
	runIPCommands(t, "link add lan type veth peer name port", "link set lan up", "link set port up")
	link, err := netlink.LinkByName("port")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		command string
		want    bool
	}{
		{"addr add 192.0.2.7/32 dev port", false}, // the kernel adds no route for a single address
		{"addr flush dev port", false},
		{"addr add 192.0.2.7/24 dev port", false},
		{"route replace 192.0.2.0/24 dev port metric 11", false},
		{"route del 192.0.2.0/24 dev port metric 0", false},
		{"route add default via 192.0.2.1 metric 11", false},
		{"route del 192.0.2.0/24 dev port metric 0", true},
		{"addr replace 192.0.2.7/24 dev port", true}, // a renewal of the lease does not help
	} {
		runIPCommands(t, step.command)
		if got := lacksSubnetRoute(link); got != step.want {
			t.Errorf("after %q, lacksSubnetRoute returns %v, and the routes are:\n%s", step.command, got, runIPCommands(t, "route show"))
		}
	}
}
