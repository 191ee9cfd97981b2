// Package appliancetest runs a whole circle of real boxes in one process, on a
// simulated internet and a simulated clock: only the sockets are not real.
//
// It is for tests inside a testing/synctest bubble:
//
//	synctest.Test(t, func(t *testing.T) {
//		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 25 * time.Millisecond}})
//		oak := w.Box("oak", "Oak Street", w.Net.Spot())
//		oak.Found("Henhouse", "ada")
//		mill := w.Box("mill", "Mill Lane", w.Net.Router(p2ptest.PortRestricted).Spot())
//		mill.Join(oak, "bert")
//		…
//	})
//
// Helpers end the test when what they do does not work.
package appliancetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/appliance"
	"redhen/appliance/health/alert"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// Config says how the boxes of a World run.
type Config struct {
	Net                p2ptest.Config // how the simulated internet behaves
	SecondVoterDelay   time.Duration  // see raftnode.Config; 0: 5 seconds
	EvictionNoticeHour time.Duration  // see raftnode.Config
	EnableWebUI        bool           // the boxes have theirs, for a Browser
	SendMail           alert.SendFunc // takes the letters of all boxes; needed where a circle has a mail server
	AlertHour          time.Duration  // see alarm.Config

	ModifyConfig func(*Box, *appliance.Config) // changes more at each start; nil: nothing
}

// Env is a simulated internet and the boxes on it.
type Env struct {
	T   testing.TB
	Net *p2ptest.Network

	cfg     Config
	tempDir string
	boxes   []*Box
}

// New makes a world without boxes. It ends with the test.
func New(t testing.TB, cfg Config) *Env {
	if cfg.SecondVoterDelay == 0 {
		cfg.SecondVoterDelay = 5 * time.Second
	}
	w := &Env{T: t, Net: p2ptest.New(cfg.Net), cfg: cfg, tempDir: t.TempDir()}
	t.Cleanup(w.cleanup)
	return w
}

func (w *Env) cleanup() {
	for _, b := range w.boxes {
		if w.T.Failed() {
			w.T.Logf("%s said at last:\n%s", b.Name, b.Log.tail(40))
		}
	}
	var wg sync.WaitGroup
	for _, b := range w.boxes {
		wg.Go(b.Stop)
	}
	wg.Wait()
}

// Boxes returns the boxes in the order in which they came.
func (w *Env) Boxes() []*Box { return w.boxes }

// Box is one box. Its fields stay when it stops and starts again.
type Box struct {
	Name, House          string
	KeeperLogin          string // login of its keeper, once it is in a circle
	Machine              *p2ptest.Machine
	Log                  *LogBuffer            // what it logged since its first start
	StateDir             string                // its state directory
	BootDir              string                // the folder that is its card; "" = none
	FreeSpace            func() (int64, error) // see appliance.Config; it counts from the next start
	*appliance.Appliance                       // nil while it is off

	env            *Env
	shutdown       func()
	webListener    *pipeListener   // of the pages
	requestCtx     context.Context // ends before the box does
	activeRequests sync.WaitGroup  // what is under way at the doors
}

// StartBox starts a fresh box on a spot; it is in no circle.
func (env *Env) StartBox(name, house string, machine *p2ptest.Machine) *Box {
	env.T.Helper()
	b := env.AddStoppedBox(name, house, machine)
	b.Start()
	return b
}

// AddStoppedBox puts a box on a spot that is yet to be started, and whose disk is empty.
func (w *Env) AddStoppedBox(name, house string, machine *p2ptest.Machine) *Box {
	b := &Box{Name: name, House: house, Machine: machine, Log: &LogBuffer{}, StateDir: filepath.Join(w.tempDir, name), env: w}
	w.boxes = append(w.boxes, b)
	return b
}

// ID returns the name of the box among boxes.
func (b *Box) ID() ident.BoxID { return b.BoxInfo().ID }

// Start puts the cable back, and starts the box from what is on its disk.
func (b *Box) Start() {
	b.env.T.Helper()
	b.Machine.SetUnplugged(false)
	b.webListener = newPipeListener()
	cfg := appliance.Config{
		HTTPAddr: map[bool]string{true: "localhost:80"}[b.env.cfg.EnableWebUI], ListenHTTP: func(_, _ string) (net.Listener, error) { return b.webListener, nil },
		Dir: b.StateDir, BootDir: b.BootDir, PromoteAfter: b.env.cfg.SecondVoterDelay, OverrideP2PConfig: b.Machine.HostConfig, SendMail: b.env.cfg.SendMail, AlertHour: b.env.cfg.AlertHour,
		FreeSpace: b.FreeSpace, EvictionNoticeHour: b.env.cfg.EvictionNoticeHour,
		MachineFS:    fstest.MapFS{}, // no temperature of the day changes a test
		ListenSocket: func(string) (net.Listener, error) { return newIdleListener(), nil },
		Logger:       slog.New(slog.NewTextHandler(b.Log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	if b.env.cfg.ModifyConfig != nil {
		b.env.cfg.ModifyConfig(b, &cfg)
	}
	a, err := appliance.Open(cfg)
	if err != nil {
		b.env.T.Fatalf("open %s: %v", b.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	b.Appliance = a
	var cancelRequests context.CancelFunc
	b.requestCtx, cancelRequests = context.WithCancel(ctx)
	b.shutdown = func() {
		cancelRequests()
		b.activeRequests.Wait()
		cancel()
		if err := <-done; err != nil && !errors.Is(err, raftnode.ErrRestartRequired) {
			b.env.T.Errorf("box %s: %v", b.Name, err)
		}
		if strays := statedir.UnknownFiles(os.DirFS(b.StateDir)); len(strays) > 0 {
			b.env.T.Errorf("box %s has files of no kind that package statedir lists: %q", b.Name, strays)
		}
	}
}

// RunAsRequest has somebody do something at a door of the box. Its context ends when
// the box goes off, which waits for it, as a door does.
func (b *Box) RunAsRequest(ctx context.Context, fn func(context.Context) error) error {
	if b.Appliance == nil {
		return errBoxStopped
	}
	b.activeRequests.Add(1)
	defer b.activeRequests.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.requestCtx, cancel)()
	return fn(ctx)
}

var errBoxStopped = errors.New("box is off")

// Stop ends the box as a planned stop does. It does nothing when the box is off.
func (b *Box) Stop() {
	if b.Appliance != nil {
		b.shutdown()
		b.Appliance = nil
	}
}

// ResetAndRestart has the box forget everything, and start as a fresh one.
func (b *Box) ResetAndRestart() {
	b.env.T.Helper()
	if err := b.Appliance.FactoryReset(); err != nil {
		b.env.T.Fatalf("%s begins anew: %v", b.Name, err)
	}
	b.Stop()
	b.Start()
}

// Crash pulls the plug: on its disk stays what its files held at this moment, and
// nothing that the program would have put down before a planned stop.
func (b *Box) Crash() {
	b.env.T.Helper()
	b.Machine.SetUnplugged(true)
	synctest.Wait() // nobody writes a file now
	crashedCopy := b.StateDir + ".crashed"
	if err := os.CopyFS(crashedCopy, os.DirFS(b.StateDir)); err != nil {
		b.env.T.Fatal(err)
	}
	b.Stop()
	if err := os.RemoveAll(b.StateDir); err != nil {
		b.env.T.Fatal(err)
	}
	if err := os.Rename(crashedCopy, b.StateDir); err != nil {
		b.env.T.Fatal(err)
	}
}

// Destroy crashes the box and destroys its disk.
func (b *Box) Destroy() {
	b.env.T.Helper()
	b.Machine.SetUnplugged(true)
	b.Stop()
	if err := os.RemoveAll(b.StateDir); err != nil {
		b.env.T.Fatal(err)
	}
}

// WaitUntil waits until cond holds, and returns how long that took. It looks ten times
// a second, and ends the test after max.
func (w *Env) WaitUntil(what string, timeout time.Duration, cond func() bool) time.Duration {
	w.T.Helper()
	start := time.Now()
	for !cond() {
		if time.Since(start) > timeout {
			w.T.Fatalf("not within %v: %s", timeout, what)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(start)
}
