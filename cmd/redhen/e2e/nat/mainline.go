package nat

import (
	"bufio"
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"net/netip"
	"os/exec"
)

//go:embed dhtnodes.py
var libtorrentScript string

const (
	mainlinePort           = 6881
	mainlineBootstrapCount = 3
)

// MainlineDHT is a BitTorrent Mainline DHT of real libtorrent nodes with their default limits.
type MainlineDHT struct {
	Namespace string           // the network namespace of all nodes
	Bootstrap []netip.AddrPort // three further nodes, which are not silent
	Nodes     []netip.AddrPort // starts with the silent nodes

	internet *SimulatedInternet
	process  *exec.Cmd
	stdin    io.Closer
}

// StartMainlineDHT starts up to 250 nodes with the addresses 20.N.0.1, and returns once they know
// each other, which takes about 15 seconds for 100 nodes. silentPercent of them answer only the
// other nodes, which therefore keep listing them. Real nodes behind a NAT behave like this
// (Jimenez, Osmani and Knutsson, "Connectivity Properties of Mainline BitTorrent DHT Nodes", 2009).
//
// The nodes need Debian's python3-libtorrent. They stop at [SimulatedInternet.Close], or when this
// process ends.
func (s *SimulatedInternet) StartMainlineDHT(count, silentPercent int) (*MainlineDHT, error) {
	d := &MainlineDHT{Namespace: s.namespacePrefix + "dht", internet: s}
	commands := []string{
		"ip netns add @dht",
		"ip link add @d0 netns @net type veth peer name eth0 netns @dht",
		"ip -n @net addr add 8.2.0.1/24 dev @d0",
		"ip -n @net link set @d0 up",
		"ip -n @net route add 20.0.0.0/8 via 8.2.0.2",
		"ip -n @net rule add iif @d0 lookup 100",
		"ip -n @dht addr add 8.2.0.2/24 dev eth0",
		"ip -n @dht link set lo up",
		"ip -n @dht link set eth0 up",
		"ip -n @dht route add default via 8.2.0.1",
		"ip netns exec @dht nft add table ip guard",
		"ip netns exec @dht nft add chain ip guard silent { type filter hook input priority 0 ; }",
	}
	args := []string{"netns", "exec", d.Namespace, "/usr/bin/python3", "-c", libtorrentScript}
	var all []netip.AddrPort
	for i := range count + mainlineBootstrapCount {
		ip := netip.AddrFrom4([4]byte{20, byte(i + 1), 0, 1})
		all, args = append(all, netip.AddrPortFrom(ip, mainlinePort)), append(args, ip.String())
		commands = append(commands, fmt.Sprintf("ip -n @dht addr add %v/32 dev eth0", ip))
	}
	d.Nodes, d.Bootstrap = all[:count:count], all[count:]
	if err := s.runCommands(commands...); err != nil {
		return nil, err
	}
	if err := d.start(exec.Command("ip", args...)); err != nil {
		return nil, fmt.Errorf("start libtorrent nodes: %w", err)
	}
	s.mainlineDHT = d
	return d, d.Silence(d.Nodes[:count*silentPercent/100]...)
}

func (d *MainlineDHT) start(cmd *exec.Cmd) (err error) {
	var stderr bytes.Buffer
	d.process, cmd.Stderr = cmd, &stderr
	if d.stdin, err = cmd.StdinPipe(); err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		d.stop()
		return fmt.Errorf("%v: %s", cmd.ProcessState, stderr.String())
	}
	return nil
}

func (d *MainlineDHT) stop() {
	d.stdin.Close()
	d.process.Wait()
}

// BootstrapHosts returns the bootstrap nodes as HOST:PORT.
func (d *MainlineDHT) BootstrapHosts() (hosts []string) {
	for _, addr := range d.Bootstrap {
		hosts = append(hosts, addr.String())
	}
	return hosts
}

// Silence makes nodes stop answering everyone except the other nodes.
func (d *MainlineDHT) Silence(nodes ...netip.AddrPort) error {
	var commands []string
	for _, addr := range nodes {
		commands = append(commands, fmt.Sprintf("ip netns exec @dht nft add rule ip guard silent iifname eth0 ip daddr %v drop", addr.Addr()))
	}
	return d.internet.runCommands(commands...)
}
