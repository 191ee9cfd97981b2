// Package nat is an internet of network namespaces for tests of real boxes behind the
// kernel's own NAT: a host that anybody can call, homes behind routers, and between
// them a process that delays every packet, since the kernel's own delay (netem) is
// not everywhere. It needs root, ip and nft of Debian's packages, and /dev/net/tun.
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

// Lab is the internet and what is on it. Namespaces bear the name of the lab.
type Lab struct {
	name       string
	homeCount  int
	namespaces []string // namespaces, in order
}

// Home is a router, and one box behind it.
type Home struct {
	RouterNamespace, BoxNamespace string // namespaces
	lab                           *Lab
	subnetIndex                   int
	addressChanges                int
}

// New makes the internet, without any host on it. Close removes it, also when New
// failed: then the error says what this machine lacks.
func New(name string) (*Lab, error) {
	l := &Lab{name: name}
	return l, l.runCommands(
		"ip netns add @net",
		"ip -n @net link set lo up",
		"ip netns exec @net sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0",
	)
}

// Close removes the namespaces, and with them all that is in them.
func (l *Lab) Close() {
	for _, ns := range l.namespaces {
		l.runCommand("ip netns del " + ns) // best effort: what is left says so to the next run
	}
}

// BackboneNamespace is the namespace in the middle.
func (l *Lab) BackboneNamespace() string { return l.name + "net" }

// runCommands runs commands until one fails; @ stands for the name of the lab.
func (l *Lab) runCommands(commands ...string) error {
	for _, c := range commands {
		if err := l.runCommand(strings.ReplaceAll(c, "@", l.name)); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lab) runCommand(command string) error {
	args := strings.Fields(command)
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, strings.TrimSpace(string(out)))
	}
	if len(args) > 3 && args[1] == "netns" && args[2] == "add" {
		l.namespaces = append(l.namespaces, args[3])
	}
	return nil
}

// AddHost adds a host with an address of its own, 8.1.0.2, and returns its namespace.
func (l *Lab) AddHost() (string, error) {
	return l.name + "host", l.runCommands(
		"ip netns add @host",
		"ip link add @h0 netns @net type veth peer name eth0 netns @host",
		"ip -n @net addr add 8.1.0.1/24 dev @h0",
		"ip -n @net link set @h0 up",
		"ip -n @host addr add 8.1.0.2/24 dev eth0",
		"ip -n @host link set lo up",
		"ip -n @host link set eth0 up",
		"ip -n @host route add default via 8.1.0.1",
		"ip -n @net rule add iif @h0 lookup 100",
	)
}

// AddHome adds a home. Its router masquerades: like most homes', or with a fresh random
// port for each connection.
func (l *Lab) AddHome(randomPorts bool) (*Home, error) {
	l.homeCount++
	h := &Home{lab: l, subnetIndex: l.homeCount, RouterNamespace: fmt.Sprintf("%sr%d", l.name, l.homeCount), BoxNamespace: fmt.Sprintf("%sb%d", l.name, l.homeCount)}
	masquerade := "masquerade"
	if randomPorts {
		masquerade += " random"
	}
	link := fmt.Sprintf("%sw%d", l.name, h.subnetIndex)
	err := l.runCommands(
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
		// What comes unasked ends at the router without a trace, as in every home: let in, it
		// would take the port that a punch needs, and no answer to it may refuse the punch.
		"ip netns exec "+h.RouterNamespace+" nft add chain ip guard self { type filter hook input priority 0 ; policy accept ; }",
		"ip netns exec "+h.RouterNamespace+" nft add rule ip guard self iifname wan ct state new drop",
	)
	if err != nil {
		return h, err
	}
	return h, h.setPublicAddress(2)
}

// ChangePublicAddress gives the home another public address, as a nightly reconnect does; the router
// forgets all that it had mapped.
func (h *Home) ChangePublicAddress() error {
	h.addressChanges++
	old := fmt.Sprintf("8.1.%d.%d/24", h.subnetIndex, 1+h.addressChanges)
	if err := h.lab.runCommands("ip -n " + h.RouterNamespace + " addr del " + old + " dev wan"); err != nil {
		return err
	}
	return h.setPublicAddress(2 + h.addressChanges)
}

func (h *Home) setPublicAddress(lastOctet int) error {
	return h.lab.runCommands(
		fmt.Sprintf("ip -n %s addr add 8.1.%d.%d/24 dev wan", h.RouterNamespace, h.subnetIndex, lastOctet),
		fmt.Sprintf("ip -n %s route replace default via 8.1.%d.1", h.RouterNamespace, h.subnetIndex),
	)
}

// BlockUDP has the router of the home let no UDP pass.
func (h *Home) BlockUDP() error {
	return h.lab.runCommands("ip netns exec " + h.RouterNamespace + " nft insert rule ip guard pass meta l4proto udp drop")
}

// RouteThroughDevice has what enters the middle pass the device of Delay first.
func (l *Lab) RouteThroughDevice(device string) error {
	return l.runCommands(
		"ip -n @net link set "+device+" up",
		"ip -n @net route add default dev "+device+" table 100",
	)
}

// DelayPackets passes every packet on after a while, through a new device of that name in the
// network namespace of this process, until it fails. ready is called once the device is there.
func DelayPackets(device string, d time.Duration, ready func()) error {
	fd, err := OpenTun(device)
	if err != nil {
		return fmt.Errorf("delay: %w", err)
	}
	defer syscall.Close(fd)
	ready()
	var mu sync.Mutex // a packet is one write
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
			syscall.Write(fd, packet) // what does not fit is lost, as on any line
		})
	}
}

// OpenTun makes a device whose packets this process reads and writes, and returns its descriptor (Linux, if_tun.h).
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
