// Package boxproc runs boxes as child processes of this program. Each box has its own state
// directory and its own ports on the loopback address, and is stopped by its process ID. A child
// exits by itself when this process exits, however that happens.
package boxproc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

// How long the parent process waits for a box to start and to stop, and how often it polls a
// starting box. The timeouts allow for slow machines.
const (
	startTimeout      = 3 * time.Minute
	stopTimeout       = time.Minute
	readyPollInterval = 20 * time.Millisecond
)

// Config describes how to run a box.
type Config struct {
	BinaryPath string // path of the redhen binary
	StateDir   string
	LogFile    string // receives the box's output
	HTTPAddr   string // "127.0.0.1:port"; see FreePort
	P2PPort    int
	ServeOnLAN bool // serve the web UI on all addresses of the machine
	// NetNamespace is the network namespace in which the box runs. Other boxes can then reach it at
	// all its addresses. If it is empty, the box runs in the current namespace and listens for
	// other boxes only on the loopback address.
	NetNamespace string
	// ExtraFlags are passed to "redhen run" after all other flags, so they take precedence.
	ExtraFlags []string
}

// Box is a box that runs as a child process.
type Box struct {
	Config
	*api.Client

	cmd    *exec.Cmd
	stdin  io.Closer     // the child exits when this is closed
	exited chan struct{} // closed when the process has exited
}

// Start starts a box and waits until it answers requests.
func Start(ctx context.Context, cfg Config) (*Box, error) {
	log, err := os.OpenFile(cfg.LogFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("start box: %w", err)
	}
	defer log.Close()
	httpAddr := cfg.HTTPAddr
	if cfg.ServeOnLAN {
		httpAddr = strings.TrimPrefix(httpAddr, "127.0.0.1")
	}
	args := []string{cfg.BinaryPath, "run", "--state", cfg.StateDir, "--http", httpAddr, "--p2p", fmt.Sprint(cfg.P2PPort),
		"--no-lan", "--promote-after", "1s", "--with-parent"}
	if cfg.NetNamespace == "" {
		args = append(args, "--listen", "127.0.0.1")
	} else {
		args = append([]string{"ip", "netns", "exec", cfg.NetNamespace}, args...)
	}
	args = append(args, cfg.ExtraFlags...)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the parent
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start box: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start box: %w", err)
	}
	b := &Box{Config: cfg, Client: api.NewClient(cfg.StateDir), cmd: cmd, stdin: input, exited: make(chan struct{})}
	go func() { // exits with the process
		cmd.Wait() // the error is ignored, because the box's log shows how it exited
		close(b.exited)
	}()
	if err := b.waitUntilReady(ctx); err != nil {
		b.Kill()
		return nil, err
	}
	return b, nil
}

// waitUntilReady waits until the box answers requests.
func (b *Box) waitUntilReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if _, err := boxapi.GetBox.Get(ctx, b.Client); err == nil {
			return nil
		}
		select {
		case <-b.exited:
			return fmt.Errorf("box exited immediately:\n%s", LogTail(b.LogFile, 8))
		case <-ctx.Done():
			return fmt.Errorf("box does not respond: %w; last log lines:\n%s", ctx.Err(), LogTail(b.LogFile, 8))
		case <-time.After(readyPollInterval):
		}
	}
}

// URL returns the base URL of the box's web UI, without a trailing slash.
func (b *Box) URL() string { return "http://" + b.HTTPAddr }

// PID returns the ID of the box's process.
func (b *Box) PID() int { return b.cmd.Process.Pid }

// Stop shuts the box down gracefully. If the box does not exit in time, Stop kills it and notes
// that in the box's log.
func (b *Box) Stop() {
	b.stdin.Close()
	b.cmd.Process.Signal(syscall.SIGTERM) // fails if the process has already exited
	select {
	case <-b.exited:
	case <-time.After(stopTimeout):
		b.Kill()
		b.appendToLog(fmt.Sprintf("the box did not end within %v, and was killed", stopTimeout))
	}
}

// appendToLog appends a line from the parent to the box's log.
func (b *Box) appendToLog(line string) {
	log, err := os.OpenFile(b.LogFile, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return // the directory is gone, so nobody will read the log
	}
	defer log.Close()
	fmt.Fprintln(log, line)
}

// StopAll stops boxes concurrently. It skips nil entries.
func StopAll(boxes ...*Box) {
	var all sync.WaitGroup
	for _, b := range boxes {
		if b != nil {
			all.Go(b.Stop)
		}
	}
	all.Wait()
}

// Kill kills the box's process with SIGKILL, which simulates the sudden loss of the box, and waits
// until the process has exited.
func (b *Box) Kill() {
	b.cmd.Process.Kill() // fails if the process has already exited
	<-b.exited
}

// RunCommand runs the redhen binary at program with args and --json on the state directory dir, and
// returns its standard output. The command reads input as its standard input.
func RunCommand(ctx context.Context, program, dir, input string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, append([]string{"--state", dir, "--json"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("redhen %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return out, nil
}

// StartOnFreePorts starts a box on free ports. Its state directory and log file are in dir and are
// named after name.
func StartOnFreePorts(ctx context.Context, program, dir, name string) (*Box, error) {
	httpPort, err := FreePort()
	if err != nil {
		return nil, err
	}
	p2p, err := FreePort()
	if err != nil {
		return nil, err
	}
	return Start(ctx, Config{
		BinaryPath: program, StateDir: filepath.Join(dir, name), LogFile: filepath.Join(dir, name+".log"),
		HTTPAddr: fmt.Sprintf("127.0.0.1:%d", httpPort), P2PPort: p2p,
	})
}
