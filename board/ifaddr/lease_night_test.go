//go:build night && linux

package ifaddr

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/board/boardtest"
)

// startRouter plugs a router with dnsmasq into the switch, and returns a function that unplugs it.
// The router has the address NET.1 and leases NET.host for a day. It is a new device unless it has
// the id of an earlier one. It keeps no leases while it is off.
func startRouter(t *testing.T, id int, net string, host int, options ...string) (stop func()) {
	script := fmt.Sprintf(`ip link add lan address 02:00:00:00:00:%02d type veth peer name uplink netns 1 &&
		ip addr add %s.1/24 dev lan && ip link set lan up && echo ready && exec dnsmasq "$@"`, id, net)
	cmd := exec.Command("sh", append([]string{"-c", script, "sh", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--leasefile-ro", "--no-ping",
		fmt.Sprintf("--dhcp-range=%[1]s.%[2]d,%[1]s.%[2]d,24h", net, host)}, options...)...)
	cmd.SysProcAttr, cmd.Stderr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}, os.Stderr
	ready, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		t.Fatal("the router does not start: ", err)
	}
	boardtest.RunIP(t, "link set uplink master switch up")
	return func() {
		boardtest.RunIP(t, "link del uplink")
		cmd.Process.Kill()
		cmd.Wait()
	}
}

// startBox runs RunDHCP with gokrazy's dhcp program on a port that is plugged into a switch. It
// returns false in the parent process of the test.
func startBox(t *testing.T) bool {
	t.Parallel()
	if os.Getpid() != 1 { // the child process has no network, so the parent downloads the source
		if out, err := exec.Command("go", "build", "-o", os.DevNull, dhcpPackage).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if !boardtest.RunInNamespaces(t) {
		return false
	}
	mount(t, "proc", "/proc")
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", dir, dhcpPackage).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "dhcp"))
	if err = errors.Join(err, os.RemoveAll(filepath.Dir(dir))); err != nil {
		t.Fatal(err)
	}
	mount(t, "sysfs", "/sys")
	mount(t, "tmpfs", "/tmp")     // keeps resolv.conf inside the test
	signal.Ignore(syscall.SIGHUP) // the program sends it to process 1
	boardtest.RunIP(t, "link add switch type bridge", "link add port type veth peer name jack", "link set jack master switch up", "link set switch up", "link set port up")
	// The kernel notices a silent router in 3 seconds instead of the default 23 to 53.
	boardtest.RunIP(t, "ntable change name arp_cache dev port base_reachable 1000 delay_probe 500 retrans 200")
	if err := os.WriteFile("/tmp/dhcp", program, 0o700); err != nil {
		t.Fatal(err)
	}
	go func() { // exits with the child process
		if err := RunDHCP(context.Background(), nil, "/tmp/dhcp", "port", 0); err != nil {
			t.Error(err)
		}
	}()
	return true
}

const dhcpPackage = "github.com/gokrazy/gokrazy/cmd/dhcp"

func mount(t *testing.T, fileSystem, dir string) {
	if err := syscall.Mount(fileSystem, dir, fileSystem, 0, ""); err != nil {
		t.Fatal(err)
	}
}

// networkState describes the port's addresses and routes, and the name servers.
func networkState(t *testing.T) string {
	nameServers, _ := os.ReadFile(resolvConfPath)
	return boardtest.RunIP(t, "addr show dev port", "route show") + string(nameServers)
}

// waitForState waits until the network state contains all of present and none of absent.
func waitForState(t *testing.T, present []string, absent ...string) {
	t.Helper()
	for start := time.Now(); ; time.Sleep(time.Second / 4) {
		state := networkState(t)
		has := func(s string) bool { return strings.Contains(state, s) }
		if !slices.ContainsFunc(present, func(s string) bool { return !has(s) }) && !slices.ContainsFunc(absent, has) {
			t.Logf("%q after %.0f s", present, time.Since(start).Seconds())
			return
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("want %q without %q, got:\n%s", present, absent, state)
		}
	}
}

// startFirstRouter starts a router and waits until the box has its lease and has seen it answer.
func startFirstRouter(t *testing.T) (stop func()) {
	stop = startRouter(t, 1, "10.0.1", 50, "--dhcp-option=option:dns-server,10.0.1.53")
	waitForState(t, []string{"10.0.1.50/24", "default via 10.0.1.1", "nameserver 10.0.1.53"})
	boardtest.RunIP(t, "addr add 2001:db8::7/64 dev port nodad")
	time.Sleep(2*leaseCheckInterval + time.Second)
	return stop
}

func TestRunDHCP_FollowsRouterWithOtherNetwork(t *testing.T) {
	if startBox(t) {
		startFirstRouter(t)()
		startRouter(t, 2, "10.0.2", 60) // it names no name server
		waitForState(t, []string{"10.0.2.60/24", "default via 10.0.2.1"}, "10.0.1.", "2001:db8:")
	}
}

func TestRunDHCP_FollowsRouterWithSameAddress(t *testing.T) {
	if startBox(t) {
		startFirstRouter(t)()
		startRouter(t, 2, "10.0.1", 60, "--dhcp-option=option:dns-server,10.0.1.54")
		waitForState(t, []string{"10.0.1.60/24", "default via 10.0.1.1", "nameserver 10.0.1.54"}, "10.0.1.50", "10.0.1.53", "2001:db8:")
	}
}

// The old address is one that an earlier lease, or an earlier run of the box's program, left.
func TestRunDHCP_RemovesOldAddressBesideNewLease(t *testing.T) {
	if startBox(t) {
		boardtest.RunIP(t, "addr add 10.0.1.7/24 dev port")
		startRouter(t, 1, "10.0.1", 50)
		waitForState(t, []string{"10.0.1.50/24", "default via 10.0.1.1"}, "10.0.1.7/")
	}
}

func TestRunDHCP_KeepsAddressWhileRouterIsOff(t *testing.T) {
	if startBox(t) {
		startFirstRouter(t)()
		time.Sleep(3 * leaseCheckInterval)
		startRouter(t, 1, "10.0.1", 60) // a new lease would have another address
		time.Sleep(3 * leaseCheckInterval)
		waitForState(t, []string{"10.0.1.50/24", "default via 10.0.1.1", "nameserver 10.0.1.53", "2001:db8::7"}, "10.0.1.60")
	}
}

// The dhcp program can delete the route to the subnet, as lacksSubnetRoute explains. The default route
// exists only if the program has added it before.
func TestRunDHCP_RestoresLostSubnetRoute(t *testing.T) {
	if startBox(t) {
		startRouter(t, 1, "10.0.1", 50)
		routes := []string{"10.0.1.0/24 dev port", "default via 10.0.1.1"}
		waitForState(t, routes)
		for _, loss := range []string{"route del 10.0.1.0/24", "route flush dev port"} {
			boardtest.RunIP(t, loss)
			waitForState(t, routes)
		}
	}
}
