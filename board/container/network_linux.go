package container

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/netutil"
	"golang.org/x/sys/unix"
)

const (
	linkPrefix          = "rhc"  // begins the name of the box's end of each veth pair
	gatewayLink         = "box0" // a container's interface that leads to the gateway
	maxConnsPerListener = 128
)

// nextHopAddr is the router of every container. No interface has this address.
var nextHopAddr = gatewayAddr.Next()

// linkOf returns the name of the box's interface for a container of a network, and the container's
// address. The main container has the index 0.
func linkOf(key string, index int) (name string, addr netip.Addr) {
	if index > 0 {
		key = fmt.Sprint(key, "/", index)
	}
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s%x", linkPrefix, sum[:6]), netip.AddrFrom4([4]byte{241, sum[0], sum[1], sum[2]})
}

// Network is the network of the containers on one disk. Each container has its own namespace with
// two veth pairs. One leads through the box's firewall to the internet, and has no address on the
// box. The other leads to the gateway, a namespace that has nothing but the listeners, so the box
// itself accepts no packet from the program. The gateway also routes between the containers.
type Network struct {
	cfg       NetworkConfig
	endpoints []*endpoint // the main container's is the first
	gateway   namespace
	failSafe  failSafe
	blocked   atomic.Pointer[[]netip.Prefix] // the latest result of blockedPrefixes
	ctx       context.Context                // is done when the network is closed
	tasks     sync.WaitGroup
	close     func() error
}

// endpoint is the part of a network that belongs to one container.
type endpoint struct {
	name      string // as in Spec
	link      string // the box's interface
	addr      netip.Addr
	namespace namespace
}

func (n *Network) endpointOf(name string) (*endpoint, bool) {
	i := slices.IndexFunc(n.endpoints, func(e *endpoint) bool { return e.name == name })
	if i < 0 {
		return nil, false
	}
	return n.endpoints[i], true
}

// sideNamePattern matches the names that are safe in paths and in the options of a mount.
var sideNamePattern = regexp.MustCompile(`^\w[\w.-]{0,62}$`)

// Connect creates the network for the containers on a disk, and serves DNS in it. A disk has at
// most one network at a time. Connect deletes the changes of side containers that cfg does not have.
func (r *Runtime) Connect(d *Disk, cfg NetworkConfig) (*Network, error) {
	isInvalid := func(name string) bool { return !sideNamePattern.MatchString(name) }
	if len(cfg.Sides) > MaxSides || slices.ContainsFunc(cfg.Sides, isInvalid) {
		return nil, wrap(ErrCannotStart, fmt.Errorf("invalid side containers %q", cfg.Sides))
	}
	if err := d.removeOtherOverlays(cfg.Sides); err != nil {
		return nil, wrap(ErrNoDisk, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &Network{cfg: cfg, ctx: ctx}
	for i, name := range append([]string{""}, cfg.Sides...) {
		link, addr := linkOf(d.key, i)
		n.endpoints = append(n.endpoints, &endpoint{name: name, link: link, addr: addr})
	}
	n.close = sync.OnceValue(func() error {
		cancel()
		n.tasks.Wait()
		err := errors.Join(disconnect(d.key), n.failSafe.close(), n.gateway.Close())
		for _, e := range n.endpoints {
			err = errors.Join(err, e.namespace.Close())
		}
		return err
	})
	if err := n.setUp(d.key); err != nil {
		n.Close()
		return nil, wrap(ErrNoFirewall, err)
	}
	return n, nil
}

func (n *Network) setUp(key string) (err error) {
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
		func() error { return n.writeRules(blocked, isFull) },
		func() error { return n.failSafe.open(n.endpoints) },
		func() error { return n.gateway.run(setUpGateway) },
		n.connectEndpoints,
		func() error { return n.setForwarding("1") },
		enableForwarding,
		n.serveDNS,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	n.tasks.Go(func() { n.followChanges(blocked, isFull) })
	n.tasks.Go(n.keepForwarding)
	return nil
}

func (n *Network) writeRules(blocked []netip.Prefix, isFull bool) (err error) {
	for _, e := range n.endpoints {
		err = errors.Join(err, writeRules(e.link, e.addr, blocked, isFull))
	}
	return err
}

// setUpGateway runs in the gateway's namespace, which has routes only to the containers.
func setUpGateway() error {
	return errors.Join(configureLink("lo", gatewayAddr), writeText(forwardingSetting, "1"),
		writeText("/proc/sys/net/ipv4/tcp_tw_reuse", "1")) // all visitors come from one address
}

func (n *Network) connectEndpoints() (err error) {
	for i, e := range n.endpoints {
		if e.namespace, err = newNamespace(); err != nil {
			return err
		}
		if err := e.addLink(e.link, "eth0"); err != nil {
			return err
		}
		link := fmt.Sprint("program", i)
		if err := n.gateway.run(func() error { return errors.Join(e.addLink(link, gatewayLink), allowLoopbackAddrs(link)) }); err != nil {
			return err
		}
		if err := e.namespace.run(func() error { return e.configure(n.endpoints) }); err != nil {
			return err
		}
	}
	return nil
}

// addLink connects the current namespace to the container's. Both ends have the same hardware
// address, so they need no ARP.
func (e *endpoint) addLink(name, peer string) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr = name, append(net.HardwareAddr{2, 0}, e.addr.AsSlice()...)
	veth := netlink.NewVeth(attrs)
	veth.PeerName, veth.PeerHardwareAddr, veth.PeerNamespace = peer, attrs.HardwareAddr, netlink.NsFd(e.namespace.Fd())
	if err := netlink.LinkAdd(veth); err != nil {
		return fmt.Errorf("add veth %s: %w", name, err)
	}
	return configureLink(name, netip.Addr{}, netlink.Route{Dst: hostNet(e.addr)})
}

// configure runs in the container's namespace.
func (e *endpoint) configure(all []*endpoint) error {
	throughGateway := []netlink.Route{{Dst: hostNet(gatewayAddr), Src: e.addr.AsSlice()}}
	for _, other := range all {
		if other != e {
			throughGateway = append(throughGateway, netlink.Route{Dst: hostNet(other.addr), Src: e.addr.AsSlice()})
		}
	}
	return errors.Join(
		configureLink("lo", netip.Addr{}),
		configureLink("eth0", e.addr, netlink.Route{Gw: nextHopAddr.AsSlice(), Flags: unix.RTNH_F_ONLINK}),
		configureLink(gatewayLink, netip.Addr{}, throughGateway...),
		e.routeDockerResolver(),
		writeText("/proc/sys/net/ipv4/ip_local_port_range", fmt.Sprint(firstSourcePort, 65535)),
		writeText("/proc/sys/net/ipv4/tcp_tw_reuse", "1"), // makes up for the short range
		writeText("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0"))
}

// containerAddrs returns the addresses of the containers that have a host name, in any case.
func (n *Network) containerAddrs(hostName string) (addrs []netip.Addr) {
	for _, e := range n.endpoints {
		if slices.ContainsFunc(n.cfg.HostNames[e.name], func(name string) bool { return strings.EqualFold(name, hostName) }) {
			addrs = append(addrs, e.addr)
		}
	}
	return addrs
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

// followChanges updates the firewall when the box or the house gets another address, when the
// connection table fills or empties, and when other software has deleted the rules. If it cannot, the
// program has no internet access until it can.
func (n *Network) followChanges(applied []netip.Prefix, wasFull bool) {
	for tick := time.Tick(time.Second); ; {
		select {
		case <-n.ctx.Done():
			return
		case <-tick:
		}
		blocked, err := n.blockedPrefixes()
		isFull := isConnectionTableFull()
		if err != nil {
			continue // a change has interrupted the listing
		}
		if slices.Equal(blocked, applied) && isFull == wasFull && n.hasRules() {
			n.setForwarding("1") // a change of the machine-wide setting overwrites it
			continue
		}
		n.blocked.Store(&blocked)
		applied = nil
		if n.writeRules(blocked, isFull) != nil {
			n.setForwarding("0") // fails only if an interface is gone
		} else if n.setForwarding("1") == nil {
			applied, wasFull = blocked, isFull
		}
	}
}

func (n *Network) hasRules() bool {
	return !slices.ContainsFunc(n.endpoints, func(e *endpoint) bool { return !hasTable(e.link) })
}

func (n *Network) setForwarding(value string) (err error) {
	for _, e := range n.endpoints {
		err = errors.Join(err, writeText(forwardingSettingOf(e.link), value))
	}
	return err
}

// networkMarker returns a file that exists while a network may have rules. Without it, a cleanup
// would load the firewall's modules on a box that only keeps a disk ready.
func networkMarker(key string) string { return runRoot + "/" + key + ".network" }

// disconnect removes the interfaces of a network, each before its rules.
func disconnect(key string) error {
	if _, err := os.Stat(networkMarker(key)); err != nil {
		return nil
	}
	for i := range 1 + MaxSides {
		name, _ := linkOf(key, i)
		if link, err := netlink.LinkByName(name); err == nil {
			if err := netlink.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
				return fmt.Errorf("remove %s: %w", name, err)
			}
		}
		if err := removeTable(name); err != nil {
			return err
		}
	}
	if err := disableForwarding(); err != nil {
		return err
	}
	return ignoreMissing(os.Remove(networkMarker(key)))
}

// Gateway returns the address at which the program reaches the listeners.
func (n *Network) Gateway() netip.Addr { return gatewayAddr }

// Listen accepts the program's TCP connections to a port of [Network.Gateway], even if redhen or
// the program also uses that port. Their remote address is neither private nor local.
func (n *Network) Listen(port int) (net.Listener, error) { return n.listenAt(gatewayAddr, port) }

func (n *Network) listenAt(addr netip.Addr, port int) (l net.Listener, err error) {
	err = n.gateway.run(func() error {
		l, err = net.Listen("tcp4", netip.AddrPortFrom(addr, uint16(port)).String())
		return err
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(n.ctx, func() { l.Close() })
	return netutil.LimitListener(l, maxConnsPerListener), nil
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
