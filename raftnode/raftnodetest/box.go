package raftnodetest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing/synctest"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// Box is one box; its fields stay when it crashes and restarts.
type Box struct {
	Name, House string
	Key         ident.Key
	KeeperKey   ident.Key
	Account     ident.AccountID
	dir         string
	Node        *raftnode.Node // nil while it is down
	Chunks      *chunk.Store
	Log         *raftlog.Log
	Disk        *Disk

	// BeforeOpen is called before the Node is opened; an error ends the start there. nil: nothing.
	BeforeOpen func(raftnode.Config) error

	circle         *Circle
	runningNode    atomic.Pointer[raftnode.Node]
	generation     atomic.Uint64 // grows when it starts and when it goes down
	failureAllowed atomic.Bool
	exitErr        atomic.Pointer[error]
	exited         chan struct{} // closed when the Node ends
	clockOffset    atomic.Int64  // seconds by which its clock on the wall is wrong
	maxChunkBytes  atomic.Int64  // see SetFreeSpace
	shutdownFunc   func()
}

// Generation tells one run of the box from another: it is odd while the box is up, and
// never the same again. An answer counts only when it is the same before and after.
func (b *Box) Generation() uint64 { return b.generation.Load() }

// ErrBoxDown says that a box is down.
var ErrBoxDown = errors.New("the box is down")

// RunningNode returns the box's Node; ErrBoxDown when there is none. Unlike the field it
// may be asked while another goroutine starts and stops the box.
func (b *Box) RunningNode() (*raftnode.Node, error) {
	if n := b.runningNode.Load(); n != nil {
		return n, nil
	}
	return nil, ErrBoxDown
}

// AllowFailure lets the box end by itself without failing the test.
func (b *Box) AllowFailure() { b.failureAllowed.Store(true) }

// ExitError returns why the box ended by itself since it was started; nil while it did not.
func (b *Box) ExitError() error {
	if err := b.exitErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Start starts a box that is down, from what is on its disk.
func (b *Box) Start() error {
	logger := slog.New(b.circle.Logs.newHandler(b.Name, b.circle.cfg.Logger))
	log, err := b.openLog(logger)
	if err != nil {
		return err
	}
	var chunks *chunk.Store
	freeSpace := func() (int64, error) { return b.freeSpace(chunks) }
	chunks, err = chunk.Open(chunk.Config{FS: b.fileSystem(), Dir: filepath.Join(b.dir, statedir.ChunksDir), Now: b.now, Logger: logger, FreeSpace: freeSpace})
	if err != nil {
		return err
	}
	stopLog := b.runLog(log)
	cfg := raftnode.Config{
		Box: b.Key.BoxID(), Dir: b.dir, RaftLog: log, Chunks: chunks, Net: b.circle.Mesh.Join(b.Key.BoxID()),
		Logger: logger, SecondVoterDelay: b.circle.cfg.SecondVoterDelay, FallbackPeers: b.circle.boxIDs(), FS: b.fileSystem(),
		RetainedLogEntries: b.circle.cfg.RetainedLogEntries, CompactionThreshold: b.circle.cfg.CompactionThreshold,
		GCInterval: b.circle.cfg.GCInterval, EndedSpaceRetention: b.circle.cfg.EndedSpaceRetention, NoticeHourLength: b.circle.cfg.NoticeHourLength, GCGracePeriod: b.circle.cfg.GCGracePeriod, Now: b.now, SalvageLog: b.salvageLog,
		KeeperReserveDivisor: b.circle.cfg.KeeperReserveDivisor,
	}
	var node *raftnode.Node
	if b.BeforeOpen != nil {
		err = b.BeforeOpen(cfg)
	}
	if err == nil {
		node, err = raftnode.Open(cfg)
	}
	if err != nil {
		stopLog()
		b.circle.Mesh.Leave(b.Key.BoxID())
		return err
	}
	stopNode := b.runNode(node)
	b.Node, b.Chunks, b.Log = node, chunks, log
	b.shutdownFunc = func() {
		stopNode()
		stopLog()
		if err := chunks.Close(); err != nil && !b.Disk.IsPoweredOff() {
			b.circle.T.Errorf("box %s: %v", b.Name, err)
		}
	}
	b.runningNode.Store(node)
	b.generation.Add(1)
	return nil
}

// disconnect has nobody hear anything of the box from now on.
func (b *Box) disconnect() {
	if generation := b.generation.Load(); generation%2 == 1 {
		b.generation.CompareAndSwap(generation, generation+1)
	}
	b.circle.Mesh.Leave(b.Key.BoxID())
}

func (b *Box) fileSystem() vfs.FS {
	if b.circle.cfg.UseRealDisk {
		return vfs.OS{}
	}
	return b.Disk
}

// openLog opens the raft log; one that is damaged is set aside, as a box does.
func (b *Box) openLog(logger *slog.Logger) (*raftlog.Log, error) {
	cfg := raftlog.Config{FS: b.fileSystem(), Dir: filepath.Join(b.dir, statedir.RaftLogDir), SegmentBytes: 256 << 10, Logger: logger}
	log, err := raftlog.Open(cfg)
	if !errors.Is(err, raftlog.ErrDamaged) || b.circle.cfg.UseRealDisk {
		return log, err
	}
	logger.Error("raft log damaged", "err", err)
	if err := b.Disk.moveDirContents(cfg.Dir, b.quarantineDir()); err != nil {
		return nil, err
	}
	return raftlog.Open(cfg)
}

// quarantineDir is where a damaged raft log is kept.
func (b *Box) quarantineDir() string {
	return filepath.Join(b.dir, statedir.RaftLogDir+statedir.SuffixQuarantined+"0")
}

func (b *Box) salvageLog() (raftlog.EntriesByShard, error) {
	return raftlog.Salvage(raftlog.Config{FS: b.fileSystem(), Dir: b.quarantineDir(), Logger: slog.New(slog.DiscardHandler)})
}

// DeleteLog takes the raft log away from a box that is down.
func (b *Box) DeleteLog() error { return b.Disk.clearDir(filepath.Join(b.dir, statedir.RaftLogDir)) }

func (b *Box) runLog(log *raftlog.Log) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = log.Run(ctx) }) // a stopped log stops the Node, which reports
	return func() {
		cancel()
		wg.Wait()
	}
}

func (b *Box) runNode(node *raftnode.Node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	exited := make(chan struct{})
	b.exitErr.Store(nil)
	b.exited = exited
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(exited)
		defer func() {
			if r := recover(); r != nil && !b.Disk.IsPoweredOff() { // without power its end may be any
				panic(r)
			}
		}()
		err := node.Run(ctx)
		if err == nil {
			return
		}
		b.exitErr.Store(&err)
		if !b.failureAllowed.Load() && !b.Disk.IsPoweredOff() && !errors.Is(err, raftnode.ErrRestartRequired) {
			b.circle.T.Errorf("box %s: %v", b.Name, err)
		}
	})
	wg.Go(func() {
		select {
		case <-b.Disk.PowerLost(): // the power of the disk is that of the box
			b.disconnect()
		case <-exited:
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// Crash ends a box as kill -9 does: at once off the network, and with everything that
// was written on its disk, synced or not. It needs a synctest bubble.
func (b *Box) Crash() { b.kill(false) }

// CutPower ends a box as a power cut does: of what was not synced, anything may be on
// its disk. After CutPowerAt it follows the cut that has happened.
func (b *Box) CutPower() { b.kill(true) }

func (b *Box) kill(cutPower bool) {
	if b.Node == nil {
		return
	}
	b.disconnect()
	synctest.Wait() // nobody is in the middle of a write
	b.Disk.CutPower()
	snapshotDir := b.dir + ".left"
	if err := copyDir(snapshotDir, b.dir); err != nil {
		b.circle.T.Errorf("crash %s: %v", b.Name, err)
	}
	b.stopNode()
	if err := errors.Join(os.RemoveAll(b.dir), os.Rename(snapshotDir, b.dir), b.Disk.prepareRestart(cutPower)); err != nil {
		b.circle.T.Errorf("crash %s: %v", b.Name, err)
	}
}

// Stop ends a box as a planned stop does: leadership moves away first.
func (b *Box) Stop() {
	if b.Node != nil {
		b.stopNode()
		b.circle.Mesh.Leave(b.Key.BoxID())
	}
}

func (b *Box) stopNode() {
	b.generation.Store((b.generation.Load() + 1) &^ 1) // even: down
	b.runningNode.Store(nil)
	b.shutdownFunc()
	b.Node = nil
}

// Destroy crashes a box and destroys its disk.
func (b *Box) Destroy() error {
	if b.Node != nil {
		b.disconnect()
		b.stopNode()
	}
	b.Disk = newDisk(b.circle.cfg.Seed+1, b.Name, b.dir)
	return os.RemoveAll(b.dir)
}
