//go:build night

package nat

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	kad "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"redhen/appliance/feature/maintenance"
	"redhen/cmd/redhen/boxproc"
)

// ipfsPeersEnv holds the addresses of the IPFS DHT peers in the child process that runs them.
const ipfsPeersEnv = "REDHEN_TEST_IPFS_PEERS"

// runIPFSPeers runs an IPFS DHT server on each address until standard input is closed. It prints
// the multiaddr of the last one when they know each other.
func runIPFSPeers(ips []string) error {
	var hosts []host.Host
	for _, ip := range ips {
		h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/"+ip+"/tcp/4001", "/ip4/"+ip+"/udp/4001/quic-v1"),
			libp2p.DisableMetrics(), libp2p.ResourceManager(&network.NullResourceManager{})) // the peers all dial at once
		if err != nil {
			return err
		}
		if _, err := kad.New(h, kad.Mode(kad.ModeServer), kad.DisableAutoRefresh(), kad.AddressFilter(publicAddrs)); err != nil {
			return err
		}
		for _, other := range hosts {
			if err := h.Connect(context.Background(), peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}); err != nil {
				return err
			}
		}
		hosts = append(hosts, h)
	}
	time.Sleep(2 * time.Second) // a peer enters a routing table only after it has answered a query
	fmt.Printf("/ip4/%s/tcp/4001/p2p/%s\n", ips[len(ips)-1], hosts[len(hosts)-1].ID())
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

// publicAddrs is the address filter of the public DHT's peers
// (https://github.com/libp2p/go-libp2p-kad-dht/blob/v0.42.2/dual/dual.go).
func publicAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return ma.FilterAddrs(addrs, manet.IsPublicAddr)
}

// startIPFSPeers runs IPFS DHT peers on the addresses of 30 Mainline nodes, 9 of which are silent.
// It returns a bootstrap peer.
func startIPFSPeers(t *testing.T, dht *MainlineDHT) string {
	t.Helper()
	var ips []string
	for _, node := range dht.Nodes[21:51] {
		ips = append(ips, node.Addr().String())
	}
	cmd := exec.Command("ip", "netns", "exec", dht.Namespace, os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), ipfsPeersEnv+"="+strings.Join(ips, " ")), os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimSpace(line)
}

func TestDoctor_StoresAndRereadsRecordInEachDirectory(t *testing.T) {
	lab, dht := newLabWithMainlineDHT(t)
	ipfsPeer := startIPFSPeers(t, dht)
	home, err := lab.AddHome(false)
	must(t, err)
	h := &house{Home: home, dir: t.TempDir()}
	h.boot(t, fmt.Sprintf("ipfs_bootstrap = [%q]\nmainline_bootstrap = [%q]\n", ipfsPeer, dht.BootstrapHosts()[0]))
	check := func(want bool) {
		t.Helper()
		out, err := boxproc.RunCommand(t.Context(), h.BinaryPath, h.StateDir, "", "doctor", "--check-directories")
		var checks []maintenance.DirectoryCheck
		json.NewDecoder(strings.NewReader(string(out))).Decode(&checks) // a failure leaves no checks
		if t.Logf("%+v", checks); len(checks) != 2 || (err == nil) != want {
			t.Fatalf("doctor: %v\n%s", err, out)
		}
		for _, c := range checks {
			if !c.IsEnabled || c.IsStored != want || c.IsReread != want || (c.NodeCount > 0) != want {
				t.Errorf("%s: want stored and reread to be %v", c.Name, want)
			}
		}
	}
	check(true)
	must(t, dht.Silence(append(dht.Nodes, dht.Bootstrap...)...))
	check(false)
}
