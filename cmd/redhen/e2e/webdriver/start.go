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

// BrowserKind is a family of browsers.
type BrowserKind struct {
	Name          string
	driverProgram string // the program that speaks the protocol
	// capabilities is what a new browser is to be like.
	capabilities func(Config) (map[string]any, error)
	// needsDisplay says that the browser needs one, if only a drawn one.
	needsDisplay bool
}

// Config says how a browser runs.
type Config struct {
	// Command and Dial run a program, and connect to it, where the phone is; nil: here.
	Command           func(ctx context.Context, name string, args ...string) *exec.Cmd
	Dial              func(ctx context.Context, network, addr string) (net.Conn, error)
	DisableJavaScript bool // pages run no scripts; Firefox alone can be driven so
	// TrustedCAs are authorities that Chromium believes. With any, WebKit believes all.
	TrustedCAs []*x509.Certificate
}

// driverPort is where the driver listens, on the loopback address of the phone.
const driverPort = "4444"

// Start starts a browser, which ends with the test. It fails the test when
// the machine has none of this kind.
func (k BrowserKind) Start(t testing.TB, cfg Config) *Browser {
	t.Helper()
	driver, err := findProgram(k.driverProgram, localDriverPath(k.driverProgram))
	if err != nil {
		t.Fatalf("%s: there is no %s; make setup installs it", k.Name, k.driverProgram)
	}
	capabilities, err := k.capabilities(cfg)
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
	if k.needsDisplay { // whose windows are as large as they like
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

// localDriverPath is where make setup puts a driver that no package of Debian's has, seen from the
// folder of a test.
func localDriverPath(driver string) string {
	path, _ := filepath.Abs(filepath.Join("../../../../out", driver, "bin", driver)) // fails without a folder: then it is not there
	return path
}

// startSession has the driver start the browser, as soon as it listens.
func (b *Browser) startSession(capabilities map[string]any) error {
	type session struct{ SessionID string }
	for deadline := time.Now().Add(commandTimeout); ; time.Sleep(20 * time.Millisecond) { // a real process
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

// startProcess runs a program until the test ends; with it ends all that it started.
func startProcess(t testing.TB, cfg Config, env []string, logPath string, extra *os.File, name string, args ...string) {
	t.Helper()
	command := cfg.Command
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

// startVirtualDisplay draws a screen that nobody sees, and returns its name.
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

// findProgram returns the first of these programs that is there.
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
