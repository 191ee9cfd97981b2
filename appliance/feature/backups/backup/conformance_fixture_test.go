//go:build long

package backup

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/backups/store"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/network/transport/p2ptransport"
	"redhen/raftnode/storage/chunk"
)

// PlugInDisk returns the driver of package usb for one disk, whose content is dir. TestMain sets it.
var PlugInDisk func(volumeID, dir string, uptime func() time.Duration) Driver

// realTarget is a box with one target, which it reaches through the driver that the product uses.
type realTarget struct {
	*fakeBox
	t      *testing.T
	target Target
	root   string // has the store, at any depth
	// whileOff calls a function while the box that has the store is off.
	whileOff func(func())
}

func newRealTarget(t *testing.T, kind Kind) *realTarget {
	r := &realTarget{fakeBox: newFakeBox(t), t: t, root: t.TempDir(), whileOff: func(fn func()) { fn() }}
	r.raiseLevel()
	switch kind {
	case Directory:
		r.target = r.add(Target{Kind: kind, Path: r.root})
	case Disk:
		r.Register(kind, PlugInDisk("blue", r.root, r.cfg.Uptime))
		r.target = r.add(Target{Kind: kind, Name: "Blue", VolumeID: "blue"})
	case Partner:
		r.pair()
		r.target = r.add(Target{Kind: kind, Name: "Ben"})
	}
	return r
}

// partnerBox runs package partner on a simulated internet.
type partnerBox struct {
	*partner.Service
	t       *testing.T
	name    string
	dir     string
	machine *p2ptest.Machine
	stop    func()
	remotes chan partner.Remote
}

func (b *partnerBox) start() {
	key := identtest.Key(b.name[0])
	host := p2ptest.StartBox(b.t, b.machine, p2p.Config{Key: key})
	service := partner.New(partner.Config{
		BoxKey:    key,
		Host:      host.Host,
		Transport: testkit.Value(p2ptransport.New(p2ptransport.Config{Host: host.Host})),
		StateFile: filepath.Join(b.dir, "partners"),
		Dir:       filepath.Join(b.dir, "backups"),
		Name:      func() string { return b.name },
		Disk:      func() (limit, free, reserve int64) { return 9e9, 6e9, 1e6 },
		Uptime:    func() time.Duration { return time.Since(time.Unix(0, 0)) },
		SaveTarget: func(_ context.Context, _ string, r partner.Remote, _ bool) error {
			b.remotes <- r
			return nil
		},
		MarkTargetLost: func(context.Context, string) error { return nil },
		Logger:         slog.New(slog.DiscardHandler),
	})
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	running.Go(func() { service.Run(ctx) })
	b.Service = service
	b.stop = func() {
		cancel()
		running.Wait()
		host.Stop()
	}
	b.t.Cleanup(b.stop)
}

func (b *partnerBox) waitForStage(id string, want partner.Stage) {
	testkit.WaitUntil(b.t, "the stage "+string(want), 3*time.Minute, 200*time.Millisecond, func() bool {
		p, _ := b.Pairing(id)
		return p.Stage == want
	})
}

// pair lets Ben store the box's backups below r.root.
func (r *realTarget) pair() {
	t := r.t
	network := p2ptest.New(p2ptest.Config{OneWayLatency: 20 * time.Millisecond})
	remotes := make(chan partner.Remote, 8)
	sender := &partnerBox{t: t, name: "Anna", dir: t.TempDir(), machine: network.AddMachine(), remotes: remotes}
	ben := &partnerBox{t: t, name: "Ben", dir: r.root, machine: network.AddMachine()}
	sender.start()
	ben.start()
	offer := testkit.Value(ben.Offer(t.Context(), partner.Offer{QuotaBytes: 1e9}))
	id := testkit.Value(sender.Join(offer.Link(), partner.JoinOptions{}))
	for _, b := range []*partnerBox{sender, ben} {
		b.waitForStage(id, partner.StageComparing)
		testkit.Must(t, b.Approve(id, 0))
	}
	remote := <-remotes
	ben.waitForStage(id, partner.StageDone)
	dial := func(ctx context.Context, _ Target) (format.Store, func() error, error) {
		conn, err := sender.Dial(ctx, "Ben", remote)
		return conn, conn.Close, err
	}
	r.Register(Partner, Driver{
		Open:       dial,
		OpenSource: func(ctx context.Context, t Target) (format.Source, func() error, error) { return dial(ctx, t) },
	})
	r.whileOff = func(fn func()) {
		time.Sleep(time.Second) // Ben prunes after he has answered a commit
		sender.stop()
		ben.stop()
		fn()
		ben.start()
		sender.start()
	}
}

// path returns the path of a file in the store.
func (r *realTarget) path(elements ...string) string {
	return filepath.Join(store.Find(r.root)[0], filepath.Join(elements...))
}

// objectPaths returns the files that hold a chunk.
func (r *realTarget) objectPaths(h chunk.Hash) (paths []string) {
	source := testkit.Value(store.OpenReadOnly(r.path()))
	for _, name := range objectsOf(r.t.Context(), source, testkit.Value(r.keys()).Keys, h) {
		paths = append(paths, r.path("objects", name.String()[:2], name.String()))
	}
	return paths
}

// rewrite changes the bytes of a file.
func (r *realTarget) rewrite(path string, change func(path string, content []byte)) {
	content := testkit.Value(os.ReadFile(path))
	change(path, content)
	testkit.Must(r.t, os.WriteFile(path, content, 0o600))
}

// open opens the target as a run does, until close is called or the test ends.
func (r *realTarget) open() (_ format.Store, close func()) {
	target, closeTarget, err := r.drivers[r.target.Kind].Open(r.t.Context(), r.target)
	testkit.Must(r.t, err)
	close = sync.OnceFunc(func() { testkit.Must(r.t, closeTarget()) })
	r.t.Cleanup(close)
	return target, close
}

// wantRestore checks that the newest backup that a code opens has exactly the given files.
func (r *realTarget) wantRestore(code format.Code, want fileSet) {
	r.t.Helper()
	source, _, close, err := r.OpenSource(r.t.Context(), r.target.ID)
	testkit.Must(r.t, err)
	defer close()
	testkit.Must(r.t, restoreNewest(r.t.Context(), source, code, want))
}

func (r *realTarget) code() format.Code { return testkit.Value(r.keys()).Keys.Code() }

// backUpFor backs up every three days, which is the most that a partner counts at once.
func (r *realTarget) backUpFor(period time.Duration) {
	for range period / (3 * day) {
		r.whileOff(func() { time.Sleep(3 * day) })
		r.mustRun(r.target)
	}
}
