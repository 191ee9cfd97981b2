//go:build night

package publicname

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/public/domain"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier/testkit"
)

const (
	inNamespaceEnv = "REDHEN_TEST_INSIDE"
	password       = "mia likes good eggs"
	defaultTimeout = 3 * time.Minute
	pollInterval   = 100 * time.Millisecond
)

func TestMain(m *testing.M) {
	os.Exit(boxproc.RunTestsWithRedhenBinary(func() int {
		code, err := runInNamespace(m)
		if err != nil {
			fmt.Fprintln(os.Stderr, "these tests need root, network namespaces and make setup:", err)
			return 1
		}
		return code
	}))
}

// runInNamespace starts this program again in a network namespace, and runs the tests there.
func runInNamespace(m *testing.M) (exitCode int, err error) {
	if os.Getenv(inNamespaceEnv) == "" {
		err := RerunInNamespace(inNamespaceEnv)
		if exit, ok := err.(*exec.ExitError); ok {
			return exit.ExitCode(), nil
		}
		return 0, err
	}
	dir, err := os.MkdirTemp("", "redhen-name-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if err := SetUpNamespace(dir); err != nil {
		return 0, err
	}
	return m.Run(), nil
}

// testEnv is a circle with a public domain name in the simulated internet.
type testEnv struct {
	t           testing.TB
	dir         string
	waitTimeout time.Duration // timeout of waitFor
	pebble      *PebbleCA
	boxes       map[string]*boxproc.Box
	rootCAs     *x509.CertPool
}

// testHouses lists the boxes of a test, each with its own IP address. Only those that listen for
// HTTPS are reachable by visitors.
var testHouses = []houseConfig{{name: "gate", ip: "127.0.1.1", listensHTTPS: true}, {name: "mill", ip: "127.0.1.2"}, {name: "oak", ip: "127.0.1.3"}}

// houseConfig describes the box of one house.
type houseConfig struct {
	name, ip     string
	listensHTTPS bool
	namespace    string // the box's own network namespace, if it has one
}

func newTestEnv(t testing.TB, certValidity time.Duration) *testEnv {
	v := newEmptyTestEnv(t, certValidity)
	for _, h := range testHouses {
		v.startBox(h, filepath.Join(v.dir, h.name))
	}
	v.createCircle()
	return v
}

// newEmptyTestEnv returns an environment with a DNS server and a certificate authority, but no
// boxes. Certificates are valid for the given duration.
func newEmptyTestEnv(t testing.TB, certValidity time.Duration) *testEnv {
	dir := t.TempDir()
	ctx, end := context.WithCancel(context.Background())
	t.Cleanup(func() { // wait for the port to be free for the next test
		end()
		for _, err := LookupIPv4("ns." + DNSZone); err == nil; _, err = LookupIPv4("ns." + DNSZone) {
			time.Sleep(pollInterval)
		}
	})
	if err := StartDNSServer(ctx, dir); err != nil {
		t.Fatal(err)
	}
	p, err := StartPebbleCA(dir, certValidity)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	v := &testEnv{t: t, dir: dir, waitTimeout: defaultTimeout, pebble: p, boxes: map[string]*boxproc.Box{}, rootCAs: x509.NewCertPool()}
	v.rootCAs.AddCert(p.RootCert)
	return v
}

func (te *testEnv) startBox(h houseConfig, dir string) {
	te.t.Helper()
	cfg := boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: filepath.Join(dir, "state"), LogFile: filepath.Join(dir, "log"), HTTPAddr: h.ip + ":80", P2PPort: 4717, NetNamespace: h.namespace,
		ExtraFlags: []string{"--listen", h.ip, "--https", "", "--renew-look", "3s", "--log", "debug"},
	}
	if h.listensHTTPS {
		cfg.ExtraFlags = append(cfg.ExtraFlags, "--https", h.ip+":443")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		te.t.Fatal(err)
	}
	b, err := boxproc.Start(te.t.Context(), cfg)
	if err != nil {
		te.t.Fatal(err)
	}
	te.boxes[h.name] = b
	te.t.Cleanup(func() {
		b.Stop()
		if logData, err := os.ReadFile(b.LogFile); err == nil && te.t.Failed() {
			lines := slices.DeleteFunc(strings.Split(string(logData), "\n"), func(l string) bool {
				return !strings.Contains(l, "level=INFO") && !strings.Contains(l, "level=WARN") && !strings.Contains(l, "certmagic") && !strings.Contains(l, "visitor")
			})
			te.t.Logf("%s ends:\n%s", h.name, boxproc.LastLines(strings.Join(lines, "\n"), 15))
		}
	})
}

func (te *testEnv) createCircle() {
	te.t.Helper()
	ctx := te.t.Context()
	gate := te.boxes["gate"]
	err := boxapi.CreateCircle.Run(ctx, gate.Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "Gate", BoxName: "gatebox", KeeperCredentials: boxapi.KeeperCredentials{Login: "gina", Password: password}})
	if err != nil {
		te.t.Fatal(err)
	}
	te.joinCircle("mill", "mill", "gate")
	te.joinCircle("oak", "oak", "gate")
	if _, err = boxapi.AddAccount.Call(ctx, gate.Client, boxapi.AddAccountRequest{Login: "mia", FullName: "Mia", Password: password}); err != nil {
		te.t.Fatal(err)
	}
}

// joinCircle has the box of the named house join the circle.
func (te *testEnv) joinCircle(name, keeper, inviter string) {
	te.t.Helper()
	ticket, err := boxapi.InviteBox.Call(te.t.Context(), te.boxes[inviter].Client, boxapi.InviteBoxRequest{AutoApprove: true})
	if err == nil {
		join := boxapi.JoinRequest{TicketText: ticket.Text, HouseName: strings.ToUpper(name[:1]) + name[1:], BoxName: name + "box", KeeperCredentials: boxapi.KeeperCredentials{Login: keeper, Password: password}}
		err = boxapi.JoinCircle.Run(te.t.Context(), te.boxes[name].Client, join, func(boxapi.JoinProgress) {})
	}
	if err != nil {
		te.t.Fatal(err)
	}
}

// setPublicName configures the circle's public domain name.
func (te *testEnv) setPublicName() { te.setPublicNameAt("gate") }

func (te *testEnv) setPublicNameAt(box string) {
	te.t.Helper()
	roots, err := os.ReadFile(te.pebble.EndpointCertFile)
	if err != nil {
		te.t.Fatal(err)
	}
	err = boxapi.SetDomain.Run(te.t.Context(), te.boxes[box].Client, domain.Settings{
		Domain: CircleDomain, Zone: DNSZone, DNSProvider: domain.ProviderRFC2136, NameServer: DNSServerAddr, TSIGKeyName: TSIGKeyName, TSIGSecret: TSIGKey,
		ACMEDirectoryURL: ACMEDirectoryURL, RootCAs: string(roots), Resolvers: []string{DNSServerAddr},
	})
	if err != nil {
		te.t.Fatal(err)
	}
}

// waitFor polls cond until it returns true, and returns how long that took. The second result of
// cond is printed on a timeout.
func (te *testEnv) waitFor(what string, cond func() (bool, any)) time.Duration {
	te.t.Helper()
	took := testkit.Eventually(te.t, te.waitTimeout, pollInterval, func() error {
		if ok, seen := cond(); !ok {
			return fmt.Errorf("%s: %v", what, seen)
		}
		return nil
	})
	te.t.Logf("%s: after %.1f s", what, took.Seconds())
	return took
}

// waitForDNS waits until name resolves to exactly the addresses in want.
func (te *testEnv) waitForDNS(name string, want ...string) time.Duration {
	te.t.Helper()
	return te.waitFor(name+" leads to "+strings.Join(want, " and "), func() (bool, any) {
		got, err := LookupIPv4(name)
		slices.Sort(got)
		return err == nil && slices.Equal(got, want), got
	})
}

// certExpiry returns when the certificate of a box expires, or the zero time if that is not known.
func (te *testEnv) certExpiry(box string) time.Time {
	n, err := boxapi.GetDomain.Get(te.t.Context(), te.boxes[box].Client)
	if err != nil {
		return time.Time{}
	}
	return n.CertExpiry
}

// getViaIP requests a URL from the box at the given IP address, without following redirects.
func (te *testEnv) getViaIP(address, ip string) (*http.Response, string, error) {
	tr := &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: te.rootCAs},
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr)
			return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
		},
	}
	c := &http.Client{Transport: tr, Timeout: defaultTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := c.Get(address)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp, string(b), err
}

// A circle gets a domain name and a certificate, and serves visitors.
func TestPublicName_ServesHTTPSAndFailsOver(t *testing.T) {
	v := newTestEnv(t, 90*time.Second) // certificates are valid for 90 seconds, so they are renewed after one minute
	stopCapture := v.capturePackets()
	v.setPublicName()
	v.waitForDNS(CircleDomain, "127.0.1.1")
	v.waitForDNS("mill."+CircleDomain, "127.0.1.1")
	for _, h := range testHouses {
		v.waitFor("a certificate at "+h.name, func() (bool, any) { e := v.certExpiry(h.name); return !e.IsZero(), e })
	}
	resp, body, err := v.getViaIP("https://"+CircleDomain+"/login", "127.0.1.1")
	if err != nil || resp.StatusCode != 200 || !strings.Contains(body, "Hens") {
		t.Fatalf("the log-in page: %v %v", resp, err)
	}
	resp, _, err = v.getViaIP("http://"+CircleDomain+"/login?x=1", "127.0.1.1")
	if err != nil || resp.StatusCode != http.StatusTemporaryRedirect || resp.Header.Get("Location") != "https://"+CircleDomain+"/login?x=1" {
		t.Errorf("in clear: %v %v", resp, err)
	}
	v.checkDNSFailover(v.checkPasskeyLoginFailover())
	seen := stopCapture()
	if !bytes.Contains(seen, []byte("/login?x=1")) {
		t.Error("what was said in clear was not recorded")
	}
	for _, secret := range []string{password, strings.ReplaceAll(password, " ", "+"), "mia likes"} {
		if bytes.Contains(seen, []byte(secret)) {
			t.Errorf("%q passed the houses' network in clear", secret)
		}
	}
}

// capturePackets starts to capture all traffic to and from the houses, including the house at which
// visitors connect. The returned function stops the capture and returns it.
func (te *testEnv) capturePackets() (stop func() []byte) {
	te.t.Helper()
	file := filepath.Join(te.t.TempDir(), "tap.pcap")
	cmd := exec.Command("tcpdump", "-i", "lo", "--immediate-mode", "-U", "-w", file, "-Z", "root", "net", "127.0.1.0/24")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		te.t.Fatal(err)
	}
	bufio.NewReader(stderr).ReadString('\n') // wait until tcpdump is listening
	end := sync.OnceFunc(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		io.Copy(io.Discard, stderr) // drain until tcpdump exits
		cmd.Wait()
	})
	te.t.Cleanup(end)
	return func() []byte {
		end()
		b, err := os.ReadFile(file)
		if err != nil {
			te.t.Fatal(err)
		}
		return b
	}
}

// checkDNSFailover restarts the box of an offline house with its own HTTPS listener, and checks
// that the domain resolves to both public boxes. It then kills the first public box. Within a
// minute the domain must resolve to the other box alone, and that box must serve visitors as usual.
func (te *testEnv) checkDNSFailover(offline houseConfig) {
	te.t.Helper()
	restarted := offline
	restarted.listensHTTPS = true
	te.startBox(restarted, filepath.Dir(te.boxes[offline.name].StateDir))
	te.waitForDNS(CircleDomain, "127.0.1.1", offline.ip)
	te.waitForDNS(offline.name+"."+CircleDomain, offline.ip)
	te.boxes["gate"].Kill()
	if took := te.waitForDNS(CircleDomain, offline.ip); took > time.Minute {
		te.t.Errorf("the name led to a burnt house for %v", took)
	}
	resp, _, err := te.getViaIP("https://"+CircleDomain+"/login", offline.ip)
	if err != nil || resp.StatusCode != 200 {
		te.t.Errorf("at the house that is left: %v %v", resp, err)
	}
	te.checkCertRenewal(offline)
}

// checkCertRenewal checks that the surviving houses renew the certificate, even though the house
// that ordered the first one is gone, and that visitors get the new certificate.
func (te *testEnv) checkCertRenewal(at houseConfig) {
	te.t.Helper()
	oldExpiry := te.certExpiry(at.name)
	te.waitFor("a certificate that others renewed, at "+at.name, func() (bool, any) {
		resp, _, err := te.getViaIP("https://"+CircleDomain+"/login", at.ip)
		if err != nil {
			return false, err
		}
		ends := resp.TLS.PeerCertificates[0].NotAfter
		return ends.After(oldExpiry), ends
	})
	for _, h := range testHouses[1:] {
		te.waitFor("the same at "+h.name, func() (bool, any) { e := te.certExpiry(h.name); return e.After(oldExpiry), e })
	}
}
