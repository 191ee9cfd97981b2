//go:build night

package pihomes

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/cmd/redhen/e2e/homenet"
	"redhen/cmd/redhen/e2e/nat"
	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/images/vmtest"
)

// home is a home network behind a NAT router that has no UPnP and forwards no port. The namespace
// that package nat provides for a box holds an Ethernet switch, into which the box and the phones
// are plugged.
type home struct {
	*nat.Home
	t          *testing.T
	name       string
	dir        string // holds the card and QEMU's files
	phoneCount int
	boots      []*vmtest.Machine // one for each time that the box was switched on
}

// addHome adds a home whose router serves DHCP and DNS. The DNS server has no upstream server. It
// logs every query and answers that the name does not exist.
func addHome(t *testing.T, internet *nat.SimulatedInternet, name string) *home {
	t.Helper()
	network, err := internet.AddHome(false)
	must(t, err)
	h := &home{Home: network, t: t, name: name, dir: t.TempDir()}
	t.Cleanup(h.switchOffAndSaveConsoles) // runs after the phones have saved the log of the box
	h.runIP(h.BoxNamespace,
		"addr flush dev eth0",
		"link add switch type bridge forward_delay 0 mcast_snooping 0",
		"tuntap add box mode tap",
		"link set eth0 master switch",
		"link set box master switch up",
		"link set switch up")
	h.startOnRouter("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--interface=lan", "--bind-interfaces", "--no-resolv", "--no-hosts",
		"--address=/#/", "--log-queries", "--dhcp-range=192.168.1.100,192.168.1.199,12h", "--dhcp-authoritative", "--leasefile-ro")
	h.startOnRouter("tcpdump", "-i", "wan", "-n", "-l", "-q")
	return h
}

// runIP runs ip commands in a namespace.
func (h *home) runIP(namespace string, commands ...string) {
	h.t.Helper()
	for _, c := range commands {
		if out, err := exec.Command("ip", append([]string{"-n", namespace}, strings.Fields(c)...)...).CombinedOutput(); err != nil {
			h.t.Fatalf("ip %s: %v: %s", c, err, out)
		}
	}
}

// logPath returns the path of the file that holds the output of a program on the router.
func (h *home) logPath(program string) string {
	return filepath.Join(logDir, h.name+"-"+program+".log")
}

// startOnRouter runs a program on the router until the test ends.
func (h *home) startOnRouter(program string, args ...string) {
	h.t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		h.t.Fatalf("%s is not installed: make setup-night", program)
	}
	log, err := os.Create(h.logPath(program))
	must(h.t, err)
	defer log.Close()
	cmd := homenet.Host{Namespace: h.RouterNamespace}.Command(h.t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	must(h.t, cmd.Start())
	h.t.Cleanup(func() { cmd.Wait() }) // the end of the test's context has killed the program
}

// addHost plugs a computer that resolves names by mDNS into the switch. The computer does not use
// the router's DNS server, so that the router logs only the queries of the box.
func (h *home) addHost() homenet.Host {
	h.t.Helper()
	h.phoneCount++
	host := homenet.Host{
		Namespace: fmt.Sprintf("%s-phone%d", h.name, h.phoneCount),
		Address:   netip.AddrFrom4([4]byte{192, 168, 1, byte(10 + h.phoneCount)}),
	}
	port := fmt.Sprint("phone", h.phoneCount)
	must(h.t, exec.Command("ip", "netns", "add", host.Namespace).Run())
	h.t.Cleanup(func() { exec.Command("ip", "netns", "del", host.Namespace).Run() })
	h.runIP(h.BoxNamespace, "link add "+port+" type veth peer name eth0 netns "+host.Namespace, "link set "+port+" master switch up")
	// Chromium aborts a page load when an IPv6 address appears, so the host gets none.
	h.runIP(host.Namespace, "link set lo up", "link set eth0 addrgenmode none", "link set eth0 up",
		"addr add "+host.Address.String()+"/24 dev eth0", "route add default via 192.168.1.1")
	host.WaitForLink(h.t)
	host.StartMDNSResolver(h.t)
	return host
}

// checkDNSQueries checks that the box has looked up nothing but its time servers, which cannot be
// configured, and that the router has resolved none of them.
func (h *home) checkDNSQueries() {
	h.t.Helper()
	log, err := os.ReadFile(h.logPath("dnsmasq"))
	must(h.t, err)
	var names []string
	for _, m := range regexp.MustCompile(`query\[\w+\] (\S+) from`).FindAllSubmatch(log, -1) {
		names = append(names, string(m[1]))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	h.t.Logf("the box at %s looked up %q", h.name, names)
	if len(names) == 0 && len(h.boots) > 0 {
		h.t.Errorf("%s has no query, not even for a time server", h.logPath("dnsmasq"))
	}
	for _, name := range names {
		if !strings.HasSuffix(name, ".gokrazy.pool.ntp.org") {
			h.t.Errorf("the box at %s looked up %s", h.name, name)
		}
	}
	for _, m := range regexp.MustCompile(`(?m): (?:config|reply|cached) (\S+) is (\S+)$`).FindAllSubmatch(log, -1) {
		if string(m[2]) != "NXDOMAIN" {
			h.t.Errorf("the router at %s resolved %s to %s", h.name, m[1], m[2])
		}
	}
}

// checkDestinations checks that the box has sent packets only to the simulated homes and directory
// nodes. It thereby finds default hosts that need no DNS query.
func (h *home) checkDestinations() {
	h.t.Helper()
	log, err := os.ReadFile(h.logPath("tcpdump"))
	must(h.t, err)
	packetCounts := map[string]int{}
	for _, m := range regexp.MustCompile(` IP \S+ > (\d+\.\d+\.\d+\.\d+)`).FindAllSubmatch(log, -1) {
		packetCounts[string(m[1])]++
	}
	if len(packetCounts) == 0 && !h.t.Failed() {
		h.t.Errorf("%s has no packet", h.logPath("tcpdump"))
	}
	isSimulated := regexp.MustCompile(`^(8\.1\.\d+\.\d+|20\.\d+\.0\.1)$`).MatchString // see package nat
	for addr, count := range packetCounts {
		if !isSimulated(addr) {
			h.t.Errorf("the box at %s sent %d packets to %s", h.name, count, addr)
		}
	}
}

// cardPath returns the path of the SD card of the home's box.
func (h *home) cardPath() string { return filepath.Join(h.dir, "card") }

// flashCard writes the image and the settings file to a new card.
func (h *home) flashCard(settings string) {
	h.t.Helper()
	must(h.t, vmtest.WriteCardImage(os.Getenv(imageEnv), h.cardPath(), 4<<30))
	f, err := os.OpenFile(h.cardPath(), os.O_RDWR, 0)
	must(h.t, err)
	defer f.Close()
	fat, err := card.OpenFAT(f)
	must(h.t, err)
	must(h.t, fat.WriteFile(layout.SettingsFile, []byte(settings)))
}

// switchOn boots the box from its card. A Raspberry Pi has no real-time clock, so the emulated one
// is set to a time before every release.
func (h *home) switchOn() {
	h.t.Helper()
	dir, err := os.MkdirTemp(h.dir, "")
	must(h.t, err)
	m, err := vmtest.Start(context.WithoutCancel(h.t.Context()), vmtest.Config{
		Board: layout.ARM64, DiskImagePath: h.cardPath(), Dir: dir, ExtraQEMUArgs: []string{"-rtc", "base=1999-12-31T23:00:00"},
		TAP: &vmtest.TAPDevice{Namespace: h.BoxNamespace, Name: "box"},
	})
	must(h.t, err)
	h.boots = append(h.boots, m)
}

// cutPower switches the box off without a shutdown.
func (h *home) cutPower() { h.boots[len(h.boots)-1].CutPower() }

// burn destroys the box and its card.
func (h *home) burn() {
	h.t.Helper()
	h.cutPower()
	must(h.t, os.Remove(h.cardPath()))
}

func (h *home) switchOffAndSaveConsoles() {
	for i, m := range h.boots {
		m.CutPower()
		qemuErrors, _ := os.ReadFile(filepath.Join(m.Dir, "qemu.log")) // exists only if QEMU failed
		saveLog(h.t, fmt.Sprintf("%s-console-%d.log", h.name, i+1), append([]byte(m.ConsoleOutput()), qemuErrors...))
	}
}
