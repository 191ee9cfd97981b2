//go:build long && linux

package hotspot

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"

	"redhen/board/boardtest"
	"redhen/board/subprocess"
)

// newDevice connects a new network namespace to the box's interface iface. Its own interface is
// named eth. It returns a function that runs code in that namespace.
func newDevice(t *testing.T, iface, address, router string) func(func()) {
	calls, done := make(chan func()), make(chan struct{})
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		defer close(done)
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			t.Error(err)
			return
		}
		for call := range calls {
			call()
			done <- struct{}{}
		}
	}()
	t.Cleanup(func() { close(calls) })
	run := func(call func()) { calls <- call; <-done }
	var thread int
	run(func() { thread = syscall.Gettid() })
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil { // ip looks the thread up there
		t.Fatal(err)
	}
	boardtest.RunIP(t, fmt.Sprintf("link add %s type veth peer name eth netns %d", iface, thread), "link set "+iface+" up")
	run(func() {
		boardtest.RunIP(t, "addr add "+address+" dev eth", "link set eth up", "route add default via "+router)
	})
	return run
}

// exchange sends a request and returns the reply, or "" if there is none within half a second.
func exchange(network, address, request string) string {
	c, err := net.DialTimeout(network, address, time.Second/2)
	if err != nil {
		return ""
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Second / 2))
	io.WriteString(c, request)
	reply, _ := io.ReadAll(c) // UDP always ends with a timeout
	return string(reply)
}

func receivesDHCPOffer(t *testing.T) bool {
	c, err := nclient4.New("eth", nclient4.WithTimeout(time.Second/4), nclient4.WithRetry(3))
	if err != nil {
		t.Error(err)
		return false
	}
	defer c.Close()
	_, err = c.DiscoverOffer(t.Context())
	return err == nil
}

// A phone is on the hotspot, and a laptop is on the wired network. Both use the box as their
// router, and the box's kernel starts with forwarding turned on.
func TestServe_KeepsHotspotAndWiredNetworkApart(t *testing.T) {
	if !boardtest.RunInNamespaces(t) {
		return
	}
	onPhone, onLaptop := newDevice(t, "wlan0", "192.168.77.10/24", BoxIP), newDevice(t, "eth0", "10.0.0.3/24", "10.0.0.2")
	boardtest.RunIP(t, "link set lo up", "addr add 10.0.0.2/24 dev eth0")
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
	serveHTTP := func() {
		l, err := net.Listen("tcp4", ":80")
		if err != nil {
			t.Error(err)
			return
		}
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "hotspot=", IsRequest(r)) }))
	}
	serveHTTP()
	onLaptop(serveHTTP)
	hostapd, err := subprocess.Start(nil, "sleep", "600")
	if err != nil {
		t.Fatal(err)
	}
	defer hostapd.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- New(Config{Iface: "wlan0"}).serve(ctx, hostapd) }()

	expectPages := func(device string, want map[string]string) {
		for ip, text := range want {
			if _, got, _ := strings.Cut(exchange("tcp", ip+":80", "GET / HTTP/1.0\r\n\r\n"), "\r\n\r\n"); got != text {
				t.Errorf("the %s gets %q from %s, want %q", device, got, ip, text)
			}
		}
	}
	query := string(encodeDNSQuery(t, 1))
	onPhone(func() {
		if !receivesDHCPOffer(t) {
			t.Error("the phone gets no DHCP offer")
			return
		}
		reply := []byte(exchange("udp", BoxIP+":53", query))
		ip, ok := netip.AddrFromSlice(reply[max(0, len(reply)-4):])
		if !ok || ip.IsPrivate() || ip.IsLinkLocalUnicast() {
			t.Errorf("the name resolves to %v, for which Android may open no portal", ip)
		}
		expectPages("phone", map[string]string{ip.String(): "hotspot=true", BoxIP: "hotspot=true", "10.0.0.2": "hotspot=true", "10.0.0.3": ""})
	})
	onLaptop(func() {
		if receivesDHCPOffer(t) || exchange("udp", BoxIP+":53", query)+exchange("udp", "10.0.0.2:53", query) != "" {
			t.Error("the DHCP or DNS server answers on the wired network")
		}
		expectPages("laptop", map[string]string{"10.0.0.2": "hotspot=false", BoxIP: "hotspot=false", DNSAnswerIP: "hotspot=false"})
	})
	if addrs := boardtest.RunIP(t, "addr show"); strings.Contains(addrs, DNSAnswerIP) {
		t.Errorf("programs would list %s as the box's address:\n%s", DNSAnswerIP, addrs)
	}

	boardtest.RunIP(t, "addr add 192.168.77.23/24 dev eth0")
	if err := <-done; err == nil || !strings.Contains(err.Error(), "eth0 uses the same addresses") {
		t.Errorf("with the same addresses on the cable, the hotspot ends with %v", err)
	}
	if left := boardtest.RunIP(t, "route show table all"); strings.Contains(left, DNSAnswerIP) || strings.Contains(left, BoxIP+" ") {
		t.Errorf("routes of the hotspot are left:\n%s", left)
	}
}
