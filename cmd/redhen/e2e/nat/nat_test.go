//go:build night

package nat

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier/testkit"
)

const (
	delayDeviceEnv = "REDHEN_TEST_DELAY" // set in the child process that delays packets
	oneWayDelay    = 20 * time.Millisecond
	waitTimeout    = 2 * time.Minute
	password       = "mia likes good eggs"
	uploadSize     = 24 << 20
	pollInterval   = 100 * time.Millisecond
)

func TestMain(m *testing.M) {
	if device := os.Getenv(delayDeviceEnv); device != "" {
		go func() { // exit when the parent process does
			io.Copy(io.Discard, os.Stdin)
			os.Exit(0)
		}()
		fmt.Fprintln(os.Stderr, DelayPackets(device, oneWayDelay, func() { fmt.Println("ready") }))
		os.Exit(1)
	}
	if ips := os.Getenv(ipfsPeersEnv); ips != "" {
		if err := runIPFSPeers(strings.Fields(ips)); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		return
	}
	os.Exit(boxproc.RunTestsWithRedhenBinary(m.Run))
}

// newTestLab creates a simulated internet that delays packets.
func newTestLab(t *testing.T) *SimulatedInternet {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("network namespaces need root")
	}
	for _, p := range []string{"ip", "nft", "rclone", "tcpdump"} {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%s is not installed: make setup", p)
		}
	}
	l, err := New(fmt.Sprintf("rh%d", os.Getpid()%100000))
	t.Cleanup(l.Close)
	if err != nil {
		t.Fatalf("this kernel gives no network namespaces: %v", err)
	}
	startDelayProcess(t, l)
	return l
}

// startDelayProcess starts the child process that delays packets.
func startDelayProcess(t *testing.T, l *SimulatedInternet) {
	t.Helper()
	const device = "slow0"
	cmd := exec.Command("ip", "netns", "exec", l.BackboneNamespace(), os.Args[0])
	cmd.Env = append(os.Environ(), delayDeviceEnv+"="+device)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		t.Fatal("this kernel gives no tun device, which the delay needs")
	}
	if err := l.RouteThroughDevice(device); err != nil {
		t.Fatal(err)
	}
}

// startBox starts a box in a network namespace.
func startBox(t *testing.T, namespace string) *boxproc.Box {
	t.Helper()
	dir := t.TempDir()
	b, err := boxproc.Start(t.Context(), boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: filepath.Join(dir, "state"), LogFile: filepath.Join(dir, "log"),
		HTTPAddr: "127.0.0.1:8080", P2PPort: 4717, NetNamespace: namespace,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Stop()
		if t.Failed() {
			t.Logf("%s ends:\n%s", namespace, boxproc.LogTail(b.LogFile, 12))
		}
	})
	return b
}

// createCircle creates a circle on the first box, has the other boxes join it by ticket, and adds
// the user mia. It returns an app password for mia.
func createCircle(t *testing.T, boxes ...*boxproc.Box) (appPassword string) {
	t.Helper()
	ctx, end := context.WithTimeout(t.Context(), waitTimeout)
	defer end()
	keeper := func(i int) boxapi.KeeperCredentials {
		return boxapi.KeeperCredentials{Login: fmt.Sprint("keeper", i), Password: password}
	}
	err := boxapi.CreateCircle.Run(ctx, boxes[0].Client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "House 0", BoxName: "box0", KeeperCredentials: keeper(0)})
	for i := 1; err == nil && i < len(boxes); i++ {
		var ticket boxapi.Ticket
		if ticket, err = boxapi.InviteBox.Call(ctx, boxes[0].Client, boxapi.InviteBoxRequest{AutoApprove: true}); err == nil {
			join := boxapi.JoinRequest{TicketText: ticket.Text, HouseName: fmt.Sprint("House ", i), BoxName: fmt.Sprint("box", i), KeeperCredentials: keeper(i)}
			err = boxapi.JoinCircle.Run(ctx, boxes[i].Client, join, func(boxapi.JoinProgress) {})
		}
	}
	if err == nil {
		_, err = boxapi.AddAccount.Call(ctx, boxes[0].Client, boxapi.AddAccountRequest{Login: "mia", FullName: "Mia", Password: password})
	}
	var d boxapi.AppPassword
	if err == nil {
		d, err = boxapi.AddAppPassword.Call(ctx, boxes[0].Client, boxapi.AddAppPasswordRequest{Login: "mia", Label: "rclone"})
	}
	if err != nil {
		t.Fatal(err)
	}
	return d.Password
}

// waitForStatus waits until the box's status report satisfies cond, and returns how long that took.
func waitForStatus(t *testing.T, b *boxproc.Box, what string, cond func(status.Report) bool) time.Duration {
	t.Helper()
	return testkit.Eventually(t, waitTimeout, pollInterval, func() error {
		r, err := boxapi.GetStatus.Get(t.Context(), b.Client)
		if err != nil || !cond(r) {
			return fmt.Errorf("%s: %v\n%s", what, err, boxproc.FormatStatus(r))
		}
		return nil
	})
}

func isSettled(r status.Report) bool { return r.IsFullyReplicated() }

// isReachedVia returns a condition that holds if a status report shows the named house as reached
// in the given way.
func isReachedVia(name string, how status.ConnectionKind) func(status.Report) bool {
	return func(r status.Report) bool {
		for _, h := range r.Houses {
			if h.Name == name {
				return h.Connection.Kind == how
			}
		}
		return false
	}
}

// rcloneCommand returns an rclone command, not yet started, that runs in the box's namespace.
func rcloneCommand(t *testing.T, b *boxproc.Box, appPassword string, args ...string) *exec.Cmd {
	t.Helper()
	obscured, err := exec.Command("rclone", "obscure", appPassword).Output()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "ip", append([]string{"netns", "exec", b.NetNamespace, "rclone", "--config", "/dev/null",
		"--webdav-url", b.URL() + "/dav/mia", "--webdav-user", "mia", "--webdav-pass", strings.TrimSpace(string(obscured)),
		"--webdav-vendor", "other", "--retries", "1", "--low-level-retries", "3"}, args...)...)
	return cmd
}

// capturePackets starts to capture the network traffic of a namespace. The returned function stops
// the capture and returns it.
func capturePackets(t *testing.T, namespace string) (stop func() []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tap.pcap")
	cmd := exec.Command("ip", "netns", "exec", namespace, "tcpdump", "-i", "eth0", "--immediate-mode", "-U", "-w", file, "-Z", "root")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	bufio.NewReader(stderr).ReadString('\n') // wait until tcpdump is listening
	ended := false
	end := func() {
		if !ended {
			cmd.Process.Signal(syscall.SIGTERM)
			go io.Copy(io.Discard, stderr) // drain until tcpdump exits
			cmd.Wait()
			ended = true
		}
	}
	t.Cleanup(end)
	return func() []byte {
		end()
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
}

// writeMarkedFile writes a file of the given size that contains a marker string in every kilobyte.
func writeMarkedFile(t *testing.T, size int) (path, marker string, content []byte) {
	t.Helper()
	raw := make([]byte, 16)
	rand.Read(raw) // never fails
	marker = hex.EncodeToString(raw)
	filler := make([]byte, 1024-len(marker))
	for len(content) < size {
		rand.Read(filler) // otherwise the chunks would be identical
		content = append(append(content, marker...), filler...)
	}
	path = filepath.Join(t.TempDir(), "photo.jpg")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, marker, content
}

// Boxes behind the kernel's NAT pair by ticket and form a circle. They connect directly where the
// routers allow it. Otherwise the public host relays their traffic, and that host never sees
// plaintext. An upload completes intact even if the house's public address changes while it runs.
func TestNAT_BoxesPairAndSurviveAddressChange(t *testing.T) {
	for _, c := range []struct {
		name   string
		random [2]bool
		noUDP  bool
		want   status.ConnectionKind
	}{
		{"both like most homes", [2]bool{false, false}, false, status.ConnDirect},
		{"both with random ports", [2]bool{true, true}, false, status.ConnRelayed},
		{"one lets no UDP pass", [2]bool{false, false}, true, status.ConnRelayed},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTestLab(t)
			host, err := l.AddPublicHost()
			if err != nil {
				t.Fatal(err)
			}
			var homes [2]*Home
			for i, random := range c.random {
				if homes[i], err = l.AddHome(random); err != nil {
					t.Fatal(err)
				}
			}
			if c.noUDP {
				if err := homes[0].BlockUDP(); err != nil {
					t.Fatal(err)
				}
			}
			boxes := []*boxproc.Box{startBox(t, host), startBox(t, homes[0].BoxNamespace), startBox(t, homes[1].BoxNamespace)}
			appPassword := createCircle(t, boxes...)
			t.Logf("linked as wanted after %v", waitForStatus(t, boxes[1], "a link", isReachedVia("House 2", c.want)))
			waitForStatus(t, boxes[1], "all is safe", isSettled)
			uploadDuringAddressChange(t, l, homes[0], boxes, appPassword, c.want)
		})
	}
}

func uploadDuringAddressChange(t *testing.T, _ *SimulatedInternet, home *Home, boxes []*boxproc.Box, appPassword string, want status.ConnectionKind) {
	path, marker, content := writeMarkedFile(t, uploadSize)
	stopCapture := capturePackets(t, boxes[0].NetNamespace)
	up := rcloneCommand(t, boxes[1], appPassword, "copy", path, ":webdav:", "--bwlimit", "4M")
	var output bytes.Buffer
	up.Stdout, up.Stderr = &output, &output
	started := time.Now()
	if err := up.Start(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second) // let the upload get under way
	if err := home.ChangePublicAddress(); err != nil {
		t.Error(err)
	}
	moved := time.Now()
	if err := up.Wait(); err != nil {
		t.Fatalf("rclone: %v\n%s", err, output.String())
	}
	t.Logf("copied in %v, moved after %v", time.Since(started), moved.Sub(started))
	t.Logf("as wanted again after another %v", waitForStatus(t, boxes[1], "the link again", isReachedVia("House 2", want)))
	waitForStatus(t, boxes[1], "all is safe again", isSettled)
	var got bytes.Buffer
	down := rcloneCommand(t, boxes[2], appPassword, "cat", ":webdav:photo.jpg")
	down.Stdout = &got
	if err := down.Run(); err != nil || !bytes.Equal(got.Bytes(), content) {
		t.Fatalf("at the other house: %d bytes of %d, %v", got.Len(), len(content), err)
	}
	captured := stopCapture()
	if len(captured) < uploadSize {
		t.Errorf("only %d bytes were recorded at the host that relays", len(captured))
	}
	if bytes.Contains(captured, []byte(marker)) {
		t.Error("plain text was seen at the host that relays")
	}
}

// The packet capture would show plaintext if there were any.
func TestCapturePackets_SeesPlaintext(t *testing.T) {
	l := newTestLab(t)
	host, err := l.AddPublicHost()
	if err != nil {
		t.Fatal(err)
	}
	home, err := l.AddHome(false)
	if err != nil {
		t.Fatal(err)
	}
	stopCapture := capturePackets(t, host)
	cmd := exec.Command("ip", "netns", "exec", home.BoxNamespace, "bash", "-c", "for i in 1 2 3; do echo cluck-cluck-cluck >/dev/udp/8.1.0.2/9; sleep 0.2; done")
	started := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	time.Sleep(time.Second) // on a busy machine the last packets arrive late
	if !bytes.Contains(stopCapture(), []byte("cluck-cluck-cluck")) {
		t.Errorf("nothing was seen in %v", time.Since(started))
	}
}
