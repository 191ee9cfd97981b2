//go:build long

package container_test

import (
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"redhen/board/container"
)

const (
	internetServer = "203.0.113.1:443"
	machineSetting = "/proc/sys/net/ipv4/ip_forward"
	uplinkSetting  = "/proc/sys/net/ipv4/conf/eth0/forwarding"
)

// server is a machine that other software shares with the box. It has a home router, and a container of
// Docker's at 172.17.0.2.
type server struct {
	t               *testing.T
	iptables        string // the variant that Docker and ufw use
	router, dockers *homeRouter
	runtime         *container.Runtime
}

// newServer skips the test in the virtual machines, which have no iptables.
func newServer(t *testing.T, iptables string) *server {
	if os.Getenv(programDirEnvVar) != "" {
		t.Skip("this machine has no iptables")
	}
	s := &server{t: t, iptables: iptables, router: newRouter(t, "203.0.113.1/32"), runtime: newRuntime(t, newConfig(t))}
	check(t, os.WriteFile(machineSetting, []byte("0"), 0))
	s.router.Run(func() {
		serve(t)
		check(t, netlink.RouteAdd(&netlink.Route{Gw: net.IP{192, 168, 1, 2}}))
	})
	s.dockers = &homeRouter{make(chan func())}
	go func() { // ends with the child process
		runtime.LockOSThread()
		for call := range s.dockers.calls {
			call()
		}
	}()
	veth := netlink.NewVeth(netlink.NewLinkAttrs())
	s.dockers.Run(func() {
		check(t, unix.Unshare(unix.CLONE_NEWNET))
		veth.Name, veth.PeerName, veth.PeerNamespace = "docker0", "eth0", netlink.NsPid(unix.Gettid())
	})
	check(t, netlink.LinkAdd(veth))
	setUpLink(t, "docker0", "172.17.0.1/16")
	s.dockers.Run(func() {
		setUpLink(t, "eth0", "172.17.0.2/16")
		check(t, netlink.RouteAdd(&netlink.Route{Gw: net.IP{172, 17, 0, 1}}))
		serve(t)
	})
	return s
}

// shell runs a script in which "iptables" is the server's variant, and returns its output.
func (s *server) shell(script string) string {
	s.t.Helper()
	out, err := exec.Command("sh", "-ec", "iptables() { "+s.iptables+` --wait "$@"; }`+"\n"+script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// dockerStart is what Docker 20.10 does at each start, without its isolation chains; see
// setupIPForwarding, setupIPTables and arrangeUserFilterRule in moby's libnetwork. Docker 28 has
// no RETURN, and moves its own rules into a chain.
const dockerStart = `
ensure() { iptables -C "$@" 2>/dev/null || iptables -A "$@"; }
if [ $(cat /proc/sys/net/ipv4/ip_forward) = 0 ]; then
	echo 1 >/proc/sys/net/ipv4/ip_forward
	iptables -P FORWARD DROP
fi
ensure POSTROUTING -t nat -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
ensure PREROUTING -t nat ! -i docker0 -p tcp --dport 8443 -j DNAT --to-destination 172.17.0.2:443
ensure FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT
ensure FORWARD -i docker0 -j ACCEPT
iptables -N DOCKER-USER 2>/dev/null || true
ensure DOCKER-USER -j RETURN
iptables -D FORWARD -j DOCKER-USER 2>/dev/null || true
iptables -I FORWARD -j DOCKER-USER`

// dockerStartWithNftables follows moby's bridge/internal/nftabler, which leaves the setting to the
// administrator, and drops only packets to its own bridges.
const dockerStartWithNftables = `
echo 1 >/proc/sys/net/ipv4/ip_forward
nft 'table ip docker-bridges; flush table ip docker-bridges; table ip docker-bridges {
	chain filter-FORWARD { type filter hook forward priority filter; oifname docker0 ct state new ct status ! dnat drop; }
	chain nat-PREROUTING { type nat hook prerouting priority dstnat; tcp dport 8443 dnat to 172.17.0.2:443; }
	chain nat-POSTROUTING { type nat hook postrouting priority srcnat; oifname != docker0 ip saddr 172.17.0.0/16 masquerade; }
}'`

// state returns the firewall and the settings for forwarding.
func (s *server) state() string {
	text := s.shell(`nft --stateless list ruleset 2>/dev/null; iptables-legacy-save; cd /proc/sys/net/ipv4; grep . ip_forward conf/*/forwarding`)
	return regexp.MustCompile(`(?m)^#.*|\[\d+:\d+\]`).ReplaceAllString(text, "")
}

func (s *server) connect(name string) *container.Network {
	n, err := s.runtime.Connect(openDisk(s.t, s.runtime, name, diskSize), container.NetworkConfig{})
	check(s.t, err)
	s.t.Cleanup(func() { check(s.t, n.Close()) })
	return n
}

func programReaches(n *container.Network, addr string) (ok bool) {
	n.Run(func() error { ok = reaches("", addr); return nil })
	return ok
}

func (r *homeRouter) reaches(addr string) (ok bool) {
	r.Run(func() { ok = reaches("", addr) })
	return ok
}

func (s *server) awaitInternet(n *container.Network) {
	s.t.Helper()
	waitUntil(s.t, "the program reaches the internet", func() bool { return programReaches(n, internetServer) })
}

// checkDocker checks that Docker's container has its network, and that only its published port is open.
func (s *server) checkDocker() {
	s.t.Helper()
	waitUntil(s.t, "Docker's container reaches the internet", func() bool { return s.dockers.reaches(internetServer) })
	waitUntil(s.t, "Docker's published port is open", func() bool { return s.router.reaches("192.168.1.2:8443") })
	if s.router.reaches("172.17.0.2:25") {
		s.t.Error("the home network reaches a port that Docker has not published")
	}
}

func (s *server) checkIsolation(n *container.Network) {
	s.t.Helper()
	for _, addr := range []string{"172.17.0.2:443", "192.168.1.2:8443", "192.168.1.1:443", "203.0.113.1:25"} {
		if programReaches(n, addr) {
			s.t.Errorf("the program reaches %s", addr)
		}
	}
}

// checkBesideDocker starts Docker before or after two programs, restarts it, and stops the programs.
func checkBesideDocker(t *testing.T, iptables, start string, isDockerFirst bool) {
	if !enter(t) {
		return
	}
	s := newServer(t, iptables)
	if isDockerFirst {
		s.shell(start)
	}
	first, last := s.connect("first"), s.connect("last")
	s.awaitInternet(first)
	for range 2 {
		s.shell(start)
		s.checkDocker()
		s.awaitInternet(first)
		s.checkIsolation(first)
	}
	check(t, first.Close())
	s.awaitInternet(last)
	check(t, last.Close())
	s.checkDocker()
	if state := s.state(); regexp.MustCompile(`redhen|rhc|forward(ing)?:0`).MatchString(state) {
		t.Errorf("the last program has left:\n%s", state)
	}
}

func TestForwarding_AfterDocker(t *testing.T) {
	checkBesideDocker(t, "iptables-nft", dockerStart, true)
}
func TestForwarding_BeforeDocker(t *testing.T) {
	checkBesideDocker(t, "iptables-nft", dockerStart, false)
}

func TestForwarding_AfterLegacyDocker(t *testing.T) {
	checkBesideDocker(t, "iptables-legacy", dockerStart, true)
}

func TestForwarding_BeforeLegacyDocker(t *testing.T) {
	checkBesideDocker(t, "iptables-legacy", dockerStart, false)
}

func TestForwarding_BeforeDockerWithNftables(t *testing.T) {
	checkBesideDocker(t, "iptables-nft", dockerStartWithNftables, false)
}

func TestForwarding_LeavesTheMachineAsItWas(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newServer(t, "iptables-nft")
	before := s.state()
	n := s.connect("a")
	s.awaitInternet(n)
	if read(machineSetting) != "0" || s.router.reaches("172.17.0.2:443") {
		t.Error("the machine has become a router")
	}
	for _, value := range []string{"1", "0"} { // the second write turns it off for every interface
		check(t, os.WriteFile(machineSetting, []byte(value), 0))
	}
	s.awaitInternet(n)
	check(t, n.Close())
	if after := s.state(); after != before || len(glob(container.RunRoot+"/uplinks*")) > 0 {
		t.Errorf("got:\n%s\nwant:\n%s", after, before)
	}
}

// The test runs the real ufw with its own copy of the settings.
func TestForwarding_BesideUfw(t *testing.T) {
	if !enter(t) {
		return
	}
	s := newServer(t, "iptables-nft")
	ufw := unpackUfw(s)
	s.shell(ufw + " default reject routed; " + ufw + " --force enable")
	before := s.state()
	n := s.connect("a")
	for _, command := range []string{"status", "reload", "disable", "--force enable"} {
		s.shell(ufw + " " + command)
		s.awaitInternet(n)
		s.checkIsolation(n)
	}
	s.shell(ufw + " route reject to 203.0.113.1")
	if programReaches(n, internetServer) {
		t.Error("the program is exempt from the administrator's rule")
	}
	s.shell(ufw + " route delete reject to 203.0.113.1")
	check(t, n.Close())
	if after := s.state(); regexp.MustCompile(`redhen|rhc|forward(ing)?:1`).MatchString(after) {
		t.Errorf("got:\n%s\nwant:\n%s", after, before)
	}
}

// unpackUfw lays Debian's package over /etc and /usr in the test's own mounts, and returns the command.
// Installing the package would give the machine a firewall service.
func unpackUfw(s *server) string {
	dir := s.t.TempDir()
	archives := glob("../../out/ufw/ufw_*.deb")
	if len(archives) == 0 {
		s.t.Fatal("ufw is missing; make setup downloads it")
	}
	s.shell("dpkg-deb -x " + archives[0] + " " + dir + "; cd " + dir + `
		if [ -d lib ]; then cp -r lib usr; fi
		cp usr/share/ufw/iptables/*.rules usr/share/ufw/ufw.conf etc/ufw
		sed -i s/^LOGLEVEL=.*/LOGLEVEL=off/ etc/ufw/ufw.conf
		sed -i s/^IPV6=.*/IPV6=no/ etc/default/ufw
		for d in etc usr; do mkdir work-$d; mount -t overlay overlay -o lowerdir=/$d,upperdir=$PWD/$d,workdir=$PWD/work-$d /$d; done`)
	s.t.Cleanup(func() { check(s.t, unix.Unmount("/etc", unix.MNT_DETACH), unix.Unmount("/usr", unix.MNT_DETACH)) })
	return "/usr/sbin/ufw"
}

// Debian's /etc/nftables.conf begins with "flush ruleset".
func TestFirewall_SurvivesAFlushedRuleset(t *testing.T) {
	if !enter(t) {
		return
	}
	router := newRouter(t, "203.0.113.1/32")
	check(t, os.WriteFile(machineSetting, []byte("0"), 0))
	var atHome net.PacketConn
	var homeErr error
	router.Run(func() { serve(t); atHome, homeErr = net.ListenPacket("udp4", ":7") })
	atBox, err := net.ListenPacket("udp4", ":7")
	check(t, err, homeErr)
	s := &server{t: t, runtime: newRuntime(t, newConfig(t))}
	n := s.connect("a")
	for range 3 { // the rules may happen to be rewritten at once
		var conn nftables.Conn
		conn.FlushRuleset()
		check(t, conn.Flush(), n.Run(func() error {
			for _, addr := range []string{"192.168.1.1:7", "192.168.1.2:7"} {
				sender, err := net.Dial("udp4", addr)
				check(t, err)
				sender.Write([]byte(addr))
				sender.Close()
			}
			return nil
		}))
	}
	s.awaitInternet(n)
	for _, listener := range []net.PacketConn{atHome, atBox} {
		text := make([]byte, 100)
		listener.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		if size, _, err := listener.ReadFrom(text); err == nil {
			t.Errorf("the program has reached %s", strings.TrimSpace(string(text[:size])))
		}
	}
	check(t, n.Close())
	if read(uplinkSetting) != "0" {
		t.Error("the uplink still forwards packets")
	}
}
