//go:build long

package ifaddr

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestRouterHardwareAddr_FollowsTheDefaultRoute(t *testing.T) {
	enterNetworkNamespace(t)
	check := func(when, want string) {
		t.Helper()
		got, err := RouterHardwareAddr(t.Context())
		for try := 0; got.String() != want && try < 100; try++ { // the kernel brings links up asynchronously
			time.Sleep(100 * time.Millisecond)
			got, err = RouterHardwareAddr(t.Context())
		}
		if got.String() != want || errors.Is(err, ErrNoRouter) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", when, got, err, want)
		}
	}
	check("without a route", "")

	boxThread, parent := syscall.Gettid(), t
	t.Run("router", func(t *testing.T) {
		enterNetworkNamespace(t)
		runIPCommands(t, fmt.Sprint("link add lan address 02:00:00:00:00:01 type veth peer name port netns ", boxThread),
			"link set lan up", "addr add 192.0.2.1/24 dev lan")
		namespace, err := os.Open("/proc/thread-self/ns/net") // keeps the namespace alive
		if err != nil {
			t.Fatal(err)
		}
		parent.Cleanup(func() { namespace.Close() })
	})
	runIPCommands(t, "link set port up", "addr add 192.0.2.7/24 dev port",
		"neigh add fe80::1 lladdr 02:00:00:00:00:06 dev port", "route add ::/0 via fe80::1 dev port",
		"neigh add 192.0.2.2 lladdr 02:00:00:00:00:02 dev port", "route add 0.0.0.0/1 via 192.0.2.2")
	check("with IPv6 and a VPN's partial route", "02:00:00:00:00:06")
	runIPCommands(t, "route add default via 192.0.2.2 metric 30")
	check("with IPv4", "02:00:00:00:00:02")
	runIPCommands(t, "route add default via 192.0.2.1 metric 20")
	check("with a better gateway that is not resolved yet", "02:00:00:00:00:01")
	runIPCommands(t, "route add default via 192.0.2.3 metric 10")
	check("with a gateway that does not answer", "")
}
