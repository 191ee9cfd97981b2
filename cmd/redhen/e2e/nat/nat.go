// Package nat simulates the internet with network namespaces, so that tests can run real boxes
// behind the kernel's own NAT. The simulation has a publicly reachable host, home networks behind
// routers, and a process between them that delays every packet. A process does the delaying because
// the kernel's netem is not available everywhere.
//
// The package needs root, the ip and nft commands from Debian's packages, and /dev/net/tun.
package nat

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

// SimulatedInternet is a simulated internet with its hosts and home networks. The names of its
// namespaces start with the name that was passed to [New].
type SimulatedInternet struct {
	namespacePrefix string
	homeCount       int
	namespaces      []string     // in order of creation
	mainlineDHT     *MainlineDHT // nil until it is started
}

// Home is a home network, which consists of a NAT router and one box behind it.
type Home struct {
	RouterNamespace, BoxNamespace string // names of the network namespaces
	internet                      *SimulatedInternet
	subnetIndex                   int
	addressChangeCount            int
}

// New creates a simulated internet without any hosts. The caller must call [SimulatedInternet.Close] even if New
// fails. In that case the error says what this machine lacks.
func New(name string) (*SimulatedInternet, error) {
	l := &SimulatedInternet{namespacePrefix: name}
	return l, l.runCommands(
		"ip netns add @net",
		"ip -n @net link set lo up",
		"ip netns exec @net sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0",
	)
}

// Close deletes the namespaces of the simulation and everything in them.
func (s *SimulatedInternet) Close() {
	if s.mainlineDHT != nil {
		s.mainlineDHT.stop()
	}
	for _, ns := range s.namespaces {
		s.runCommand("ip netns del " + ns) // best effort: the next run reports a leftover namespace
	}
}

// BackboneNamespace returns the name of the namespace that routes between all hosts and homes.
func (s *SimulatedInternet) BackboneNamespace() string { return s.namespacePrefix + "net" }

// runCommands runs commands until one fails. An @ in a command is replaced with the name of the
// simulation.
func (s *SimulatedInternet) runCommands(commands ...string) error {
	for _, c := range commands {
		if err := s.runCommand(strings.ReplaceAll(c, "@", s.namespacePrefix)); err != nil {
			return err
		}
	}
	return nil
}

// runCommand runs one command. If the command creates a namespace, the namespace is recorded for
// [SimulatedInternet.Close].
func (s *SimulatedInternet) runCommand(command string) error {
	args := strings.Fields(command)
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, strings.TrimSpace(string(out)))
	}
	if len(args) > 3 && args[1] == "netns" && args[2] == "add" {
		s.namespaces = append(s.namespaces, args[3])
	}
	return nil
}

// AddHome adds a home network whose router masquerades. If randomPorts is true, the router picks a
// new random source port for each connection. Otherwise it behaves like most home routers.
func (s *SimulatedInternet) AddHome(randomPorts bool) (*Home, error) {
	s.homeCount++
	h := &Home{internet: s, subnetIndex: s.homeCount, RouterNamespace: fmt.Sprintf("%sr%d", s.namespacePrefix, s.homeCount), BoxNamespace: fmt.Sprintf("%sb%d", s.namespacePrefix, s.homeCount)}
	masquerade := "masquerade"
	if randomPorts {
		masquerade += " random"
	}
	link := fmt.Sprintf("%sw%d", s.namespacePrefix, h.subnetIndex)
	err := s.runCommands(
		"ip netns add "+h.RouterNamespace,
		"ip netns add "+h.BoxNamespace,
		"ip link add "+link+" netns @net type veth peer name wan netns "+h.RouterNamespace,
		"ip link add lan netns "+h.RouterNamespace+" type veth peer name eth0 netns "+h.BoxNamespace,
		fmt.Sprintf("ip -n @net addr add 8.1.%d.1/24 dev %s", h.subnetIndex, link),
		"ip -n @net link set "+link+" up",
		"ip -n @net rule add iif "+link+" lookup 100",
		"ip -n "+h.RouterNamespace+" link set lo up",
		"ip -n "+h.RouterNamespace+" link set wan up",
		"ip -n "+h.RouterNamespace+" link set lan up",
		"ip -n "+h.RouterNamespace+" addr add 192.168.1.1/24 dev lan",
		"ip netns exec "+h.RouterNamespace+" sysctl -qw net.ipv4.ip_forward=1",
		"ip -n "+h.BoxNamespace+" link set lo up",
		"ip -n "+h.BoxNamespace+" link set eth0 up",
		"ip -n "+h.BoxNamespace+" addr add 192.168.1.2/24 dev eth0",
		"ip -n "+h.BoxNamespace+" route add default via 192.168.1.1",
		"ip netns exec "+h.RouterNamespace+" nft add table ip nat",
		"ip netns exec "+h.RouterNamespace+" nft add chain ip nat post { type nat hook postrouting priority 100 ; }",
		"ip netns exec "+h.RouterNamespace+" nft add rule ip nat post oifname wan "+masquerade,
		"ip netns exec "+h.RouterNamespace+" nft add table ip guard",
		"ip netns exec "+h.RouterNamespace+" nft add chain ip guard pass { type filter hook forward priority 0 ; policy drop ; }",
		"ip netns exec "+h.RouterNamespace+" nft add rule ip guard pass iifname lan accept",
		"ip netns exec "+h.RouterNamespace+" nft add rule ip guard pass ct state established,related accept",
		// The router silently drops unsolicited packets, as every home router does. If it accepted
		// one, the packet's connection-tracking entry would occupy the port that NAT hole punching
		// needs, and the router's reply could make the hole punch fail.
		"ip netns exec "+h.RouterNamespace+" nft add chain ip guard self { type filter hook input priority 0 ; policy accept ; }",
		"ip netns exec "+h.RouterNamespace+" nft add rule ip guard self iifname wan ct state new drop",
	)
	if err != nil {
		return h, err
	}
	return h, h.setPublicAddress(2)
}

// ChangePublicAddress gives the home a new public address, as a provider's nightly reconnect does.
// The router loses all of its NAT mappings.
func (h *Home) ChangePublicAddress() error {
	h.addressChangeCount++
	old := fmt.Sprintf("8.1.%d.%d/24", h.subnetIndex, 1+h.addressChangeCount)
	if err := h.internet.runCommands("ip -n " + h.RouterNamespace + " addr del " + old + " dev wan"); err != nil {
		return err
	}
	return h.setPublicAddress(2 + h.addressChangeCount)
}

// setPublicAddress assigns the router the public address that ends in lastOctet, and sets its
// default route.
func (h *Home) setPublicAddress(lastOctet int) error {
	return h.internet.runCommands(
		fmt.Sprintf("ip -n %s addr add 8.1.%d.%d/24 dev wan", h.RouterNamespace, h.subnetIndex, lastOctet),
		fmt.Sprintf("ip -n %s route replace default via 8.1.%d.1", h.RouterNamespace, h.subnetIndex),
	)
}

// RouteThroughDevice routes every packet that enters the backbone namespace through the device that
// [DelayPackets] created.
func (s *SimulatedInternet) RouteThroughDevice(device string) error {
	return s.runCommands(
		"ip -n @net link set "+device+" up",
		"ip -n @net route add default dev "+device+" table 100",
	)
}

// DelayPackets creates a TUN device with the given name in this process's network namespace and
// forwards every packet on it after the delay d. It calls ready once the device exists, and returns
// only on error.
func DelayPackets(device string, d time.Duration, ready func()) error {
	fd, err := OpenTun(device)
	if err != nil {
		return fmt.Errorf("delay: %w", err)
	}
	defer syscall.Close(fd)
	ready()
	var mu sync.Mutex // serializes writes; each packet is one write
	buf := make([]byte, 64<<10)
	for {
		n, err := syscall.Read(fd, buf)
		if err != nil {
			if err == syscall.EINTR {
				continue
			}
			return fmt.Errorf("delay: %w", err)
		}
		packet := append([]byte(nil), buf[:n]...)
		time.AfterFunc(d, func() {
			mu.Lock()
			defer mu.Unlock()
			syscall.Write(fd, packet) // a failed write drops the packet, as a real link would
		})
	}
}

// OpenTun creates a TUN device and returns the file descriptor through which this process reads and
// writes its packets. See if_tun.h in Linux.
func OpenTun(name string) (int, error) {
	const (
		ioctlTunSetIff = 0x400454ca // TUNSETIFF
		tunFlags       = 0x1001     // IFF_TUN, IFF_NO_PI
	)
	fd, err := syscall.Open("/dev/net/tun", os.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	var req struct {
		name     [syscall.IFNAMSIZ]byte
		tunFlags uint16
		_        [22]byte
	}
	copy(req.name[:syscall.IFNAMSIZ-1], name)
	req.tunFlags = tunFlags
	if _, _, e := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), ioctlTunSetIff, uintptr(unsafe.Pointer(&req))); e != 0 {
		syscall.Close(fd)
		return 0, e
	}
	return fd, nil
}
