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
	Net          p2ptest.Config // how the simulated internet behaves
	PromoteAfter time.Duration  // see raftnode.Config; 0: 5 seconds
	NoticeHour   time.Duration  // see raftnode.Config
	Pages        bool           // the boxes have theirs, for a Browser
	Mail         alert.Send     // takes the letters of all boxes; needed where a circle has a mail server
	AlarmHour    time.Duration  // see alarm.Config

	Equip func(*Box, *appliance.Config) // changes more at each start; nil: nothing
}

// World is a simulated internet and the boxes on it.
type World struct {
	T   testing.TB
	Net *p2ptest.Net

	cfg   Config
	dir   string
	boxes []*Box
}

// New makes a world without boxes. It ends with the test.
func New(t testing.TB, cfg Config) *World {
	if cfg.PromoteAfter == 0 {
		cfg.PromoteAfter = 5 * time.Second
	}
	w := &World{T: t, Net: p2ptest.New(cfg.Net), cfg: cfg, dir: t.TempDir()}
	t.Cleanup(w.end)
	return w
}

func (w *World) end() {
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
func (w *World) Boxes() []*Box { return w.boxes }

// Box is one box. Its fields stay when it stops and starts again.
type Box struct {
	Name, House          string
	Keeper               string // login of its keeper, once it is in a circle
	Spot                 *p2ptest.Spot
	Log                  *Log                  // what it logged since its first start
	Dir                  string                // its state directory
	Boot                 string                // the folder that is its card; "" = none
	Room                 func() (int64, error) // see appliance.Config; it counts from the next start
	*appliance.Appliance                       // nil while it is off

	w     *World
	stop  func()
	door  *door           // of the pages
	doors context.Context // ends before the box does
	under sync.WaitGroup  // what is under way at the doors
}

// Box starts a fresh box on a spot; it is in no circle.
func (w *World) Box(name, house string, at *p2ptest.Spot) *Box {
	w.T.Helper()
	b := w.Off(name, house, at)
	b.Start()
	return b
}

// Off puts a box on a spot that is yet to be started, and whose disk is empty.
func (w *World) Off(name, house string, at *p2ptest.Spot) *Box {
	b := &Box{Name: name, House: house, Spot: at, Log: &Log{}, Dir: filepath.Join(w.dir, name), w: w}
	w.boxes = append(w.boxes, b)
	return b
}

// ID returns the name of the box among boxes.
func (b *Box) ID() ident.BoxID { return b.About().ID }

// Start puts the cable back, and starts the box from what is on its disk.
func (b *Box) Start() {
	b.w.T.Helper()
	b.Spot.Cut(false)
	b.door = newDoor()
	cfg := appliance.Config{
		HTTP: map[bool]string{true: "localhost:80"}[b.w.cfg.Pages], Door: func(_, _ string) (net.Listener, error) { return b.door, nil },
		Dir: b.Dir, Boot: b.Boot, PromoteAfter: b.w.cfg.PromoteAfter, Underlay: b.Spot.Config, Mail: b.w.cfg.Mail, AlarmHour: b.w.cfg.AlarmHour,
		Room: b.Room, NoticeHour: b.w.cfg.NoticeHour,
		Machine: fstest.MapFS{}, // no temperature of the day changes a test
		Socket:  func(string) (net.Listener, error) { return newSilence(), nil },
		Logger:  slog.New(slog.NewTextHandler(b.Log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	if b.w.cfg.Equip != nil {
		b.w.cfg.Equip(b, &cfg)
	}
	a, err := appliance.Open(cfg)
	if err != nil {
		b.w.T.Fatalf("open %s: %v", b.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	b.Appliance = a
	var closeDoors context.CancelFunc
	b.doors, closeDoors = context.WithCancel(ctx)
	b.stop = func() {
		closeDoors()
		b.under.Wait()
		cancel()
		if err := <-done; err != nil && !errors.Is(err, raftnode.ErrAnew) {
			b.w.T.Errorf("box %s: %v", b.Name, err)
		}
		if strays := statedir.Strays(os.DirFS(b.Dir)); len(strays) > 0 {
			b.w.T.Errorf("box %s has files of no kind that package statedir lists: %q", b.Name, strays)
		}
	}
}

// AtTheDoor has somebody do something at a door of the box. Its context ends when
// the box goes off, which waits for it, as a door does.
func (b *Box) AtTheDoor(ctx context.Context, do func(context.Context) error) error {
	if b.Appliance == nil {
		return errOff
	}
	b.under.Add(1)
	defer b.under.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.doors, cancel)()
	return do(ctx)
}

var errOff = errors.New("box is off")

// Stop ends the box as a planned stop does. It does nothing when the box is off.
func (b *Box) Stop() {
	if b.Appliance != nil {
		b.stop()
		b.Appliance = nil
	}
}

// BeginAnew has the box forget everything, and start as a fresh one.
func (b *Box) BeginAnew() {
	b.w.T.Helper()
	if err := b.Appliance.BeginAnew(); err != nil {
		b.w.T.Fatalf("%s begins anew: %v", b.Name, err)
	}
	b.Stop()
	b.Start()
}

// Crash pulls the plug: on its disk stays what its files held at this moment, and
// nothing that the program would have put down before a planned stop.
func (b *Box) Crash() {
	b.w.T.Helper()
	b.Spot.Cut(true)
	synctest.Wait() // nobody writes a file now
	aside := b.Dir + ".crashed"
	if err := os.CopyFS(aside, os.DirFS(b.Dir)); err != nil {
		b.w.T.Fatal(err)
	}
	b.Stop()
	if err := os.RemoveAll(b.Dir); err != nil {
		b.w.T.Fatal(err)
	}
	if err := os.Rename(aside, b.Dir); err != nil {
		b.w.T.Fatal(err)
	}
}

// Burn crashes the box and destroys its disk.
func (b *Box) Burn() {
	b.w.T.Helper()
	b.Spot.Cut(true)
	b.Stop()
	if err := os.RemoveAll(b.Dir); err != nil {
		b.w.T.Fatal(err)
	}
}

// Until waits until cond holds, and returns how long that took. It looks ten times
// a second, and ends the test after max.
func (w *World) Until(what string, max time.Duration, cond func() bool) time.Duration {
	w.T.Helper()
	begun := time.Now()
	for !cond() {
		if time.Since(begun) > max {
			w.T.Fatalf("not within %v: %s", max, what)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(begun)
}
