package container

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/netutil"
	"golang.org/x/sys/unix"
)

const (
	linkPrefix          = "rhc" // begins the name of the box's end of each veth pair
	maxConnsPerListener = 128
)

// nextHopAddr is the router of every container. No interface has this address.
var nextHopAddr = gatewayAddr.Next()

// linkOf returns the name of a network's interface on the box, and the address of its program.
func linkOf(key string) (name string, addr netip.Addr) {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s%x", linkPrefix, sum[:6]), netip.AddrFrom4([4]byte{241, sum[0], sum[1], sum[2]})
}

// Network is the network of one container. The container has two veth pairs. One leads through the
// box's firewall to the internet, and has no address on the box. The other leads to a namespace
// that has nothing but the listeners, so the box itself accepts no packet from the program.
type Network struct {
	cfg              NetworkConfig
	link             string
	addr             netip.Addr
	program, gateway namespace
	blocked          atomic.Pointer[[]netip.Prefix] // the latest result of blockedPrefixes
	ctx              context.Context                // is done when the network is closed
	tasks            sync.WaitGroup
	close            func() error
}

// Connect creates the network for the containers on a disk, and serves DNS in it. A disk has at
// most one network at a time.
func (r *Runtime) Connect(d *Disk, cfg NetworkConfig) (*Network, error) {
	ctx, cancel := context.WithCancel(context.Background())
	n := &Network{cfg: cfg, ctx: ctx}
	n.link, n.addr = linkOf(d.key)
	n.close = sync.OnceValue(func() error {
		cancel()
		n.tasks.Wait()
		return errors.Join(disconnect(d.key), n.program.Close(), n.gateway.Close())
	})
	if err := n.setUp(d.key); err != nil {
		n.Close()
		return nil, wrap(ErrNoFirewall, err)
	}
	return n, nil
}

func (n *Network) setUp(key string) (err error) {
	if n.program, err = newNamespace(); err != nil {
		return err
	}
	if n.gateway, err = newNamespace(); err != nil {
		return err
	}
	blocked, err := n.blockedPrefixes()
	if err != nil {
		return err
	}
	n.blocked.Store(&blocked)
	isFull := isConnectionTableFull()
	for _, step := range []func() error{
		func() error { return os.WriteFile(networkMarker(key), nil, 0o600) },
		func() error { return writeRules(n.link, n.addr, blocked, isFull) }, enableForwarding,
		func() error { return n.addLink(n.link, "eth0") },
		func() error { return n.gateway.run(n.setUpGateway) },
		func() error { return n.program.run(n.setUpProgram) },
		n.serveDNS,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	n.tasks.Go(func() { n.followChanges(blocked, isFull) })
	return nil
}

// addLink connects the current namespace to the program's. Both ends have the same hardware
// address, so they need no ARP.
func (n *Network) addLink(name, peer string) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr = name, append(net.HardwareAddr{2, 0}, n.addr.AsSlice()...)
	veth := netlink.NewVeth(attrs)
	veth.PeerName, veth.PeerHardwareAddr, veth.PeerNamespace = peer, attrs.HardwareAddr, netlink.NsFd(n.program.Fd())
	if err := netlink.LinkAdd(veth); err != nil {
		return fmt.Errorf("add veth %s: %w", name, err)
	}
	return configureLink(name, netip.Addr{}, netlink.Route{Dst: hostNet(n.addr)})
}

func (n *Network) setUpGateway() error {
	return errors.Join(n.addLink("program", "box0"), configureLink("lo", gatewayAddr))
}

func (n *Network) setUpProgram() error {
	return errors.Join(
		configureLink("lo", netip.Addr{}),
		configureLink("eth0", n.addr, netlink.Route{Gw: nextHopAddr.AsSlice(), Flags: unix.RTNH_F_ONLINK}),
		configureLink("box0", netip.Addr{}, netlink.Route{Dst: hostNet(gatewayAddr), Src: n.addr.AsSlice()}),
		writeText("/proc/sys/net/ipv4/ip_local_port_range", fmt.Sprint(firstSourcePort, 65535)),
		writeText("/proc/sys/net/ipv4/tcp_tw_reuse", "1"), // makes up for the short range
		writeText("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0"))
}

// configureLink brings an interface up, with an optional address and with routes through it.
func configureLink(name string, addr netip.Addr, routes ...netlink.Route) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("find %s: %w", name, err)
	}
	if name != "lo" {
		err = errors.Join(ignoreMissing(writeText("/proc/sys/net/ipv6/conf/"+name+"/disable_ipv6", "1")),
			netlink.LinkSetARPOff(link), netlink.LinkSetMulticastOff(link))
	}
	if err = errors.Join(err, netlink.LinkSetUp(link)); addr.IsValid() {
		err = errors.Join(err, netlink.AddrAdd(link, &netlink.Addr{IPNet: hostNet(addr)}))
	}
	for _, route := range routes {
		route.LinkIndex = link.Attrs().Index
		err = errors.Join(err, netlink.RouteAdd(&route))
	}
	return err
}

func hostNet(a netip.Addr) *net.IPNet { return netlink.NewIPNet(a.AsSlice()) }

// followChanges updates the firewall when the box or the house gets another address, and when the
// connection table fills or empties. If it cannot, the program has no internet access until it can.
func (n *Network) followChanges(applied []netip.Prefix, wasFull bool) {
	forwarding := "/proc/sys/net/ipv4/conf/" + n.link + "/forwarding"
	for tick := time.Tick(time.Second); ; {
		select {
		case <-n.ctx.Done():
			return
		case <-tick:
		}
		blocked, err := n.blockedPrefixes()
		isFull := isConnectionTableFull()
		if err != nil || slices.Equal(blocked, applied) && isFull == wasFull {
			continue // a change has interrupted the listing, or nothing has changed
		}
		n.blocked.Store(&blocked)
		if applied = nil; writeRules(n.link, n.addr, blocked, isFull) != nil {
			writeText(forwarding, "0") // fails only if the interface is gone
		} else if writeText(forwarding, "1") == nil {
			applied, wasFull = blocked, isFull
		}
	}
}

// networkMarker returns a file that exists while a network may have rules. Without it, a cleanup
// would load the firewall's modules on a box that only keeps a disk ready.
func networkMarker(key string) string { return runRoot + "/" + key + ".network" }

// disconnect removes the interface of a network, and then its rules.
func disconnect(key string) error {
	if _, err := os.Stat(networkMarker(key)); err != nil {
		return nil
	}
	name, _ := linkOf(key)
	if link, err := netlink.LinkByName(name); err == nil {
		if err := netlink.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	if err := removeRules(name); err != nil {
		return err
	}
	return ignoreMissing(os.Remove(networkMarker(key)))
}

// Gateway returns the address at which the program reaches the listeners.
func (n *Network) Gateway() netip.Addr { return gatewayAddr }

// Listen accepts the program's TCP connections to a port of [Network.Gateway], even if redhen or
// the program also uses that port. Their remote address is neither private nor local.
func (n *Network) Listen(port int) (l net.Listener, err error) {
	err = n.gateway.run(func() error {
		l, err = net.Listen("tcp4", netip.AddrPortFrom(gatewayAddr, uint16(port)).String())
		return err
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(n.ctx, func() { l.Close() })
	return netutil.LimitListener(l, maxConnsPerListener), nil
}

// Dial connects to a TCP port of the program, on whichever address the program listens.
func (n *Network) Dial(ctx context.Context, port int) (conn net.Conn, err error) {
	err = n.program.run(func() error {
		dialer := net.Dialer{Timeout: kernelTimeout}
		for _, addr := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback(), n.addr} {
			if conn, err = dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(addr, uint16(port)).String()); err == nil {
				break
			}
		}
		return err
	})
	return conn, err
}

// Close closes the listeners and removes the network. It may be called again.
func (n *Network) Close() error { return n.close() }

// namespace is a network namespace. It exists while the file is open or anything runs in it.
type namespace struct{ *os.File }

const threadNamespacePath = "/proc/thread-self/ns/net"

func newNamespace() (ns namespace, err error) {
	err = onOwnThread(func() error {
		if err = unix.Unshare(unix.CLONE_NEWNET); err == nil {
			ns.File, err = os.Open(threadNamespacePath)
		}
		return err
	})
	return ns, err
}

// run calls f on a thread that is in the namespace. Goroutines that f starts are not in it.
func (ns namespace) run(f func() error) error {
	return onOwnThread(func() error {
		if err := ns.enter(); err != nil {
			return err
		}
		return f()
	})
}

func (ns namespace) enter() error {
	raw, err := ns.SyscallConn()
	if err != nil {
		return err
	}
	closedErr := raw.Control(func(fd uintptr) { err = unix.Setns(int(fd), unix.CLONE_NEWNET) })
	return errors.Join(closedErr, err)
}

// onOwnThread calls f on a thread whose network namespace f may change. That is never the main
// thread, whose namespace /proc/self shows to the whole process.
func onOwnThread(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			defer runtime.UnlockOSThread()
			result <- onOwnThread(f)
			return
		}
		original, err := os.Open(threadNamespacePath)
		if err == nil {
			defer original.Close()
			if err = f(); (namespace{original}).enter() == nil {
				runtime.UnlockOSThread() // otherwise the thread ends with this goroutine
			}
		}
		result <- err
	}()
	return <-result
}
