//go:build night

package nat

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// mappingHome is a home whose router runs miniupnpd in secure mode, as its sample configuration
// has it. Its boxes use no directory.
type mappingHome struct {
	*Home
	t          *testing.T
	dir        string
	protocols  string // the lines of miniupnpd.conf that select UPnP, or PCP and NAT-PMP
	stopRouter func()
}

const (
	onlyUPnP = "enable_upnp=yes\nenable_natpmp=no\n"
	onlyPCP  = "enable_upnp=no\nenable_natpmp=yes\n"
)

func newMappingHome(t *testing.T, protocols string) *mappingHome {
	home, err := newTestLab(t).AddHome(false)
	if err != nil {
		t.Fatal(err)
	}
	h := &mappingHome{Home: home, t: t, dir: t.TempDir(), protocols: protocols}
	h.disableDirectories()
	h.startRouter()
	t.Cleanup(func() { h.stopRouter() })
	return h
}

func (h *mappingHome) run(commands ...string) {
	h.t.Helper()
	if err := h.internet.runCommands(commands...); err != nil {
		h.t.Fatal(err)
	}
}

// startRouter starts miniupnpd without any mappings.
func (h *mappingHome) startRouter() {
	nft := "ip netns exec " + h.RouterNamespace + " nft "
	h.run(nft+"add table inet filter", nft+"flush table inet filter", nft+"add chain inet filter miniupnpd",
		nft+"add chain inet filter prerouting_miniupnpd", nft+"add chain inet filter postrouting_miniupnpd")
	config := filepath.Join(h.dir, "miniupnpd.conf")
	err := os.WriteFile(config, []byte("ext_ifname=wan\nlistening_ip=lan\nsecure_mode=yes\nuuid=00000000-0000-4000-8000-000000000001\n"+h.protocols), 0o600)
	cmd := exec.Command("ip", "netns", "exec", h.RouterNamespace, testtier.RequireTool(h.t, "miniupnpd"), "-d", "-f", config, "-P", filepath.Join(h.t.TempDir(), "pid"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.stopRouter = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
}

func (h *mappingHome) startBox() *boxproc.Box {
	b, err := boxproc.Start(context.Background(), boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: filepath.Join(h.dir, "state"), LogFile: filepath.Join(h.dir, "log"),
		HTTPAddr: "127.0.0.1:8080", P2PPort: 4717, NetNamespace: h.BoxNamespace, ExtraFlags: []string{"--no-lan=false"},
	})
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(b.Kill)
	return b
}

func (h *mappingHome) disableDirectories() {
	state := filepath.Join(h.dir, "state")
	if err := os.Mkdir(state, 0o700); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(state, "strangers"), []byte("off\n"), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// setBoxIP gives the box a new address on the home network, or none.
func (h *mappingHome) setBoxIP(ip string) {
	h.run("ip -n " + h.BoxNamespace + " -4 addr flush dev eth0")
	if ip != "" {
		h.run("ip -n "+h.BoxNamespace+" addr add "+ip+"/24 dev eth0", "ip -n "+h.BoxNamespace+" route replace default via 192.168.1.1")
	}
}

// awaitPort waits until the router's kernel forwards one port to the box for UDP and TCP, and the
// box advertises that port. It returns the port.
func (h *mappingHome) awaitPort(b *boxproc.Box, boxIP string, timeout time.Duration) string {
	h.t.Helper()
	rule := regexp.MustCompile(`dport (\d+) dnat .*to ` + regexp.QuoteMeta(boxIP) + `:4717`)
	for begun := time.Now(); ; time.Sleep(250 * time.Millisecond) {
		rules, _ := exec.Command("ip", "netns", "exec", h.RouterNamespace, "nft", "list", "chain", "inet", "filter", "prerouting_miniupnpd").CombinedOutput()
		info, err := boxapi.GetBox.Get(h.t.Context(), b.Client)
		if m := rule.FindAllStringSubmatch(string(rules), -1); err == nil && len(m) == 2 && m[0][1] == m[1][1] &&
			slices.Contains(info.PeerAddresses, netip.MustParseAddrPort("8.1.1.2:"+m[0][1])) {
			h.t.Logf("port %s after %v", m[0][1], time.Since(begun).Round(100*time.Millisecond))
			return m[0][1]
		}
		if time.Since(begun) > timeout {
			h.t.Fatalf("the box advertises %v (%v), and the router has:\n%s", info.PeerAddresses, err, rules)
		}
	}
}

func TestPortMapping_KeepsItsPort(t *testing.T) {
	for name, protocols := range map[string]string{"UPnP": onlyUPnP, "PCP": onlyPCP} {
		t.Run(name, func(t *testing.T) {
			h := newMappingHome(t, protocols)
			h.setBoxIP("")
			b := h.startBox()
			time.Sleep(12 * time.Second) // longer than a search for the router
			h.setBoxIP("192.168.1.2")
			expect := func(when, boxIP, want string, timeout time.Duration) {
				t.Helper()
				if got := h.awaitPort(b, boxIP, timeout); got != want {
					t.Fatalf("%s, the port is %s, want %s", when, got, want)
				}
			}
			expect("with a late network", "192.168.1.2", "4717", 30*time.Second)
			for i := range 5 {
				if i%2 == 0 {
					b.Kill()
				} else {
					b.Stop()
				}
				b = h.startBox()
				expect(fmt.Sprint("after restart ", i+1), "192.168.1.2", "4717", 30*time.Second)
			}

			// The router keeps 4717 for the box's old address, and does not let the box delete that.
			b.Kill()
			h.setBoxIP("192.168.1.3")
			b = h.startBox()
			other := h.awaitPort(b, "192.168.1.3", 30*time.Second)
			b.Kill()
			b = h.startBox()
			expect("while 4717 is taken", "192.168.1.3", other, 30*time.Second)

			h.stopRouter()
			h.startRouter()
			expect("after a restart of the router", "192.168.1.3", "4717", 90*time.Second)
		})
	}
}
