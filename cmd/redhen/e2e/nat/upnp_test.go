//go:build night

package nat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/public/domain"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// startUPnP runs miniupnpd on a home's router, with the nftables chains that miniupnpd's
// nft_init.sh creates.
func startUPnP(t *testing.T, h *Home) {
	t.Helper()
	nft := "ip netns exec " + h.RouterNamespace + " nft add "
	err := h.internet.runCommands(nft+"table inet filter", nft+"chain inet filter miniupnpd",
		nft+"chain inet filter prerouting_miniupnpd", nft+"chain inet filter postrouting_miniupnpd")
	dir := t.TempDir()
	config := filepath.Join(dir, "miniupnpd.conf")
	if err == nil {
		err = os.WriteFile(config, []byte("ext_ifname=wan\nlistening_ip=lan\nenable_upnp=yes\nenable_natpmp=no\nuuid=00000000-0000-4000-8000-000000000001\n"), 0o600)
	}
	cmd := exec.Command("ip", "netns", "exec", h.RouterNamespace, testtier.RequireTool(t, "miniupnpd"), "-d", "-f", config, "-P", filepath.Join(dir, "pid"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
}

func TestUPnP_MapsWebPortsOnlyWithPublicName(t *testing.T) {
	h, err := newTestLab(t).AddHome(false)
	if err != nil {
		t.Fatal(err)
	}
	startUPnP(t, h)
	upnpc := func(args ...string) []byte {
		out, _ := exec.Command("ip", append([]string{"netns", "exec", h.BoxNamespace, testtier.RequireTool(t, "upnpc")}, args...)...).CombinedOutput() // awaitPorts prints the output on failure
		return out
	}
	awaitPorts := func(when string, want ...string) {
		t.Helper()
		for begun := time.Now(); ; time.Sleep(pollInterval) {
			var got []string
			list := upnpc("-l")
			for _, m := range regexp.MustCompile(`TCP +\d+->192.168.1.2:(\d+)`).FindAllSubmatch(list, -1) {
				got = append(got, string(m[1]))
			}
			if slices.Sort(got); slices.Equal(got, want) {
				return
			} else if time.Since(begun) > 2*waitTimeout { // the router test alone keeps 8443 open for two minutes
				t.Fatalf("%s, the router maps %q, want %q:\n%s", when, got, want, list)
			}
		}
	}
	upnpc("-e", "libp2p", "-a", "192.168.1.2", "80", "31000", "TCP")
	awaitPorts("after an earlier release", "80")

	dir := t.TempDir()
	b, err := boxproc.Start(t.Context(), boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: filepath.Join(dir, "state"), LogFile: filepath.Join(dir, "log"),
		HTTPAddr: "127.0.0.1:80", ServeOnLAN: true, P2PPort: 4717, NetNamespace: h.BoxNamespace, ExtraFlags: []string{"--no-lan=false", "--https", ":443"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Stop()
	awaitPorts("unclaimed", "4717")
	if err := boxapi.CreateCircle.Run(t.Context(), b.Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "House", BoxName: "box", KeeperCredentials: boxapi.KeeperCredentials{Login: "mia", Password: password}}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(15 * time.Second) // longer than the box takes to change its mappings
	awaitPorts("without a name", "4717")
	name := domain.Settings{Domain: "hens.example.org", DNSProvider: domain.ProviderManual, ACMEDirectoryURL: "https://127.0.0.1:1/dir", Resolvers: []string{"127.0.0.1:1"}}
	if err := boxapi.SetDomain.Run(t.Context(), b.Client, name); err != nil {
		t.Fatal(err)
	}
	awaitPorts("with a name but no certificate", "443", "4717")
	if err := boxapi.RemoveDomain.Run(t.Context(), b.Client, api.None{}); err != nil {
		t.Fatal(err)
	}
	awaitPorts("after the name was removed", "4717")
}
