// Package boxproc runs boxes as child processes of this program, each with a state
// folder and ports of its own on the loopback address, and ends them by their
// process IDs. A child ends by itself when this process is gone, however it ended.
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
)

// Patience of the parent, for slow machines.
const (
	startTimeout = 3 * time.Minute
	stopTimeout  = time.Minute
	pollInterval = 20 * time.Millisecond
)

// Config says how a box runs.
type Config struct {
	Program    string // the path of redhen
	StateDir   string // state directory
	LogFile    string // file that gets what it prints
	HTTPAddr   string // "127.0.0.1:port"; see FreePort
	P2PPort    int
	ServeOnLAN bool // the pages are at all addresses of the machine
	// NetNamespace is the network namespace in which it runs, reached by other boxes at all its
	// addresses; "" = this one, and the loopback address alone.
	NetNamespace string
	// ExtraFlags are given to redhen run after all others, and win over them.
	ExtraFlags []string
}

// Box is a running child.
type Box struct {
	Config
	*api.Client

	cmd    *exec.Cmd
	stdin  io.Closer     // the child ends when it is closed
	exited chan struct{} // closed when the process is gone
}

// Start starts a box and returns when it answers.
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
	args := []string{cfg.Program, "run", "--state", cfg.StateDir, "--http", httpAddr, "--p2p", fmt.Sprint(cfg.P2PPort),
		"--no-lan", "--promote-after", "1s", "--with-parent"}
	if cfg.NetNamespace == "" {
		args = append(args, "--listen", "127.0.0.1")
	} else {
		args = append([]string{"ip", "netns", "exec", cfg.NetNamespace}, args...)
	}
	args = append(args, cfg.ExtraFlags...)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the parent
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start box: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start box: %w", err)
	}
	b := &Box{Config: cfg, Client: api.NewClient(cfg.StateDir), cmd: cmd, stdin: input, exited: make(chan struct{})}
	go func() { // ends with the process
		cmd.Wait() // how it ended says its log
		close(b.exited)
	}()
	if err := b.waitUntilReady(ctx); err != nil {
		b.Kill()
		return nil, err
	}
	return b, nil
}

// waitUntilReady waits until the box answers.
func (b *Box) waitUntilReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if _, err := b.BoxInfo(ctx); err == nil {
			return nil
		}
		select {
		case <-b.exited:
			return fmt.Errorf("box ended at once:\n%s", LogTail(b.LogFile, 8))
		case <-ctx.Done():
			return fmt.Errorf("box does not answer: %w; it said last:\n%s", ctx.Err(), LogTail(b.LogFile, 8))
		case <-time.After(pollInterval):
		}
	}
}

// URL is where its pages are, without a slash at the end.
func (b *Box) URL() string { return "http://" + b.HTTPAddr }

// Exited is closed when the process is gone.
func (b *Box) Exited() <-chan struct{} { return b.exited }

// PID is the process.
func (b *Box) PID() int { return b.cmd.Process.Pid }

// Stop has the box end in good order, and kills it when it does not; its log says so.
func (b *Box) Stop() {
	b.stdin.Close()
	b.cmd.Process.Signal(syscall.SIGTERM) // fails when it is gone already
	select {
	case <-b.exited:
	case <-time.After(stopTimeout):
		b.Kill()
		b.appendToLog(fmt.Sprintf("the box did not end within %v, and was killed", stopTimeout))
	}
}

// appendToLog adds a line of the parent to the log.
func (b *Box) appendToLog(line string) {
	log, err := os.OpenFile(b.LogFile, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return // its folder is gone: nobody reads it any more
	}
	defer log.Close()
	fmt.Fprintln(log, line)
}

// StopAll stops boxes side by side; nil ones are passed over.
func StopAll(boxes ...*Box) {
	var all sync.WaitGroup
	for _, b := range boxes {
		if b != nil {
			all.Go(b.Stop)
		}
	}
	all.Wait()
}

// Kill ends the box as a fire would, and returns when the process is gone.
func (b *Box) Kill() {
	b.cmd.Process.Kill() // fails when it is gone already
	<-b.exited
}

// RunCommand runs one redhen command on a box's state directory and returns what it printed.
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

// StartOnFreePorts starts the box of a name below dir, on free ports.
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
		Program: program, StateDir: filepath.Join(dir, name), LogFile: filepath.Join(dir, name+".log"),
		HTTPAddr: fmt.Sprintf("127.0.0.1:%d", httpPort), P2PPort: p2p,
	})
}
