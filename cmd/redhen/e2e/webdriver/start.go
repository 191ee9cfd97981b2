package webdriver

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"redhen/cmd/redhen/boxproc"
)

// BrowserKind describes a family of browsers and how to start one.
type BrowserKind struct {
	Name          string
	driverProgram string // the program that implements WebDriver
	// buildCapabilities returns the WebDriver capabilities for a new session.
	buildCapabilities func(Config) (map[string]any, error)
	// needsDisplay is true if the browser needs an X display, which may be a virtual one.
	needsDisplay bool
}

// Config configures how a browser runs.
type Config struct {
	// NewCommand creates the commands that run the WebDriver server and its helper programs, and Dial
	// connects to that server. A test sets them to run the browser on a simulated host, such as a
	// network namespace. If they are nil, the local machine is used.
	NewCommand        func(ctx context.Context, name string, args ...string) *exec.Cmd
	Dial              func(ctx context.Context, network, addr string) (net.Conn, error)
	DisableJavaScript bool // only Firefox can be driven without JavaScript
	// TrustedCAs lists the certificate authorities that Chromium trusts. If the list is not empty,
	// WebKit accepts all certificates.
	TrustedCAs []*x509.Certificate
}

// driverPort is the port on which the WebDriver server listens, on the loopback address of the host
// that runs the browser.
const driverPort = "4444"

// Start starts a browser and stops it when the test ends. It fails the test if no browser of this
// kind is installed.
func (k BrowserKind) Start(t testing.TB, cfg Config) *Browser {
	t.Helper()
	driver, err := findProgram(k.driverProgram, localDriverPath(k.driverProgram))
	if err != nil {
		t.Fatalf("%s: there is no %s; make setup installs it", k.Name, k.driverProgram)
	}
	capabilities, err := k.buildCapabilities(cfg)
	if err != nil {
		t.Fatalf("%s: %v; make setup installs it", k.Name, err)
	}
	home, err := os.MkdirTemp("", "redhen-browser-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := boxproc.RemoveAllWithRetry(home); err != nil {
			t.Error(err)
		}
	})
	env := append(os.Environ(), "HOME="+home, "TMPDIR="+home, "XDG_RUNTIME_DIR="+home, "XDG_CONFIG_HOME=", "XDG_CACHE_HOME=", "XDG_DATA_HOME=",
		"NO_AT_BRIDGE=1", "GTK_USE_PORTAL=0", "DBUS_SESSION_BUS_ADDRESS=disabled:", "LIBGL_ALWAYS_SOFTWARE=1")
	logPath := filepath.Join(home, "log")
	if k.needsDisplay {
		env = append(env, "DISPLAY="+startVirtualDisplay(t, cfg, env, logPath))
	}
	startProcess(t, cfg, env, logPath, nil, driver, "--port="+driverPort)
	b := &Browser{client: &http.Client{Transport: &http.Transport{DialContext: cfg.Dial}}, sessionURL: "http://127.0.0.1:" + driverPort}
	if err := b.startSession(capabilities); err != nil {
		t.Fatalf("start %s: %v\nit said:\n%s", k.Name, err, boxproc.LogTail(logPath, 12))
	}
	if k.needsDisplay { // a browser on an X display picks its own window size, so resize it
		b.post("/window/rect", map[string]int{"x": 0, "y": 0, "width": screenWidth, "height": screenHeight})
	}
	t.Cleanup(func() {
		if _, err := sendCommand[any](b, http.MethodDelete, "", nil); err != nil {
			t.Logf("end %s: %v", k.Name, err)
		}
		b.client.CloseIdleConnections()
	})
	return b
}

// localDriverPath returns the path at which make setup installs a driver that Debian does not
// package. The path is resolved from the directory of a test.
func localDriverPath(driver string) string {
	path, _ := filepath.Abs(filepath.Join("../../../../out/tools/bin", driver)) // fails only without a working directory; the driver is then not found
	return path
}

// startSession waits until the driver listens, and has it start the browser.
func (b *Browser) startSession(capabilities map[string]any) error {
	type session struct{ SessionID string }
	for deadline := time.Now().Add(commandTimeout); ; time.Sleep(20 * time.Millisecond) { // polls in real time, because the WebDriver server is a separate process
		s, err := sendCommand[session](b, http.MethodPost, "/session", map[string]any{"capabilities": map[string]any{"alwaysMatch": capabilities}})
		if err == nil {
			b.sessionURL += "/session/" + s.SessionID
			return nil
		}
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Now().After(deadline) {
			return err
		}
	}
}

// startProcess starts a program that writes its output to logPath. If extra is not nil, the program
// inherits it as file descriptor 3. When the test ends, the program is killed together with all of
// its child processes.
func startProcess(t testing.TB, cfg Config, env []string, logPath string, extra *os.File, name string, args ...string) {
	t.Helper()
	command := cfg.NewCommand
	if command == nil {
		command = exec.CommandContext
	}
	logFile, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer logFile.Close()
	cmd := command(context.Background(), name, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, logFile, logFile
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if extra != nil {
		cmd.ExtraFiles = []*os.File{extra}
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
}

// startVirtualDisplay starts an Xvfb virtual X server and returns its display name.
func startVirtualDisplay(t testing.TB, cfg Config, env []string, logPath string) string {
	t.Helper()
	if _, err := exec.LookPath("Xvfb"); err != nil {
		t.Fatal("there is no Xvfb; make setup installs it")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	startProcess(t, cfg, env, logPath, w, "Xvfb", "-displayfd", "3", "-screen", "0", "1280x1024x24", "-nolisten", "tcp")
	w.Close()
	var n int
	if _, err := fmt.Fscan(r, &n); err != nil {
		t.Fatalf("draw a screen: %v: %s", err, boxproc.LogTail(logPath, 12))
	}
	return fmt.Sprintf(":%d", n)
}

// findProgram returns the path of the first of the programs that is installed. Absolute names may
// be glob patterns.
func findProgram(names ...string) (string, error) {
	for _, name := range names {
		if filepath.IsAbs(name) {
			if found, _ := filepath.Glob(name); len(found) > 0 {
				return found[0], nil
			}
		} else if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("there is no %s", names[0])
}
