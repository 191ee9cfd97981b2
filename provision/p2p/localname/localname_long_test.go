//go:build long

package localname

import (
	"context"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/mdns/v2"
	"golang.org/x/net/ipv4"
)

func TestResponder_AnswersOverMulticast(t *testing.T) {
	if !runInNetworkNamespace(t) {
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	n := NewResponder(nil, "Oak Street")
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	}()
	l, err := listenMulticast("udp4", mdns.DefaultAddressIPv4)
	if err != nil {
		t.Fatal(err)
	}
	c, err := mdns.NewServer(ipv4.NewPacketConn(l), nil, mdns.WithLoggerFactory(discardLoggerFactory{}), mdns.WithQueryInterval(200*time.Millisecond))
	if err != nil {
		l.Close()
		t.Fatal(err)
	}
	defer c.Close()
	queryCtx, stop := context.WithTimeout(ctx, 30*time.Second)
	defer stop()
	_, addr, err := c.QueryAddr(queryCtx, "oak-street.local")
	if err != nil {
		t.Fatal("no answer: ", err)
	}
	own, _ := net.InterfaceAddrs()
	if !slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), addr.WithZone("").String()+"/") }) {
		t.Errorf("oak-street.local is %v, not an address of this machine", addr)
	}
}

// queryOn returns the IPv4 address for which the responder answers on an interface, or "".
func queryOn(t *testing.T, name string) string {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		t.Fatal(err)
	}
	l, err := listenMulticast("udp4", mdns.DefaultAddressIPv4)
	if err != nil {
		t.Fatal(err)
	}
	c, err := mdns.NewServer(ipv4.NewPacketConn(l), nil, mdns.WithInterfaces(*iface), mdns.WithLoggerFactory(discardLoggerFactory{}), mdns.WithQueryInterval(200*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, addr, err := c.QueryAddr(ctx, "redhen.local"); err == nil {
		return addr.String()
	}
	return ""
}

// The answer on the cable is the cable's current address, and never the address of the hotspot.
func TestResponder_AnswersWithLiveAddressOfInterface(t *testing.T) {
	if !runInNetworkNamespace(t) {
		return
	}
	ip := func(commands string) {
		cmd := exec.Command("ip", "-batch", "-")
		cmd.Stdin = strings.NewReader(commands + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	expect := func(iface, want string) {
		for start := time.Now(); ; time.Sleep(time.Second / 4) {
			got := queryOn(t, iface)
			if got == want {
				return
			}
			if iface == "lan" && got == "192.168.77.1" || time.Since(start) > 3*AddrPollInterval {
				t.Fatalf("redhen.local is %q on %s, want %s", got, iface, want)
			}
		}
	}
	ip("link add wlan0 type veth peer name air\nlink set air up\nlink set wlan0 up\naddr add 192.168.77.1/24 dev wlan0")
	go NewResponder(nil, AnyBoxLabel).Run(t.Context())
	expect("lan", "192.0.2.7")
	expect("wlan0", "192.168.77.1")
	ip("addr del 192.0.2.7/24 dev lan\naddr add 10.0.2.60/24 dev lan")
	expect("lan", "10.0.2.60")
}
