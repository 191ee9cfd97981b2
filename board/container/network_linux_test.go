//go:build long

package container_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"redhen/board/container"
)

// answer makes a listener tell each client the address from which it comes.
func answer(t *testing.T, l net.Listener, err error) {
	check(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			fmt.Fprint(conn, conn.RemoteAddr())
			conn.Close()
		}
	}()
}

// serve answers on all addresses of the current namespace, at TCP ports 25 and 443.
func serve(t *testing.T) {
	for _, addr := range []string{":25", ":443"} {
		l, err := net.Listen("tcp", addr)
		answer(t, l, err)
	}
}

func serveUDP(t *testing.T, addr string) {
	conn, err := net.ListenPacket("udp4", addr)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	go func() {
		for _, from, err := conn.ReadFrom(make([]byte, 9)); err == nil; _, from, err = conn.ReadFrom(make([]byte, 9)) {
			conn.WriteTo([]byte(from.String()), from)
		}
	}()
}

func addAddr(t *testing.T, iface, cidr string) {
	link, err := netlink.LinkByName(iface)
	addr, parseErr := netlink.ParseAddr(cidr)
	check(t, err, parseErr)
	check(t, netlink.AddrAdd(link, addr))
}

func reaches(from, addr string) bool {
	dialer := net.Dialer{Timeout: 200 * time.Millisecond, LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	conn, err := dialer.Dial("tcp", addr)
	return err == nil && conn.Close() == nil
}

// removeFilters leaves only the masquerading.
func removeFilters(t *testing.T) {
	var conn nftables.Conn
	chains, err := conn.ListChains()
	for _, c := range chains {
		if c.Type == nftables.ChainTypeFilter {
			conn.FlushChain(c)
		}
	}
	check(t, err, conn.Flush())
}

func TestNetwork_ReachesOnlyTheInternet(t *testing.T) {
	if !enter(t) {
		return
	}
	const internet, house, laterHouse, neighbour, laterNeighbour = "203.0.113.1", "203.0.113.2", "203.0.113.3", "198.51.100.1", "192.0.2.1"
	home := []string{"10.0.0.1", "172.16.0.1", "100.64.0.1", "169.254.7.7", house, neighbour}
	var addrs []string
	for _, a := range append(home, internet, laterHouse, laterNeighbour) {
		addrs = append(addrs, a+"/32")
	}
	router := newRouter(t, addrs...)
	router.Run(func() { serve(t); serveUDP(t, internet+":443"); serveUDP(t, "192.168.1.1:443") })
	serve(t)
	addAddr(t, "eth0", "198.51.100.2/24")
	check(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("0"), 0))

	var houseAddr atomic.Value
	houseAddr.Store(house)
	r := newRuntime(t, newConfig(t))
	other := newService(t, r, "other", container.NetworkConfig{}).start("listen :443 other", "sleep")
	s := newService(t, r, "a", container.NetworkConfig{HouseAddrs: func() []netip.Addr {
		return []netip.Addr{netip.MustParseAddr(house), netip.MustParseAddr(houseAddr.Load().(string)), netip.MustParseAddr("2001:db8::1")}
	}}).start("listen :443 own", "sleep")

	masqueraded := `^ok 192.168.1.2:6[1-5]\d\d\d$`
	forbidden := []string{"tcp " + internet + ":25", "tcp " + internet + ":443 4001", "udp 192.168.1.1:443"}
	for _, a := range append(home, "192.168.1.1", "192.168.1.2", "198.51.100.2", other.Network.Addr().String()) {
		forbidden = append(forbidden, "tcp "+a+":443")
	}
	wantAll := func(targets []string, result string) {
		t.Helper()
		var pairs []string
		for _, target := range targets {
			pairs = append(pairs, "dial "+target, result)
		}
		s.want(pairs...)
	}
	wantAll([]string{"tcp " + internet + ":443", "udp " + internet + ":443"}, masqueraded)
	wantAll(forbidden, "refused|no route")

	// The container has no IPv6 beyond its loopback interface, and the box has no new address.
	s.want("read /proc/net/if_inet6", `^ok( \w+){5} lo$`)
	iface, err := net.InterfaceByName(s.Network.LinkName())
	check(t, err)
	if own, _ := iface.Addrs(); len(own) > 0 || iface.Flags&net.FlagMulticast != 0 {
		t.Errorf("the box's end has the addresses %v and the flags %v", own, iface.Flags)
	}

	// The program could not even add an address, but a packet from one would be dropped.
	check(t, s.Network.Run(func() error { addAddr(t, "eth0", other.Network.Addr().String()+"/32"); return nil }))
	var spoofed net.PacketConn
	router.Run(func() { spoofed, err = net.ListenPacket("udp4", internet+":7") })
	check(t, err, s.Network.Run(func() error {
		for _, source := range []netip.Addr{other.Network.Addr(), s.Network.Addr()} {
			conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: source.AsSlice()}, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(internet+":7")))
			check(t, err)
			conn.Write(source.AsSlice())
			conn.Close()
		}
		link, _ := netlink.LinkByName("eth0")
		return netlink.AddrDel(link, &netlink.Addr{IPNet: netlink.NewIPNet(other.Network.Addr().AsSlice())})
	}))
	var first [4]byte
	if spoofed.ReadFrom(first[:]); netip.AddrFrom4(first) != s.Network.Addr() {
		t.Errorf("a packet from %v has arrived", first)
	}

	// The home network can use the box neither to reach a program nor as a router.
	far := newFarHost(t)
	check(t, os.WriteFile("/proc/sys/net/ipv4/conf/eth1/forwarding", []byte("1"), 0)) // for the replies
	fromHome := func() (program, routed bool) {
		router.Run(func() { // the program would be allowed to reply to a public address
			program, routed = reaches(internet, s.Network.Addr().String()+":443"), reaches(internet, far+":443")
		})
		return program, routed
	}
	router.Run(func() { check(t, netlink.RouteAdd(&netlink.Route{Gw: net.IP{192, 168, 1, 2}})) })
	if program, routed := fromHome(); program || routed {
		t.Errorf("the home network reaches the program: %v, another network: %v", program, routed)
	}

	later := []string{"tcp " + laterHouse + ":443", "tcp " + laterNeighbour + ":443"}
	wantAll(later, masqueraded)
	houseAddr.Store(laterHouse)
	addAddr(t, "eth0", "192.0.2.2/24")
	waitUntil(t, "new addresses are blocked", func() bool {
		return strings.Count(fmt.Sprint(s.run("dial "+later[0], "dial "+later[1])), "refused") == 2
	})
	wantAll([]string{"tcp " + internet + ":443"}, masqueraded)

	// All refusals are due to the rules, which a program's network rewrites when addresses change.
	waitUntil(t, "the other program is up to date", func() bool { return strings.Contains(other.run("dial " + later[1])[0], "refused") })
	check(t, s.Network.RemoveFailSafe(), other.Network.RemoveFailSafe())
	removeFilters(t)
	wantAll(append(forbidden, later...), "^ok ")
	waitUntil(t, "the home network gets through", func() bool { program, routed := fromHome(); return program && routed })
}

func TestNetwork_LeavesRoomInTheConnectionTable(t *testing.T) {
	if !enter(t) {
		return
	}
	const server = "203.0.113.1:443"
	newRouter(t, "203.0.113.1/32").Run(func() { serve(t); serveUDP(t, server) })
	var limit atomic.Int64
	limit.Store(10)
	kernelLimit := *container.ConnectionLimit
	*container.ConnectionLimit = limit.Load
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	dial := func(network string) (conn net.Conn, err error) {
		err = s.Network.Run(func() error { conn, err = net.DialTimeout(network, server, patience); return err })
		return conn, err
	}
	canConnect := func() bool {
		conn, err := dial("tcp")
		return err == nil && conn.Close() == nil
	}
	open, err := dial("udp")
	check(t, err)
	defer open.Close()
	exchange := func() {
		_, writeErr := open.Write([]byte("?"))
		check(t, writeErr, open.SetReadDeadline(time.Now().Add(patience)))
		_, err := open.Read(make([]byte, 100))
		check(t, err)
	}
	exchange()
	waitUntil(t, "new connections are refused", func() bool { exchange(); return !canConnect() })
	exchange()
	if count, _ := strconv.Atoi(read("/proc/sys/net/netfilter/nf_conntrack_count")); count <= 10 {
		t.Errorf("the program is refused with only %d connections", count)
	}
	limit.Store(kernelLimit())
	waitUntil(t, "the program connects again", canConnect)
}

// newFarHost connects a second network to the box, and returns the address of a server in it.
func newFarHost(t *testing.T) (addr string) {
	done := make(chan struct{})
	go func() { // the thread ends with this goroutine
		defer close(done)
		runtime.LockOSThread()
		box, err := os.Open("/proc/thread-self/ns/net")
		check(t, err, syscall.Unshare(syscall.CLONE_NEWNET))
		defer box.Close()
		defer unix.Setns(int(box.Fd()), unix.CLONE_NEWNET)
		veth := netlink.NewVeth(netlink.NewLinkAttrs())
		veth.Name, veth.PeerName, veth.PeerNamespace = "far0", "eth1", netlink.NsFd(box.Fd())
		check(t, netlink.LinkAdd(veth), netlink.LinkSetUp(veth))
		addAddr(t, "far0", "10.9.0.2/24")
		check(t, netlink.RouteAdd(&netlink.Route{Gw: net.IP{10, 9, 0, 1}}))
		serve(t)
	}()
	<-done
	addAddr(t, "eth1", "10.9.0.1/24")
	check(t, netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "eth1"}}))
	return "10.9.0.2"
}

func TestNetwork_ServesListenersAndNames(t *testing.T) {
	if !enter(t) {
		return
	}
	serve(t) // redhen's own port 443
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{
		IsCircleName: func(name string) bool { return name == "circle.example.org" },
		HouseAddrs:   func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("203.0.113.2")} },
		Resolver:     container.NewHomeResolver(),
	})
	l, err := s.Network.Listen(443)
	answer(t, l, err)
	s.start("listen :443 any", "listen 127.0.0.1:1 v4", "listen [::1]:2 v6", "listen service:3 own", "sleep").want(
		"dial tcp Circle.example.org:443", `^ok 241\.`,
		"dial tcp "+s.Network.Gateway().String()+":25", "refused",
		"lookup www.example.org", "^ok 203.0.113.1$",
		"txt www.example.org", "^ok 2000$", // needs TCP
		"lookup house.example.org", "no such host",
		"lookup printer.lan", "no such host",
	)
	for port, want := range map[int]string{443: "any", 1: "v4", 2: "v6", 3: "own"} {
		conn, err := s.Network.Dial(t.Context(), port)
		check(t, err)
		if got, _ := io.ReadAll(conn); conn.Close() != nil || string(got) != want {
			t.Errorf("port %d answers %q", port, got)
		}
	}
	_, err = s.Network.Dial(t.Context(), 4)
	wantErr(t, err, syscall.ECONNREFUSED)
}

// A visitor who arrives while the program restarts must not wait for the old network.
func TestDial_EndsWhenTheNetworkCloses(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newService(t, newRuntime(t, newConfig(t)), "a", container.NetworkConfig{})
	links, err := netlink.LinkList()
	check(t, err)
	for _, link := range links {
		if link.Type() == "veth" {
			check(t, netlink.LinkDel(link)) // as Close does first; the container then drops all packets
		}
	}
	time.AfterFunc(100*time.Millisecond, func() { s.Network.Close() }) // the test's cleanup reports a failure
	_, err = s.Network.Dial(t.Context(), 80)
	if timeout, ok := errors.AsType[net.Error](err); err == nil || ok && timeout.Timeout() {
		t.Errorf("got the error %v, want a failure without waiting for the timeout", err)
	}
}
